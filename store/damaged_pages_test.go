package store_test

import (
	"context"
	"errors"
	"os"
	"path/filepath"
	"testing"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// After any damage to any page of the file of a running store, a checkpoint returns, possibly with
// ErrDamaged, and a rewritten file is complete. For some damage, bbolt panics, and panics again
// during the rollback while it holds its locks.
func TestDamagedPagesDuringCheckpoint(t *testing.T) {
	made := storetest.New(t)
	made.LoadText(exampleZone)
	if err := made.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	whole := pagesInUse(t, made.Store)
	path := filepath.Join(t.TempDir(), "store.db")
	page := int64(os.Getpagesize())
	rewritten := 0
	for at := int64(0); at < int64(len(whole)); at += page {
		for _, damage := range damages {
			if err := os.WriteFile(path, whole, 0o600); err != nil {
				t.Fatal(err)
			}
			s := storetest.Reopen(t, path)
			rot(t, path, at, page, damage.do)
			want := changed(t, s)
			done := make(chan error, 1)
			go func() {
				err := s.Fold(store.LogPosition{})
				if errors.Is(err, store.ErrDamaged) {
					rewritten++
					err = s.Rewrite(func(string) {})
				} else if err == nil {
					if err = s.Scrub(context.Background()); errors.Is(err, store.ErrDamaged) {
						rewritten++
						err = s.Rewrite(func(string) {})
					}
				}
				done <- errors.Join(err, s.Close())
			}()
			select {
			case err := <-done:
				if err != nil {
					t.Errorf("page %d %s: %v", at/page, damage.how, err)
					continue
				}
			case <-time.After(2 * time.Minute):
				t.Fatalf("page %d %s: the fold does not end", at/page, damage.how)
			}
			if got, err := readDamaged(path); err != nil || got != want {
				t.Errorf("page %d %s: other content (%v)", at/page, damage.how, err)
			}
		}
	}
	if rewritten == 0 {
		t.Error("no damage was found")
	}
}

// changed adds a record that the file does not contain, and returns the digest of the new state.
func changed(t *testing.T, s *store.Store) [32]byte {
	t.Helper()
	c := record.Change{Ops: storetest.Add(t, "rots.example.org. 60 A 192.0.2.1")}
	b, err := c.AppendBinary(nil)
	if err != nil {
		t.Fatal(err)
	}
	if res := s.Apply([]store.Entry{{Index: s.Applied() + 1, Term: 1, Time: 1, Changes: [][]byte{b}}}); res[0][0].Status != record.OK {
		t.Fatalf("the change returned %+v, want OK", res)
	}
	v := s.View()
	defer v.Close()
	return v.Digest()
}

func rot(t *testing.T, path string, at, size int64, do func([]byte)) {
	t.Helper()
	f, err := os.OpenFile(path, os.O_RDWR, 0)
	if err != nil {
		t.Fatal(err)
	}
	defer f.Close()
	b := make([]byte, size)
	if _, err := f.ReadAt(b, at); err != nil {
		t.Fatal(err)
	}
	do(b)
	if _, err := f.WriteAt(b, at); err != nil {
		t.Fatal(err)
	}
}

// After any damage to any page, Snapshot returns a copy, which Verify can check, or ErrDamaged. It
// leaves no files behind.
func TestDamagedPagesDuringSnapshot(t *testing.T) {
	made := storetest.New(t)
	made.LoadText(exampleZone)
	if err := made.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	whole := pagesInUse(t, made.Store)
	path := filepath.Join(t.TempDir(), "store.db")
	page := int64(os.Getpagesize())
	refused := 0
	rotten := 0
	for at := int64(0); at < int64(len(whole)); at += page {
		for _, damage := range damages {
			if err := os.WriteFile(path, whole, 0o600); err != nil {
				t.Fatal(err)
			}
			s := storetest.Reopen(t, path)
			v := s.View()
			want := v.Digest()
			v.Close()
			rot(t, path, at, page, damage.do)
			c, err := s.Snapshot()
			switch {
			case errors.Is(err, store.ErrDamaged):
				refused++
			case err != nil:
				t.Errorf("page %d %s: %v", at/page, damage.how, err)
			default:
				if _, err := store.Verify(c.Name()); errors.Is(err, store.ErrDamaged) {
					rotten++
				} else if got, err2 := readDamaged(c.Name()); err != nil || err2 != nil || got != want {
					t.Errorf("page %d %s: the copy has other content (%v, %v)", at/page, damage.how, err, err2)
				}
				if err := c.Close(); err != nil {
					t.Error(err)
				}
			}
			if left, _ := filepath.Glob(path + ".spool-*"); len(left) > 0 {
				t.Fatalf("page %d %s: remaining files %v", at/page, damage.how, left)
			}
			if err := s.Close(); err != nil {
				t.Error(err)
			}
		}
	}
	if refused == 0 || rotten == 0 {
		t.Errorf("%d snapshots refused, %d copies damaged", refused, rotten)
	}
}

// Without a valid meta page, bbolt panics before it starts a transaction, and keeps a lock that
// later callers wait for.
func TestDamagedMetaPages(t *testing.T) {
	made := storetest.New(t)
	made.LoadText(exampleZone)
	if err := made.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	whole := pagesInUse(t, made.Store)
	for _, tt := range []struct {
		how string
		do  func(path string) error
	}{
		{"overwritten", func(path string) error {
			f, err := os.OpenFile(path, os.O_RDWR, 0)
			if err != nil {
				return err
			}
			_, err = f.WriteAt(make([]byte, 2*os.Getpagesize()), 0)
			return errors.Join(err, f.Close())
		}},
		{"truncated", func(path string) error { return os.Truncate(path, 0) }},
	} {
		t.Run(tt.how, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "store.db")
			if err := os.WriteFile(path, whole, 0o600); err != nil {
				t.Fatal(err)
			}
			s := storetest.Reopen(t, path)
			want := changed(t, s)
			if err := tt.do(path); err != nil {
				t.Fatal(err)
			}
			if _, err := s.Snapshot(); !errors.Is(err, store.ErrDamaged) {
				t.Errorf("snapshot: %v", err)
			}
			if err := s.Scrub(t.Context()); !errors.Is(err, store.ErrDamaged) {
				t.Errorf("scrub: %v", err)
			}
			if err := s.Fold(store.LogPosition{}); !errors.Is(err, store.ErrDamaged) {
				t.Errorf("fold: %v", err)
			}
			if err := errors.Join(s.Rewrite(func(string) {}), s.Close()); err != nil {
				t.Fatal(err)
			}
			if got, err := readDamaged(path); err != nil || got != want {
				t.Errorf("the rewritten file has other content (%v)", err)
			}
		})
	}
}
