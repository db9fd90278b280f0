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
// The access rules of its present customer would then apply to the records of the former one. A dry
// run continues, since it shows the user what to consent to.
func (s *zoneSteps) checkAccounts(current *store.View) error {
	if s.opts.Force {
		return nil
	}

	hasRules := map[record.Name]bool{}
	for _, rule := range access.RulesIn(current) {
		for _, apex := range rule.Apexes() {
			hasRules[apex.Lower()] = true
		}
	}

	var resold []string
	for _, zone := range s.zones {
		saved := zoneconfig.AccountIn(s.setting(zone, record.ZoneClient))
		present := zoneconfig.AccountOf(current, zone.Apex)
		isInUse := present != "" || s.hasRecordsHere(zone)

		// A restore wakes the rules of a deleted zone.
		if _, isDeleted := current.Tombstone(zone.Apex); isDeleted && s.currentZones[zone.Apex.Lower()] == nil {
			present = deletedAccount(current, zone.Apex)
			isInUse = hasRules[zone.Apex.Lower()]
		}

		if isInUse && saved != present && !s.isSkipped(zone) {
			resold = append(resold, fmt.Sprintf("%v (now %q, in the backup %q)", zone.Apex, present, saved))
		}
	}
	if len(resold) == 0 {
		return nil
	}

	problem := fmt.Sprintf("these zones have another account than in the backup, "+
		"whose access rules would apply to the restored records: %s; "+
		"remove the rules that must not apply (`eider acl list`), and add --force", phrase.ListFirst(resold, maxNamedZones, ", "))
	if s.opts.DryRun {
		s.out.Noticef("restore: %s", problem)
		return nil
	}
	return fmt.Errorf("nothing was changed: %s", problem)
}

// deletedAccount returns the account of a deleted zone. It is empty once the zone is no longer retained,
// so that a backup with an account then needs consent.
func deletedAccount(current *store.View, apex record.Name) (account string) {
	for _, version := range current.RetainedOf(apex) {
		if version.Deleted {
			account = zoneconfig.AccountIn(version.Setting(record.ZoneClient))
		}
	}
	return account
}
