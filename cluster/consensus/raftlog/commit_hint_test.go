package raftlog

import (
	"bytes"
	"os"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestHintNeverDecreases(t *testing.T) {
	h, err := OpenHint(t.TempDir(), newID())
	require.NoError(t, err)
	defer h.Close()
	assert.Zero(t, h.Read())

	require.NoError(t, h.Write(42))
	assert.EqualValues(t, 42, h.Read())

	require.NoError(t, h.Write(41))
	assert.EqualValues(t, 42, h.Read())
}

// dirWithHint returns a directory with the commit hint of a log.
func dirWithHint(t *testing.T, logID [16]byte) string {
	dir := t.TempDir()
	h, err := OpenHint(dir, logID)
	require.NoError(t, err)
	defer h.Close()

	require.NoError(t, h.Write(42))
	return dir
}

func TestHintOfAnotherLogIsIgnored(t *testing.T) {
	other, err := OpenHint(dirWithHint(t, newID()), newID())
	require.NoError(t, err)
	defer other.Close()

	assert.Zero(t, other.Read())
}

func TestDamagedHintIsIgnored(t *testing.T) {
	logID := newID()
	dir := dirWithHint(t, logID)
	path := filepath.Join(dir, HintFile)
	good, err := os.ReadFile(path)
	require.NoError(t, err)

	for i := range good {
		bad := bytes.Clone(good)
		bad[i] ^= 0x10
		require.NoError(t, os.WriteFile(path, bad, 0o600))

		h, err := OpenHint(dir, logID)
		require.NoError(t, err)
		assert.Zero(t, h.Read(), "byte %d is damaged", i)
		h.Close()
	}
}

// When a log is replaced, failed writes for the previous one are discarded.
func TestHintOfReplacedLog(t *testing.T) {
	dir := t.TempDir()
	next := newID()
	h, err := OpenHint(dir, newID())
	require.NoError(t, err)
	good := h.file
	h.file, err = os.Open(good.Name()) // read-only
	require.NoError(t, err)
	defer h.file.Close()
	err = h.Write(42)
	require.Error(t, err, "the write did not fail")
	require.Error(t, h.WriteError(), "the write did not fail")
	h.file = good
	h.Begin(next)
	assert.NoError(t, h.WriteError(), "unexpected error")
	h.Retry()
	at := CommittedBefore(dir, next)
	assert.Zero(t, at, "index %d for a log without applied entries", at)
	require.NoError(t, h.Write(7))
	assert.EqualValues(t, 7, CommittedBefore(dir, next))
}

func TestLostHintIsWrittenAgain(t *testing.T) {
	for name, lose := range map[string]func(path string) error{
		"deleted": os.Remove,
		"replaced": func(path string) error {
			require.NoError(t, os.Remove(path))
			return os.WriteFile(path, make([]byte, 2*hintSize), 0o600)
		},
	} {
		dir := t.TempDir()
		logID := newID()
		h, err := OpenHint(dir, logID)
		require.NoError(t, err)
		require.NoError(t, h.Write(7))
		require.NoError(t, lose(filepath.Join(dir, HintFile)))
		h.Repair()
		repaired := CommittedBefore(dir, logID)
		require.NoError(t, h.Write(8))
		next := CommittedBefore(dir, logID)
		assert.EqualValues(t, 7, repaired, name)
		assert.EqualValues(t, 8, next, name)
		require.NoError(t, h.Close())
	}
}
