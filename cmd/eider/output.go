package main

import (
	"bufio"
	"encoding/json"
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
	enc := json.NewEncoder(out)
	enc.SetEscapeHTML(false)
	index, err := list(func(item T) error {
		if c.Bool("json") {
			return enc.Encode(item)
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

func encodeJSON(w io.Writer, v any) error {
	enc := json.NewEncoder(w)
	enc.SetEscapeHTML(false)
	return enc.Encode(v)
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
	fmt.Fprintf(c.App.ErrWriter, "eider: "+format+"\n", a...)
}

func printWarning(c *cli.Context, format string, a ...any) { printNotice(c, "warning: "+format, a...) }
