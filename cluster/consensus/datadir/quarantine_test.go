package datadir

import (
	"errors"
	"fmt"
	"log/slog"
	"os"
	"path/filepath"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
)

// overfillQuarantine quarantines more files than are kept, and returns the last one.
func overfillQuarantine(t *testing.T, dir string) (last clusterinfo.Quarantined) {
	for i := range 3 * quarantineFiles {
		require.NoError(t, os.WriteFile(filepath.Join(dir, "f"), []byte{byte(i)}, 0o600))
		var err error
		last, err = Quarantine(dir, "f", errors.New("why"), slog.New(slog.DiscardHandler))
		require.NoError(t, err)
	}
	return last
}

func TestQuarantineIsBounded(t *testing.T) {
	dir := t.TempDir()

	last := overfillQuarantine(t, dir)

	remaining, err := os.ReadDir(filepath.Join(dir, QuarantineDir))
	require.NoError(t, err)
	assert.Len(t, remaining, quarantineFiles)
	b, err := os.ReadFile(last.To)
	require.NoError(t, err)
	assert.EqualValues(t, 3*quarantineFiles-1, b[0])
}

func TestOnlyAFullDiskFreesTheOldestQuarantinedFile(t *testing.T) {
	dir := t.TempDir()
	last := overfillQuarantine(t, dir)

	FreeQuarantineSpace(dir, errors.New("not a full disk"), slog.New(slog.DiscardHandler))
	for want := quarantineFiles - 1; want >= 0; want-- {
		FreeQuarantineSpace(dir, fmt.Errorf("fold: %w", &os.PathError{Op: "write", Err: syscall.ENOSPC}), slog.New(slog.DiscardHandler))
		remaining, err := os.ReadDir(filepath.Join(dir, QuarantineDir))
		require.NoError(t, err)
		require.Len(t, remaining, want)
		if want > 0 {
			assert.Equal(t, filepath.Base(last.To), remaining[want-1].Name())
		}
	}
}

func TestFileIsRenamedWithoutAQuarantineDirectory(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, QuarantineDir), nil, 0o600)) // prevents creating the directory
	require.NoError(t, os.WriteFile(filepath.Join(dir, "f"), nil, 0o600))

	a, err := Quarantine(dir, "f", errors.New("why"), slog.New(slog.DiscardHandler))

	require.NoError(t, err)
	assert.Equal(t, filepath.Join(dir, "f"+damagedSuffix), a.To)
}

// Files superseded by a recovery may contain the only copy of a change. Neither the limits nor a
// full disk removes them.
func TestSupersededFilesAreKept(t *testing.T) {
	dir := t.TempDir()
	quarantined := func(set QuarantineFunc) clusterinfo.Quarantined {
		t.Helper()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "f"), []byte("f"), 0o600))
		a, err := set(dir, "f", errors.New("why"), slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		return a
	}
	left := quarantined(QuarantineLeftBehind)
	for range 2 * quarantineFiles {
		quarantined(Quarantine)
		FreeQuarantineSpace(dir, syscall.ENOSPC, slog.New(slog.DiscardHandler))
	}
	list, err := os.ReadDir(filepath.Join(dir, QuarantineDir))
	require.NoError(t, err)
	assert.Len(t, list, 1)
	_, err = os.Lstat(left.To)
	assert.NoError(t, err)
}

// The same applies if the disk has no space for the quarantine directory.
func TestSupersededFilesAreKeptWithoutQuarantineDir(t *testing.T) {
	dir := t.TempDir()
	require.NoError(t, os.WriteFile(filepath.Join(dir, QuarantineDir), nil, 0o600)) // prevents creating the directory
	aside := func(set QuarantineFunc) string {
		t.Helper()
		require.NoError(t, os.WriteFile(filepath.Join(dir, "f"), []byte("f"), 0o600))
		a, err := set(dir, "f", errors.New("why"), slog.New(slog.DiscardHandler))
		require.NoError(t, err)
		return a.To
	}
	left := []string{aside(QuarantineLeftBehind), aside(QuarantineLeftBehind)}
	aside(Quarantine)
	aside(Quarantine)
	for _, path := range left {
		_, err := os.Lstat(path)
		assert.NoError(t, err)
	}
	list := checkQuarantine(dir)
	assert.Len(t, list, 3, "checkQuarantine returned %+v", list)
}
