package zoneload

import (
	"fmt"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// BenchmarkLoad measures reading, checking and packing records, and applying them to the store,
// without the Raft log. The case "one=content" starts with parsed records.
func BenchmarkLoad(b *testing.B) {
	dir := b.TempDir()
	for i := range 2000 {
		writeFile(b, dir, fmt.Sprintf("z%d.test.zone", i), zoneFileText(fmt.Sprintf("z%d.test.", i)))
	}
	text := largeZoneFile(100_000)
	large := writeFile(b, b.TempDir(), "big.test.zone", text)
	content := draft.New(record.MustName("big.test"), draft.Bounds{})
	if _, err := zonefile.Read(strings.NewReader(text), zonefile.Options{}, func(rr zonefile.RR) error {
		return content.Add(rr.Name, rr.Type, rr.TTL, rr.Data)
	}); err != nil {
		b.Fatal(err)
	}
	for _, bb := range []struct {
		name string
		load func(p *zonetest.Proposer) error
	}{
		{"one=large", func(p *zonetest.Proposer) error {
			_, err := loadFiles(b, Loader{Proposer: p}, large)
			return err
		}},
		{"many=small", func(p *zonetest.Proposer) error {
			_, err := loadFiles(b, Loader{Proposer: p}, dir)
			return err
		}},
		{"one=content", func(p *zonetest.Proposer) error {
			_, err := draft.Load{}.Run(b.Context(), p, content)
			return err
		}},
	} {
		b.Run(bb.name, func(b *testing.B) {
			b.ReportAllocs()
			for b.Loop() {
				b.StopTimer()
				d := zonetest.NewProposer(b)
				b.StartTimer()
				if err := bb.load(d); err != nil {
					b.Fatal(err)
				}
			}
		})
	}
}
