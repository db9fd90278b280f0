package suggest

import (
	"strings"
	"testing"
)

func TestExtendAddsOptionsOnlyToCommands(t *testing.T) {
	for rule, marked := range map[string]string{ // + marks the place of the options
		"backquotes delimit a command":      "run `eider zone show a.test.+`, then `eider confirm+` again",
		"a semicolon or a line ends it":     "first: eider zone delete a.+; then: eider zone undelete a.+\nor not",
		"so does a comma or a colon":        "eider zone list+, or eider changes+: it helps",
		"but not within a value":            "eider record set a. POOL 2001:db8:: check=tcp:1 a,b+",
		"parentheses end it":                "(see eider zone list+) and eider changes+ (line 3)",
		"so do pipes and redirections":      "dig | eider record add -f -+ | cat; eider api /heap+ > file",
		"options precede protected words":   "`eider owner set --force+ -- -a 'eider zone list' A`",
		"a quoted word is not split":        "eider zone set a. guard='b; -- eider zone list, (c)'+",
		"quoted text is unchanged":          "invalid TXT \"\\\" run `eider zone list`\"; see `eider changes+`",
		"a reason is unchanged":             "a. A (ann: as (1) `eider zone list` says), see eider changes+",
		"a command for a host is unchanged": "on its host, run `sudo eider cluster health`",
		"a name is no command":              "/srv/eider zone list, my-eider zone list",
	} {
		got := Extend(strings.ReplaceAll(marked, "+", ""), func([]string) Options { return "-x" })
		if want := strings.ReplaceAll(marked, "+", " -x"); got != want {
			t.Errorf("%s: got %s, want %s", rule, got, want)
		}
	}
}
