package plan

import (
	"errors"
	"os"
	"os/exec"
	"path/filepath"
	"testing"
)

// LookPath finds programs in the directories of daemons even if PATH lacks these.
func TestLookPath(t *testing.T) {
	onPath := t.TempDir()
	daemons := t.TempDir()
	t.Setenv("PATH", onPath)
	defer func(dirs []string) { adminDirs = dirs }(adminDirs)
	adminDirs = []string{filepath.Join(onPath, "none"), daemons}
	for _, path := range []string{onPath + "/both", daemons + "/both", daemons + "/daemon"} {
		if err := os.WriteFile(path, []byte("#!/bin/sh\necho "+path+"\n"), 0o755); err != nil {
			t.Fatal(err)
		}
	}
	for program, want := range map[string]string{"both": onPath + "/both", "daemon": daemons + "/daemon"} {
		if got, err := LookPath(program); got != want || err != nil {
			t.Errorf("LookPath(%s) = %q, %v; want %s", program, got, err, want)
		}
		if out, err := Command(t.Context(), program).Output(); string(out) != want+"\n" || err != nil {
			t.Errorf("%s printed %q (%v), want %s", program, out, err, want)
		}
	}
	if err := Command(t.Context(), "missing").Run(); !errors.Is(err, exec.ErrNotFound) {
		t.Errorf("a missing program: %v", err)
	}
}
