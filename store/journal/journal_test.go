package journal_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/zonefile"
)

func TestDiffs(t *testing.T) {
	add := func(lines ...string) []record.Op { return storetest.Add(t, lines...) }
	remove := func(lines ...string) []record.Op { return storetest.Remove(t, lines...) }
	sig := "www.example.org. 300 IN RRSIG A 13 3 300 20300101000000 20200101000000 12345 example.org. AAAA"
	for _, tt := range []struct {
		rule   string
		before []record.Op
		ops    []record.Op
		want   string // without the SOAs
	}{
		{"a new record", nil, add("x.example.org 60 A 192.0.2.1"), "+x.example.org. 60 IN A 192.0.2.1"},
		{"a record is added to others", nil, add("www.example.org 300 A 192.0.2.11"), "+www.example.org. 300 IN A 192.0.2.11"},
		{"a record goes", nil, remove("www.example.org A 192.0.2.10"), "-www.example.org. 300 IN A 192.0.2.10"},
		{
			"another TTL: all records of the RRset are in both", nil, add("www.example.org 60 A 192.0.2.11"),
			"-www.example.org. 300 IN A 192.0.2.10|+www.example.org. 60 IN A 192.0.2.10|+www.example.org. 60 IN A 192.0.2.11",
		},
		{"a signature joins", nil, add("www.example.org " + signature), "+" + sig},
		{"a signature goes", add("www.example.org " + signature), remove("www.example.org " + signature), "-" + sig},
		{
			"a signature is removed with its RRset", add("www.example.org " + signature), remove("www.example.org A 192.0.2.10"),
			"-www.example.org. 300 IN A 192.0.2.10|-" + sig,
		},
		{
			"an older signature is not sent as removed", add("x.example.org " + signature), add("x.example.org 300 A 192.0.2.1"),
			"-x" + sig[3:] + "|+x.example.org. 300 IN A 192.0.2.1|+x" + sig[3:],
		},
		{
			"changes that cancel out are omitted", nil,
			append(add("y.example.org 60 A 192.0.2.1", "x.example.org 60 A 192.0.2.1"), remove("y.example.org A 192.0.2.1")...),
			"+x.example.org. 60 IN A 192.0.2.1",
		},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText(exampleZone)
			if tt.before != nil {
				s.Must(tt.before...)
			}
			v := s.View()
			was, _ := v.FindZone(name("example.org"))
			v.Close()
			res := s.Must(tt.ops...)
			v = s.View()
			defer v.Close()
			diffs, ok := v.Journal(name("example.org"), was.Serial)
			if !ok {
				t.Fatal("no journal")
			}
			var got []string
			n := 0
			for d := range diffs {
				n++
				if d.From != was.Serial || d.To != was.Serial+1 || d.Index != res.Index || d.Time == 0 {
					t.Errorf("got %+v", d)
				}
				if a, b := d.Removed[0], d.Added[0]; a.Type != record.TypeSOA || b.Type != record.TypeSOA {
					t.Errorf("the SOAs are not first: %v %v", a.Type, b.Type)
				}
				for _, set := range d.Removed[1:] {
					got = append(got, lines("-", set)...)
				}
				for _, set := range d.Added[1:] {
					got = append(got, lines("+", set)...)
				}
			}
			if n != 1 || strings.Join(got, "|") != tt.want {
				t.Errorf("got %d diffs\n%s\nwant\n%s", n, strings.Join(got, "|"), tt.want)
			}
		})
	}
}

func lines(sign string, set record.RRset) (out []string) {
	text := storetest.Spaces(string(zonefile.AppendRRset(nil, set)))
	for _, line := range strings.Split(strings.TrimSpace(text), "\n") {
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
	if z, _ := v.FindZone(name("example.org")); z.Serial != 101 {
		t.Fatalf("serial %d", z.Serial)
	}
	for serial, want := range map[uint32]bool{100: false, 2147483700: true, 4294967290: true, 101: true, 99: false} {
		if _, ok := v.Journal(name("example.org"), serial); ok != want {
			t.Errorf("from serial %d: %v", serial, ok)
		}
	}
}

func TestCondense(t *testing.T) {
	s := storetest.New(t)
	s.LoadText(exampleZone)
	v := s.View()
	was, _ := v.FindZone(name("example.org"))
	v.Close()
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
	v = s.View()
	defer v.Close()
	diffs, _ := v.Journal(name("example.org"), was.Serial)
	d, ok := store.Condense(diffs)
	if !ok || d.From != was.Serial || d.To != was.Serial+6 || d.Index != v.Index() {
		t.Fatalf("got %v %+v", ok, d)
	}
	var got []string
	for _, set := range d.Removed {
		got = append(got, lines("-", set)...)
	}
	for _, set := range d.Added {
		got = append(got, lines("+", set)...)
	}
	sig := "+www.example.org. 60 IN RRSIG A 13 3 300 20300101000000 20200101000000 12345 example.org. AAAA"
	want := []string{
		"-www.example.org. 300 IN A 192.0.2.10",
		"+came.example.org. 60 IN A 192.0.2.1", "+came.example.org. 60 IN A 192.0.2.2", `+came.example.org. 60 IN TXT "one"`,
		"+www.example.org. 60 IN A 192.0.2.10", sig,
	}
	got = slices.DeleteFunc(got, func(s string) bool { return strings.Contains(s, " SOA ") })
	if !slices.Equal(got, want) {
		t.Errorf("got\n%s\nwant\n%s", strings.Join(got, "\n"), strings.Join(want, "\n"))
	}
	if d.Removed[0].Type != record.TypeSOA || d.Added[0].Type != record.TypeSOA {
		t.Error("the SOAs are not first")
	}
	if _, ok := store.Condense(func(func(store.Diff) bool) {}); ok {
		t.Error("merging no diffs returned one")
	}
}
