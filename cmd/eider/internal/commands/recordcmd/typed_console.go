package recordcmd

import (
	"bufio"
	"context"
	"errors"
	"fmt"
	"io"
	"net"
	"strconv"
	"strings"
	"text/tabwriter"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/admin/console"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/lineedit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/zonefile"
)

const (
	prompt = "eider> "

	// consoleHelp follows console.TerminalHelp.
	consoleHelp = `
LIST [NAME [TYPE]]            show the records at and below a name, or all
EXIT                          end the session, as Ctrl-D does

Names are absolute. Case does not matter, and the colon is optional.
The arrow keys edit and recall lines. Tab completes verbs, zones and types.`

	// statusDisconnected is the exit status if the node has closed the connection of a terminal.
	statusDisconnected = 3
	// maxListedRecords is the number of records after which LIST stops.
	maxListedRecords = 1000
)

var (
	errDisconnected  = errors.New("the node closed the connection")
	errEnoughRecords = errors.New("enough records")
)

// lineReader reads the lines that a user types. It is a lineedit.Editor or a plainReader.
type lineReader interface {
	ReadLine(ctx context.Context) (string, error)
	DiscardInput()
	Close()
}

// typedConsole is a session at a terminal. Each line waits for its answer, so no output arrives while
// the user types.
type typedConsole struct {
	c       *cli.Context
	node    *client.Client
	conn    net.Conn
	answers chan string // closed with the connection

	hasFailed bool // an answer was a failure
}

func runTypedConsole(ctx context.Context, c *cli.Context, node *client.Client, conn net.Conn) error {
	t := &typedConsole{c: c, node: node, conn: conn, answers: make(chan string, 1)}
	connected, disconnect := context.WithCancel(ctx)
	defer disconnect()
	go func() {
		defer disconnect()
		t.receiveAnswers(connected)
	}()

	input := t.openInput(connected)
	defer input.Close()

	fmt.Fprintf(c.App.ErrWriter, "Connected to %s. Type HELP for help, EXIT to quit.\n", node.Addr())
	err := t.executeLines(connected, input)
	if err == nil {
		if t.hasFailed {
			return exit.QuietError{}
		}
		return nil
	}

	input.DiscardInput()
	switch {
	case errors.Is(ctx.Err(), context.Canceled): // Ctrl-C
		return exit.QuietError{}
	case ctx.Err() != nil:
		return ctx.Err()
	case errors.Is(err, errDisconnected):
		output.Notice(c, "%v", err)
		return exit.StatusError(statusDisconnected)
	}
	return err
}

func (t *typedConsole) openInput(ctx context.Context) lineReader {
	complete := func(text string) []string {
		return completeLine(text, func() []string { return zoneNames(ctx, t.node) })
	}
	if editor, ok := lineedit.Open(t.c.App.Reader, output.Unescaped(t.c.App.ErrWriter), prompt, complete); ok {
		return editor
	}
	return &plainReader{in: bufio.NewReader(t.c.App.Reader), screen: t.c.App.ErrWriter}
}

// receiveAnswers passes the lines of the node to t.answers until the connection or ctx ends.
func (t *typedConsole) receiveAnswers(ctx context.Context) {
	defer close(t.answers)
	in := bufio.NewReader(t.conn)
	for {
		text, err := in.ReadString('\n')
		if err != nil {
			return
		}

		select {
		case t.answers <- text:
		case <-ctx.Done():
			return
		}
	}
}

// executeLines returns nil if the user ends the session. ctx ends with the connection.
func (t *typedConsole) executeLines(ctx context.Context, input lineReader) error {
	for {
		line, err := input.ReadLine(ctx)
		if err != nil {
			fmt.Fprintln(t.c.App.ErrWriter) // ends the line of the prompt
		}
		switch {
		case ctx.Err() != nil:
			return fmt.Errorf("%w; if a transaction was open, it is discarded", errDisconnected)
		case errors.Is(err, io.EOF):
			return nil
		case err != nil:
			return err
		}

		hasEnded, err := t.execute(ctx, line)
		if hasEnded || err != nil {
			return err
		}
		if t.hasFailed && t.c.Bool("stop-on-error") {
			return errors.New("stopped after an error")
		}
	}
}

