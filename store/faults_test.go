package store

import (
	"bytes"
	"errors"
	"io"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/disk/disktest"
)

// faultSteps uses all disk operations of a store, except for those of bbolt.
func faultSteps(t *testing.T, other string) []struct {
	name string
	do   func(s *Store) error
} {
	next := 0
	change := func(s *Store) {
		next++
		applyOne(t, s, addA("x.a.test.", next))
	}
	return []struct {
		name string
		do   func(s *Store) error
	}{
		{"fold", func(s *Store) error { change(s); return s.Fold(LogPosition{}) }},
		{"write anew", func(s *Store) error { change(s); return s.Rewrite(func(string) {}) }},
		{"fold into that", func(s *Store) error { change(s); return s.Fold(LogPosition{}) }},
		{"copy", func(s *Store) error {
			c, err := s.Snapshot()
			if err != nil {
				return err
			}
			_, err = io.Copy(io.Discard, c.File)
			return errors.Join(err, c.Close())
		}},
		{"replace", func(s *Store) error {
			received := filepath.Join(filepath.Dir(s.path), "received")
			copyFile(t, other, received)
			return s.Replace(received)
		}},
		{"fold into the received file", func(s *Store) error { change(s); return s.Fold(LogPosition{}) }},
	}
}

// If any disk operation fails, the caller gets an error, the file contains a complete state with
// all durable data, and the store works again once the disk does.
func TestDiskFailures(t *testing.T) {
	donor := open(t)
	applyOne(t, donor, createZone("a.test."))
	for i := range 60 {
		applyOne(t, donor, addA("donor.a.test.", i))
	}
	if err := donor.Fold(LogPosition{}); err != nil {
		t.Fatal(err)
	}
	for _, forGood := range []bool{false, true} {
		for n := 1; ; n++ {
			if failed := faultAt(t, donor.path, n, forGood); failed == "" {
				t.Logf("%d calls", n-1)
				break
			} else if t.Failed() {
				t.Fatalf("operation %d, permanently %v: %s", n, forGood, failed)
			}
		}
	}
}

func faultAt(t *testing.T, donor string, n int, forGood bool) (failed string) {
	d := new(disktest.Disk)
	path := filepath.Join(t.TempDir(), "store.db")
	d.Arm(n, forGood)
	s, err := Open(path, Options{NoSync: true, Disk: d})
	if err != nil {
		if !errors.Is(err, disktest.ErrFault) {
			t.Errorf("open: %v", err)
		}
		failed = d.Disarm()
		if s, err = Open(path, Options{NoSync: true, Disk: d}); err != nil {
			t.Errorf("open again: %v", err)
			return failed
		}
	}
	defer s.Close()
	if err := s.Load(t.Context()); err != nil {
		t.Errorf("load: %v", err)
		return failed
	}
	applyOne(t, s, createZone("a.test."))
	for _, step := range faultSteps(t, donor) {
		applied := s.Applied()
		err := step.do(s)
		if err != nil {
			if !strings.Contains(err.Error(), disktest.ErrFault.Error()) { // bbolt does not wrap it
				t.Errorf("%s: got %v, want the injected fault", step.name, err)
			}
			asAfterAKill(t, s, step.name)
		}
		if s.Applied() < applied {
			t.Errorf("%s: the store went back from %d to %d", step.name, applied, s.Applied())
		}
	}
	if was := d.Disarm(); was != "" {
		failed = was
	}
	if err := s.Fold(LogPosition{}); err != nil {
		t.Errorf("fold, once the disk works: %v", err)
	}
	v := s.View()
	index := v.Index()
	digest := v.Digest()
	v.Close()
	if err := s.Close(); err != nil {
		t.Errorf("close: %v", err)
	}
	again, err := Open(path, Options{NoSync: true})
	if err != nil {
		t.Errorf("open after the failures: %v", err)
		return failed
	}
	defer again.Close()
	if err := again.Load(t.Context()); err != nil {
		t.Errorf("load after the failures: %v", err)
	}
	if v := again.View(); v.Index() != index || v.Digest() != digest {
		t.Errorf("it has index %d, not %d, or other content", v.Index(), index)
	}
	if left, _ := os.ReadDir(filepath.Dir(path)); len(left) > 2 { // the file and a received one
		t.Errorf("remaining files: %v", left)
	}
	return failed
}

// asAfterAKill reads the file like a new process.
func asAfterAKill(t *testing.T, s *Store, when string) {
	t.Helper()
	path := filepath.Join(t.TempDir(), "copy")
	copyFile(t, s.path, path)
	if m, err := Verify(path); err != nil || m.Index < s.Durable().Index {
		t.Errorf("%s: the file has index %d, but %d was reported as durable: %v", when, m.Index, s.Durable().Index, err)
	}
}

// copyFile copies a store's file and keeps its holes, since bbolt extends it to 16 MiB to write a
// few pages.
func copyFile(t *testing.T, from, to string) {
	t.Helper()
	in, err := os.Open(from)
	if err != nil {
		t.Fatal(err)
	}
	defer in.Close()
	out, err := os.Create(to)
	if err != nil {
		t.Fatal(err)
	}
	defer out.Close()
	var zeros, block [64 << 10]byte
	for at := int64(0); ; at += int64(len(block)) {
		n, err := io.ReadFull(in, block[:])
		if n > 0 && !bytes.Equal(block[:n], zeros[:n]) {
			if _, err := out.WriteAt(block[:n], at); err != nil {
				t.Fatal(err)
			}
		}
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			if err := out.Truncate(at + int64(n)); err != nil {
				t.Fatal(err)
			}
			return
		} else if err != nil {
			t.Fatal(err)
		}
	}
}
