package main

import (
	"fmt"
	"io"
	"slices"
	"strings"
	"testing"

	"github.com/urfave/cli/v2"
)

func TestHelpFits100ColumnsInAPipe(t *testing.T) { checkHelpWidth(t, 100) }

func TestHelpFitsATerminalOf80Columns(t *testing.T) {
	original := cli.HelpPrinter
	defer func() { cli.HelpPrinter = original }()
	cli.HelpPrinter = func(w io.Writer, template string, data any) {
		fmt.Fprint(w, wrapHelp(helpText(template, data), 80))
	}
	checkHelpWidth(t, 80)
}

func checkHelpWidth(t *testing.T, width int) {
	var walk func(path []string, commands []*cli.Command)
	walk = func(path []string, commands []*cli.Command) {
		var out strings.Builder
		status := runApp(t.Context(), newApp(nil, &out, &out), slices.Concat(path, []string{"--help"}))
		if status != 0 || !strings.Contains(out.String(), "USAGE:") {
			t.Errorf("%s: status %d: %s", path, status, &out)
		}
		for line := range strings.SplitSeq(out.String(), "\n") {
			if len(line) > width {
				t.Errorf("%s: %d columns: %s", path, len(line), line)
			}
		}
		for _, cmd := range commands {
			walk(slices.Concat(path, []string{cmd.Name}), cmd.Subcommands)
		}
	}
	walk([]string{"eider"}, newApp(nil, nil, nil).Commands)
}

func TestWrappedHelpKeepsItsStructure(t *testing.T) {
	expand := strings.NewReplacer("LONG", strings.Repeat("x", 80), "INDENT", strings.Repeat(" ", optionIndent)).Replace
	for _, tt := range []struct{ rule, text, want string }{
		{"short lines stay", "   one\n   two\n", "   one\n   two\n"},
		{"a sentence is refilled", "   LONG one two three four\n   five\n\n   six", "   LONG one two three\n   four five\n\n   six"},
		{"a row keeps its column", "   first  LONG one two three\n   b      b", "   first  LONG one two\n          three\n   b      b"},
		{"a sentence keeps its own line", "   LONG one two three four.\n   Five", "   LONG one two three\n   four.\n   Five"},
		{"a long option has its own line", "   --LONG  text", "   --LONG\nINDENTtext"},
		{"a repeatable option is named once", "   --LONG A [ --LONG A ]  text", "   --LONG A\nINDENTtext; repeatable"},
		{"a flag stays with its value", "      eider LONG --ns a.test", "      eider LONG \\\n          --ns a.test"},
		{"quoted text stays together", "      eider LONG 'a b c d e'", "      eider LONG \\\n          'a b c d e'"},
		{"a comment precedes its example", "      eider LONG   # all zones", "      # all zones\n      eider LONG"},
		{"a remark becomes a comment", "      eider LONG   (all zones)", "      # all zones\n      eider LONG"},
	} {
		if got := wrapHelp(expand(tt.text), helpWidth); got != expand(tt.want) {
			t.Errorf("%s: got\n%s\nwant\n%s", tt.rule, got, expand(tt.want))
		}
	}
}
