package restore

import (
	"fmt"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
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

	var resold []string
	for _, zone := range s.zones {
		saved := zoneconfig.AccountIn(s.setting(zone, record.ZoneClient))
		present, isInUse := s.presentAccount(current, zone)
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

// presentAccount returns the account of a zone in the cluster, and whether the zone may have access rules.
// That includes a deleted zone, since a restore wakes its rules.
func (s *zoneSteps) presentAccount(current *store.View, zone *savedZone) (account string, isInUse bool) {
	if s.currentZones[zone.Apex.Lower()] != nil {
		account = zoneconfig.AccountOf(current, zone.Apex)
		return account, account != "" || s.hasRecordsHere(zone)
	}

	var last store.ZoneVersion
	for _, version := range current.RetainedOf(zone.Apex) {
		if version.Deleted {
			last = version
		}
	}
	return zoneconfig.AccountIn(last.Setting(record.ZoneClient)), last.Deleted
}
