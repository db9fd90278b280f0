package connect

import (
	"slices"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestZoneThatIsMovingAwayIsNamedAsLeftOut(t *testing.T) {
	s := storetest.New(t)
	for _, zone := range []string{"all.invalid.", "edge.invalid.", "moves.test.", "stays.test."} {
		s.LoadText("$ORIGIN " + zone + "\n@ 60 SOA ns.example. admin.example. 1 2 3 4 5\n@ 60 NS ns.example.\n")
	}

	set := func(zone string, n record.ZoneSetting, value []byte) {
		s.Must(record.Op{Kind: record.OpZoneSetting, Name: record.MustName(zone), Type: n, Data: [][]byte{value}})
	}
	join := func(zone, catalog string) {
		set(zone, record.ZoneMember, record.Member{Catalog: record.MustName(catalog)}.Encode())
	}
	set("all.invalid.", record.ZoneCatalog, []byte(record.CatalogProducer))
	set("edge.invalid.", record.ZoneCatalog, []byte(record.CatalogProducer))
	set("all.invalid.", record.ZoneFeed, []byte(record.FeedAllZones))
	join("stays.test.", "all.invalid.")
	join("moves.test.", "all.invalid.")
	join("moves.test.", "edge.invalid.")

	view := s.View()
	defer view.Close()
	var out client.Connection
	planBatch(view, "", &out)

	want := []client.LeftOut{
		{Zone: "edge.invalid.", Reason: string(record.ExcludedCatalog)},
		{Zone: "moves.test.", Reason: string(record.ExcludedMember)},
	}
	if !slices.Equal(out.LeftOut, want) {
		t.Errorf("left out: %v, want %v", out.LeftOut, want)
	}
}