// execute executes a line, and reports whether it has ended the session.
func (t *typedConsole) execute(ctx context.Context, line string) (hasEnded bool, err error) {
	verb := console.LineVerb(line)
	if verb == "" {
		return false, nil
	}

	if problem := console.CheckTyped(line); problem != nil {
		// An open transaction must fail, so the node gets a line that it refuses.
		_, err := t.exchange(strconv.Quote(line))
		t.show("ERROR: " + problem.Error())
		return false, err
	}

	switch {
	case (verb == "HELP" || verb == "?") && !t.c.Bool("json"):
		fmt.Fprintln(t.c.App.Writer, console.TerminalHelp+consoleHelp)
		return false, nil
	case verb == "LIST":
		if err := t.list(ctx, line); err != nil {
			t.show("ERROR: " + operator.Sanitize(err.Error()))
		}
		return false, nil
	case verb == "EXIT":
		line = "QUIT"
	}

	answer, err := t.exchange(line)
	if err != nil {
		return false, err
	}
	t.show(trimLineNumber(answer))
	return strings.HasPrefix(answer, "OK bye"), nil
}

// exchange sends a line, and returns its answer.
func (t *typedConsole) exchange(line string) (string, error) {
	if _, err := io.WriteString(t.conn, line+"\n"); err == nil {
		if answer, ok := <-t.answers; ok {
			return answer, nil
		}
	}
	if output.DryRunOf(t.c) != nil {
		return "", errDisconnected
	}
	return "", fmt.Errorf("%w; the outcome of the last line is unknown", errDisconnected)
}

func (t *typedConsole) show(answer string) {
	t.hasFailed = t.hasFailed || isFailure(output.ParseAnswer(answer).Status)
	printConsoleAnswer(t.c, answer)
}

// list prints the records that a LIST line selects.
func (t *typedConsole) list(ctx context.Context, line string) error {
	filter, err := parseListLine(line)
	if err != nil {
		return err
	}

	columns := tabwriter.NewWriter(t.c.App.Writer, 0, 0, 1, ' ', 0)
	listed := 0
	_, err = t.node.Records(ctx, filter, func(r history.Record) error {
		if listed == maxListedRecords {
			return errEnoughRecords
		}

		listed++
		if t.c.Bool("json") {
			return output.JSON(t.c, r)
		}
		return new(recordPrinter).print(columns, r)
	})
	if err := columns.Flush(); err != nil {
		return err
	}

	switch {
	case errors.Is(err, errEnoughRecords):
		output.Notice(t.c, "these are the first %d records; `eider record list` shows all", listed)
		return nil
	case err == nil && listed == 0:
		output.Notice(t.c, "%v", errNoRecord)
	}
	return err
}

func parseListLine(line string) (filter client.Filter, err error) {
	rest := strings.TrimSpace(strings.TrimSpace(line)[len("LIST"):])
	args := strings.Fields(strings.TrimPrefix(rest, ":"))
	if len(args) > 2 {
		return filter, errors.New(`too many words; for example "LIST www.example.org A"`)
	}

	if len(args) > 0 {
		filter.Below = true
		if filter.Name, err = cmdline.ParseZone(args[0]); err != nil {
			return filter, err
		}
	}

	if len(args) > 1 {
		var ok bool
		if filter.Type, ok = zonefile.ParseType(args[1]); !ok {
			return filter, fmt.Errorf(`unknown type %.40q; for example "LIST www.example.org A"`, args[1])
		}
	}
	return filter, nil
}

// plainReader reads lines from a terminal that does not support editing.
type plainReader struct {
	in     *bufio.Reader
	screen io.Writer
}

func (r *plainReader) ReadLine(ctx context.Context) (string, error) {
	type result struct {
		line string
		err  error
	}
	fmt.Fprint(r.screen, prompt)

	read := make(chan result, 1)
	go func() { // after the end of ctx, it blocks until the process exits
		line, err := r.in.ReadString('\n')
		if errors.Is(err, io.EOF) && line != "" {
			err = nil
		}
		read <- result{strings.TrimRight(line, "\r\n"), err}
	}()

	select {
	case got := <-read:
		return got.line, got.err
	case <-ctx.Done():
		return "", ctx.Err()
	}
}

func (*plainReader) DiscardInput() {}
func (*plainReader) Close()        {}
