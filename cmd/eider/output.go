package main

import (
	"bufio"
	"fmt"
	"io"

	"github.com/urfave/cli/v2"
)

// printStream prints the items that list returns, as they arrive: with --json one object a line,
// else as formatted by show. With --show-index it appends the index of the read state.
func printStream[T any](
	c *cli.Context, list func(each func(T) error) (index uint64, err error), show func(w io.Writer, item T) error,
) error {
	w := c.App.Writer
	if c.Bool("json") {
		w = unescaped(w)
	}
	out := bufio.NewWriter(w)
	index, err := list(func(item T) error {
		if c.Bool("json") {
			return encodeJSON(out, item)
		}
		return show(out, item)
	})
	printIndex(c, out, index, err)
	flushErr := out.Flush()
	if err == nil {
		err = flushErr
	}
	return err
}

// printIndex prints the index of the read state if --show-index is set.
func printIndex(c *cli.Context, w io.Writer, index uint64, err error) {
	switch {
	case err != nil || !c.Bool("show-index"):
	case c.Bool("json"):
		fmt.Fprintf(w, "{\"index\":%d}\n", index)
	default:
		fmt.Fprintf(w, "; index=%d\n", index)
	}
}

// writeJSON prints a value as one line of JSON.
func writeJSON(c *cli.Context, v any) error {
	if d := dryRunOf(c); d != nil {
		return d.hold(c, v)
	}
	return encodeJSON(unescaped(c.App.Writer), v)
}

// printOutcome prints the outcome of a command: with --json the value v, else the formatted line.
func printOutcome(c *cli.Context, v any, format string, a ...any) error {
	if c.Bool("json") {
		return writeJSON(c, v)
	}
	printLine(c, format, a...)
	return nil
}

// printQuietOutcome ends a command that prints nothing on success, except with --json.
func printQuietOutcome(c *cli.Context, err error) error {
	if err != nil || !c.Bool("json") {
		return err
	}
	return writeJSON(c, lineAnswer{Status: "OK"})
}

// fileOutcome is the output of --json for a file that a command writes.
type fileOutcome struct {
	Status string `json:"status"`
	File   string `json:"file"`
	Kind   string `json:"kind"`           // ca, ca-key, node, operator, secret or configuration
	Name   string `json:"name,omitempty"` // of the node or operator
}

// printWritten reports a file that the command has written, without --json as the formatted line.
func printWritten(c *cli.Context, file, kind, name, format string, a ...any) {
	_ = printOutcome(c, fileOutcome{"OK", file, kind, name}, format, a...) // the remaining files must still be written
}

// printAdvice calls advise, whose lines go to standard error if standard output is JSON.
func printAdvice(c *cli.Context, advise func(*cli.Context)) {
	if c.Bool("json") {
		stdout := c.App.Writer
		c.App.Writer = c.App.ErrWriter
		defer func() { c.App.Writer = stdout }()
	}
	advise(c)
}

// printLine prints a line to standard output.
func printLine(c *cli.Context, format string, a ...any) {
	fmt.Fprintln(c.App.Writer, markLine(c, fmt.Sprintf(format, a...)))
}

// printEach prints each item on its own line, with --json as an object.
func printEach[T any](c *cli.Context, items []T, format func(*T) string) error {
	for i := range items {
		if !c.Bool("json") {
			printLine(c, "%s", format(&items[i]))
		} else if err := writeJSON(c, items[i]); err != nil {
			return err
		}
	}
	return nil
}

// printNotice prints a message for the user to standard error.
func printNotice(c *cli.Context, format string, a ...any) {
	fmt.Fprintf(c.App.ErrWriter, "eider: %s\n", withTarget(c, fmt.Sprintf(format, a...)))
}

func printWarning(c *cli.Context, format string, a ...any) { printNotice(c, "warning: "+format, a...) }
