package clustercmd

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
)

// clearScreen moves the cursor of a terminal to the top and clears the screen.
const clearScreen = "\x1b[H\x1b[2J"

// Status returns the command `eider status`, the overview of the web interface as text.
func Status() *cli.Command {
	return command.Local(command.Reads, "status", "show nodes, zones, queries, the last backup and problems", "",
		command.Help("It needs no quorum, and exits with status 0 if a node responds; for monitoring, use `eider cluster health`.\n"+
			"The JSON is that of `eider cluster status`.",
			"eider status", "eider status --json | jq '.nodes[].last_backup'"),
		option.ConnectionFlags(option.TimeoutFlag(30*time.Second), option.JSONFlag()), showOverview)
}

func showOverview(c *cli.Context) error {
	if c.NArg() > 0 {
		return cmdline.Errorf(c, "unexpected argument %q; did you mean `eider cluster status`, `eider dnssec status`, "+
			"`eider https status` or `eider zone show ZONE`?", c.Args().First())
	}
	st, err := fetchClusterStatus(c)
	if err != nil {
		return err
	}
	report := statusReport{st, monitor.Problems(st, time.Now())}
	return output.Outcome(c, report, "%s", report.overview(c, cmp.Or(output.Width(c.App.Writer), 80)))
}

// overview returns the text of `eider status`. Of the problems with one cause, it has only the first.
func (r statusReport) overview(c *cli.Context, width int) string {
	var alerts monitor.AlertStatus
	up := 0
	zones := 0
	queries := 0.0
	latest := time.Time{}
	backup := "none known; see `eider backup --help`"
	rows := [][]string{{"NODE", "STATUS", "ZONES", "QPS", "ADDRESS"}}

	for _, n := range r.Nodes {
		row := []string{n.ID, "not responding", "-", "-", cmp.Or(strings.Join(n.PublicAddrs, ","), strings.Join(n.QueryAddrs, ","), "-")}
		if r.AwaitsAdmissionBy(&n) {
			row[1] = "running, status unknown"
		}
		if n.AwaitsAdmission() {
			row[1] = "running, not admitted"
		}
		if n.Role != monitor.RoleUnreachable {
			up++
			queries += n.QueriesPerSecond
			row[1] = describeNode(&n)
			row[2] = fmt.Sprint(n.Zones)
			row[3] = fmt.Sprintf("%.0f", n.QueriesPerSecond)
		}
		if n.ID == r.Responder {
			zones = n.Zones
			alerts = n.Alerts
		}
		if n.LastBackup.After(latest) {
			latest = n.LastBackup
			backup = n.LastBackup.Local().Format("2006-01-02 15:04 MST") + ", at node " + n.ID
		}
		rows = append(rows, row)
	}

	const layout = "nodes        %d of %d up, %s\nzones        %d\nqueries      %.0f per second\n" +
		"last backup  %s\nalerts       %s\n\n%s\n\n%s"
	problems := output.WithTarget(c, r.describeCauses())
	text := fmt.Sprintf(layout, up, len(r.Nodes), describeLeader(r.Leader()), zones, queries, backup, describeAlerts(alerts),
		output.Table(rows, width), problems)
	return output.Wrap(text, width)
}

// describeCauses returns a line for the first problem of each group, and counts the others.
func (r statusReport) describeCauses() string {
	var causes []string
	isShown := map[string]bool{}
	for _, p := range r.Problems {
		if !isShown[p.Group] {
			causes = append(causes, formatProblem(p))
			isShown[p.Group] = p.Group != "" // problems without a group are all shown
		}
	}

	if effects := len(r.Problems) - len(causes); effects > 0 {
		causes = append(causes, "`eider cluster health` also lists "+phrase.Count(effects, "related problem"))
	}
	return cmp.Or(strings.Join(causes, "\n"), "OK: no problems")
}

// describeAlerts returns whether alerts are set up, in a few words.
func describeAlerts(st monitor.AlertStatus) string {
	if st.Targets+st.Heartbeats+st.Paused == 0 {
		return "not set up; see `eider alert add --help`"
	}

	text := phrase.Count(st.Targets, "webhook") + ", " + phrase.Count(st.Heartbeats, "heartbeat")
	if st.Paused > 0 {
		text += fmt.Sprintf(", %d paused", st.Paused)
	}
	return text
}

// describeNode returns the state of a reachable node in a few words.
func describeNode(n *monitor.NodeStatus) string {
	switch {
	case n.Leader == "":
		return "without a leader"
	case n.Lag > 0:
		return phrase.Count(int(n.Lag), "change") + " behind"
	case !n.Voter:
		return formatRole(*n) + ",non-voter"
	}
	return formatRole(*n)
}

func describeLeader(id string) string {
	if id == "" {
		return "no leader: queries are answered, changes are refused"
	}
	return "leader " + id
}

