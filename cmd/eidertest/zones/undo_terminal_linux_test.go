package zones_test

import (
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

func TestUndoTakesThePrintedNumberAndAsksBeforeItDeletesAZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "create", "catalog.invalid", "--ns", "invalid", "catalog=producer", "notify=127.0.0.1@9")
	number := regexp.MustCompile(`(?: change=|"change": ?)(\d+)`)
	for _, tt := range []struct {
		rule, change, option, answer string // without an answer, the input is the null device
		shown                        string
		asks, undoes                 bool
	}{
		{"no changes nothing", "zone create a.test", "--yes=false", "n\n", "Delete 1 zone (a.test.)?", true, false},
		{"secondaries are named first", "zone create e.test member=catalog.invalid", "--yes=false", "n\n", "127.0.0.1@9", true, false},
		{"yes deletes", "zone create b.test", "--yes=false", "y\n", "created or loaded", true, true},
		{"--yes skips the question", "zone create --json c.test", "--yes", "n\n", "zone=c.test.", false, true},
		{"scripts are not asked", "zone create d.test", "--yes=false", "", "zone=d.test.", false, true},
		{"records need no question", "record add x.a.test A 192.0.2.1", "--yes=false", "n\n", "+1 x.a.test. A", false, true},
		{"a change without a serial has a number", "record comment a.test NS text", "--yes=false", "", "~1 a.test. NS", false, true},
	} {
		result := Run(t, c, strings.Fields(tt.change)...)
		found := number.FindStringSubmatch(result)
		if found == nil {
			t.Fatalf("%s: no number in %q", tt.rule, result)
		}
		cmd := exec.CommandContext(t.Context(), c.Bin, "undo", "--socket", c.Nodes[0].Socket, "--timeout=1m", tt.option, found[1])
		ptmx, terminal := OpenTerminal(t)
		cmd.Stdout = terminal
		cmd.Stderr = terminal
		if tt.answer != "" {
			cmd.Stdin = terminal
			_, err := ptmx.WriteString(tt.answer)
			Must(t, err)
		}
		err := cmd.Run()
		terminal.Close()
		screen, _ := io.ReadAll(ptmx) // ends with EIO
		shown := string(screen)
		WantTexts(t, shown, tt.shown)
		asked := strings.Contains(shown, "[y]es")
		undone := strings.Contains(shown, "reversed change "+found[1]+": ")
		if asked != tt.asks || undone != tt.undoes || (err == nil) != tt.undoes {
			t.Errorf("%s: undo returned %v; want a question: %t, and the change undone: %t\n%s", tt.rule, err, tt.asks, tt.undoes, shown)
		}
	}
	for _, command := range []string{"record add --dry-run y.a.test A 192.0.2.1", "zone set a.test serial=unixtime"} {
		if out := Run(t, c, strings.Fields(command)...); number.MatchString(out) {
			t.Errorf("%s has nothing to undo, but prints a number: %s", command, out)
		}
	}
}
