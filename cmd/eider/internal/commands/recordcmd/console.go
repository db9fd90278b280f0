package recordcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

var errMissingAnswers = errors.New("the node closed the connection before it answered all lines; check the result before you repeat them")

func Console() *cli.Command {
	return command.Local(command.ChangesZones, "console", "send ADD, SET and REMOVE lines to a running node", "",
		command.Help("It reads lines from standard input and prints one answer to each. "+
			"Piped lines are sent without waiting for answers, and\n"+
			"a summary follows the last one. HELP lists the available lines.\n"+
			"On a terminal, the arrow keys edit and recall lines, Tab completes words, and LIST shows records.\n"+
			"Status 1: an answer was REFUSED, ERROR or UNAVAILABLE, or answers are missing.\n"+
			"Status 3: the node closed the connection of a terminal.",
			"eider console",
			`echo "ADD: www.example.com A 192.0.2.1" | eider console`,
			"eider console --stop-on-error < changes.txt",
			"eider console -c cluster-config.json -n 2 < changes.txt"),
		option.ConnectionFlags(&cli.BoolFlag{
			DisableDefaultText: true, Name: "stop-on-error",
			Usage: "stop after the first line that fails; each line waits for the answer to the previous one",
		}, option.JSONFlag()),
		func(c *cli.Context) error {
			switch first := c.Args().First(); {
			case slices.Contains(console.Verbs(), console.LineVerb(first)+":") && !cmdline.FileExists(first):
				return cmdline.Errorf(c, "the console reads its lines from standard input; for one record, use `eider record`")
			case first != "" && first != "-":
				output.Warning(c, "the argument %q is ignored; the console reads its lines from standard input", first)
			}
			return dial.WithNode(c, func(ctx context.Context, node *client.Client) error { return runConsole(ctx, c, node) })
		})
}

func runConsole(ctx context.Context, c *cli.Context, node *client.Client) error {
	conn, err := node.DialLines(ctx)
	if err != nil {
		return err
	}
	defer conn.Close()
	defer context.AfterFunc(ctx, func() { conn.Close() })()
	if output.IsTerminal(c.App.Reader) {
		return runTypedConsole(ctx, c, node, conn)
	}

	out := newLineSender(conn, c.Bool("stop-on-error"))
	go out.run(c.App.Reader) // it may block in a Read until the process exits
	good, bye, err := printAnswers(c, conn, out)
	fmt.Fprintln(c.App.ErrWriter, out.tally.String())

	isLost := !errors.Is(err, io.EOF) && !errors.Is(err, net.ErrClosed)
	asked := out.sentQuit.Load()
	sendErr := out.failure()
	switch {
	case ctx.Err() != nil:
		return ctx.Err()
	case isLost && output.DryRunOf(c) != nil:
		return fmt.Errorf("connection lost: %w", err)
	case isLost:
		return fmt.Errorf("connection lost: %w; the outcome of lines without an answer is unknown", err)
	case out.stopped.Load():
		return fmt.Errorf("stopped after an error; nothing after line %d was sent", out.last.Load())
	case sendErr != nil && bye == "":
		return fmt.Errorf("not all lines were sent: %w", sendErr)
	case !good:
		return exit.QuietError{}
	case asked && bye == "":
		return errMissingAnswers
	case asked && bye != "OK bye":
		return fmt.Errorf("BEGIN without COMMIT: the transaction was discarded (%s)", strings.TrimPrefix(bye, "OK bye, "))
	case bye != "": // the node closed the connection after a QUIT of the input
		return nil
	}
	return errMissingAnswers // the input has not ended yet, or the answer to its QUIT is missing
}

// printAnswers prints answers until the node closes the connection. It returns whether all changes
// succeeded, and the answer to QUIT.
func printAnswers(c *cli.Context, conn io.Reader, out *lineSender) (good bool, bye string, err error) {
	good = true
	answers := bufio.NewReader(conn)
	for err == nil {
		var text string
		text, err = answers.ReadString('\n')
		if strings.HasPrefix(text, "OK bye") {
			bye = strings.TrimSpace(text)
		}
		if text == "" || (bye != "" && out.sentQuit.Load()) {
			continue
		}
		answer := output.ParseAnswer(text)
		good = good && !isFailure(answer.Status)
		printConsoleAnswer(c, text)
		out.answered(answer)
	}
	return good, bye, err
}

// consoleAnswer is the output of --json.
type consoleAnswer struct {
	output.Answer
	Text string `json:"text"` // the whole answer
}

func printConsoleAnswer(c *cli.Context, text string) {
	if !c.Bool("json") {
		output.ResultLine(c, "%s", strings.TrimSuffix(text, "\n"))
		return
	}
	text = strings.TrimSpace(text)
	answer := consoleAnswer{output.ParseAnswer(text), output.MarkLine(c, text)}
	output.JSON(c, answer) //nolint:errcheck // the remaining answers must still be read
}
