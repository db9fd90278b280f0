package clustercmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// healthTimeout is below the ten seconds after which monitoring systems usually stop a plugin.
const healthTimeout = 5 * time.Second

func clusterHealthCommand() *cli.Command {
	return command.Local(command.Reads, "health", "list the problems of the cluster, and what to do", "",
		command.Help("Each problem has a severity, a code, its cause and the next step. "+
			"The page problems.md of the manual explains each code.\n"+
			"Status 0: no problems, or only notices. Status 1: warnings. Status 2: critical problems, or no node responds.",
			"eider cluster health",
			"eider cluster health --json | jq -r '.problems[].code'"),
		option.ConnectionFlags(option.TimeoutFlag(healthTimeout), option.JSONFlag()),
		checkClusterHealth)
}

// healthReport is the output of --json.
type healthReport struct {
	Status    string            `json:"status"`          // ok, warning or critical
	Responder string            `json:"asked,omitempty"` // ID of the node that responded
	Problems  []monitor.Problem `json:"problems"`
}

func checkClusterHealth(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return err
	}

	st, err := fetchClusterStatus(c)
	report := healthReport{Status: "ok", Responder: st.Responder}
	var misuse *cmdline.Error
	switch {
	case errors.As(err, &misuse):
		return err
	case err != nil:
		report.Problems = []monitor.Problem{connectionProblem(err)}
	default:
		report.Problems = monitor.Problems(st, time.Now())
	}

	// The first problem is the most severe one.
	status := exit.OK
	if len(report.Problems) > 0 {
		status = report.Problems[0].Severity.ExitStatus()
	}
	if status != exit.OK {
		report.Status = string(report.Problems[0].Severity)
	}

	if len(report.Problems) > 0 && !c.Bool("json") {
		printProblems(c, report.Problems)
	} else if err := report.print(c.App.Writer, c.Bool("json")); err != nil {
		return err
	}
	if status != exit.OK {
		return exit.StatusError(status)
	}
	return nil
}

func (r healthReport) print(w io.Writer, asJSON bool) error {
	if asJSON {
		return output.EncodeJSON(output.Unescaped(w), r)
	}
	if len(r.Problems) == 0 {
		fmt.Fprintln(w, "OK: no problems")
	}
	for _, p := range r.Problems {
		fmt.Fprintln(w, formatProblem(p))
	}
	return nil
}

// ReportHealthMisuse prints a usage error of `cluster health` as a problem, since monitoring systems
// read only standard output. It does nothing if words are the command line of another command.
func ReportHealthMisuse(app *cli.App, words []string, misuse error) {
	found, names, _ := cmdline.FindCommand(app, words)
	if cmdline.IsGroup(found) { // an unknown option before the name hides the command
		names = words
	}
	if !slices.Contains(names, "cluster") || !slices.Contains(names, "health") {
		return
	}

	problem := monitor.NoConnection(oneLine(misuse.Error()), "correct the command; see `eider cluster health --help`")
	report := healthReport{Status: string(problem.Severity), Problems: []monitor.Problem{problem}}
	asJSON := slices.ContainsFunc(words, func(word string) bool { return word == "--json" || word == "-json" || word == "--json=true" })
	_ = report.print(app.Writer, asJSON) // the caller reports the misuse on standard error, too
}

// fetchClusterStatus connects and requests the status. Unlike for other commands, --timeout includes
// the search for a node that responds. With a timeout, c.Context is canceled when it returns.
func fetchClusterStatus(c *cli.Context) (monitor.ClusterStatus, error) {
	if timeout := c.Duration("timeout"); timeout > 0 {
		ctx, cancel := context.WithTimeout(c.Context, timeout)
		defer cancel()
		c.Context = ctx
	}

	node, err := dial.Node(c)
	if err != nil {
		return monitor.ClusterStatus{}, err
	}
	defer node.Close()
	return node.Cluster(c.Context)
}

// connectionProblem returns the problem for an error of fetchClusterStatus.
func connectionProblem(err error) monitor.Problem {
	cause := err.Error()
	next := "if the cause names no remedy, run `sudo eider cluster health` on the host of each node"
	var noNode *dial.NoNodeError
	switch {
	case errors.As(err, &noNode) && len(noNode.Tried) == 1:
		cause = "this node does not respond, and no other was tried: " + noNode.Tried[0]
		next = noNode.Hint
	case errors.As(err, &noNode):
		cause = "no node responds; tried " + strings.Join(noNode.Tried, ";")
		next = noNode.Hint
	case errors.Is(err, context.DeadlineExceeded):
		cause = "the node did not respond in time"
	}
	return monitor.NoConnection(oneLine(cause), next)
}

func oneLine(text string) string { return strings.Join(strings.Fields(text), " ") }

func printProblems(c *cli.Context, problems []monitor.Problem) {
	for _, p := range problems {
		output.Line(c, "%s", output.Wrap(output.WithTarget(c, formatProblem(p)), output.Width(c.App.Writer)))
	}
}

func formatProblem(p monitor.Problem) string {
	return fmt.Sprintf("%s %s: %s\n  next: %s", strings.ToUpper(string(p.Severity)), p.Code, p.Cause, p.Next)
}
