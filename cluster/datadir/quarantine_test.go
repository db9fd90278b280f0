package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"
)

func TestQuarantineIsBounded(t *testing.T) {
	dir := t.TempDir()
	var last Aside
	for i := range 3 * quarantineFiles {
		must(t, os.WriteFile(filepath.Join(dir, "f"), []byte{byte(i)}, 0o600))
		var err error
		last, err = Quarantine(dir, "f", errors.New("why"), slog.New(slog.DiscardHandler))
		must(t, err)
	}
	remaining, err := os.ReadDir(filepath.Join(dir, QuarantineDir))
	must(t, err)
	b, err := os.ReadFile(last.To)
	if len(remaining) != quarantineFiles || err != nil || b[0] != 3*quarantineFiles-1 {
		t.Errorf("%d files, the latest contains %v (%v)", len(remaining), b, err)
	}
	FreeQuarantineSpace(dir, errors.New("not a full disk"), slog.New(slog.DiscardHandler))
	for want := quarantineFiles - 1; want >= 0; want-- {
		FreeQuarantineSpace(dir, fmt.Errorf("fold: %w", &os.PathError{Op: "write", Err: syscall.ENOSPC}), slog.New(slog.DiscardHandler))
		remaining, err := os.ReadDir(filepath.Join(dir, QuarantineDir))
		must(t, err)
		if len(remaining) != want || (want > 0 && remaining[want-1].Name() != filepath.Base(last.To)) {
			t.Errorf("%d files, want %d including the newest", len(remaining), want)
		}
	}
	must(t, os.RemoveAll(filepath.Join(dir, QuarantineDir)))
	must(t, os.WriteFile(filepath.Join(dir, QuarantineDir), nil, 0o600)) // prevents creating the directory
	must(t, os.WriteFile(filepath.Join(dir, "f"), nil, 0o600))
	a, err := Quarantine(dir, "f", errors.New("why"), slog.New(slog.DiscardHandler))
	if err != nil || a.To != filepath.Join(dir, "f"+damagedSuffix) {
		t.Errorf("without a quarantine directory: %+v, %v", a, err)
	}
}

// Files superseded by a recovery may contain the only copy of a change. Neither the limits nor a
// full disk removes them.
func TestSupersededFilesAreKept(t *testing.T) {
	dir := t.TempDir()
	aside := func(set QuarantineFunc) Aside {
		t.Helper()
		must(t, os.WriteFile(filepath.Join(dir, "f"), []byte("f"), 0o600))
		a, err := set(dir, "f", errors.New("why"), slog.New(slog.DiscardHandler))
		must(t, err)
		return a
	}
	left := aside(QuarantineLeftBehind)
	for range 2 * quarantineFiles {
		aside(Quarantine)
		FreeQuarantineSpace(dir, syscall.ENOSPC, slog.New(slog.DiscardHandler))
	}
	if list, err := os.ReadDir(filepath.Join(dir, QuarantineDir)); err != nil || len(list) != 1 {
		t.Errorf("%d files in quarantine, %v", len(list), err)
	}
	if _, err := os.Lstat(left.To); err != nil {
		t.Error(err)
	}
}

// The same applies if the disk has no space for the quarantine directory.
func TestSupersededFilesAreKeptWithoutQuarantineDir(t *testing.T) {
	dir := t.TempDir()
	must(t, os.WriteFile(filepath.Join(dir, QuarantineDir), nil, 0o600)) // prevents creating the directory
	aside := func(set QuarantineFunc) string {
		t.Helper()
		must(t, os.WriteFile(filepath.Join(dir, "f"), []byte("f"), 0o600))
		a, err := set(dir, "f", errors.New("why"), slog.New(slog.DiscardHandler))
		must(t, err)
		return a.To
	}
	left := []string{aside(QuarantineLeftBehind), aside(QuarantineLeftBehind)}
	aside(Quarantine)
	aside(Quarantine)
	for _, path := range left {
		if _, err := os.Lstat(path); err != nil {
			t.Error(err)
		}
	}
	if list := checkQuarantine(dir); len(list) != 3 {
		t.Errorf("checkQuarantine returned %+v", list)
	}
}
