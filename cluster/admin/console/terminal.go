package console

import (
	"context"
	"errors"
	"fmt"
	"maps"
	"slices"
	"strings"
)

// TerminalHelp is the response to HELP for a user at a terminal. It fits 80 columns.
const TerminalHelp = `ADD: NAME [TTL] TYPE DATA     add a record: ADD: www.example.org A 192.0.2.1
SET: NAME [TTL] TYPE DATA     replace the RRset with this record
REMOVE: NAME [TYPE [DATA]]    remove a record, an RRset, or all of a name
TTL: NAME TYPE TTL            change the TTL of an RRset
BEGIN [force] [confirm=10m]   start a transaction; force overrides guards,
                              and confirm undoes it unless it is confirmed
COMMIT, ABORT                 apply all lines of the transaction, or none
STATUS                        show the state of the node`

// nodeHelp follows TerminalHelp on the standard input of a node.
const nodeHelp = "\nCtrl-C stops the node. `eider console` can also edit lines and list records."

type terminalKey struct{}

// WithTerminal returns a context in which Serve reads lines that a user types without a line editor.
// It refuses what CheckTyped refuses, and responds to HELP with several lines.
func WithTerminal(ctx context.Context) context.Context {
	return context.WithValue(ctx, terminalKey{}, true)
}

func isTerminal(ctx context.Context) bool { return ctx.Value(terminalKey{}) != nil }

// terminalLineSize is the number of bytes after which Linux silently drops the rest of a typed or
// pasted line (termios(3)). A longer line comes from a terminal in a mode without this limit.
const terminalLineSize = 4095

// CheckUncut returns an error if a terminal has probably dropped the end of a line.
func CheckUncut(line string) error {
	if len(line) == terminalLineSize {
		return fmt.Errorf("the terminal has cut the line after %d bytes; nothing of it was done", terminalLineSize)
	}
	return nil
}

// CheckTyped returns an error if a terminal has cut a line, or the line contains what a terminal sends
// for a key such as an arrow.
func CheckTyped(line string) error {
	if err := CheckUncut(line); err != nil {
		return fmt.Errorf("%w; save it in a file, and run `eider console < FILE`", err)
	}

	i := strings.IndexFunc(line, func(r rune) bool { return (r < ' ' && r != '\t') || r == '\x7f' })
	if i < 0 {
		return nil
	}
	return fmt.Errorf(`column %d: the line contains an escape sequence or a control character, probably of an arrow key; `+
		`type it again without such keys, or write the byte as \%03d`, i+1, line[i])
}

// parseTyped is parseLine for the terminal of a node.
func parseTyped(line string) (command, error) {
	cmd, err := parseLine(line)
	verb := LineVerb(line)
	if verb == "" {
		return cmd, err
	}

	// The verb is kept, since an invalid BEGIN still keeps the following lines from being applied.
	if err := CheckTyped(line); err != nil {
		return command{verb: cmd.verb}, err
	}

	switch verb {
	case "LIST":
		return cmd, errors.New("a node cannot list records here; use `eider console` or `eider record list` in another terminal")
	case "EXIT":
		return cmd, errors.New("to stop the node, press Ctrl-C")
	}
	return cmd, err
}

// Verbs returns all verbs in alphabetical order. Those that precede a name end in a colon.
func Verbs() []string {
	names := slices.Sorted(maps.Keys(verbs))
	for i, name := range names {
		if v := verbs[name]; v >= verbAdd && v <= verbTTL {
			names[i] += ":"
		}
	}
	return names
}
