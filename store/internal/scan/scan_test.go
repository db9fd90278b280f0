package scan_test

import (
	"os"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/view"
)

// readers returns readers for the same state in memory and in a file, and the id of its zone.
func readers(t *testing.T) (list map[string]scan.Reader, zone uint32) {
	s := storetest.New(t)
	s.LoadText("z.test. 60 SOA ns.z.test. admin.z.test. 1 1 1 1 1\nz.test. 60 NS ns.z.test.\n" +
		"a.z.test. 60 A 192.0.2.1\na.z.test. 60 TXT a\nc.z.test. 60 A 192.0.2.3\n")
	require.NoError(t, s.Checkpoint(store.LogPosition{}))
	v := s.View()
	z, _ := v.FindZone(record.MustName("z.test."))

	data, err := os.ReadFile(s.Path)
	require.NoError(t, err)
	path := filepath.Join(t.TempDir(), "copy.db")
	require.NoError(t, os.WriteFile(path, data, 0o600))

	f, err := dbfile.Open(path, dbfile.Options{Check: codec.Check, InUse: codec.ContentInUse})
	require.NoError(t, err)
	inFile, _, err := f.View()
	require.NoError(t, err)
	t.Cleanup(func() { inFile.End(); f.Close() })

	return map[string]scan.Reader{"memory": {Root: view.StateOf(v).Root}, "file": {File: inFile}}, z.ID
}

func TestScansStayWithinTheirPrefix(t *testing.T) {
	list, zone := readers(t)
	prefix := keyformat.AppendID(nil, keyformat.RRset, zone)
	at := func(owner string) []byte { return slices.Concat(prefix, record.MustName(owner).Key()) }

	for source, r := range list {
		t.Run(source, func(t *testing.T) {
			var types []record.Type
			for key, val := range r.From(at("a.z.test."), prefix) {
				_, _, typ, _ := keyformat.SplitSet(key)
				types = append(types, typ)

				got, ok := r.Get(key)
				require.True(t, ok, "Get(%q)", key)
				assert.Equal(t, val, got, "Get(%q)", key)
			}
			assert.Equal(t, []record.Type{record.TypeA, record.TypeTXT, record.TypeA}, types)

			key, _ := r.Floor(nil, at("b.z.test."), prefix)
			assert.Equal(t, record.AppendTypeKey(at("a.z.test."), record.TypeTXT), key)

			key, _ = r.Floor(nil, prefix, prefix)
			assert.Nil(t, key)
		})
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

	tests := []struct{ before, owner, after string }{
		{before: "", owner: "z.test.", after: "a.z.test."},
		{before: "z.test.", owner: "a.z.test.", after: "c.z.test."},
		{before: "a.z.test.", owner: "b.z.test.", after: "c.z.test."},
		{before: "a.z.test.", owner: "c.z.test.", after: ""},
	}

	for source, r := range list {
		for _, tt := range tests {
			t.Run(source+"/"+tt.owner, func(t *testing.T) {
				c := r.Content(zone)

				assert.Equal(t, key(tt.before), c.Before(dnssec.OfData, key(tt.owner), nil))
				assert.Equal(t, key(tt.after), c.After(dnssec.OfData, key(tt.owner), nil))
			})
		}
	}
}
