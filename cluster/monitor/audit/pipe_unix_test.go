//go:build unix

package audit

import (
	"bytes"
	"context"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestAuditPipeNeedsAReader(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(path, 0o600))

	_, err := Open("0", path, slog.New(slog.DiscardHandler))

	assert.ErrorContains(t, err, "no process reads the pipe")
}

// A reader that pauses blocks no write. After it resumes, it receives new lines.
func TestAuditPipeDoesNotBlock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	require.NoError(t, err)
	defer reader.Close()

	var log bytes.Buffer
	l, err := Open("0", path, slog.New(slog.NewTextHandler(&log, nil)))
	require.NoError(t, err)
	defer l.Close()

	for range 2000 { // lines of more than 100 bytes, into a buffer of 64 KiB
		l.LogAction(context.Background(), "member remove 2", 9, nil)
	}
	assert.Equal(t, 1, strings.Count(log.String(), "audit log not written"))

	b := make([]byte, 1<<20)
	_, err = reader.Read(b)
	require.NoError(t, err)
	l.LogAction(context.Background(), "member remove 3", 9, nil)
	n, err := reader.Read(b)
	require.NoError(t, err)
	assert.Contains(t, string(b[:n]), "member remove 3", "after reading resumed")
}
