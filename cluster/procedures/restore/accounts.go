package restore

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// checkAccounts returns an error if a zone has another account than in the backup; either may be empty.
// The access rules of its present customer would then apply to the records of the former one. If the
// account is unknown, any rule may be such a customer's: its key or token can have the name of an
// earlier one. A dry run continues, since it shows the user what to consent to.
func (s *zoneSteps) checkAccounts(current *store.View) error {
	if s.opts.Force {
		return nil
	}

	hasRules := zonesWithRules(current)

	var resold []string
	for _, zone := range s.zones {
		apex := zone.Apex.Lower()
		saved := zoneconfig.AccountIn(s.setting(zone, record.ZoneClient))
		present := zoneconfig.AccountOf(current, apex)
		isInUse := present != "" || s.hasRecordsHere(zone)
		isKnown := true

		// A restore wakes the rules of a deleted zone. A copy at its name gets at least those for queries.
		if _, isDeleted := current.Tombstone(apex); isDeleted && s.currentZones[apex] == nil {
			present, isKnown = deletedAccount(current, apex)
			isInUse = hasRules[apex]
		}

		switch {
		case !isInUse || s.isSkipped(zone):
		case isKnown && saved != present:
			resold = append(resold, fmt.Sprintf("%v (now %q, in the backup %q)", zone.Apex, present, saved))
		case !isKnown:
			resold = append(resold, fmt.Sprintf("%v (unknown since its deletion, in the backup %q)", zone.Apex, saved))
		}
	}
	if len(resold) == 0 {
		return nil
	}

	problem := fmt.Sprintf("these zones may have another account than in the backup, "+
		"whose access rules would apply to the restored records: %s; "+
		"remove the rules that must not apply (`eider acl list`), and add --force", phrase.ListFirst(resold, maxNamedZones, ", "))
	if s.opts.DryRun {
		s.out.Noticef("restore: %s", problem)
		return nil
	}
	return fmt.Errorf("nothing was changed: %s", problem)
}

// deletedAccount returns the account of a deleted zone, which is known as long as the zone is retained.
func deletedAccount(current *store.View, apex record.Name) (account string, isKnown bool) {
	for _, version := range current.RetainedOf(apex) {
		if version.Deleted {
			account = zoneconfig.AccountIn(version.Setting(record.ZoneClient))
			isKnown = true
		}
	}
	return account, isKnown
}

// zonesWithRules returns the zones that access rules name, in lower case.
func zonesWithRules(view *store.View) map[record.Name]bool {
	zones := map[record.Name]bool{}
	for _, rule := range access.RulesIn(view) {
		for _, apex := range rule.Apexes() {
			zones[apex.Lower()] = true
		}
	}
	return zones
}
