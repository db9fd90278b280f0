package main

import (
	"io"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/completion"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
)

// On a busy host, a completion can time out and print nothing. Only a script that tests the timeout
// gets the real one.
func init() {
	if os.Getenv("REAL_COMPLETION_TIMEOUT") == "" {
		completion.Timeout = time.Minute
	}
}

// No words that a completion script passes make a command or one of its hooks run.
func TestCompletionRunsNoCommand(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	t.Setenv("EIDER_SOCKET", filepath.Join(t.TempDir(), "none.sock"))
	app := newApp(strings.NewReader(""), io.Discard, io.Discard)
	var line []string

	forbidden := func(*cli.Context) error {
		assert.Fail(t, "completion ran a command", line)
		return nil
	}
	app.Action = forbidden
	app.Before = forbidden
	app.After = forbidden

	starts := [][]string{nil, {"--version"}, {"-n", "0", "-c", "none.json"}, {"bogus"}}
	for _, first := range []string{"help", "--", "--json"} {
		starts = append(starts, []string{first, "version"}, []string{first, "zone", "delete"})
	}

	var walk func(path []string, commands []*cli.Command)
	walk = func(path []string, commands []*cli.Command) {
		for _, cmd := range commands {
			cmd.Action = forbidden
			cmd.Before = forbidden
			cmd.After = forbidden
			for _, name := range cmd.Names() {
				starts = append(starts, slices.Concat(path, []string{name}))
			}
			words := slices.Concat(path, []string{cmd.Name})
			for _, f := range cmd.Flags {
				starts = append(starts, slices.Concat(words, []string{"--" + f.Names()[0]}))
			}

			walk(words, cmd.Subcommands)
		}
	}

	walk(nil, app.Commands)
	ends := [][]string{nil, {"--"}, {"-"}, {""}, {"--zone"}, {"--bogus"}, {"x"}, {"x", "--"}, {"--", "x"}, {"--", "--"}, {completion.Flag}}
	for _, start := range starts {
		for _, end := range ends {
			line = slices.Concat([]string{"eider"}, start, end, []string{completion.Flag})
			want := exit.OK
			if slices.Contains(line, "--") { // it may be meant as an argument
				want = exit.Usage
			}
			assert.Equal(t, want, runApp(t.Context(), app, line), "%q", line)
		}
	}
}