// watchClusterStatus implements `cluster status`, with or without --watch.
func watchClusterStatus(c *cli.Context) error {
	if err := cmdline.CheckArgs(c, 0, 0, "no argument"); err != nil {
		return err
	}
	if c.Duration("interval") < 100*time.Millisecond {
		return cmdline.Errorf(c, "--interval: %v is less than 100ms", c.Duration("interval"))
	}
	if !c.Bool("watch") {
		return dial.WithNode(c, func(ctx context.Context, node *client.Client) error { return printClusterStatus(ctx, c, node) })
	}

	tick := time.NewTicker(c.Duration("interval"))
	defer tick.Stop()
	for {
		if !c.Bool("json") {
			fmt.Fprint(output.Unescaped(c.App.Writer), clearScreen)
		}
		// Connect again in each round, since the node may restart.
		err := dial.WithNode(c, func(ctx context.Context, node *client.Client) error { return printClusterStatus(ctx, c, node) })
		if err != nil {
			output.Advice(c, func(c *cli.Context) { output.Line(c, "%v", err) })
		}
		select {
		case <-c.Done():
			return nil
		case <-tick.C:
		}
	}
}

// statusReport is the output of --json.
type statusReport struct {
	monitor.ClusterStatus
	Problems []monitor.Problem `json:"problems"`
}

func printClusterStatus(ctx context.Context, c *cli.Context, node *client.Client) error {
	ctx, cancel := context.WithTimeout(ctx, option.DefaultTimeout)
	defer cancel()
	st, err := node.Cluster(ctx)
	if err != nil {
		return err
	}

	leader := st.Leader()
	problems := monitor.Problems(st, time.Now())
	switch {
	case c.Bool("leader") && leader == "":
		return errors.New("no node knows a leader")
	case c.Bool("leader"):
		return output.Outcome(c, map[string]string{"leader": leader}, "%s", leader)
	case c.Bool("json"):
		return errors.Join(output.JSON(c, statusReport{st, problems}), checkDiverged(st.Nodes))
	}

	width := output.Width(c.App.Writer)
	output.Line(c, "%s", output.Wrap(fmt.Sprintf("%s (connected to node %s)", describeLeader(leader), st.Responder), width))
	rows := [][]string{strings.Fields("NODE ROLE VOTE TERM APPLIED CHECKPOINT LAG STALE QPS ZONES QUERY LABELS VERSION")}
	for _, n := range st.Nodes {
		row := fmt.Sprintf("%s\t%s\t%s\t%d\t%d\t%d\t%d\t%s\t%.0f\t%d\t%s\t%s\t%s",
			n.ID, formatRole(n), output.YesNo(n.Voter), n.Term, n.Applied, n.Checkpointed,
			n.Lag, formatStaleness(n), n.QueriesPerSecond, n.Zones, cmp.Or(strings.Join(n.QueryAddrs, ","), "-"),
			formatLabels(n), n.Version)
		if n.Role == monitor.RoleUnreachable {
			if st.AwaitsAdmissionBy(&n) {
				n.Role = "running"
			}
			if n.AwaitsAdmission() {
				n.Role = "joining"
			}
			row = n.ID + "\t" + formatRole(n) + strings.Repeat("\t-", len(rows[0])-2)
		}
		rows = append(rows, strings.SplitN(row, "\t", len(rows[0])))
	}

	output.Line(c, "%s", output.Table(rows, width))
	printProblems(c, problems)
	return checkDiverged(st.Nodes)
}

// formatLabels returns the labels of a node, sorted by name.
func formatLabels(n monitor.NodeStatus) string {
	out := make([]string, 0, len(n.Labels))
	for _, name := range slices.Sorted(maps.Keys(n.Labels)) {
		out = append(out, name+"="+n.Labels[name])
	}
	return cmp.Or(strings.Join(out, ","), "-")
}

func formatRole(n monitor.NodeStatus) string {
	role := n.Role
	if n.Witness {
		role += ",witness"
	}
	if n.Diverged > 0 {
		role += ",diverged"
	}
	return role
}

// checkDiverged returns an error if a node has diverged from the others, or has changes that the leader has lost.
func checkDiverged(nodes []monitor.NodeStatus) error {
	for _, n := range nodes {
		if n.HoldsLostChanges {
			return fmt.Errorf("node %s has changes that the leader has lost; `eider cluster health` shows how to save them", n.ID)
		}
		if n.Diverged > 0 {
			return fmt.Errorf("node %s has diverged: its content differs from that of other nodes at the same index, "+
				"first detected at %d; `eider cluster health` shows what to do", n.ID, n.Diverged)
		}
	}
	return nil
}

func formatStaleness(n monitor.NodeStatus) string {
	if n.Staleness < 0 {
		return "never"
	}
	text := time.Duration(n.Staleness * float64(time.Second)).Round(10 * time.Millisecond).String()
	if n.Stale {
		text += "!" // exceeds the limit
	}
	return text
}
