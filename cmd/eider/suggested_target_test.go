package main

import (
	"cmp"
	"io"
	"os"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// inCommand returns the result of do with the context of a command line, without running the command.
func inCommand(t *testing.T, line string, stdout io.Writer, do func(*cli.Context) string) (result string) {
	t.Helper()
	app := newApp(nil, stdout, io.Discard)
	words := strings.Fields(line)
	command, _, _ := cmdline.FindCommand(app, words)
	command.Action = func(c *cli.Context) error {
		result = do(c)
		return nil
	}
	require.Equal(t, exit.OK, runApp(t.Context(), app, append([]string{"eider"}, words...)), line)
	return result
}

func TestSuggestedCommandsSelectTheSameCluster(t *testing.T) {
	for _, tt := range []struct{ rule, line, suggested, added string }{
		{"no option, no change", "zone list --json", "zone undelete a.", ""},
		{"a context", "--context prod zone list", "zone undelete a.", " --context prod"},
		{"values are quoted", "zone list --socket a&b", "confirm 1", " --socket 'a&b'"},
		{"a node of a configuration", "zone list -c f -n 1 -d dir", "changes", " -n 1 -c f -d dir"},
		{"credentials", "zone list --ca a --cert b --cert-key c", "changes", " --ca a --cert b --cert-key c"},
		{"a token", "zone list --token-file t", "changes", " --token-file t"},
		{"the suggested node stays", "zone list --context prod -n 1", "cluster leave -n 2", " --context prod"},
		{"a socket would select another node", "zone list --socket s", "cluster leave -n 2", " --socket SOCKET-OF-THAT-NODE"},
		{"a local command gets the configuration", "zone list -c f -n 1 --ca a", "key init-secret", " -c f"},
		{"but no option with another meaning", "zone list --ca a --cert b", "context add", ""},
		{"nor does it pass one on", "context add --ca a --cert b", "zone list", ""},
		{"no option becomes a value", "zone list --context prod", "acl add --principal", ""},
		{"help needs no cluster", "zone list --context prod", "zone list --help", ""},
		{"nor does a group", "zone list --context prod", "cluster", ""},
	} {
		message := "run `eider " + tt.suggested
		got := inCommand(t, tt.line, io.Discard, func(c *cli.Context) string { return output.WithTarget(c, message+"`") })
		assert.Equal(t, message+tt.added+"`", got, tt.rule)
	}
}

func TestNotesOfResultsChangeOnlyOnATerminal(t *testing.T) {
	device, err := os.OpenFile(os.DevNull, os.O_WRONLY, 0) // counts as a terminal
	require.NoError(t, err)
	defer device.Close()
	const result = `OK index=7 note="to keep it: eider confirm 7f3a9c21`
	for stdout, want := range map[io.Writer]string{io.Discard: result + `"`, device: result + ` --context prod"`} {
		got := inCommand(t, "zone list --context prod", stdout,
			func(c *cli.Context) string { return output.WithTargetInResult(c, result+`"`) })
		assert.Equal(t, want, got)
	}
}

func TestSuggestedCommandsKeepSudo(t *testing.T) {
	const undo = "run `eider undo 7`"
	t.Setenv("USER", "") // the result is the same for root and other users
	for _, tt := range []struct{ rule, user, started, message, want string }{
		{"without sudo", "", "", undo, "run `eider undo 7 --context a`"},
		{"with sudo", "ann", os.Args[0] + " zone list", undo, "run `sudo eider undo 7 --context a`"},
		{"a shell of root needs none", "ann", "/bin/bash", undo, "run `eider undo 7 --context a`"},
		{"each command gets it", "ann", "", "eider version, or eider setup", "sudo eider version, or sudo eider setup"},
		{"but only once", "ann", "", "sudo eider undo 7; sudo -u eider eider undo 7", ""},
		{"help needs none", "ann", "", "`eider zone list --help`, `eider zone`", ""},
		{"the service is no command", "ann", "", "see journalctl -u eider on its host", ""},
		{"text of users is unchanged", "ann", "", `invalid TXT "eider undo 7"`, ""},
	} {
		t.Setenv("SUDO_USER", tt.user)
		t.Setenv("SUDO_COMMAND", tt.started)
		got := inCommand(t, "zone list --context a", io.Discard, func(c *cli.Context) string { return output.WithTarget(c, tt.message) })
		assert.Equal(t, cmp.Or(tt.want, tt.message), got, tt.rule)
	}
}
