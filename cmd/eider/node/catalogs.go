package node

import (
	"context"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/notify"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// countSecondaries implements catalog.Options.Secondaries.
func (n *Node) countSecondaries(ctx context.Context, apex record.Name, serial uint32) (current, outdated, refused int) {
	secondaries, err := n.notifies.Where(ctx, apex)
	for _, p := range secondaries {
		switch {
		case err == nil && p.Serial != nil && !record.SerialLess(*p.Serial, serial):
			current++
		case err == nil && p.Cause == notify.CauseRefused.String():
			refused++
		default:
			outdated++
		}
	}
	return current, outdated, refused
}

// catalogsIn returns all catalogs. It reads the settings of all zones.
func catalogsIn(view *store.View) (catalogs []record.Name) {
	for zone := range view.ZoneSettings(record.ZoneCatalog) {
		catalogs = append(catalogs, zone.Apex)
	}
	return catalogs
}

// sendersOf returns the primaries in a value of record.ZoneSecondary.
func sendersOf(value []byte) (senders []access.Sender) {
	primaries, _ := secondary.DecodePrimaries(value) // package secondary reports an invalid value
	for _, p := range primaries {
		senders = append(senders, access.Sender{From: p.Addr.Addr(), Key: p.Key})
	}
	return senders
}
