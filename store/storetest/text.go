package storetest

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// NewView returns a view of zones, given as one zone file each, at the current feature level. It is
// closed when the test ends.
func NewView(tb testing.TB, zones ...string) *store.View {
	tb.Helper()
	return New(tb).loadView(zones)
}

func (s *Store) loadView(zones []string) *store.View {
	s.tb.Helper()
	s.LoadText(zones...)
	v := s.View()
	s.tb.Cleanup(v.Close)
	return v
}

// LoadText loads zones, given as one zone file each (RFC 1035 section 5).
func (s *Store) LoadText(zones ...string) {
	s.tb.Helper()
	var sets []record.RRset
	for _, text := range zones {
		sets = append(sets, RRsets(s.tb, text)...)
	}
	s.LoadZones(sets)
}

// RRsets parses a zone file.
func RRsets(tb testing.TB, text string) []record.RRset {
	tb.Helper()
	type key struct {
		owner record.Name
		t     record.Type
	}

	var sets []record.RRset
	at := make(map[key]int)
	_, err := zonefile.Read(strings.NewReader(text),
		zonefile.Options{Name: "test", Form: zonefile.RFC1035, Lenient: true}, func(rr zonefile.RR) error {
			t := rr.Type
			if t == record.TypeRRSIG {
				t = record.Covered(rr.Data)
			}

			k := key{rr.Name.Lower(), t}
			i, ok := at[k]
			if !ok {
				i = len(sets)
				at[k] = i
				sets = append(sets, record.RRset{Name: rr.Name, Type: t, TTL: rr.TTL})
			}

			if rr.Type == record.TypeRRSIG {
				sets[i].Sigs = append(sets[i].Sigs, rr.Data)
			} else {
				sets[i].Data = append(sets[i].Data, rr.Data)
			}
			return nil
		})
	if err != nil {
		tb.Fatal(err)
	}
	return sets
}

// Op returns an op for a record in the form `owner [ttl] type rdata`.
func Op(tb testing.TB, kind record.OpKind, line string) record.Op {
	tb.Helper()
	rr, err := zonefile.ParseRR(line, zonefile.LineOptions{})
	if err != nil {
		tb.Fatal(err)
	}
	return record.Op{Kind: kind, Name: rr.Name, Type: rr.Type, TTL: rr.TTL, Data: [][]byte{rr.Data}}
}

// RData returns the data of a record in wire format. Its text is format with args, as for
// fmt.Sprintf. It panics if the text is invalid, like record.MustName.
func RData(t record.Type, format string, args ...any) []byte {
	text := fmt.Sprintf(format, args...)
	data, err := zonefile.ParseRData(t, text)
	if err != nil {
		panic(fmt.Sprintf("%v %s: %v", t, text, err))
	}
	return data
}

// Add returns an OpAdd for each line.
func Add(tb testing.TB, lines ...string) (ops []record.Op) {
	tb.Helper()
	for _, line := range lines {
		ops = append(ops, Op(tb, record.OpAdd, line))
	}
	return ops
}

// Remove returns an OpRemove for each line.
func Remove(tb testing.TB, lines ...string) (ops []record.Op) {
	tb.Helper()
	for _, line := range lines {
		ops = append(ops, Op(tb, record.OpRemove, line))
	}
	return ops
}

// Dump returns the zone apex as text, with one record per line in the order of View.RRsets.
func Dump(v *store.View, apex string) string {
	z, ok := v.FindZone(record.MustName(apex))
	if !ok {
		return "no zone " + apex + "\n"
	}
	var b []byte
	for set := range v.RRsets(z.ID, "") {
		b = zonefile.AppendRRset(b, set)
	}
	return Spaces(string(b))
}

// Spaces replaces tabs with spaces, for easier comparisons.
func Spaces(text string) string { return strings.ReplaceAll(text, "\t", " ") }
