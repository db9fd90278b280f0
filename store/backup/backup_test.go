package backup_test

import (
	"bytes"
	"errors"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"go.uber.org/goleak"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/backup"
	"github.com/eider-dns/eider/store/storetest"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

// A backup reads back unchanged, and is refused if any byte is damaged or it is truncated.
func TestBackup(t *testing.T) {
	s := storetest.New(t)
	s.LoadText("example.org. 300 IN SOA ns.example.org. h.example.org. 7 1 1 1 1\n" +
		"example.org. 300 IN NS ns.example.org.\nns.example.org. 300 IN A 192.0.2.1\n")
	if err := s.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	var b bytes.Buffer
	wrote, err := backup.Write(s.Store, backup.Header{Cluster: "c", Node: "0"}, &b)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "f")
	open := func(content []byte) (*backup.File, error) {
		if err := os.WriteFile(path, content, 0o600); err != nil {
			t.Fatal(err)
		}
		return backup.Open(path, t.TempDir())
	}
	f, err := open(b.Bytes())
	if err != nil {
		t.Fatal(err)
	}
	got := f.Store.View()
	want := s.View()
	if f.Header != wrote || got.Digest() != want.Digest() {
		t.Errorf("%+v was read as %+v", wrote, f.Header)
	}
	got.Close()
	want.Close()
	if err := f.Close(); err != nil {
		t.Error(err)
	}
	intact := b.Bytes()
	for at := 0; at < len(intact); at += 97 {
		bad := bytes.Clone(intact)
		bad[at] ^= 1
		if _, err := open(bad); !errors.Is(err, backup.ErrDamaged) {
			t.Errorf("byte %d damaged: %v", at, err)
		}
	}
	for _, n := range []int{0, 3, 20, len(intact) / 2, len(intact) - 1} {
		if _, err := open(intact[:n]); !errors.Is(err, backup.ErrDamaged) {
			t.Errorf("truncated at %d: %v", n, err)
		}
	}
	if _, err := open(append(bytes.Clone(intact), 'x')); !errors.Is(err, backup.ErrDamaged) {
		t.Errorf("trailing byte: %v", err)
	}
	if _, err := backup.Open(t.TempDir(), ""); err == nil || !strings.Contains(err.Error(), "eider cluster recover") {
		t.Errorf("a directory: %v", err)
	}
}
