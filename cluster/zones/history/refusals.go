package history

import (
	"maps"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// The state machine decides which RRsets can return. If it refuses the restore of a zone as an
// ordinary change, the restore is applied to a copy of the state in small steps. It is then planned
// again without the RRsets that were refused.

// rrsetRef identifies an RRset of a zone.
type rrsetRef struct {
	name record.Name // in lower case
	rrsetID
}

// refusedZoneError reports that the restore of a zone is refused regardless of single RRsets.
type refusedZoneError struct {
	reason  string
	viaBase bool // the zone would first have returned to a retained version
}

func (e *refusedZoneError) Error() string { return e.reason }

// restoreNames sets the ops of z. restoreName determines the wanted state of a name with keepRefused,
// and passes it to write. It may be called several times for each name.
func (z *zoneRestore) restoreNames(names nameSet, restoreName func(record.Name) error) error {
	if z.returnsToVersion() {
		z.addRelatedNames(names)
	}

	// Every round plans all names again, starting with the same omissions. The loop ends, since it
	// continues only if z.refused has grown.
	sorted := names.sorted()
	omissions := z.plan.clipped()
	for {
		z.plan.Omissions = omissions
		z.written = restoreOps{}
		z.names = nil
		for _, name := range sorted {
			if err := restoreName(name); err != nil {
				return err
			}
		}

		lenient := slices.Concat(z.returnOps(), z.written.list())
		z.ops = strict(lenient)
		if z.refusal(z.ops...) == "" {
			return nil
		}

		known := len(z.refused)
		if err := z.findRefusals(); err != nil {
			return err
		}
		if len(z.refused) == known { // the earlier version had the same violations
			z.ops = lenient
			return z.zoneError(z.refusal(lenient...))
		}
	}
}

func (z *zoneRestore) zoneError(refusal string) error {
	if refusal == "" {
		return nil
	}
	return &refusedZoneError{refusal, z.returnsToVersion()}
}

// addRelatedNames adds the names of a retained version that may not be able to return next to the
// given ones: those above them, and those below a new DNAME.
func (z *zoneRestore) addRelatedNames(names nameSet) {
	for _, name := range slices.Collect(maps.Keys(names)) {
		names.addAbove(name, z.current.zone.Apex)
		if z.current.at(name).has(record.TypeDNAME) && !z.past.at(name).has(record.TypeDNAME) {
			names.addBelow(name, z.past)
		}
	}
}

// keepRefused leaves the RRsets of a name alone that cannot return, and those that have replaced
// them: a removal is never applied without its replacement. It returns the RRsets that should have
// changed.
func (z *zoneRestore) keepRefused(name record.Name, wanted, current nameState) (kept []rrsetID) {
	ids := rrsetsOf(wanted, current)
	stays := map[rrsetID]bool{}

	// The state machine does not refuse a POOL or an ALIAS next to addresses, but removes these.
	losesAddresses := wanted.hasAddressSource() && (wanted.has(record.TypeA) || wanted.has(record.TypeAAAA))
	for _, id := range ids {
		want := wanted[id]
		is := current[id]
		returns := want.servesOtherThan(id.t, &is)
		stays[id] = stays[id] || (id == rrsetID{t: record.TypeDS} && z.addsStaleDS(name, &want, &is))

		isDefaultAddress := id.view == "" && providesAddresses(id.t)
		isDisplacing := losesAddresses && returns && isDefaultAddress
		if z.refused[rrsetRef{name, id}] == "" && !isDisplacing {
			continue
		}

		for _, other := range ids {
			isReplacement := returns && other.view == id.view && areAlternatives(id.t, other.t)
			stays[other] = stays[other] || other == id || isReplacement
		}
	}

	for _, id := range ids {
		if !stays[id] {
			continue
		}
		if z.refused[rrsetRef{name, id}] != "" || !slices.EqualFunc(wanted[id].records, current[id].records, recordState.same) {
			kept = append(kept, id)
		}
		wanted[id] = current[id]
	}
	return kept
}

func providesAddresses(t record.Type) bool { return t.Address() || t.IsAddressSource() }

// areAlternatives reports whether users replace RRsets of one type with those of another.
func areAlternatives(a, b record.Type) bool {
	if a == record.TypeCNAME || b == record.TypeCNAME {
		return true
	}

	hasSource := a.IsAddressSource() || b.IsAddressSource()
	return providesAddresses(a) && providesAddresses(b) && hasSource
}

// restoredName is a name with the states between which it is restored.
type restoredName struct {
	name            record.Name
	current, wanted nameState
}

// refusalSearch restores the names of a zone in a probe, as far as the state machine allows.
type refusalSearch struct {
	*zoneRestore
	probe    probe
	states   map[record.Name]nameState // in the probe, for the restored names
	refusals map[rrsetRef]string       // of the current round
	progress bool                      // the current round has applied a step
}

// findRefusals adds the RRsets that cannot return to z.refused.
func (z *zoneRestore) findRefusals() error {
	s := refusalSearch{zoneRestore: z, probe: z.newProbe(), states: map[record.Name]nameState{}, progress: true}
	if err := s.prepare(); err != nil {
		return err
	}
	for pending := z.names; s.progress; { // a step may depend on a later one
		s.progress = false
		s.refusals = map[rrsetRef]string{}
		var incomplete []restoredName
		for _, n := range pending {
			isDone, err := s.restore(n)
			if err != nil {
				return err
			}
			if !isDone {
				incomplete = append(incomplete, n)
			}
		}
		pending = incomplete
	}
	// The last round applied nothing, so its refusals cannot be due to a step that was still missing.
	maps.Copy(z.refused, s.refusals)
	return nil
}

// prepare applies the part of the restore that is not made name by name. Afterwards, the restored
// names have their current state in the probe.
func (s *refusalSearch) prepare() error {
	for _, n := range s.names {
		s.states[n.name] = n.current
	}
	if !s.returnsToVersion() {
		return s.zoneError(s.probe.apply(record.TouchOp(s.current.zone.Apex)))
	}
	var later restoreOps
	for _, n := range s.names {
		if err := s.compare(&later, n.name, s.start.at(n.name), n.current, nil); err != nil {
			return err
		}
	}
	return s.zoneError(s.probe.apply(slices.Concat(s.returnOps(), later.list())...))
}

// stateOf returns a name as it is in the probe.
func (s *refusalSearch) stateOf(name record.Name) nameState {
	if state, ok := s.states[name]; ok {
		return state
	}
	return s.start.at(name)
}

// opsTo returns the ops that give a name another state in the probe.
func (s *refusalSearch) opsTo(name record.Name, state nameState) ([]record.Op, error) {
	var ops restoreOps
	err := s.compare(&ops, name, s.stateOf(name), state, nil)
	return ops.list(), err
}

// restore applies the wanted state of a name at once, or else RRset by RRset.
func (s *refusalSearch) restore(n restoredName) (isDone bool, err error) {
	ops, err := s.opsTo(n.name, n.wanted)
	if err != nil || len(ops) == 0 {
		return true, err
	}

	if s.probe.apply(strict(ops)...) == "" {
		s.states[n.name] = n.wanted
		s.progress = true
		return true, nil
	}

	for _, id := range rrsetsOf(n.wanted, n.current) {
		next := maps.Clone(s.stateOf(n.name))
		next[id] = n.wanted[id]
		if ops, err = s.opsTo(n.name, next); err != nil {
			return false, err
		}
		if len(ops) == 0 {
			continue
		}

		if refusal := s.probe.apply(strict(ops)...); refusal != "" && !s.applyAsBefore(rrsetRef{n.name, id}, next[id], ops) {
			s.refusals[rrsetRef{n.name, id}] = refusal
			continue
		}

		s.states[n.name] = next
		s.progress = true
	}
	return false, nil
}

// applyAsBefore applies the lenient ops of an RRset if they create only violations that the earlier
// version had, too. Any other violation involves later records: in the RRset itself, or in an RRset
// that the earlier version did not have. The state machine refuses to add that RRset again.
func (s *refusalSearch) applyAsBefore(ref rrsetRef, wanted rrsetState, ops []record.Op) bool {
	past := s.past.at(ref.name)[ref.rrsetID]
	is := wanted.served()
	was := past.served()
	hasGrown := len(is) > len(was) || len(slices.Concat(is...)) > len(slices.Concat(was...))
	if hasGrown || len(is) == 0 || ref.view != "" { // removals and views have no lenient rules
		return false
	}

	apex := s.current.zone.Apex
	related := nameSet{ref.name: true}
	related.addAbove(ref.name, apex)
	related.addBelow(ref.name, s.current)

	for _, name := range related.sorted() {
		state := s.stateOf(name)
		earlier := s.past.at(name)
		for _, id := range rrsetsOf(state) {
			isLater := id.view == "" && state.has(id.t) && !earlier.has(id.t)
			if !isLater {
				continue
			}
			if id.t == record.TypeNS && ref.t.IsAddressSource() && ref.name.In(name) {
				return false // only the POOL or ALIAS is refused, never the delegation above it
			}

			set := state[id]
			ops = append(ops, record.RemoveRRsetOp(apex, name, id.t), record.AddOp(apex, name, id.t, set.ttl, set.served()...))
		}
	}
	return s.probe.apply(ops...) == ""
}
