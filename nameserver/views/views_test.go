package views_test

import (
	"math/rand/v2"
	"net/netip"
	"testing"

	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store/record"
)

// worldDatabase returns a packed database as large as the common GeoIP databases of countries.
func worldDatabase(tb testing.TB) []byte {
	tb.Helper()
	r := rand.New(rand.NewPCG(1, 2))
	var b geoip.Builder
	add := func(p netip.Prefix) {
		i := r.IntN(250)
		place := geoip.Location{Country: string([]byte{'A' + byte(i/16), 'A' + byte(i%16)}), Continent: record.Continents[i%7]}
		if err := b.Add(p, place); err != nil {
			tb.Fatal(err)
		}
	}
	for i := range uint32(400_000) {
		at := i * 10_000
		add(netip.PrefixFrom(netip.AddrFrom4([4]byte{byte(at >> 24), byte(at >> 16), byte(at >> 8)}), 24-r.IntN(2)).Masked())
	}
	for i := range uint32(300_000) {
		add(netip.PrefixFrom(netip.AddrFrom16([16]byte{0x20, byte(i >> 16), byte(i >> 8), byte(i)}), 32+r.IntN(17)))
	}
	return b.Pack()
}

func worldViews() []record.ClientView {
	return []record.ClientView{
		{Name: "office", Prefixes: []netip.Prefix{netip.MustParsePrefix("10.0.0.0/8")}},
		{Name: "some", Countries: []string{"AB", "CD", "EF"}},
		{Name: "europe", Continents: []string{"EU"}},
	}
}

// A database of all countries fits into the settings of a cluster.
func TestWorldDatabaseFits(t *testing.T) {
	if testing.Short() {
		t.Skip("takes seconds of CPU time")
	}
	t.Parallel()
	packed := worldDatabase(t)
	if limit := record.MaxMapParts * record.MaxSetting; len(packed) > limit {
		t.Errorf("the database has %d bytes, the limit is %d", len(packed), limit)
	}
}

func BenchmarkNewTable(b *testing.B) {
	packed := worldDatabase(b)
	list := worldViews()
	b.ReportAllocs()
	for b.Loop() {
		m, err := geoip.Read(packed)
		if err != nil {
			b.Fatal(err)
		}
		views.New(list, m)
	}
}

func BenchmarkOf(b *testing.B) {
	m, err := geoip.Read(worldDatabase(b))
	if err != nil {
		b.Fatal(err)
	}
	r := rand.New(rand.NewPCG(3, 4))
	clients := make([]netip.Addr, 1<<16)
	for i := range clients {
		clients[i] = netip.AddrFrom4([4]byte{byte(r.Uint32()), byte(r.Uint32()), byte(r.Uint32()), 1})
	}
	for _, with := range []struct {
		name string
		m    *geoip.Map
	}{{"without", nil}, {"with", m}} {
		table := views.New(worldViews(), with.m)
		b.Run("map="+with.name, func(b *testing.B) {
			for i := 0; b.Loop(); i++ {
				table.Of(clients[i%len(clients)])
			}
		})
	}
}
