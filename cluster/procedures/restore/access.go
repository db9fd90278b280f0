package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// What a cluster lacks of its own backup, an operator has revoked. So the cluster that made a backup gets
// no keys, keytabs and access rules from it, unless an option asks for them. Any other cluster gets the
// missing ones. Only --exact removes a rule, or replaces a working key.

// restoresGrants reports whether the restore adds TSIG keys, keytabs and access rules. Otherwise it only
// restricts the queries of the zones that it creates.
func (insp *inspection) restoresGrants() bool {
	isRequested := insp.opts.WithCredentials || insp.opts.Exact
	return insp.isWhole && (!insp.isOwnBackup || isRequested)
}

// accessOptions returns the options for restoring keys and access rules before the zones.
func (s *accessSteps) accessOptions() access.RestoreOptions {
	o := access.RestoreOptions{
		OnlyRestrictions: !s.restoresGrants(), KeptKeys: s.keptKeys, KeepsIDs: s.isOwnBackup,
		Exact: s.opts.Exact, KeysInUse: true,
		IsPending: func(apex record.Name) bool { return !s.earlyZones[apex.Lower()] || s.failedZones[apex.Lower()] },
	}
	for _, zone := range s.zones {
		if !s.hasRecordsHere(zone) && !zone.isCopy() {
			o.NewZones = append(o.NewZones, zone.Apex.Lower())
		}
	}
	return o
}

// checkAccessLimits returns an error if the keys and access rules exceed their limits.
//
// With --exact, query rules that the backup lacks must remain until their zones are replaced or deleted.
// If they do not fit next to the rules of the backup, these zones become early zones: they are
// replaced or deleted before the rules are restored, which is safe since the backup does not
// restrict them.
func (s *accessSteps) checkAccessLimits(current *store.View) error {
	if _, err := access.PlanRestore(current, s.savedAccess(), s.accessOptions()); err == nil || !s.opts.Exact {
		return err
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
	_, err := access.PlanRestore(current, s.savedAccess(), s.accessOptions())
	return err
}

// checkOpenedZones returns an error if the restore would publish records that were private in the backup.
func (s *accessSteps) checkOpenedZones(current *store.View) error {
	if s.opts.Force || s.opts.Exact {
		return nil
	}
	plan, err := access.PlanRestore(current, s.savedAccess(), s.accessOptions())
	if err != nil {
		return err
	}

	var opened []string
	for _, apex := range plan.Opened {
		zone := s.savedZones[apex]
		if zone == nil || zone.isCopy() {
			continue
		}
		if !s.keepsContent(zone) && !s.isSkipped(zone) {
			opened = append(opened, apex.String())
		}
	}
	if len(opened) == 0 {
		return nil
	}
	return fmt.Errorf("nothing was changed: all clients may now query %s, which the backup restricts, "+
		"so the restore would publish private records; add --force to publish them, or first restrict the queries again: %s",
		phrase.ListFirst(opened, maxNamedZones, " "), suggest.Command("eider acl add --zone=%v --allow query --prefix PREFIX", opened[0]))
}

// restoreAccess restores keys and access rules, except for the removals that finishAccess makes.
func (s *accessSteps) restoreAccess(ctx context.Context) error {
	if !s.isWhole { // the rules precede their zones, so the node would advise to remove them
		ctx = operator.WithWarnings(ctx)
	}

	return s.applyPlan(ctx, "keys and access rules", func(current *store.View) ([]record.Change, error) {
		plan, err := access.PlanRestore(current, s.savedAccess(), s.accessOptions())
		if err != nil {
			return nil, err
		}
		s.isAccessDeferred = plan.Deferred
		if len(plan.Changes) > 0 && s.bringsOldKeysBack(current) {
			s.out.Noticef("restore: warning: TSIG keys get the secrets that they had at the time of the backup; " +
				"if these have leaked, run `eider key rotate NAME` for each key")
		}
		return plan.Changes, nil
	})
}

// bringsOldKeysBack reports whether the restore reverses the rotation of a TSIG key, or adds keys from before
// the replacement of the secret.
func (s *accessSteps) bringsOldKeysBack(current *store.View) bool {
	if !s.restoresGrants() {
		return false
	}
	for name := range access.KeyReplacements(current, s.view) {
		if !slices.Contains(s.keptKeys, name) {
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
		plan, err := access.PlanRestore(current, s.savedAccess(), o)
		return plan.Changes, err
	})
}

// restrictsQueries reports whether any of the rules restricts the queries of a zone.
func restrictsQueries(rules []access.Rule, apex record.Name) bool {
	return slices.ContainsFunc(rules, func(r access.Rule) bool { return r.Allow&access.Query != 0 && r.NamesZone(apex) })
}
