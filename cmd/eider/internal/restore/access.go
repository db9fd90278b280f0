package restore

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/cluster/audit"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// accessOptions returns the options for restoring keys and access rules before the zones.
func (s *accessSteps) accessOptions() access.RestoreOptions {
	return access.RestoreOptions{
		Exact: s.opts.Exact, KeysInUse: true, WorkingKeys: s.workingKeys,
		InBackup:  func(apex record.Name) bool { return s.savedZones[apex.Lower()] != nil },
		IsPending: func(apex record.Name) bool { return !s.earlyZones[apex.Lower()] || s.failedZones[apex.Lower()] },
	}
}

// checkAccessLimits returns an error if the keys and access rules exceed their limits.
//
// Query rules that the backup does not have must remain until their zones are replaced or deleted.
// If they do not fit next to the rules of the backup, these zones become early zones: they are
// replaced or deleted before the rules are restored, which is safe since the backup does not
// restrict them.
func (s *accessSteps) checkAccessLimits(current *store.View) error {
	if _, err := access.PlanRestore(current, s.view, s.accessOptions()); err == nil {
		return nil
	}
	s.earlyZones = map[record.Name]bool{}
	saved := access.RulesIn(s.view)
	for _, rule := range access.RulesIn(current) {
		for _, apex := range rule.Apexes() {
			apex = apex.Lower()
			mayHaveMembers := s.savedZones[apex] == nil && current.ZoneSetting(apex, record.ZoneCatalog) != nil // so it is deleted last
			if rule.Allow&access.Query != 0 && !restrictsQueries(saved, apex) && !mayHaveMembers {
				s.earlyZones[apex] = true
			}
		}
	}
	_, err := access.PlanRestore(current, s.view, s.accessOptions())
	return err
}

// restoreAccess restores keys and access rules, except for the removals that finishAccess makes.
func (s *accessSteps) restoreAccess(ctx context.Context) error {
	return s.applyPlan(ctx, "keys and access rules", func(current *store.View) ([]record.Change, error) {
		plan, err := access.PlanRestore(current, s.view, s.accessOptions())
		if err != nil {
			return nil, err
		}
		s.isAccessDeferred = plan.Deferred
		if len(plan.Changes) > 0 && s.bringsOldKeysBack(current) {
			s.out.Noticef("restore: warning: TSIG keys get the secrets that they had at the time of the backup; " +
				"if these have leaked, run `eider key rotate NAME` for each key")
		}
		if s.opts.Exact {
			return plan.Changes, nil
		}
		for i := range plan.Removed { // before the change, so that an interruption cannot suppress it
			s.out.Noticef(
				"restore: warning: an access rule that is not in the backup will be removed; to add it again: %s",
				suggest.Command("eider acl add %v", audit.RuleOptions(&plan.Removed[i])))
		}
		return plan.Changes, nil
	})
}

// bringsOldKeysBack reports whether the backup precedes the rotation of a TSIG key, or the replacement of the secret.
func (s *accessSteps) bringsOldKeysBack(current *store.View) bool {
	for name := range access.KeyReplacements(current, s.view) {
		if !slices.Contains(s.workingKeys, name) {
			return true
		}
	}
	return access.SecretChoiceOf(current).HasReplaced(access.KeysFingerprint(s.view))
}

// finishAccess lifts the query restrictions that the backup does not have, and removes the keys
// that --exact does not keep. A zone that could not be restored or deleted stays restricted.
func (s *accessSteps) finishAccess(ctx context.Context) error {
	if !s.isAccessDeferred {
		return nil
	}
	s.discardCurrent()
	o := s.accessOptions()
	o.KeysInUse = len(s.failedZones) > 0
	o.IsPending = func(apex record.Name) bool { return s.failedZones[apex.Lower()] }
	return s.applyPlan(ctx, "keys and access rules", func(current *store.View) ([]record.Change, error) {
		plan, err := access.PlanRestore(current, s.view, o)
		return plan.Changes, err
	})
}

// inspectRestrictions plans the access rules of a copy. It warns of other zones that only some
// clients may query in the backup, but all clients in the cluster: --zone does not restore access
// rules.
func (s *accessSteps) inspectRestrictions(ctx context.Context) error {
	rules, err := s.node.Rules(ctx)
	if err != nil {
		return err
	}
	saved := access.RulesIn(s.view)
	for _, zone := range s.zones {
		if zone.isCopy() {
			s.warnOfLongNames(zone)
			return s.planCopy(ctx, zone, rules) // it is the only zone
		}
		if restrictsQueries(saved, zone.originalName) && !restrictsQueries(rules, zone.Apex) {
			s.out.Noticef("restore: warning: all clients may query zone %s, although the backup restricts its queries; "+
				"to restrict them: %s", zone.Apex, suggest.Command("eider acl add --zone=%v --allow query --prefix PREFIX", zone.Apex))
		}
	}
	return nil
}

// restrictsQueries reports whether any of the rules restricts the queries of a zone.
func restrictsQueries(rules []access.Rule, apex record.Name) bool {
	return slices.ContainsFunc(rules, func(r access.Rule) bool { return r.Allow&access.Query != 0 && r.NamesZone(apex) })
}
