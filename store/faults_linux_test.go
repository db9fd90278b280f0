package store

import (
	"errors"
	"os"
	"path/filepath"
	"strconv"
	"syscall"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// bbolt does not use the disk of the options for writes. A read-only file descriptor simulates a
// disk that accepts no writes.
func TestCheckpointIntoReadOnlyFile(t *testing.T) {
	s := open(t)
	applyOne(t, s, createZone("a.test."))
	if err := s.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	durable := s.Durable()
	applyOne(t, s, addA("x.a.test.", 1))
	writable := descriptorOf(t, s.path) // before the file has a second descriptor
	readOnly, err := os.Open(s.path)
	if err != nil {
		t.Fatal(err)
	}
	defer readOnly.Close()
	if err := syscall.Dup3(int(readOnly.Fd()), writable, syscall.O_CLOEXEC); err != nil {
		t.Fatal(err)
	}
	if err := s.Fold(LogPosition{}); !errors.Is(err, syscall.EBADF) {
		t.Errorf("got %v, want EBADF", err)
	}
	if s.Durable().Index != durable.Index {
		t.Errorf("index %d is reported as durable", s.Durable().Index)
	}
	asAfterAKill(t, s, "after the fold")
	if err := s.Fold(LogPosition{}); err != nil || s.Durable().Index != s.Applied() {
		t.Errorf("the next fold: index %d of %d is durable: %v", s.Durable().Index, s.Applied(), err)
	}
	v := s.View()
	defer v.Close()
	ref, _ := v.Zone(record.MustName("x.a.test.").Key())
	if v.Get(ref.ID, record.MustName("x.a.test.").Key(), record.TypeA) == nil {
		t.Error("the change was lost")
	}
}

// descriptorOf returns the descriptor with which this process has opened the file at path.
func descriptorOf(t *testing.T, path string) int {
	t.Helper()
	path, err := filepath.EvalSymlinks(path)
	if err != nil {
		t.Fatal(err)
	}

	open, err := os.ReadDir("/proc/self/fd")
	if err != nil {
		t.Skip(err)
	}
	for _, fd := range open {
		if to, err := os.Readlink(filepath.Join("/proc/self/fd", fd.Name())); err == nil && to == path {
			n, err := strconv.Atoi(fd.Name())
			if err != nil {
				t.Fatal(err)
			}
			return n
		}
	}
	t.Fatalf("%s is not open", path)
	return 0
}
