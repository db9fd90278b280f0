package zones_test

import (
	"io"
	"os/exec"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
)

func TestUndoTakesThePrintedNumberAndAsksBeforeItDeletesAZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "create", "catalog.invalid", "--ns", "invalid", "catalog=producer", "notify=127.0.0.1@9")
	number := regexp.MustCompile(`(?: change=|"change": ?)(\d+)`)

	tests := []struct {
		rule, change, option, answer string // without an answer, the input is the null device
		shown                        string
		asks, undoes                 bool
	}{
		{
			rule:   "no changes nothing",
			change: "zone create a.test",
			option: "--yes=false",
			answer: "n\n",
			shown:  "Delete 1 zone (a.test.)?",
			asks:   true,
		},
		{
			rule:   "secondaries are named first",
			change: "zone create e.test member=catalog.invalid",
			option: "--yes=false",
			answer: "n\n",
			shown:  "127.0.0.1@9",
			asks:   true,
		},
		{
			rule:   "yes deletes",
			change: "zone create b.test",
			option: "--yes=false",
			answer: "y\n",
			shown:  "created or loaded",
			asks:   true,
			undoes: true,
		},
		{
			rule:   "--yes skips the question",
			change: "zone create --json c.test",
			option: "--yes",
			answer: "n\n",
			shown:  "zone=c.test.",
			undoes: true,
		},
		{rule: "scripts are not asked", change: "zone create d.test", option: "--yes=false", shown: "zone=d.test.", undoes: true},
		{
			rule:   "records need no question",
			change: "record add x.a.test A 192.0.2.1",
			option: "--yes=false",
			answer: "n\n",
			shown:  "+1 x.a.test. A",
			undoes: true,
		},
		{
			rule:   "a change without a serial has a number",
			change: "record comment a.test NS text",
			option: "--yes=false",
			shown:  "~1 a.test. NS",
			undoes: true,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			result := Run(t, c, strings.Fields(tt.change)...)
			found := number.FindStringSubmatch(result)
			require.NotNil(t, found, "no number in %q", result)

			cmd := exec.CommandContext(t.Context(), timelimit.Command(c.Bin), "undo", "--socket", c.Nodes[0].Socket, tt.option, found[1])
			ptmx, terminal := OpenTerminal(t)
			cmd.Stdout = terminal
			cmd.Stderr = terminal
			if tt.answer != "" {
				cmd.Stdin = terminal
				_, err := ptmx.WriteString(tt.answer)
				require.NoError(t, err)
			}

			err := cmd.Run()
			terminal.Close()
			screen, _ := io.ReadAll(ptmx) // ends with EIO

			shown := string(screen)
			WantTexts(t, shown, tt.shown)
			asked := strings.Contains(shown, "[y]es")
			undone := strings.Contains(shown, "reversed change "+found[1]+": ")
			assert.Equal(t, tt.asks, asked, shown)
			assert.Equal(t, tt.undoes, undone, shown)
			assert.Equal(t, tt.undoes, err == nil, "undo returned %v:\n%s", err, shown)
		})
	}

	for _, command := range []string{"record add --dry-run y.a.test A 192.0.2.1", "zone set a.test serial=unixtime"} {
		assert.NotRegexp(t, number, Run(t, c, strings.Fields(command)...), "%s has nothing to undo, but prints a number", command)
	}
}
