package node

import (
	"bytes"
	"context"
	"fmt"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/hazard"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// verdict is the judgment of the gate on one change. The zero value lets the change pass as it is.
// gate.go explains the terms.
type verdict struct {
	accepted, refused []operator.Harm
	fence             []record.Precondition
	index             uint64 // the log index of the state on which the verdict rests

	hasFailed       bool // the state machine has refused the probe, and will refuse the change in that state
	overridesGuards bool // see restrictsMember
}

// addTo adds the fence and the override to a change. It does not write to the arrays of the change.
func (v *verdict) addTo(c *record.Change) {
	own := c.Pre
	c.Pre = slices.Clip(own)
	for _, p := range v.fence {
		if !slices.ContainsFunc(own, func(other record.Precondition) bool { return isSamePrecondition(&p, &other) }) {
			c.Pre = append(c.Pre, p)
		}
	}

	if v.overridesGuards {
		c.Ops = append(slices.Clip(c.Ops), record.OverrideGuards.Op())
	}
}

func isSamePrecondition(a, b *record.Precondition) bool {
	hasSameSubject := a.Kind == b.Kind && a.Name == b.Name && a.Type == b.Type
	return hasSameSubject && a.Serial == b.Serial && slices.EqualFunc(a.Data, b.Data, bytes.Equal)
}

// holdsIn reports whether a state meets the fence.
func (v *verdict) holdsIn(view *store.View) bool {
	return !slices.ContainsFunc(v.fence, func(p record.Precondition) bool {
		if p.Kind == record.PreSettingIs {
			return !bytes.Equal(view.Setting(p.Type), slices.Concat(p.Data...))
		}

		zone, exists := view.FindZone(p.Name)
		switch p.Kind {
		case record.PreZoneAbsent:
			return exists
		case record.PreSerialIs:
			return !exists || zone.Serial != p.Serial
		}
		return !exists || !bytes.Equal(view.ZoneSetting(p.Name, p.Type), slices.Concat(p.Data...))
	})
}

// privateState is the state on which the next change of a batch is judged: that of the destination, with
// the probes of the preceding changes.
type privateState struct {
	view   *store.View
	rules  *access.Snapshot
	now    time.Time
	isNode func(netip.AddrPort) bool

	// unapplied are preceding changes that view lacks. They needed no judgment, and usually no later one does.
	unapplied []*record.Change
}

// judge returns the verdict on a change. Unless that is a refusal, s then includes the change.
func (s *privateState) judge(ctx context.Context, c *record.Change) (v verdict, err error) {
	step := s.stepOf(c)
	if len(step.Written)+len(step.Zones) == 0 {
		s.unapplied = append(s.unapplied, c)

		// A new zone is only public as long as no rule for its queries comes first.
		listsSecondaries := slices.ContainsFunc(c.Ops, func(op record.Op) bool { return setsAccessOfZone(&op) })
		if listsSecondaries && !operator.Accepts(ctx, operator.Exposure) {
			v.fence = []record.Precondition{s.settingAsItIs(record.SettingAccess)}
		}
		return v, nil
	}

	if len(s.unapplied) > 0 {
		if *s, _, err = s.withProbes(ctx, s.unapplied...); err != nil {
			return v, err
		}
	}
	after, res, err := s.withProbes(ctx, c)
	if err != nil {
		return v, err
	}

	step.Before = s.side()
	step.After = after.side()
	before := s.view
	step.RulesAtDeletion = func(apex record.Name) map[record.Setting][]byte { return history.RulesAtDeletion(before, apex) }
	v.fence = s.fenceOf(c, &step)
	if res.Status == record.Refused {
		v.hasFailed = !res.LostRace(record.BasisSettings) // the fence has the settings that the change requires
		return v, nil
	}

	for _, harm := range step.Harms() {
		if operator.AcceptsHarm(ctx, harm) {
			v.accepted = append(v.accepted, harm)
		} else {
			v.refused = append(v.refused, harm)
		}
	}
	v.overridesGuards = operator.Accepts(ctx, operator.Exposure) && restrictsMember(c, &step)

	if len(v.refused) == 0 {
		*s = after
	}
	return v, nil
}

func (s *privateState) side() *hazard.Side {
	return &hazard.Side{State: s.view, Rules: s.rules, IsNode: s.isNode}
}

// stepOf returns what a change writes, without the states. It omits the zones that cannot suffer harm.
func (s *privateState) stepOf(c *record.Change) (step hazard.Step) {
	for i := range c.Ops {
		if op := &c.Ops[i]; writesAccess(op) {
			step.Written = append(step.Written, op.Type)
		}
	}

	isNewAndPublic := map[record.Name]bool{}
	for i := range c.Ops {
		op := &c.Ops[i]
		if op.Kind == record.OpZoneUndelete || op.IsZoneSetting(record.ZoneGeneration) {
			step.Returning = append(step.Returning, op.Name.Lower())
		}

		if apex := hazard.ArrivingZone(op).Lower(); apex.Valid() {
			_, exists := s.view.FindZone(apex)
			mayBePrivate := len(step.Written) > 0 || s.rules.HasQueryRules(apex)
			switch {
			case exists: // only its records are replaced
			case mayBePrivate, op.Kind == record.OpZoneUndelete: // an undelete also brings settings
				step.Zones = append(step.Zones, apex)
			default:
				isNewAndPublic[apex] = true
			}
		}

		isHarmless := isNewAndPublic[op.Name.Lower()] && op.Type != record.ZoneCatalog
		if setsAccessOfZone(op) && op.Name.Valid() && !isHarmless {
			step.Zones = append(step.Zones, op.Name.Lower())
		}
	}
	return step
}

// withProbes returns a copy of the state with the probes of some changes, and the result of the last one.
func (s *privateState) withProbes(ctx context.Context, changes ...*record.Change) (next privateState, last record.Result, err error) {
	preview, err := s.view.Preview(s.now.UnixNano())
	if err != nil {
		return next, last, fmt.Errorf("%w: this node is still starting", operator.ErrNoLeader)
	}

	probes := make([]record.Change, len(changes))
	for i, c := range changes {
		probes[i] = s.probeOf(c)
	}
	results, err := preview.Propose(ctx, probes)
	if err != nil {
		return next, last, err
	}

	next = privateState{view: store.ViewOfPreview(preview), now: s.now, isNode: s.isNode}
	next.rules = s.rules.With(s.view, next.view, next.view.ChangedSettings(s.view))
	return next, results[len(results)-1], nil
}

// probeOf returns the part of a change that decides who gets a zone. It has no records, and no owner or
// guard can refuse it: a change must not escape the gate because this node has other records than the
// leader. A load becomes an empty zone, which also saves applying it twice.
//
// The preconditions on settings stay. If they fail, the change was built from other rules, and would
// overwrite slots that it does not mean.
func (s *privateState) probeOf(c *record.Change) record.Change {
	probe := record.Change{By: c.By, Level: c.Level}
	for _, p := range c.Pre {
		if p.Kind == record.PreSettingIs {
			probe.Pre = append(probe.Pre, p)
		}
	}

	for _, op := range c.Ops {
		switch op.Kind {
		case record.OpSetting, record.OpZoneCreate, record.OpZoneEnsure, record.OpZoneDelete, record.OpZoneUndelete:
			probe.Ops = append(probe.Ops, op)
		case record.OpZoneSetting:
			if hazard.IsZoneSetting(op.Type) || op.Type == record.ZoneSecondary { // the role of a catalog depends on the latter
				probe.Ops = append(probe.Ops, op)
			}
		case record.OpLoadCommit:
			if _, exists := s.view.FindZone(op.Name); !exists {
				probe.Ops = append(probe.Ops, createEmptyZoneOp(op.Name))
			}
		}
	}

	probe.Ops = append(probe.Ops, record.OverrideAllOp())
	return probe
}

func createEmptyZoneOp(apex record.Name) record.Op {
	server := record.MustName("invalid.")
	data, _ := zoneconfig.ZoneData(apex, server, server, nil) // only default names can be invalid
	return record.CreateZoneOp(apex, zoneconfig.DefaultTTL, data)
}

// maxFencedZones is the number of zones and catalogs whose settings become preconditions.
const maxFencedZones = 32

// fenceOf returns the preconditions under which the verdict on a change holds.
func (s *privateState) fenceOf(c *record.Change, step *hazard.Step) []record.Precondition {
	fence := []record.Precondition{
		s.settingAsItIs(record.SettingAccess), s.settingAsItIs(record.SettingViews), s.settingAsItIs(record.SettingConnections),
	}

	// A change that requires other values than these was not judged, and must not pass.
	for _, p := range c.Pre {
		if p.Kind == record.PreSettingIs && !bytes.Equal(s.view.Setting(p.Type), slices.Concat(p.Data...)) {
			fence = append(fence, s.settingAsItIs(p.Type))
		}
	}

	for _, apex := range fencedZones(step) {
		zone, exists := s.view.FindZone(apex)
		if !exists {
			fence = append(fence, record.Precondition{Kind: record.PreZoneAbsent, Name: apex})
			continue
		}

		// ZoneOrigin must not be among these: the state machine takes that precondition for the mark of a catalog's change.
		for _, n := range []record.ZoneSetting{record.ZoneNotify, record.ZoneMember, record.ZoneFeed} {
			fence = append(fence, record.ZoneSettingIs(apex, n, bytes.Clone(s.view.ZoneSetting(apex, n))))
		}

		// The serial of a catalog stands for its members, which are too many to list.
		if s.view.ZoneSetting(apex, record.ZoneCatalog) != nil && step.GainsSecondary(apex) {
			fence = append(fence, record.Precondition{Kind: record.PreSerialIs, Name: apex, Serial: zone.Serial})
		}
	}
	return fence
}

func (s *privateState) settingAsItIs(id record.Setting) record.Precondition {
	return record.SettingIs(id, bytes.Clone(s.view.Setting(id)))
}

// fencedZones returns the first zones that a step names, each followed by its catalogs.
func fencedZones(step *hazard.Step) (zones []record.Name) {
	for _, named := range step.NamedZones() {
		catalogs := slices.Concat(record.CatalogsOf(step.Before, named), record.CatalogsOf(step.After, named))
		for _, apex := range append([]record.Name{named}, catalogs...) {
			if len(zones) == maxFencedZones {
				return zones
			}
			if apex.Valid() && !slices.Contains(zones, apex) {
				zones = append(zones, apex)
			}
		}
	}
	return zones
}

// restrictsMember reports whether a change only writes settings of the cluster, and makes a member of a
// catalog private. The state machine has its own refusal for that, which counts as a guard. No other
// guard concerns such a change, so consent to exposure may override guards.
func restrictsMember(c *record.Change, step *hazard.Step) bool {
	if slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind != record.OpSetting }) {
		return false
	}

	return slices.ContainsFunc(step.NamedZones(), func(apex record.Name) bool {
		getsFirstRule := !step.Before.Rules.HasQueryRules(apex) && step.After.Rules.HasQueryRules(apex)
		return getsFirstRule && len(record.CatalogsOf(step.After, apex)) > 0
	})
}
