package access

import (
	"net/netip"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestPrimaryOfACatalogIsRecognizedByItsKeyOrElseItsAddress(t *testing.T) {
	catalog := record.MustName("catalog.test.")
	other := record.MustName("other.test.")
	unsigned := Sender{From: netip.MustParseAddr("192.0.2.1")}
	signed := Sender{From: netip.MustParseAddr("192.0.2.2"), Key: record.MustName("k.")}
	elsewhere := netip.MustParseAddr("192.0.2.3")

	state := &restrictionSettings{values: map[settingKey]string{{catalog, record.ZoneSecondary}: "primaries"}}
	primaries := func([]byte) []Sender { return []Sender{unsigned, signed} }
	restrictions := newSnapshot(nil).QueryRestrictionsIn(state, []record.Name{catalog, other}, primaries)

	for _, tt := range []struct {
		rule   string
		client Client
		zone   record.Name
		want   bool
	}{
		{"the address of a primary without a key", Client{From: unsigned.From}, catalog, true},
		{"the key, from any address", Client{From: elsewhere, Key: signed.Key}, catalog, true},
		{"an address without its key", Client{From: signed.From}, catalog, false},
		{"another address", Client{From: elsewhere}, catalog, false},
		{"another catalog", Client{From: unsigned.From}, other, false},
	} {
		if got := restrictions.IsPrimaryOf(tt.client, tt.zone.Key()); got != tt.want {
			t.Errorf("%s: got %t, want %t", tt.rule, got, tt.want)
		}
	}
}
