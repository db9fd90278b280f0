package zones_test

import (
	"errors"
	"io"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

func TestRestoreAsksOnlyInATerminal(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "backup saved")
	for _, tt := range []struct {
		rule, option, answer string // without an answer, the streams are the null device
		asks, restores       bool
	}{
		{"no changes nothing", "--yes=false", "n\n", true, false},
		{"yes restores", "--yes=false", "y\n", true, true},
		{"--yes skips the question", "--yes", "n\n", false, true},
		{"the null device is no terminal", "--yes=false", "", false, true},
	} {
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
			Must(t, err)
		}
		err := cmd.Run()
		terminal.Close()
		shown, _ := io.ReadAll(ptmx) // ends with EIO
		asked := strings.Contains(string(shown), "replace 1 existing zone (zone.test.)") && strings.Contains(string(shown), "Restore it?")
		restored := !strings.Contains(Run(t, c, "zone", "dump", "zone.test"), "newer")
		if asked != tt.asks || restored != tt.restores || (err == nil) != tt.restores {
			t.Errorf("%s: restored is %t: %v\n%s", tt.rule, restored, err, &stderr)
		}
	}
}

func TestInterruptedDeepVerificationLeavesNothing(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "backup saved")
	dir, err := os.MkdirTemp("", "") // t.TempDir is too long for a socket
	Must(t, err)
	cmd := exec.CommandContext(t.Context(), c.Bin, "backup", "verify", "--deep", "--without-keys", "saved")
	cmd.Dir, cmd.Env = c.Dir, append(os.Environ(), "TMPDIR="+dir)
	Must(t, cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	Must(t, eidertest.Until("the node starts", func() bool {
		found, _ := filepath.Glob(filepath.Join(dir, "eider-verify-*"))
		return len(found)+len(exited) > 0
	}))
	_ = cmd.Process.Signal(syscall.SIGTERM) // on a busy host, the command may have ended
	if err := <-exited; err != nil && cmd.ProcessState.ExitCode() != 3 {
		t.Errorf("the command ended with %v, want status 3", err)
	}
	if err := os.Remove(dir); err != nil {
		t.Errorf("temporary files remain: %v", err)
	}
}

func TestDeepVerificationDoesNotBlameTheBackupForAFullDisk(t *testing.T) {
	t.Parallel()
	const mount = `mount -t tmpfs -o size=$0 none "$TMPDIR" && exec "$@"`
	dir, err := os.MkdirTemp("", "") // t.TempDir is too long for a socket
	Must(t, err)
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
		var exit *exec.ExitError
		isUntested := errors.As(err, &exit) && exit.ExitCode() == 3 && strings.Contains(out, "TMPDIR")
		if (err != nil && !isUntested) || strings.Contains(out, "damaged") {
			t.Errorf("%s: got %v, %s; want success or the exit status 3 with TMPDIR, and no mention of damage", size, err, out)
		}
	}
}
