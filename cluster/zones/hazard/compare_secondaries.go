package hazard

import (
	"bytes"
	"fmt"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store/record"
)

// This file compares the secondaries of each zone before and after a change. Most changes can only affect
// the zones that they name. A rule for all zones or for the members of a catalog, and the NOTIFY targets
// of a catalog, need a scan of all zones.

// compareSecondaries finds the private zones that get a secondary, and the secondaries that lose a zone.
func (s *Step) compareSecondaries(found *findings) {
	isNamed := map[record.Name]bool{}
	for _, apex := range s.NamedZones() {
		isNamed[apex] = true
		for _, harm := range slices.Concat(s.exposuresOf(apex), s.lossesOf(apex), s.withdrawalsOf(apex)) {
			found.add(harm, apex)
		}
	}
	if !s.needsScan() {
		return
	}

	// A zone without rules and connections of its own is public, and its secondaries follow from its settings.
	lossesBySettings := map[string][]operator.Harm{}
	for zone := range s.After.Zones() {
		apex := zone.Apex.Lower()
		var harms []operator.Harm
		switch {
		case isNamed[apex]:
		case s.hasOwnAccess(apex):
			harms = slices.Concat(s.exposuresOf(apex), s.lossesOf(apex))
		default:
			settings := s.After.secondarySettings(apex)
			if _, isKnown := lossesBySettings[settings]; !isKnown {
				lossesBySettings[settings] = s.lossesOf(apex)
			}
			harms = lossesBySettings[settings]
		}

		for _, harm := range harms {
			found.add(harm, apex)
		}
	}
}

// hasOwnAccess reports whether the rules or the connections of either side treat a zone differently from others.
func (s *Step) hasOwnAccess(apex record.Name) bool {
	hasOwn := func(side *Side) bool { return side.Rules.SinglesOut(apex) || len(side.connectionsOf(apex)) > 0 }
	return hasOwn(s.Before) || hasOwn(s.After)
}

// secondarySettings returns a text that is equal for zones with the same NOTIFY targets and catalogs.
func (s *Side) secondarySettings(apex record.Name) string {
	text := slices.Clone(s.ZoneSetting(apex, record.ZoneNotify))
	for _, catalog := range record.CatalogsOf(s, apex) {
		text = append(text, catalog...) // its wire format ends with the only byte 0
	}
	return string(text)
}

// decisiveRules returns the rules whose effect on queries or secondaries the step may change: the former
// and new values of the written ones, and those for transfers of a view that it adds or removes.
func (s *Step) decisiveRules() []*access.Rule {
	rules := slices.Concat(s.writtenRulesIn(s.Before), s.writtenRulesIn(s.After))
	rules = slices.DeleteFunc(rules, func(r *access.Rule) bool {
		limitsKey := r.Own && r.Key != ""
		return r.Allow&(access.Query|access.Transfer) == 0 && !limitsKey
	})
	if !slices.ContainsFunc(s.Written, isView) {
		return rules
	}

	viewsBefore := viewsIn(s.Before)
	viewsAfter := viewsIn(s.After)
	for _, r := range s.After.Rules.Rules() {
		isItsView := func(view record.ClientView) bool { return view.Name == r.View }
		if r.AltersTransfers() && slices.ContainsFunc(viewsBefore, isItsView) != slices.ContainsFunc(viewsAfter, isItsView) {
			rules = append(rules, r)
		}
	}
	return rules
}

// NamedZones returns the zones that the step or its decisive rules name, in lower case. They need not exist.
func (s *Step) NamedZones() []record.Name {
	zones := slices.Clone(s.Zones)
	for _, r := range s.decisiveRules() {
		zones = append(zones, r.Apexes()...)
	}

	isListed := map[record.Name]bool{access.EveryZone: true}
	var distinct []record.Name
	for _, apex := range zones {
		if !isListed[apex.Lower()] {
			isListed[apex.Lower()] = true
			distinct = append(distinct, apex.Lower())
		}
	}
	return distinct
}

// needsScan reports whether the step can affect zones that it does not name.
func (s *Step) needsScan() bool {
	isWide := func(r *access.Rule) bool { return r.Members || r.Zone == access.EveryZone }
	changesTargetsOfCatalog := func(apex record.Name) bool {
		isSame := bytes.Equal(s.Before.ZoneSetting(apex, record.ZoneNotify), s.After.ZoneSetting(apex, record.ZoneNotify))
		return s.After.isCatalog(apex) && !isSame
	}
	return slices.ContainsFunc(s.decisiveRules(), isWide) || slices.ContainsFunc(s.Zones, changesTargetsOfCatalog)
}

// GainsSecondary reports whether a server becomes a secondary of a zone.
func (s *Step) GainsSecondary(apex record.Name) bool {
	return len(withoutAddresses(s.After.Secondaries(apex), s.Before.Secondaries(apex))) > 0
}

