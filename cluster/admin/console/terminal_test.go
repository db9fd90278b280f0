package console

import (
	"strings"
	"testing"
)

func TestTypedLinesHaveNoEscapeSequences(t *testing.T) {
	for _, tt := range []struct {
		rule, line string
		verb       verb
		problem    string
	}{
		{"an arrow key", "ADD: a.test TXT all\x1b[D-", verbAdd, "column 20: the line contains an escape sequence"},
		{"Ctrl-A", "ADD: a.test TXT \x01a", verbAdd, `\001`},
		{"an invalid BEGIN still starts a block", "BEGIN \x1b[A", verbBegin, "escape sequence"},
		{"tabs", "ADD:\ta.test\tTXT\ta", verbAdd, ""},
		{"an escape of a zone file", `ADD: a.test TXT "\027[D"`, verbAdd, ""},
		{"a comment gets no response", "# \x1b[D", verbNone, ""},
		{"list", "list", verbNone, "eider console"},
		{"exit", "exit", verbNone, "Ctrl-C"},
	} {
		cmd, err := parseTyped(tt.line)
		if cmd.verb != tt.verb || (err == nil) != (tt.problem == "") {
			t.Errorf("%s: got the verb %d and %v, want %d and %q", tt.rule, cmd.verb, err, tt.verb, tt.problem)
		} else if err != nil && !strings.Contains(err.Error(), tt.problem) {
			t.Errorf("%s: got %q, want %q", tt.rule, err, tt.problem)
		}
	}
}
