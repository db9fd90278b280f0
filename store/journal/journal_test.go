package journal_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

// exampleSerial is the serial of exampleZone.
const exampleSerial = 100

func TestDiffs(t *testing.T) {
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	remove := func(lines ...string) []record.Op { return storetest.Remove(t, lines...) }
	sig := "www.example.org. 300 IN RRSIG A 13 3 300 20300101000000 20200101000000 12345 example.org. AAAA"
	tests := []struct {
		rule   string
		before []record.Op
		ops    []record.Op
		want   string // without the SOAs
	}{
		{rule: "a new record", before: nil, ops: add("x.example.org 60 A 192.0.2.1"), want: "+x.example.org. 60 IN A 192.0.2.1"},
		{
			rule:   "a record is added to others",
			before: nil,
			ops:    add("www.example.org 300 A 192.0.2.11"),
			want:   "+www.example.org. 300 IN A 192.0.2.11",
		},
		{rule: "a record goes", before: nil, ops: remove("www.example.org A 192.0.2.10"), want: "-www.example.org. 300 IN A 192.0.2.10"},
		{
			rule:   "another TTL: all records of the RRset are in both",
			before: nil,
			ops:    add("www.example.org 60 A 192.0.2.11"),
			want:   "-www.example.org. 300 IN A 192.0.2.10|+www.example.org. 60 IN A 192.0.2.10|+www.example.org. 60 IN A 192.0.2.11",
		},
		{rule: "a signature joins", before: nil, ops: add("www.example.org " + signature), want: "+" + sig},
		{
			rule:   "a signature goes",
			before: add("www.example.org " + signature),
			ops:    remove("www.example.org " + signature),
			want:   "-" + sig,
		},
		{
			rule:   "a signature is removed with its RRset",
			before: add("www.example.org " + signature),
			ops:    remove("www.example.org A 192.0.2.10"),
			want:   "-www.example.org. 300 IN A 192.0.2.10|-" + sig,
		},
		{
			rule:   "an older signature is not sent as removed",
			before: add("x.example.org " + signature),
			ops:    add("x.example.org 300 A 192.0.2.1"),
			want:   "-x" + sig[3:] + "|+x.example.org. 300 IN A 192.0.2.1|+x" + sig[3:],
		},
		{
			rule:   "changes that cancel out are omitted",
			before: nil,
			ops:    append(add("y.example.org 60 A 192.0.2.1", "x.example.org 60 A 192.0.2.1"), remove("y.example.org A 192.0.2.1")...),
			want:   "+x.example.org. 60 IN A 192.0.2.1",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			if tt.before != nil {
				s.Must(tt.before...)
			}
			v := s.View()
			before, _ := v.FindZone(name("example.org"))
			v.Close()

			res := s.Must(tt.ops...)

			v = s.View()
			defer v.Close()
			diffs, ok := v.Journal(name("example.org"), before.Serial)
			require.True(t, ok, "no journal")
			list := slices.Collect(diffs)
			require.Len(t, list, 1)

			d := list[0]
			assert.Equal(t, before.Serial, d.From)
			assert.Equal(t, before.Serial+1, d.To)
			assert.Equal(t, res.Index, d.Index)
			assert.NotZero(t, d.Time)
			assert.Equal(t, tt.want, strings.Join(diffLines(t, d), "|"))
		})
	}
}

// diffLines returns the removed and the added records of a diff, without the SOA records, which
// must come first.
func diffLines(t *testing.T, d store.Diff) (out []string) {
	t.Helper()
	assert.Equal(t, record.TypeSOA, d.Removed[0].Type)
	assert.Equal(t, record.TypeSOA, d.Added[0].Type)

	for _, set := range d.Removed[1:] {
		out = append(out, lines("-", set)...)
	}
	for _, set := range d.Added[1:] {
		out = append(out, lines("+", set)...)
	}
	return out
}

func lines(sign string, set record.RRset) (out []string) {
	text := storetest.Spaces(string(zonefile.AppendRRset(nil, set)))
	for line := range strings.SplitSeq(strings.TrimSpace(text), "\n") {
		out = append(out, sign+line)
	}
	return out
}

// Three increments of almost half the range lead back to the same serial (RFC 1982). If a journal
// contains a serial twice, its diffs are ambiguous.
func TestJournalWithRepeatedSerial(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone) // serial 100
	for _, serial := range []string{"2147483700", "4294967290", "100", "101"} {
		s.Must(storetest.Add(t, "example.org 300 SOA ns1.example.org. admin.example.org. "+serial+" 3600 600 86400 60")...)
	}

	v := s.View()
	defer v.Close()
	z, _ := v.FindZone(name("example.org"))
	require.EqualValues(t, 101, z.Serial)

	for serial, want := range map[uint32]bool{100: false, 2147483700: true, 4294967290: true, 101: true, 99: false} {
		_, ok := v.Journal(name("example.org"), serial)
		assert.Equal(t, want, ok, "from serial %d", serial)
	}
}

func TestCondense(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	for _, ops := range [][]record.Op{
		storetest.Add(t, "came.example.org 60 A 192.0.2.1", "gone.example.org 60 A 192.0.2.1"),
		storetest.Remove(t, "gone.example.org A 192.0.2.1"),
		storetest.Add(t, "www.example.org 60 A 192.0.2.11"), // another TTL
		storetest.Remove(t, "www.example.org A 192.0.2.11"),
		storetest.Add(t, "www.example.org "+signature),
		storetest.Add(t, "came.example.org 60 TXT one", "came.example.org 60 A 192.0.2.2"),
	} {
		s.Must(ops...)
	}

	v := s.View()
	defer v.Close()
	diffs, _ := v.Journal(name("example.org"), exampleSerial)

	d, ok := store.Condense(diffs)
	require.True(t, ok)
	assert.EqualValues(t, exampleSerial, d.From)
	assert.EqualValues(t, exampleSerial+6, d.To)
	assert.Equal(t, v.Index(), d.Index)

	want := []string{
		"-www.example.org. 300 IN A 192.0.2.10",
		"+came.example.org. 60 IN A 192.0.2.1",
		"+came.example.org. 60 IN A 192.0.2.2",
		`+came.example.org. 60 IN TXT "one"`,
		"+www.example.org. 60 IN A 192.0.2.10",
		"+www.example.org. 60 IN RRSIG A 13 3 300 20300101000000 20200101000000 12345 example.org. AAAA",
	}
	assert.Equal(t, want, diffLines(t, d))
}

func TestCondensingNoDiffsYieldsNone(t *testing.T) {
	_, ok := store.Condense(func(func(store.Diff) bool) {})

	assert.False(t, ok)
}
