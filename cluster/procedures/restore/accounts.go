package restore

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// checkAccounts returns an error if a zone has another account than in the backup; either may be empty.
// The access rules of its present customer would then apply to the records of the former one. If the
// account is unknown, a rule that is newer than the backup may be such a customer's, too. A dry run
// continues, since it shows the user what to consent to.
func (s *zoneSteps) checkAccounts(current *store.View) error {
	if s.opts.Force {
		return nil
	}

	rules := rulesByZone(current)
	savedRules := rulesByZone(s.view)

	var resold []string
	for _, zone := range s.zones {
		apex := zone.Apex.Lower()
		saved := zoneconfig.AccountIn(s.setting(zone, record.ZoneClient))
		present := zoneconfig.AccountOf(current, apex)
		isInUse := present != "" || s.hasRecordsHere(zone)
		isKnown := true

		// A restore wakes the rules of a deleted zone.
		if _, isDeleted := current.Tombstone(apex); isDeleted && s.currentZones[apex] == nil {
			present, isKnown = deletedAccount(current, apex)
			isInUse = len(rules[apex]) > 0
		}

		switch {
		case !isInUse || s.isSkipped(zone):
		case isKnown && saved != present:
			resold = append(resold, fmt.Sprintf("%v (now %q, in the backup %q)", zone.Apex, present, saved))
		case !isKnown && (saved != "" || hasAddedRule(savedRules[apex], rules[apex])):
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

// rulesByZone returns the access rules of each zone, without their other zones and as if they were awake.
func rulesByZone(view *store.View) map[record.Name][]access.Rule {
	rules := map[record.Name][]access.Rule{}
	for _, rule := range access.RulesIn(view) {
		rule.Dormant = nil
		for _, apex := range rule.Apexes() {
			apex = apex.Lower()
			rules[apex] = append(rules[apex], rule.WithZones(apex))
		}
	}
	return rules
}

func hasAddedRule(saved, present []access.Rule) bool {
	isSaved := map[string]bool{}
	for _, rule := range saved {
		isSaved[audit.RuleText(&rule)] = true
	}
	return slices.ContainsFunc(present, func(rule access.Rule) bool { return !isSaved[audit.RuleText(&rule)] })
}
