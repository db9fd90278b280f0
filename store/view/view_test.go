package view_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

const signedZone = `
$ORIGIN signed.test.
$TTL 300
@       SOA   ns admin 1 3600 600 86400 60
@       NS    ns
@       NSEC  b A
b       A     192.0.2.1
b       NSEC  *.ent A
*.ent   A     192.0.2.2
*.ent   NSEC  z A
deep.under.z TXT "x"
z       NSEC  @ A
0p9mhaveqvm6t7vbl5lop2u3t2rp3tom NSEC3 1 0 0 - 2vptu5timamqttgl4luu9kg21e0aor3s A
2vptu5timamqttgl4luu9kg21e0aor3s NSEC3 1 0 0 - 0p9mhaveqvm6t7vbl5lop2u3t2rp3tom A
`

// memoryView returns the current view of s. It is closed when the test ends.
func memoryView(t *testing.T, s *storetest.Store) *store.View {
	t.Helper()
	v := s.View()
	t.Cleanup(v.Close)
	require.True(t, v.Resident())
	return v
}

// fileView returns a view of the state of s that reads from a file, as right after a start.
func fileView(t *testing.T, s *storetest.Store) *store.View {
	t.Helper()
	require.NoError(t, s.Checkpoint(store.LogPosition{}))
	copied := filepath.Join(t.TempDir(), "copy.db")
	snapshotTo(t, s.Store, copied)

	cold, err := store.Open(copied, store.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { cold.Close() })

	v := cold.View()
	t.Cleanup(v.Close)
	require.False(t, v.Resident())
	return v
}

// bothViews returns the same state from memory and from the file.
func bothViews(t *testing.T, zones ...string) (resident, file *store.View) {
	s := storetest.New(t)
	s.LoadText(zones...)
	s.Must(storetest.Add(t, "orphan.signed.test "+signature)...)
	return memoryView(t, s), fileView(t, s)
}

func TestFileViewAnswersLikeTree(t *testing.T) {
	resident, file := bothViews(t, exampleZone, childZone, signedZone)
	require.Equal(t, resident.Index(), file.Index())
	require.Equal(t, resident.Digest(), file.Digest())

	zones := slices.Collect(resident.Zones())
	require.Len(t, zones, 3)
	require.Equal(t, zones, slices.Collect(file.Zones()))

	apexes := map[uint32]int{} // the length of their keys
	for z := range resident.Zones() {
		apexes[z.ID] = len(z.Apex.Key())
	}

	names := []string{
		".", "org.", "example.org.", "example.", "www.example.org.", "a.www.example.org.", "ent.example.org.", "c.ent.example.org.",
		"kid.example.org.", "x.kid.example.org.", "wwwexample.org.", "zzz.", "aaa.", "signed.test.",
		"a.signed.test.", "b.signed.test.", "c.signed.test.",
		"ent.signed.test.", "*.ent.signed.test.", "z.signed.test.", "zz.signed.test.", "under.z.signed.test.",
		"orphan.signed.test.", "test.",
	}

	for _, text := range names {
		t.Run(text, func(t *testing.T) {
			key := name(text).Key()
			wantRef, wantOK := resident.Zone(key)
			gotRef, gotOK := file.Zone(key)
			assert.Equal(t, wantOK, gotOK)
			assert.Equal(t, wantRef.ID, gotRef.ID)
			assert.Equal(t, wantRef.KeyLen, gotRef.KeyLen)

			for id := range uint32(6) {
				wantSets, wantExists := resident.Node(id, key, nil)
				gotSets, gotExists := file.Node(id, key, nil)
				if len(key) >= apexes[id] { // names above an apex do not belong to the zone
					assert.Equal(t, wantExists, gotExists, "content %d", id)
					assert.Equal(t, wantSets, gotSets, "content %d", id)
				}

				for _, typ := range []record.Type{record.TypeA, record.TypeSOA, record.TypeNS, record.TypeNSEC, record.TypeNSEC3} {
					assert.Equal(t, resident.Get(id, key, typ), file.Get(id, key, typ), "%v in content %d", typ, id)
				}

				for _, typ := range []record.Type{record.TypeNSEC, record.TypeNSEC3} {
					wantOwner, want := resident.Before(id, key, typ, []byte("x"))
					gotOwner, got := file.Before(id, key, typ, []byte("x"))
					assert.Equal(t, wantOwner, gotOwner, "%v in content %d", typ, id)
					assert.Equal(t, want, got, "%v in content %d", typ, id)
				}
			}

			for _, from := range []record.Name{"", name(text)} {
				for z := range resident.Zones() {
					want := slices.Collect(resident.RRsets(z.ID, from))
					got := slices.Collect(file.RRsets(z.ID, from))
					assert.Equal(t, want, got, "RRsets of %v from %q", z.Apex, from)
				}
			}
		})
	}
}

