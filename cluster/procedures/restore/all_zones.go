package restore

import (
	"context"
	"fmt"
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// New zones join the cluster's catalog of all zones. A backup that has this catalog decides on its
// members instead. An older one does not, since its zones would vanish from the secondaries.

// inspectAllZones determines the zones whose membership the cluster decides.
func (s *zoneSteps) inspectAllZones(current *store.View) {
	s.allZones, _ = record.AllZonesCatalog(current, current.Setting(record.SettingAllZones))
	s.keptMembers = map[record.Name]bool{}
	if s.allZones == "" || s.opts.Exact || s.view.ZoneSetting(s.allZones, record.ZoneCatalog) != nil {
		return
	}
	closed := slices.DeleteFunc(access.RulesIn(s.view), func(rule access.Rule) bool { return rule.Allow&access.Query == 0 })
	for apex, zone := range s.savedZones {
		hasSetting := func(n record.ZoneSetting) bool { return s.setting(zone, n) != nil }
		deciding := []record.ZoneSetting{record.ZoneMember, record.ZoneOrigin, record.ZoneCatalog, record.ZoneFeed}
		isDecided := slices.ContainsFunc(deciding, hasSetting)
		mayBeListed := s.currentZones[apex] == nil || slices.Contains(record.CatalogsOf(current, apex), s.allZones)
		s.keptMembers[apex] = mayBeListed && !isDecided && !restrictsQueries(closed, zone.originalName)
	}
}

// checkMemberships warns of the zones that the backup would take from the secondaries of a catalog. A restore
// without grants gives these secondaries no restricted zone, and none that was taken from them.
func (s *zoneSteps) checkMemberships(ctx context.Context) error {
	current, err := s.currentState(ctx)
	if err != nil {
		return err
	}

	isClosed := map[record.Name]bool{}
	grantsMembers := map[record.Name]bool{}
	for _, rule := range access.RulesIn(current) {
		for _, apex := range rule.Apexes() {
			apex = apex.Lower()
			isClosed[apex] = isClosed[apex] || rule.Allow&access.Query != 0
			grantsMembers[apex] = grantsMembers[apex] || rule.Members
		}
	}
	isFed := maps.Clone(grantsMembers)
	isFed[s.allZones] = s.allZones != ""

	savedRules := access.RulesIn(s.view)
	for _, zone := range s.zones {
		apex := zone.Apex.Lower()
		now, _ := record.DecodeMember(current.ZoneSetting(apex, record.ZoneMember)) // without the setting, Catalog is empty
		saved, _ := record.DecodeMember(s.setting(zone, record.ZoneMember))
		if s.keptMembers[apex] || now.Catalog == saved.Catalog {
			continue
		}

		// Joining such a catalog lets its secondaries transfer the zone.
		mayNotJoin := !s.restoresGrants() && isFed[saved.Catalog]
		endsClosed := isClosed[apex] || (!s.hasRecordsHere(zone) && restrictsQueries(savedRules, apex))
		wasWithdrawn := s.isOwnBackup && grantsMembers[saved.Catalog] && isKnownOutside(current, apex, saved.Catalog)
		switch {
		case mayNotJoin && endsClosed:
			s.keptMembers[apex] = true
			s.out.Noticef("restore: warning: %v",
				record.NewReason(record.ReasonWarnLeftOut, apex, saved.Catalog, string(record.ExcludedClosed)))
		case mayNotJoin && wasWithdrawn:
			s.keptMembers[apex] = true
			zone.staysOutOfCatalogs = true
		case now.Catalog != "":
			s.warnWithdrawal(current, apex, now.Catalog, saved.Catalog, isFed[now.Catalog])
		}
	}

	if s.restoresGrants() && !s.opts.Exact {
		s.warnClosedMembers(current, isClosed, isFed)
	}
	return nil
}

// isKnownOutside reports whether a zone is not a member of a catalog, or was none at its deletion.
func isKnownOutside(current *store.View, apex, catalog record.Name) bool {
	zone, isKnown := findSavedZone(current, apex)
	value := current.ZoneSetting(apex, record.ZoneMember)
	if zone.deletedVersion != nil {
		value = zone.deletedVersion.Setting(record.ZoneMember)
	}
	member, _ := record.DecodeMember(value) // without the setting, Catalog is empty
	return isKnown && member.Catalog != catalog
}

// warnClosedMembers warns of the zones that the backup lacks, but closes with its rules for queries. They
// stay in their catalogs, since the secondaries would otherwise delete them.
func (s *zoneSteps) warnClosedMembers(current *store.View, wasClosed, isFed map[record.Name]bool) {
	isClosed := map[record.Name]bool{}
	for _, rule := range access.RulesIn(s.view) {
		for _, apex := range rule.Apexes() {
			isClosed[apex.Lower()] = isClosed[apex.Lower()] || rule.Allow&access.Query != 0
		}
	}

	for _, apex := range slices.Sorted(maps.Keys(isClosed)) {
		member, err := record.DecodeMember(current.ZoneSetting(apex, record.ZoneMember))
		becomesClosed := isClosed[apex] && !wasClosed[apex] && s.savedZones[apex] == nil
		if err == nil && becomesClosed && isFed[member.Catalog] {
			s.out.Noticef("restore: warning: %s gets rules for queries from the backup, but the secondaries of the catalog %s "+
				"answer all clients; to take it from them: %s", apex, member.Catalog, suggest.Command("eider zone set %v member=", apex))
		}
	}
}

// warnWithdrawal warns that a zone leaves a catalog. With isFed, that has consumers even if none is known.
func (s *zoneSteps) warnWithdrawal(current *store.View, apex, from, to record.Name, isFed bool) {
	who := "its secondaries delete it"
	if losing := notify.Withdrawn(current, s.connections, from, to); len(losing) > 0 {
		who = "these secondaries delete it: " + strings.Join(losing, " ")
	} else if !isFed {
		return
	}
	s.out.Noticef("restore: warning: %s leaves the catalog %s, as in the backup, so %s; to add it again: %s",
		apex, from, who, suggest.Command("eider zone set %v member=%v", apex, from))
}

// SideEffects describes the zones that the restore keeps, but takes from secondaries, and counts the leased
// records that it removes or changes. It changes nothing.
func (r *Restorer) SideEffects(ctx context.Context, node *client.Client) (withdrawn []string, leased int, err error) {
	r.node = node
	defer r.discardCurrent() // the cluster may change while the user decides
	current, err := r.currentState(ctx)
	if err != nil {
		return nil, 0, err
	}

	// inspectAllZones needs to know which zones exist. inspectCluster reads their state later.
	defer clear(r.currentZones)
	for apex := range r.savedZones {
		if _, exists := current.FindZone(apex); exists {
			r.currentZones[apex] = &currentZone{}
		}
	}
	r.inspectOrigin()
	r.inspectAllZones(current)

	connections := notify.Connections(current, rulesIn(current))
	for _, zone := range r.zones {
		now, _ := record.DecodeMember(current.ZoneSetting(zone.Apex, record.ZoneMember)) // without the setting, Catalog is empty
		saved, _ := record.DecodeMember(r.setting(zone, record.ZoneMember))
		losing := notify.Withdrawn(current, connections, now.Catalog, saved.Catalog)
		if len(losing) > 0 && !r.keptMembers[zone.Apex.Lower()] {
			withdrawn = append(withdrawn, fmt.Sprintf("%s from %s", zone.Apex, strings.Join(losing, " ")))
		}
	}
	return withdrawn, r.countLeasesAtRisk(current), nil
}

// stayOutOps returns the op that keeps a new zone out of the catalog of all zones, if it needs one.
func (insp *inspection) stayOutOps(zone *savedZone) []record.Op {
	apex := zone.Apex.Lower()
	mayJoin := insp.keptMembers[apex] && !zone.staysOutOfCatalogs
	if insp.allZones == "" || insp.currentZones[apex] != nil || mayJoin {
		return nil
	}
	return []record.Op{record.DeleteZoneSettingOp(zone.Apex, record.ZoneMember)}
}
