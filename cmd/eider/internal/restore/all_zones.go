package restore

import (
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// New zones join the cluster's catalog of all zones. A backup that has this catalog decides on its
// members instead. An older one does not, since its zones would vanish from the secondaries.

// inspectAllZones determines the zones whose membership the cluster decides.
func (r *Restorer) inspectAllZones(current *store.View) {
	r.allZones, _ = record.AllZonesCatalog(current, current.Setting(record.SettingAllZones))
	if r.allZones == "" || r.opts.Exact || r.view.ZoneSetting(r.allZones, record.ZoneCatalog) != nil {
		return
	}
	closed := slices.DeleteFunc(access.RulesIn(r.view), func(rule access.Rule) bool { return rule.Allow&access.Query == 0 })
	r.keptMembers = map[record.Name]bool{}
	for apex, zone := range r.savedZones {
		hasSetting := func(n record.ZoneSetting) bool { return r.setting(zone, n) != nil }
		deciding := []record.ZoneSetting{record.ZoneMember, record.ZoneOrigin, record.ZoneCatalog, record.ZoneFeed}
		isDecided := slices.ContainsFunc(deciding, hasSetting)
		mayBeListed := r.currentZones[apex] == nil || slices.Contains(record.CatalogsOf(current, apex), r.allZones)
		r.keptMembers[apex] = mayBeListed && !isDecided && !restrictsQueries(closed, zone.originalName)
	}
}

// stayOutOps returns the op that keeps a new zone out of the catalog of all zones, if it needs one.
func (r *Restorer) stayOutOps(zone *savedZone) []record.Op {
	if apex := zone.Apex.Lower(); r.allZones == "" || r.currentZones[apex] != nil || r.keptMembers[apex] {
		return nil
	}
	return []record.Op{{Kind: record.OpZoneSetting, Owner: zone.Apex, Type: record.ZoneMember}}
}