func withoutAddresses(addrs, omitted []netip.AddrPort) []netip.AddrPort {
	return slices.DeleteFunc(addrs, func(addr netip.AddrPort) bool { return slices.Contains(omitted, addr) })
}

// exposuresOf returns a harm for each new pair of a private zone and a secondary. No transfer carries
// the rules for queries.
func (s *Step) exposuresOf(apex record.Name) (harms []operator.Harm) {
	secondaries := s.After.SecondariesOfPrivate(apex)
	if len(secondaries) == 0 {
		return nil
	}

	before := s.baseline(apex)
	known := before.SecondariesOfPrivate(apex)
	knownByCatalog := before.secondariesByCatalog(apex)
	byCatalog := s.After.secondariesByCatalog(apex)
	for _, addr := range secondaries {
		// A server that restricts a zone of its own configuration does not restrict the members of a catalog.
		followsCatalog := slices.Contains(byCatalog, addr)
		if slices.Contains(known, addr) && (!followsCatalog || slices.Contains(knownByCatalog, addr)) {
			continue
		}

		remedy := "keep the secondary out of the zone's setting notify, as with notify=off, which also overrides the template * " +
			"(for a private zone, `eider connect` prints a restriction)"
		if followsCatalog {
			remedy = "keep private zones out of catalogs with `eider zone set ZONE member= feed=off`"
		}
		harms = append(harms, operator.Harm{
			Hazard: operator.Exposure, Secondary: addr, Remedy: remedy,
			Effect: fmt.Sprintf("unless its own configuration restricts queries, the secondary %v gives all clients the private records of",
				notify.Target{Addr: addr}),
		})
	}
	return harms
}

// lossesOf returns a harm for each secondary that stays listed, but can no longer transfer the whole zone.
func (s *Step) lossesOf(apex record.Name) (harms []operator.Harm) {
	after := s.After.listedServers(apex)
	if len(after) == 0 {
		return nil
	}

	// Another key for its NOTIFY messages does not change the key with which a server transfers.
	before := s.baseline(apex)
	known := slices.Concat(before.listedServers(apex), after)
	for _, addr := range before.Secondaries(apex) {
		if !slices.Contains(addressesOf(after), addr) {
			continue
		}

		if why := s.newObstacle(before, addr, known, apex); why != "" {
			harms = append(harms, operator.Harm{
				Hazard: operator.Secondary, Secondary: addr,
				Effect: fmt.Sprintf("the secondary %v %s", notify.Target{Addr: addr}, why),
				Remedy: "first give the secondary another rule or key, or remove it with `eider disconnect` or from the setting notify",
			})
		}
	}
	return harms
}

// newObstacle returns the obstacle that a secondary of the side before has after the step, or "". known are
// the servers that either side lists for the zone.
//
// A server that is listed without a key may share the key of another server, but need not have it. So such
// a key does not replace a rule that has admitted the server without that key.
func (s *Step) newObstacle(before *Side, addr netip.AddrPort, known []notify.Target, apex record.Name) string {
	keys := s.After.keysOf(addr, known, apex)
	if why := s.After.obstacle(addr, keys, apex); why != "" || !slices.Contains(keys, "") {
		return why
	}

	isOfOthers := func(key record.Name) bool {
		if key == "" {
			return false
		}
		holders := slices.Concat(before.holdersOfKey(key, known), s.After.holdersOfKey(key, known))
		return len(holders) > 0 && !slices.Contains(holders, addr)
	}
	why := s.After.obstacle(addr, slices.DeleteFunc(keys, isOfOthers), apex)
	if why == "" {
		return ""
	}

	formerKeys := slices.DeleteFunc(before.keysOf(addr, known, apex), isOfOthers)
	if before.obstacle(addr, formerKeys, apex) != "" {
		return "" // it has depended on the key of another server before
	}
	return why
}

// withdrawalsOf returns a harm for each secondary that deletes a zone, since that moves to a catalog which
// the secondary does not follow. A zone that joins no other catalog is withdrawn on purpose.
func (s *Step) withdrawalsOf(apex record.Name) (harms []operator.Harm) {
	from := s.Before.catalogOf(apex)
	to := s.After.catalogOf(apex)
	if from == "" || to == "" || from == to {
		return nil
	}

	connections := notify.Connections(s.After, s.After.Rules.Rules())
	for _, secondary := range notify.Withdrawn(s.After, connections, from, to) {
		harms = append(harms, operator.Harm{
			Hazard: operator.Secondary,
			Effect: fmt.Sprintf("the secondary %s follows the catalog %v, but not %v, so it deletes", secondary, from, to),
			Remedy: "first connect the secondary to the new catalog",
		})
	}
	return harms
}

// catalogOf returns the catalog of the cluster that lists a zone once a running move has ended, or "".
func (s *Side) catalogOf(apex record.Name) record.Name {
	member, _ := record.DecodeMember(s.ZoneSetting(apex, record.ZoneMember)) // without the setting, Catalog is empty
	return member.Catalog
}
