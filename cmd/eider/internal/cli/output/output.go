// Package output prints the results, notices and questions of commands, as text or as JSON.
//
// Results go to standard output, and notices to standard error. Text is escaped for terminals.
package output

import (
	"bufio"
	"context"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/store/util/phrase"
)

// streamBufferSize is the number of bytes that Stream prints at a time.
const streamBufferSize = 64 << 10

// Stream prints the items that list returns, as they arrive: with --json one object a line,
// else as formatted by show. With --show-index it appends the index of the read state.
func Stream[T any](
	c *cli.Context, list func(each func(T) error) (index uint64, err error), show func(w io.Writer, item T) error,
) error {
	w := c.App.Writer
	if c.Bool("json") {
		w = Unescaped(w)
		show = func(w io.Writer, item T) error { return EncodeJSON(w, item) }
	}

	out := bufio.NewWriterSize(w, streamBufferSize)
	index, err := list(func(item T) error { return show(out, item) })

	Index(c, out, index, err)
	flushErr := out.Flush()
	if err == nil {
		err = flushErr
	}
	return err
}

// Index prints the index of the read state if --show-index is set, and err, that of the read, is nil.
func Index(c *cli.Context, w io.Writer, index uint64, err error) {
	switch {
	case err != nil || !c.Bool("show-index"):
	case c.Bool("json"):
		fmt.Fprintf(w, "{\"index\":%d}\n", index)
	default:
		fmt.Fprintf(w, "; index=%d\n", index)
	}
}

// JSON prints a value as one line of JSON. In a dry run, it holds the value back until the next one, or
// until dryRun.Finish.
func JSON(c *cli.Context, v any) error {
	if d := DryRunOf(c); d != nil {
		return d.hold(c, v)
	}
	return EncodeJSON(Unescaped(c.App.Writer), v)
}

// Outcome prints the outcome of a command: with --json the value v, else the formatted line.
func Outcome(c *cli.Context, v any, format string, a ...any) error {
	if c.Bool("json") {
		return JSON(c, v)
	}
	Line(c, format, a...)
	return nil
}

// QuietOutcome ends a command that prints nothing on success, except with --json.
func QuietOutcome(c *cli.Context, err error) error {
	if err != nil || !c.Bool("json") {
		return err
	}
	return JSON(c, Answer{Status: "OK"})
}

// FileOutcome is the output of --json for a file that a command writes.
type FileOutcome struct {
	Status string `json:"status"`
	File   string `json:"file"`
	Kind   string `json:"kind"`           // ca, ca-key, node, operator, secret or configuration
	Name   string `json:"name,omitempty"` // of the node or operator
}

// Written reports a file that the command has written, without --json as the formatted line.
func Written(c *cli.Context, file, kind, name, format string, a ...any) {
	_ = Outcome(c, FileOutcome{"OK", file, kind, name}, format, a...) // the remaining files must still be written
}

// Advice calls advise, whose lines go to standard error if standard output is JSON. For that, it replaces
// c.App.Writer during the call.
func Advice(c *cli.Context, advise func(*cli.Context)) {
	if c.Bool("json") {
		stdout := c.App.Writer
		c.App.Writer = c.App.ErrWriter
		defer func() { c.App.Writer = stdout }()
	}
	advise(c)
}

// Line prints a line to standard output.
func Line(c *cli.Context, format string, a ...any) {
	fmt.Fprintln(c.App.Writer, MarkLine(c, fmt.Sprintf(format, a...)))
}

// Each prints each item on its own line, with --json as an object.
func Each[T any](c *cli.Context, items []T, format func(*T) string) error {
	for i := range items {
		if !c.Bool("json") {
			Line(c, "%s", format(&items[i]))
		} else if err := JSON(c, items[i]); err != nil {
			return err
		}
	}
	return nil
}

// Notice prints a message for the user to standard error.
func Notice(c *cli.Context, format string, a ...any) {
	fmt.Fprintf(c.App.ErrWriter, "eider: %s\n", WithTarget(c, fmt.Sprintf(format, a...)))
}

func Warning(c *cli.Context, format string, a ...any) { Notice(c, "warning: "+format, a...) }

// Warner returns Warning for a procedure that knows no command line.
func Warner(c *cli.Context) func(format string, a ...any) {
	return func(format string, a ...any) { Warning(c, format, a...) }
}

// printedNotice is the context key of a notice that a command has printed.
type printedNotice string

// NoticeOnce is Notice for commands that may connect several times. It remembers the text in c.Context.
func NoticeOnce(c *cli.Context, text string) {
	if c.Context.Value(printedNotice(text)) == nil {
		c.Context = context.WithValue(c.Context, printedNotice(text), true)
		Notice(c, "%s", text)
	}
}

func OrDash(s string) string {
	if s == "" {
		return "-"
	}
	return s
}

func YesNo(b bool) string {
	if b {
		return "yes"
	}
	return "no"
}

// ListSome lists the first names, and the number of others.
func ListSome(names []string) string {
	const most = 10
	return phrase.ListFirst(names, most, ", ")
}
