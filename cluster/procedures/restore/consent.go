package restore

import (
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A zone that needs consent is skipped: it gets neither records nor rules, and the others are restored.
// The node cannot make the checks in this file, since it sees neither the rules nor the views of the backup.

// accepts reports whether the restore has consent to a hazard for a zone of the backup.
func (insp *inspection) accepts(ctx context.Context, hazard operator.Hazard, zone *savedZone) bool {
	if insp.opts.Exact || operator.Accepts(ctx, hazard) {
		return true
	}
	return insp.isRebuild() && (hazard != operator.Replace || zone.wasLoadedAhead)
}

// skipWithoutConsent skips the zones that would replace another zone, or show records to further clients.
func (s *accessSteps) skipWithoutConsent(ctx context.Context, current *store.View) error {
	plan, err := access.PlanRestore(current, s.savedAccess(), s.accessOptions())
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}
	savedRules := access.RulesIn(s.view)

	for _, zone := range s.zones {
		if zone.relation == replacedZone && !s.accepts(ctx, operator.Replace, zone) {
			s.skipForConsent(ctx, zone, operator.Replace, "another zone or account has its name, whose clients would get its records")
			continue
		}

		problem := s.findExposure(current, zone, plan.Opened, savedRules)
		switch {
		case problem == "":
		case s.accepts(ctx, operator.Exposure, zone):
			s.out.Noticef("restore: warning: zone %v: %s", zone.Apex, problem)
		default:
			s.skipForConsent(ctx, zone, operator.Exposure, problem)
		}
	}
	s.zones = slices.DeleteFunc(s.zones, s.isSkipped)
	return nil
}

// findExposure describes how further clients would get records of a zone, or returns "". opened are the
// zones that only the backup restricts.
func (s *accessSteps) findExposure(current *store.View, zone *savedZone, opened []record.Name, savedRules []access.Rule) string {
	if s.keepsContent(zone) {
		return ""
	}

	apex := zone.Apex.Lower()
	if slices.Contains(opened, apex) && !zone.isCopy() {
		return "it was private, and all clients may query it now; `eider acl add --allow query` restricts it again"
	}

	keepsOtherRules := zone.hasNamesake && !s.opts.Exact && restrictsQueries(savedRules, apex)
	if keepsOtherRules && access.CheckNameOfCopy(current, apex, apex, queryRules(savedRules, apex, false)) != nil {
		return "it was private, and its name has the rules for queries of another zone; `eider acl list` shows them"
	}

	if view := s.missingViewOf(zone); view != "" {
		return fmt.Sprintf("the cluster lacks its view %s, whose records are omitted unless you first run `%s`",
			view, suggest.Command("eider view set %v PREFIX", view))
	}
	return ""
}

// skipForConsent marks a zone as skipped. The caller removes it from the zones.
func (insp *inspection) skipForConsent(ctx context.Context, zone *savedZone, hazard operator.Hazard, problem string) {
	insp.out.Noticef("restore: skipped zone %v: %s; to restore it anyway, add --force=%s", zone.Apex, problem, hazard)

	apex := zone.Apex.Lower()
	operator.HarmsOf(ctx).AddRefused(operator.Harm{Hazard: hazard, Zones: []record.Name{apex}})
	insp.failures++
	insp.failedZones[apex] = true
	insp.skippedZones[apex] = fmt.Sprintf("to restore them, use --force=%s", hazard)
	insp.zonesWithoutRules[apex] = true
}