func TestZoneIsTheDeepestAbove(t *testing.T) {
	v := storetest.NewView(t, exampleZone, childZone, signedZone)
	tests := []struct{ qname, apex string }{
		{qname: "www.example.org.", apex: "example.org."},
		{qname: "example.org.", apex: "example.org."},
		{qname: "x.kid.example.org.", apex: "kid.example.org."},
		{qname: "kid.example.org.", apex: "kid.example.org."},
		{qname: "kie.example.org.", apex: "example.org."},
		{qname: "a.b.c.d.e.f.signed.test.", apex: "signed.test."},
		{qname: "org.", apex: ""},
		{qname: ".", apex: ""},
		{qname: "example.com.", apex: ""},
		{qname: "wwwexample.org.", apex: ""},
		{qname: "zzz.test.", apex: ""},
		{qname: "\\000.test.", apex: ""},
	}

	for _, tt := range tests {
		t.Run(tt.qname, func(t *testing.T) {
			key := name(tt.qname).Key()

			ref, ok := v.Zone(key)

			require.Equal(t, tt.apex != "", ok)
			if ok {
				apex, _ := record.NameFromKey(key[:ref.KeyLen])
				z, _ := v.FindZone(apex)
				assert.Equal(t, tt.apex, apex.String())
				assert.Equal(t, z.ID, ref.ID)
			}
		})
	}
}

func TestRootZoneHoldsTheRest(t *testing.T) {
	v := storetest.NewView(t, exampleZone, ". 60 SOA a. b. 1 1 1 1 1\n. 60 NS a.\n")
	tests := []struct {
		qname  string
		keyLen int
	}{
		{qname: "www.example.org.", keyLen: len("org.example.")},
		{qname: "example.com.", keyLen: 0},
		{qname: ".", keyLen: 0},
		{qname: "org.", keyLen: 0},
		{qname: "zz.", keyLen: 0},
	}

	for _, tt := range tests {
		ref, ok := v.Zone(name(tt.qname).Key())
		require.True(t, ok, tt.qname)
		assert.Equal(t, tt.keyLen, ref.KeyLen, tt.qname)
	}
}

func TestNodeExistence(t *testing.T) {
	v := storetest.NewView(t, exampleZone, signedZone)
	tests := []struct {
		rule, qname string
		types       int
		exists      bool
	}{
		{rule: "a name with data", qname: "www.example.org.", types: 2, exists: true},
		{rule: "RFC 4592 2.2.2: an empty non-terminal exists", qname: "ent.example.org.", types: 0, exists: true},
		{rule: "RFC 4592 2.2.2: so does one further down", qname: "b.c.ent.example.org.", types: 0, exists: true},
		{rule: "a missing name", qname: "nix.example.org.", types: 0},
		{rule: "a name with the same first characters", qname: "ww.example.org.", types: 0},
		{rule: "a name that continues another", qname: "wwww.example.org.", types: 0},
		{rule: "an NSEC record is not one of the types of its name", qname: "b.signed.test.", types: 1, exists: true},
		{rule: "a name does not exist only because of an NSEC3 record", qname: "0p9mhaveqvm6t7vbl5lop2u3t2rp3tom.signed.test.", types: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			key := name(tt.qname).Key()
			ref, _ := v.Zone(key)

			sets, exists := v.Node(ref.ID, key, nil)

			assert.Len(t, sets, tt.types)
			assert.Equal(t, tt.exists, exists)
			for _, s := range sets {
				assert.Equal(t, v.Get(ref.ID, key, s.Type), s.Set, "Node and Get differ in %v", s.Type)
			}
		})
	}
}

