package sorted

import (
	"bytes"
	"fmt"
	"math/rand/v2"
	"slices"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// randomRecord returns record number i, with one of few owners. Some records are very large.
func randomRecord(rnd *rand.Rand, i, owners int) zonefile.RR {
	rr := zonefile.RR{
		Name:   record.MustName(fmt.Sprintf("%c%d.Example.org.", "aB*"[rnd.IntN(3)], rnd.IntN(owners))),
		Type:   record.TypeA,
		TTL:    uint32(i),
		HasTTL: i%3 == 0,
		Data:   []byte{1, 2, byte(i >> 8), byte(i)},
	}

	switch rnd.IntN(9) {
	case 0:
		rr.Type = record.TypeTXT
		rr.Data = bytes.Repeat([]byte{255}, rnd.IntN(60000))
	case 1:
		rr.Type = record.TypeRRSIG
		rr.Data = []byte{0, byte(record.TypeA), byte(i >> 8), byte(i)}
	}
	return rr
}

// Each repeatedly returns all records in order, from memory or from several runs.
func TestEachReturnsSortedRecords(t *testing.T) {
	tests := []struct {
		name           string
		limit, records int
	}{
		{name: "few records, default limit", limit: 0, records: 200},
		{name: "few records in several runs", limit: 1 << 16, records: 200},
		{name: "a run for each record", limit: 1, records: 200},
		{name: "many records, default limit", limit: 0, records: 5000},
		{name: "many records in several runs", limit: 1 << 22, records: 5000},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			rnd := rand.New(rand.NewPCG(1, uint64(tt.limit)))
			r := Records{limit: tt.limit}
			defer r.Close()

			var want []zonefile.RR
			for i := range tt.records {
				rr := randomRecord(rnd, i, tt.records/7)
				want = append(want, rr)
				require.NoError(t, r.Add(rr))
			}

			require.NoError(t, r.Sort())

			slices.SortStableFunc(want, func(a, b zonefile.RR) int { return bytes.Compare(appendSortKey(nil, &a), appendSortKey(nil, &b)) })
			for range 2 {
				at := 0
				err := r.Each(func(rr zonefile.RR) error {
					w := want[at]
					require.Equal(t, w.Name, rr.Name)
					require.Equal(t, w.Type, rr.Type)
					require.Equal(t, w.TTL, rr.TTL)
					require.Equal(t, w.HasTTL, rr.HasTTL)
					require.Equal(t, w.Data, rr.Data)

					at++
					return nil
				})
				require.NoError(t, err)
				require.Equal(t, len(want), at)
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
	_, err := zonefile.Read(strings.NewReader(text), zonefile.Options{Form: zonefile.RFC1035}, r.Add)
	require.NoError(t, err)

	require.NoError(t, r.Sort())

	var got []string
	err = r.Each(func(rr zonefile.RR) error {
		got = append(got, fmt.Sprintf("%v %v %x", rr.Name, rr.Type, rr.Data[:2]))
		return nil
	})
	require.NoError(t, err)

	want := []string{
		"example.org. SOA 026e",
		"A.example.org. A c000",
		"a.example.org. TXT 0162",
		"a.example.org. TXT 0161",
		"b.example.org. A c000",
		"b.example.org. RRSIG 0001",
		"b.example.org. HTTPS 0001",
		"b.example.org. RRSIG 0041",
		"a.b.example.org. A c000",
	}
	assert.Equal(t, want, got)
}
