package scan_test

import (
	"bytes"
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/file"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/view"
)

// readers returns readers for the same state in memory and in a file, and the id of its zone.
func readers(t *testing.T) (list map[string]scan.Reader, zone uint32) {
	s := storetest.New(t)
	s.LoadText("z.test. 60 SOA ns.z.test. admin.z.test. 1 1 1 1 1\nz.test. 60 NS ns.z.test.\n" +
		"a.z.test. 60 A 192.0.2.1\na.z.test. 60 TXT a\nc.z.test. 60 A 192.0.2.3\n")
	if err := s.Fold(store.LogPosition{}); err != nil {
		t.Fatal(err)
	}
	v := s.View()
	z, _ := v.FindZone(record.MustName("z.test."))
	data, err := os.ReadFile(s.Path)
	if err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(t.TempDir(), "copy.db")
	if err := os.WriteFile(path, data, 0o600); err != nil {
		t.Fatal(err)
	}
	f, err := file.Open(path, file.Options{Check: codec.Check, InUse: codec.ContentInUse})
	if err != nil {
		t.Fatal(err)
	}
	inFile, _, err := f.View()
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { inFile.End(); f.Close() })
	return map[string]scan.Reader{"memory": {Root: view.StateOf(v).Root}, "file": {File: inFile}}, z.ID
}

func TestScansStayWithinTheirPrefix(t *testing.T) {
	list, zone := readers(t)
	prefix := layout.AppendID(nil, layout.RRset, zone)
	at := func(owner string) []byte { return slices.Concat(prefix, record.MustName(owner).Key()) }
	for source, r := range list {
		var types []record.Type
		for key, val := range r.From(at("a.z.test."), prefix) {
			_, _, typ, _ := layout.SplitSet(key)
			types = append(types, typ)
			if got, ok := r.Get(key); !ok || !bytes.Equal(got, val) {
				t.Errorf("%s: Get(%q) = %x, want %x", source, key, got, val)
			}
		}
		if want := []record.Type{record.TypeA, record.TypeTXT, record.TypeA}; !slices.Equal(types, want) {
			t.Errorf("%s: got types %v, want %v", source, types, want)
		}
		if key, _ := r.Floor(nil, at("b.z.test."), prefix); !bytes.Equal(key, record.AppendTypeKey(at("a.z.test."), record.TypeTXT)) {
			t.Errorf("%s: the key before b.z.test. is %q", source, key)
		}
		if key, _ := r.Floor(nil, prefix, prefix); key != nil {
			t.Errorf("%s: Floor returned %q from another prefix", source, key)
		}
	}
}

func TestContentFindsNeighboringOwners(t *testing.T) {
	list, zone := readers(t)
	key := func(owner string) []byte {
		if owner == "" {
			return nil
		}
		return record.MustName(owner).Key()
	}
	for source, r := range list {
		for _, tt := range []struct{ before, owner, after string }{
			{"", "z.test.", "a.z.test."},
			{"z.test.", "a.z.test.", "c.z.test."},
			{"a.z.test.", "b.z.test.", "c.z.test."},
			{"a.z.test.", "c.z.test.", ""},
		} {
			c := r.Content(zone)
			before := c.Before(dnssec.OfData, key(tt.owner), nil)
			after := c.After(dnssec.OfData, key(tt.owner), nil)
			if !bytes.Equal(before, key(tt.before)) || !bytes.Equal(after, key(tt.after)) {
				t.Errorf("%s: %s is between %q and %q", source, tt.owner, before, after)
			}
		}
	}
}
