package restore

import (
	"context"
	"fmt"
	"iter"
	"maps"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/hazard"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// The node cannot judge a restore step by step, since its rules precede its zones. So the restore compares
// the cluster with the state that it plans, before its first change. Its steps then carry consent.

// judgePlan skips the zones of the backup that the restore would harm without consent. If it would harm
// another zone, it returns an error.
func (r *Restorer) judgePlan(ctx context.Context, current *store.View) error {
	for {
		harms, err := r.findHarms(current)
		if err != nil {
			return err
		}

		// A skipped zone gets no rules, so the plan has to be judged again.
		if r.skipHarmedZones(ctx, harms) {
			continue
		}

		var refused []operator.Harm
		for _, harm := range harms {
			if !r.opts.Exact && !operator.Accepts(ctx, harm.Hazard) {
				harm.Zones = slices.DeleteFunc(slices.Clone(harm.Zones), r.isRestored)
				refused = append(refused, harm)
			}
		}
		if refused = slices.DeleteFunc(refused, hasNoZones); len(refused) > 0 {
			operator.HarmsOf(ctx).AddRefused(refused...)
			return fmt.Errorf("nothing was changed: %s", operator.RefusalOf(refused))
		}

		for _, harm := range harms {
			r.out.Noticef("restore: warning: %s", harm.Warning())
		}
		return nil
	}
}

func hasNoZones(harm operator.Harm) bool { return len(harm.Zones) == 0 }

// isRestored reports whether a zone is selected, and not skipped. apex is in lower case.
func (insp *inspection) isRestored(apex record.Name) bool {
	return insp.savedZones[apex] != nil && !insp.isSkipped(insp.savedZones[apex])
}

// skipHarmedZones reports whether it has skipped any zone.
func (insp *inspection) skipHarmedZones(ctx context.Context, harms []operator.Harm) (hasSkipped bool) {
	for _, harm := range harms {
		for _, apex := range harm.Zones {
			if insp.isRestored(apex) && !insp.accepts(ctx, harm.Hazard, insp.savedZones[apex]) {
				insp.skipForConsent(ctx, insp.savedZones[apex], harm.Hazard, fmt.Sprintf("%s %v", harm.Effect, apex))
				hasSkipped = true
			}
		}
	}
	insp.zones = slices.DeleteFunc(insp.zones, insp.isSkipped)
	return hasSkipped
}

// findHarms compares the cluster with the planned state. It omits the zones that --exact deletes, and the
// secondaries that a returning zone had in the backup, too.
func (r *Restorer) findHarms(current *store.View) ([]operator.Harm, error) {
	planned := &plannedState{State: current, settings: map[record.Setting][]byte{}, zones: map[record.Name]*plannedZone{}}
	if err := r.planSettings(current, planned); err != nil {
		return nil, err
	}

	step := hazard.Step{Written: slices.DeleteFunc(slices.Sorted(maps.Keys(planned.settings)), func(id record.Setting) bool {
		return !hazard.IsSetting(id)
	})}
	for _, zone := range r.zones {
		apex := zone.Apex.Lower()
		if !zone.keepsSettings() {
			planned.zones[apex] = r.planZoneSettings(zone)
			step.Zones = append(step.Zones, apex)
		}
		if zone.relation == deletedZone { // skipWithoutConsent has checked the rules of other generations
			step.Returning = append(step.Returning, apex)
		}
	}
	step.Before = sideOf(current)
	step.After = sideOf(planned)
	step.RulesAtDeletion = func(apex record.Name) map[record.Setting][]byte { return history.RulesAtDeletion(current, apex) }

	saved := sideOf(r.view)
	harms := step.Harms()
	for i := range harms {
		harm := &harms[i]
		harm.Zones = slices.DeleteFunc(harm.Zones, func(apex record.Name) bool {
			if r.savedZones[apex] == nil {
				return r.opts.Exact
			}
			isCreated := r.currentZones[apex] == nil && harm.Hazard == operator.Exposure
			return isCreated && slices.Contains(saved.SecondariesOfPrivate(apex), harm.Secondary)
		})
	}
	return slices.DeleteFunc(harms, hasNoZones), nil
}

func sideOf(state hazard.State) *hazard.Side {
	return &hazard.Side{State: state, Rules: access.NewCache(access.NewSecret("")).At(state)}
}

// planSettings adds the keys, rules, views and other lists that the restore writes to a planned state.
func (r *Restorer) planSettings(current *store.View, planned *plannedState) error {
	plan, err := access.PlanRestore(current, r.savedAccess(), r.finalAccessOptions())
	if err != nil {
		return fmt.Errorf("nothing was changed: %w", err)
	}

	changes := plan.Changes
	for _, step := range []settinglist.RestoreStep{settinglist.BeforeZones, settinglist.AfterZones, settinglist.WithCredentials} {
		for _, kind := range r.savedLists(step) {
			changes = append(changes, kind.PlanRestore(current, r.view, r.addsOnlyMissing(kind)).Changes...)
		}
	}

	for _, c := range changes {
		for _, op := range c.Ops {
			if op.Kind == record.OpSetting {
				planned.settings[op.Type] = op.SettingValue()
			}
		}
	}
	return nil
}

// planZoneSettings returns the settings that decide who gets a zone after the restore.
func (s *zoneSteps) planZoneSettings(zone *savedZone) *plannedZone {
	planned := &plannedZone{Zone: zone.Zone, settings: map[record.ZoneSetting][]byte{}}
	for _, n := range zoneconfig.RestoredSettings() {
		staysAsItIs := n == record.ZoneMember && s.keptMembers[zone.Apex.Lower()]
		if hazard.IsZoneSetting(n) && !staysAsItIs {
			planned.settings[n] = s.setting(zone, n)
		}
	}
	for _, op := range s.generationOps(zone) {
		planned.settings[op.Type] = op.SettingValue()
	}
	return planned
}

// plannedState is the cluster with the zones and settings that the restore will leave.
type plannedState struct {
	hazard.State                              // an interface, which hides the methods of a View that read many settings at once
	settings     map[record.Setting][]byte    // nil removes one
	zones        map[record.Name]*plannedZone // by apex in lower case
}

type plannedZone struct {
	record.Zone
	settings map[record.ZoneSetting][]byte
}

// Setting implements hazard.State, like the following methods.
func (p *plannedState) Setting(id record.Setting) []byte {
	if value, ok := p.settings[id]; ok {
		return value
	}
	return p.State.Setting(id)
}

func (p *plannedState) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	if zone := p.zones[apex.Lower()]; zone != nil {
		if value, ok := zone.settings[n]; ok {
			return value
		}
	}
	return p.State.ZoneSetting(apex, n)
}

func (p *plannedState) FindZone(apex record.Name) (record.Zone, bool) {
	if zone := p.zones[apex.Lower()]; zone != nil {
		return zone.Zone, true
	}
	return p.State.FindZone(apex)
}

func (p *plannedState) Zones() iter.Seq[record.Zone] {
	all := slices.Collect(p.State.Zones())
	for _, apex := range slices.Sorted(maps.Keys(p.zones)) {
		if _, exists := p.State.FindZone(apex); !exists {
			all = append(all, p.zones[apex].Zone)
		}
	}
	return slices.Values(all)
}
