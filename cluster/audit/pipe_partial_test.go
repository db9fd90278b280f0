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
)

// After a full pipe is read again, it contains only complete lines: lines are dropped as a whole.
func TestAuditPipeContainsCompleteLines(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	l, err := Open("0", path, slog.New(slog.DiscardHandler))
	if err != nil {
		t.Fatal(err)
	}
	longLine := strings.Repeat("x", 5000) // more than a pipe accepts atomically (PIPE_BUF)
	for range 20 {                        // more than the 64 KiB of a pipe
		l.LogAction(context.Background(), longLine, 9, nil)
	}
	read := make(chan int)
	go func() {
		lines := 0
		for in := bufio.NewScanner(reader); in.Scan(); lines++ {
			if !json.Valid(in.Bytes()) {
				t.Errorf("line %d is not valid JSON: %.60q", lines, in.Text())
			}
		}
		read <- lines
	}()
	for range 3 {
		l.LogAction(context.Background(), "member remove 3", 9, nil)
	}
	if err := l.Close(); err != nil {
		t.Error(err)
	}
	if n := <-read; n < 10 {
		t.Errorf("%d lines were read", n)
	}
}
