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
)

// A pipe without a reader blocks neither Open nor writes. After the reader resumes, it
// receives new lines.
func TestAuditPipeDoesNotBlock(t *testing.T) {
	path := filepath.Join(t.TempDir(), "pipe")
	if err := syscall.Mkfifo(path, 0o600); err != nil {
		t.Fatal(err)
	}
	if _, err := Open("0", path, slog.New(slog.DiscardHandler)); err == nil || !strings.Contains(err.Error(), "no process reads the pipe") {
		t.Fatalf("without a reader: %v", err)
	}
	reader, err := os.OpenFile(path, os.O_RDONLY|syscall.O_NONBLOCK, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer reader.Close()
	var log bytes.Buffer
	l, err := Open("0", path, slog.New(slog.NewTextHandler(&log, nil)))
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	for range 2000 { // lines of more than 100 bytes, into a buffer of 64 KiB
		l.LogAction(context.Background(), "member remove 2", 9, nil)
	}
	if n := strings.Count(log.String(), "audit log not written"); n != 1 {
		t.Errorf("%d errors were logged:\n%s", n, log.String())
	}
	b := make([]byte, 1<<20)
	if _, err := reader.Read(b); err != nil {
		t.Fatal(err)
	}
	l.LogAction(context.Background(), "member remove 3", 9, nil)
	if n, err := reader.Read(b); err != nil || !strings.Contains(string(b[:n]), "member remove 3") {
		t.Errorf("after reading resumed: %q, %v", b[:n], err)
	}
}
