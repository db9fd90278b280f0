package timelimit

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestOnlyCommandsWithAShortLimitGetTheGenerousOne(t *testing.T) {
	program := filepath.Join(t.TempDir(), "the user's eider")
	require.NoError(t, os.WriteFile(program, []byte("#!/bin/sh\nprintf '%s|' \"$@\"\n"), 0o755))
	require.NoError(t, Wrap(program))

	for _, tt := range []struct{ name, args, want string }{
		{name: "a short default", args: "record|add|a b|", want: "--timeout=2m0s|record|add|a b|"},
		{name: "no arguments", args: "status|", want: "--timeout=2m0s|status|"},
		{name: "the limit of the test comes last", args: "undo|--timeout=1s|", want: "--timeout=2m0s|undo|--timeout=1s|"},
		{name: "a longer default", args: "setup|", want: "setup|"},
		{name: "another meaning", args: "compare|", want: "compare|"},
		{name: "no such option", args: "node|-n|0|", want: "node|-n|0|"},
		{name: "the name only starts alike", args: "webs|", want: "webs|"},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out, err := exec.Command(Command(program), strings.Split(strings.TrimSuffix(tt.args, "|"), "|")...).Output()

			require.NoError(t, err)
			assert.Equal(t, tt.want, string(out))
		})
	}
}

func TestOtherProgramsKeepTheirDefaults(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, Wrap(filepath.Join(dir, "eider")))

	release := filepath.Join(dir, "eider-1.0.0")
	assert.Equal(t, release, Command(release))
}
