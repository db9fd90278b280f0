package restore

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/reverse"
	"github.com/eider-dns/eider/nameserver/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// restoreZoneSettings restores the settings of each zone and removes newer ones. The refresh state
// of secondary zones is kept if they exist. Catalog memberships follow in a second pass, after all
// catalogs exist.
func (r *zoneSteps) restoreZoneSettings(ctx context.Context) error {
	settings := zoneconfig.RestoredSettings()
	if len(r.zones) == 1 && r.currentZones[r.zones[0].Apex.Lower()] == nil { // an undo of its load deletes the settings, too
		defer func(before bool) { r.changedMore = before }(r.changedMore)
	}
	for _, members := range [2]bool{false, true} {
		for _, zone := range r.zones {
			var ops []record.Op
			for _, n := range settings {
				if (n == record.ZoneMember) != members || (members && r.keptMembers[zone.Apex.Lower()]) {
					continue
				}
				if n == record.ZoneSerialPolicy && r.isCatalogProducer(zone) {
					continue // publishCatalogs restores it
				}
				v := r.setting(zone, n)
				if n == record.ZonePrimarySerial && (v == nil || r.keepsContent(zone)) {
					continue
				}
				if n == record.ZoneGuard && ((v == nil && r.currentGuard(zone) == "") || !r.maySetGuards()) {
					continue // older clusters do not support guards; for tokens, see reportGuards
				}
				if n == record.ZoneRefresh {
					v = secondary.Restored(v)
					if v == nil || r.keepsContent(zone) {
						continue
					}
				}
				op := record.Op{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: n}
				if v != nil {
					op.Data = [][]byte{v}
				}
				ops = append(ops, op)
			}
			if err := r.propose(ctx, "settings of zone "+zone.Apex.String(), ops); err != nil {
				return err
			}
		}
	}
	return nil
}

// maySetGuards reports whether the credentials allow to change guards.
func (r *target) maySetGuards() bool { return !r.node.UsesToken() }

// reportGuards counts each zone whose guard differs from the backup as a failure. It is used if the
// credentials do not allow to change guards.
func (r *zoneSteps) reportGuards(context.Context) error {
	for _, zone := range r.zones {
		want := ""
		if guard, err := record.DecodeGuard(r.setting(zone, record.ZoneGuard)); err == nil {
			want = guard.String()
		}
		if want != r.currentGuard(zone) {
			r.failures++
			r.out.Noticef("restore: guard of zone %s: %v; repeat the restore without a token, or run as a user: %s",
				zone.Apex, operator.ErrUserRequired, suggest.Command("eider zone set %v guard=%v", zone.Apex, want))
		}
	}
	return nil
}

// settingsForContent returns the settings to change together with the content of a zone, so that
// this change is accepted, sent to the right secondaries and signed, and so that the content is
// never without its guard or the query restrictions of a catalog.
func (r *zoneSteps) settingsForContent(apex record.Name) []record.Op {
	zone := r.savedZones[apex.Lower()]
	var ops []record.Op
	if here := r.currentZones[apex.Lower()]; here != nil && here.becameSecondary {
		ops = []record.Op{
			{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: record.ZoneCatalog},
			{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: record.ZoneSecondary},
		}
	}
	if r.becomesSecondary(zone) {
		primaries := r.setting(zone, record.ZoneSecondary)
		ops = []record.Op{{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: record.ZoneSecondary, Data: [][]byte{primaries}}}
		if v := secondary.Restored(r.setting(zone, record.ZoneRefresh)); v != nil {
			ops = append(ops, record.Op{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: record.ZoneRefresh, Data: [][]byte{v}})
		}
		if r.currentZones[apex.Lower()] != nil { // it may have reverse=auto, which a secondary zone cannot have
			ops = append(ops, record.Op{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: record.ZoneReverse})
		}
	}
	settings := []record.ZoneSetting{record.ZoneNotify}
	if string(r.setting(zone, record.ZoneReverse)) == reverse.Exclude {
		settings = append(settings, record.ZoneReverse)
	}
	if !r.isCatalogProducer(zone) { // a producer has no members yet
		settings = append(settings, record.ZoneCatalog)
	}
	if zone.isCopy() {
		settings = append(settings, record.ZoneFeed)
	}
	if r.maySetGuards() {
		settings = append(settings, record.ZoneGuard)
	}
	for _, n := range settings {
		if v := r.setting(zone, n); v != nil {
			ops = append(ops, record.Op{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: n, Data: [][]byte{v}})
		}
	}
	return slices.Concat(ops, r.holdDuringRestore(zone), r.stayOutOps(zone), r.signingOps(apex))
}
