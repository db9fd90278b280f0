//go:build unix

package audit

import (
	"bufio"
	"context"
	"encoding/json"
	"log/slog"
	"os"
	"path/filepath"
	"strings"
	"syscall"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// After a full pipe is read again, it contains only complete lines: lines are dropped as a whole.
func TestAuditPipeContainsCompleteLines(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	require.NoError(t, syscall.Mkfifo(path, 0o600))
	reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	require.NoError(t, err)
	defer reader.Close()

	l, err := Open("0", path, slog.New(slog.DiscardHandler))
	require.NoError(t, err)

	longLine := strings.Repeat("x", 5000) // more than a pipe accepts atomically (PIPE_BUF)
	for range 20 {                        // more than the 64 KiB of a pipe
		l.LogAction(context.Background(), longLine, 9, nil)
	}

	linesRead := make(chan int)
	go func() {
		lines := 0
		for in := bufio.NewScanner(reader); in.Scan(); lines++ {
			assert.True(t, json.Valid(in.Bytes()), "%.60q", in.Text())
		}
		linesRead <- lines
	}()

	for range 3 {
		l.LogAction(context.Background(), "member remove 3", 9, nil)
	}
	assert.NoError(t, l.Close())

	assert.GreaterOrEqual(t, <-linesRead, 10)
}
