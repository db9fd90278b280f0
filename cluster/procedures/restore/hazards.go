package restore

import (
	"context"
	"fmt"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/hazard"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// plannedState is the cluster with the rules and zone settings that the restore will leave.
type plannedState struct {
	*store.View
	settings     map[record.Setting][]byte
	zoneSettings map[record.Name]map[record.ZoneSetting][]byte
}

func (p plannedState) Setting(id record.Setting) []byte {
	if value, ok := p.settings[id]; ok {
		return value
	}
	return p.View.Setting(id)
}

func (p plannedState) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	if value, ok := p.zoneSettings[apex.Lower()][n]; ok {
		return value
	}
	return p.View.ZoneSetting(apex, n)
}

// checkHazards judges the restore as one step, for the zones that the cluster has. Its changes then pass
// the gate of the node with consent, since the states between them mean nothing.
func (r *Restorer) checkHazards(ctx context.Context, current *store.View) error {
	plan, err := access.PlanRestore(current, r.savedAccess(), r.accessOptions())
	if err != nil || r.opts.Exact {
		return err
	}

	var step hazard.Step
	planned := plannedState{current, map[record.Setting][]byte{}, map[record.Name]map[record.ZoneSetting][]byte{}}
	for _, c := range plan.Changes {
		for _, op := range c.Ops {
			if op.Kind == record.OpSetting {
				planned.settings[op.Type] = op.SettingValue()
				step.Written = append(step.Written, op.Type)
			}
		}
	}

	for _, zone := range r.zones {
		apex := zone.Apex.Lower()
		if !r.hasRecordsHere(zone) {
			continue
		}

		step.Zones = append(step.Zones, apex)
		planned.zoneSettings[apex] = map[record.ZoneSetting][]byte{}
		for _, n := range []record.ZoneSetting{record.ZoneNotify, record.ZoneMember, record.ZoneFeed, record.ZoneCatalog} {
			if value, ok := r.settingToRestore(zone, n); ok && (n != record.ZoneMember || !r.keptMembers[apex]) {
				planned.zoneSettings[apex][n] = value
			}
		}
	}

	rules := access.NewCache(access.NewSecret("")).At(current)
	step.Before = &hazard.Side{State: current, Rules: rules}
	step.After = &hazard.Side{State: planned, Rules: rules.With(current, planned, step.Written)}

	var refused []operator.Harm
	for _, harm := range step.Harms() {
		if operator.AcceptsHarm(ctx, harm) || r.opts.DryRun {
			r.out.Noticef("restore: warning: %s", harm.Warning())
		} else {
			refused = append(refused, harm)
		}
	}
	if len(refused) > 0 {
		return fmt.Errorf("nothing was changed: %s", operator.RefusalOf(refused))
	}
	return nil
}
