package zones_test

import (
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestRestoreAsksOnlyInATerminal(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "backup saved")

	tests := []struct {
		rule, option, answer string // without an answer, the streams are the null device
		asks, restores       bool
	}{
		{rule: "no changes nothing", option: "--yes=false", answer: "n\n", asks: true},
		{rule: "yes restores", option: "--yes=false", answer: "y\n", asks: true, restores: true},
		{rule: "--yes skips the question", option: "--yes", answer: "n\n", restores: true},
		{rule: "the null device is no terminal", option: "--yes=false", restores: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			RunLines(t, c, "record add newer.zone.test A 192.0.2.9")
			var stderr strings.Builder
			cmd := exec.CommandContext(t.Context(), c.Bin, "restore", "--socket", c.Nodes[0].Socket, tt.option, "saved")
			cmd.Dir = c.Dir
			cmd.Stderr = &stderr
			ptmx, terminal := OpenTerminal(t)
			if tt.answer != "" {
				cmd.Stdin = terminal
				cmd.Stdout = terminal
				_, err := ptmx.WriteString(tt.answer)
				require.NoError(t, err)
			}

			err := cmd.Run()
			terminal.Close()
			shown, _ := io.ReadAll(ptmx) // ends with EIO

			asked := strings.Contains(string(shown), "replace 1 existing zone (zone.test.)") && strings.Contains(string(shown),
				"Restore it?")
			restored := !strings.Contains(Run(t, c, "zone", "dump", "zone.test"), "newer")
			assert.Equal(t, 1, strings.Count(stderr.String(), "this is a rollback"), "the case is named once:\n%s", &stderr)
			assert.Equal(t, tt.asks, asked, "the terminal shows:\n%s", shown)
			assert.Equal(t, tt.restores, restored, "restore returned %v:\n%s", err, &stderr)
			assert.Equal(t, tt.restores, err == nil, "restore returned %v:\n%s", err, &stderr)
		})
	}
}

func TestInterruptedDeepVerificationLeavesNothing(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "backup saved")
	dir, err := os.MkdirTemp("", "") // t.TempDir is too long for a socket
	require.NoError(t, err)
	cmd := exec.CommandContext(t.Context(), c.Bin, "backup", "verify", "--deep", "--without-keys", "saved")
	cmd.Dir = c.Dir
	cmd.Env = append(os.Environ(), "TMPDIR="+dir)
	require.NoError(t, cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()

	testenv.Until(t, "the node starts", func() bool {
		found, _ := filepath.Glob(filepath.Join(dir, "eider-verify-*"))
		return len(found)+len(exited) > 0
	})

	_ = cmd.Process.Signal(syscall.SIGTERM) // on a busy host, the command may have ended
	err = <-exited
	if err != nil {
		assert.Equal(t, 3, cmd.ProcessState.ExitCode(), "the command ended with %v", err)
	}
	assert.NoError(t, os.Remove(dir), "temporary files remain")
}

func TestDeepVerificationDoesNotBlameTheBackupForAFullDisk(t *testing.T) {
	t.Parallel()
	const mount = `mount -t tmpfs -o size=$0 none "$TMPDIR" && exec "$@"`
	dir, err := os.MkdirTemp("", "") // t.TempDir is too long for a socket
	require.NoError(t, err)
	defer os.Remove(dir)

	inSmallDir := func(size string, command ...string) (string, error) {
		return RunProgram(t, []string{"TMPDIR=" + dir}, "", "unshare", append([]string{"-Urm", "sh", "-c", mount, size}, command...)...)
	}
	if out, err := inSmallDir("4k", "true"); err != nil {
		t.Skipf("cannot mount a file system: %v: %s", err, out)
	}
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "backup saved")

	for _, size := range []string{"4k", "64k", "128k", "256k", "512k"} {
		out, err := inSmallDir(size, c.Bin, "backup", "verify", "--deep", filepath.Join(c.Dir, "saved"))
		if err != nil {
			var exit *exec.ExitError
			require.ErrorAs(t, err, &exit, "%s: %s", size, out)
			assert.Equal(t, 3, exit.ExitCode(), "%s: %s", size, out)
			assert.Contains(t, out, "TMPDIR", size)
		}
		assert.NotContains(t, out, "damaged", size)
	}
}
