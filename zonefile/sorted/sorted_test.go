package sorted

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// Each repeatedly returns all records in order, from memory or from several runs.
func TestEachReturnsSortedRecords(t *testing.T) {
	for _, tt := range []struct{ limit, records int }{{0, 200}, {1 << 16, 200}, {1, 200}, {0, 5000}, {1 << 22, 5000}} {
		limit := tt.limit
		t.Run(fmt.Sprintf("limit=%d/records=%d", limit, tt.records), func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(1, uint64(limit)))
			r := Records{limit: limit}
			defer r.Close()
			var want []zonefile.RR
			for i := range tt.records {
				rr := zonefile.RR{
					Owner:  record.MustName(fmt.Sprintf("%c%d.Example.org.", "aB*"[rnd.IntN(3)], rnd.IntN(tt.records/7))),
					Type:   record.TypeA,
					TTL:    uint32(i),
					HasTTL: i%3 == 0,
					Data:   []byte{1, 2, byte(i >> 8), byte(i)},
				}
				switch rnd.IntN(9) {
				case 0:
					rr.Type, rr.Data = record.TypeTXT, bytes.Repeat([]byte{255}, rnd.IntN(60000))
				case 1:
					rr.Type = record.TypeRRSIG
					rr.Data = []byte{0, byte(record.TypeA), byte(i >> 8), byte(i)}
				}
				want = append(want, rr)
				if err := r.Add(rr); err != nil {
					t.Fatal(err)
				}
			}
			if err := r.Sort(); err != nil {
				t.Fatal(err)
			}
			slices.SortStableFunc(want, func(a, b zonefile.RR) int { return bytes.Compare(appendSortKey(nil, &a), appendSortKey(nil, &b)) })
			for range 2 {
				at := 0
				err := r.Each(func(rr zonefile.RR) error {
					w := want[at]
					if rr.Owner != w.Owner || rr.Type != w.Type || rr.TTL != w.TTL || rr.HasTTL != w.HasTTL ||
						!bytes.Equal(rr.Data, w.Data) {
						t.Fatalf("record %d is %v %v %d, want %v %v %d", at, rr.Owner, rr.Type, rr.TTL, w.Owner, w.Type, w.TTL)
					}
					at++
					return nil
				})
				if err != nil || at != len(want) {
					t.Fatalf("%d records of %d: %v", at, len(want), err)
				}
			}
		})
	}
}

func TestOrder(t *testing.T) {
	const text = `$ORIGIN example.org.
b 1 A 192.0.2.1
b 1 RRSIG A 13 3 1 20300101000000 20200101000000 1 @ AAAA
b 1 RRSIG HTTPS 13 3 1 20300101000000 20200101000000 1 @ AAAA
b 1 HTTPS 1 .
a.b 1 A 192.0.2.1
@ 1 SOA ns h 1 2 3 4 5
a 1 TXT b
a 1 TXT a
A 1 A 192.0.2.1
`
	var r Records
	defer r.Close()
	if _, err := zonefile.Read(strings.NewReader(text), zonefile.Options{Form: zonefile.RFC1035}, r.Add); err != nil {
		t.Fatal(err)
	}
	var got []string
	must := func(err error) {
		if err != nil {
			t.Fatal(err)
		}
	}
	must(r.Sort())
	must(r.Each(func(rr zonefile.RR) error {
		got = append(got, fmt.Sprintf("%v %v %x", rr.Owner, rr.Type, rr.Data[:2]))
		return nil
	}))
	want := []string{
		"example.org. SOA 026e", "A.example.org. A c000", "a.example.org. TXT 0162", "a.example.org. TXT 0161",
		"b.example.org. A c000", "b.example.org. RRSIG 0001", "b.example.org. HTTPS 0001",
		"b.example.org. RRSIG 0041", "a.b.example.org. A c000",
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %q, want %q", got, want)
	}
}