func TestBeforeWrapsAround(t *testing.T) {
	v := storetest.NewView(t, exampleZone, signedZone)
	tests := []struct {
		qname string
		typ   record.Type
		owner string
	}{
		{qname: "signed.test.", typ: record.TypeNSEC, owner: "signed.test."},
		{qname: "a.signed.test.", typ: record.TypeNSEC, owner: "signed.test."},
		{qname: "b.signed.test.", typ: record.TypeNSEC, owner: "b.signed.test."},
		{qname: "x.b.signed.test.", typ: record.TypeNSEC, owner: "b.signed.test."},
		{qname: "ent.signed.test.", typ: record.TypeNSEC, owner: "b.signed.test."},
		{qname: "zz.signed.test.", typ: record.TypeNSEC, owner: "z.signed.test."},
		{qname: "1.signed.test.", typ: record.TypeNSEC3, owner: "0p9mhaveqvm6t7vbl5lop2u3t2rp3tom.signed.test."},
		{qname: "v.signed.test.", typ: record.TypeNSEC3, owner: "2vptu5timamqttgl4luu9kg21e0aor3s.signed.test."},
		{qname: "0.signed.test.", typ: record.TypeNSEC3, owner: "2vptu5timamqttgl4luu9kg21e0aor3s.signed.test."},
	}

	for _, tt := range tests {
		t.Run(tt.qname, func(t *testing.T) {
			key := name(tt.qname).Key()
			ref, _ := v.Zone(key)

			owner, set := v.Before(ref.ID, key, tt.typ, nil)

			assert.Equal(t, name(tt.owner).Key(), owner)
			assert.NotNil(t, set)
		})
	}
}

func TestBeforeFindsNothingWithoutNSEC(t *testing.T) {
	v := storetest.NewView(t, exampleZone, signedZone)
	ref, _ := v.Zone(name("www.example.org.").Key())

	owner, set := v.Before(ref.ID, name("www.example.org.").Key(), record.TypeNSEC, nil)

	assert.Nil(t, set)
	assert.Empty(t, owner)
}

func TestQueriesDoNotAllocate(t *testing.T) {
	v := storetest.NewView(t, exampleZone, signedZone)
	key := name("x.b.signed.test.").Key()
	ref, _ := v.Zone(key)
	sets := make([]record.TypeSet, 0, 8)
	buf := make([]byte, 0, record.MaxKey)
	keys := make([][]byte, 40) // more than are prefetched, and one of the root
	for i := range keys[1:] {
		keys[i+1] = key
	}

	allocs := testing.AllocsPerRun(100, func() {
		v.Warm(keys)
		v.Zone(key)
		v.Get(ref.ID, key, record.TypeA)
		sets, _ = v.Node(ref.ID, key, sets[:0])
		buf, _ = v.Before(ref.ID, key, record.TypeNSEC, buf[:0])
	})
	assert.Zero(t, allocs)
}

func TestRRsetsOrder(t *testing.T) {
	v := storetest.NewView(t, signedZone)
	z, _ := v.FindZone(name("signed.test."))
	listFrom := func(from record.Name) (got []string) {
		for set := range v.RRsets(z.ID, from) {
			got = append(got, fmt.Sprintf("%v %v", set.Name, set.Type))
		}
		return got
	}

	want := []string{
		"signed.test. SOA", "signed.test. NS", "signed.test. NSEC",
		"0p9mhaveqvm6t7vbl5lop2u3t2rp3tom.signed.test. NSEC3", "2vptu5timamqttgl4luu9kg21e0aor3s.signed.test. NSEC3",
		"b.signed.test. A", "b.signed.test. NSEC", "*.ent.signed.test. A", "*.ent.signed.test. NSEC",
		"z.signed.test. NSEC", "deep.under.z.signed.test. TXT",
	}
	assert.Equal(t, want, listFrom(""))
	assert.Equal(t, want[5:], listFrom(name("b.signed.test.")))
}
