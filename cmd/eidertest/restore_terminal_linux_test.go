package eidertest_test

import (
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

func TestRestoreAsksOnlyInATerminal(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	runLines(t, c, "backup saved")
	for _, tt := range []struct {
		rule, option, answer string // without an answer, the streams are the null device
		asks, restores       bool
	}{
		{"no changes nothing", "--yes=false", "n\n", true, false},
		{"yes restores", "--yes=false", "y\n", true, true},
		{"--yes skips the question", "--yes", "n\n", false, true},
		{"the null device is no terminal", "--yes=false", "", false, true},
	} {
		runLines(t, c, "record add newer.zone.test A 192.0.2.9")
		var stderr strings.Builder
		cmd := exec.CommandContext(t.Context(), c.Bin, "restore", "--socket", c.Nodes[0].Socket, tt.option, "saved")
		cmd.Dir, cmd.Stderr = c.Dir, &stderr
		if tt.answer != "" {
			ptmx, terminal := openTerminal(t)
			cmd.Stdin, cmd.Stdout = terminal, terminal
			_, err := ptmx.WriteString(tt.answer)
			must(t, err)
		}
		err := cmd.Run()
		asked := strings.Contains(stderr.String(), "replace 1 existing zone (zone.test.)")
		restored := !strings.Contains(run(t, c, "zone", "dump", "zone.test"), "newer")
		if asked != tt.asks || restored != tt.restores || (err == nil) != tt.restores {
			t.Errorf("%s: restored is %t: %v\n%s", tt.rule, restored, err, &stderr)
		}
	}
}

func TestInterruptedDeepVerificationLeavesNothing(t *testing.T) {
	t.Parallel()
	c := startCluster(t, 1, nil)
	runLines(t, c, "backup saved")
	dir, err := os.MkdirTemp("", "") // t.TempDir is too long for a socket
	must(t, err)
	cmd := exec.CommandContext(t.Context(), c.Bin, "backup", "verify", "--deep", "--without-keys", "saved")
	cmd.Dir, cmd.Env = c.Dir, append(os.Environ(), "TMPDIR="+dir)
	must(t, cmd.Start())
	exited := make(chan error, 1)
	go func() { exited <- cmd.Wait() }()
	must(t, eidertest.Until("the node starts", func() bool {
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
