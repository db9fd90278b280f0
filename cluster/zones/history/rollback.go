package history

import (
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Rollback returns the plan that restores the records of a zone as they last were at a serial, with
// their attributes. Unless force is set, records that have or had another owner than the given one
// stay as they are. DHCP hosts always stay. The caller adds the owner and the override to the change.
func (r *Restorer) Rollback(zone record.Zone, serial uint32, owner record.OwnerID, force bool) (Plan, error) {
	vs := versionsWith(r.View, zone, serial)
	plan, err := r.planRollback(vs, serial, owner, force)
	if errors.Is(err, errTooLarge) && vs.preferRetained() {
		return r.planRollback(vs, serial, owner, force)
	}
	return plan, err
}

func (r *Restorer) planRollback(vs *versions, serial uint32, owner record.OwnerID, force bool) (Plan, error) {
	zone := vs.zone
	at, err := vs.find(serial)
	if err != nil {
		return Plan{}, err
	}
	past, err := vs.stateAt(at, owner)
	if err != nil {
		return Plan{}, err
	}

	viaBase := past.base.ID != zone.ID
	plan, err := r.rollbackTo(vs, at, past, owner, force, viaBase)

	var refused *refusedZoneError
	if viaBase && (errors.Is(err, errTooLarge) || errors.As(err, &refused)) { // few records may need to be restored
		if direct, directErr := r.rollbackTo(vs, at, past, owner, force, false); directErr == nil {
			plan = direct
			err = nil
		}
	}

	if errors.Is(err, errTooLarge) {
		advice := "restore it in steps, or load a zone file"
		if plan.OtherOwners > 0 {
			advice = "include the records of other owners with --owner NAME or --force, " + advice
		}
		return Plan{}, fmt.Errorf("cannot restore serial %d of %s: %w; %s", serial, zone.Apex, err, advice)
	}

	plan.Change.By = fmt.Sprintf("rollback to %d", serial)
	plan.Incomplete = vs.lacksAttributesAfter(at)
	return plan, err
}

// rollbackTo returns the plan for the state of the version with the index at. With viaBase, the zone
// first returns to the base of that state.
func (r *Restorer) rollbackTo(vs *versions, at int, past *zoneState, owner record.OwnerID, force, viaBase bool) (plan Plan, err error) {
	rb := rollback{r.newZoneRestore(&plan, vs, at, past), owner, force, r.newHostKeeper(vs.zone.Apex)}
	names := nameSet{}
	names.addChanged(past)
	switch {
	case viaBase:
		rb.returnTo(names)
		names.addByOwnership(past, rb.isForeign)
		names.addByOwnership(rb.current, rb.isForeign)
		rb.hosts.addNames(names, rb.zoneRestore)
	case past.base.ID != vs.zone.ID:
		if err := names.addDifference(past, rb.current); err != nil {
			return plan, err
		}
	}
	if err := rb.restoreNames(names, rb.restoreName); err != nil {
		return plan, err
	}
	rb.addToPlan()
	r.finish(&plan)
	return plan, plan.checkSize()
}

// lacksAttributesAfter reports whether changes of attributes after a version may have been dropped
// from the history.
func (vs *versions) lacksAttributesAfter(i int) bool {
	return i+1 < len(vs.list) && vs.list[i+1].entry != nil && vs.list[i+1].entry.Change < vs.view.AttributesCompleteFrom(vs.zone)
}

// rollback is the restore of a zone for Restorer.Rollback.
type rollback struct {
	*zoneRestore
	owner record.OwnerID
	force bool
	hosts hostKeeper
}

func (rb *rollback) isForeign(c record.Ownership) bool { return !rb.force && c.Excludes(rb.owner) }

func (rb *rollback) restoreName(name record.Name) error {
	original := rb.past.at(name)
	current := rb.current.at(name)
	past, differences := rb.hosts.withCurrentHosts(name, original, current)
	for _, d := range differences {
		rb.plan.addHostDifference(rb.current.zone.Apex, name, d)
	}

	wanted := nameState{}
	for _, id := range rrsetsOf(past, current) {
		was := past[id]
		is := current[id]
		wanted[id] = rb.restoreRRset(id.t, &was, &is)
	}
	rb.keepUnmarkedHosts(name, wanted, original, current)
	for _, id := range rb.keepRefused(name, wanted, current) {
		rb.plan.add(omission{Zone: rb.current.zone.Apex.String(), Subject: id.describe(name), refusal: rb.refused[rrsetRef{name, id}]})
	}
	for id, set := range wanted {
		if !id.t.Address() || len(set.records) > 0 || past.hasAddressSource() == wanted.hasAddressSource() {
			continue
		}
		set.comments = nil // the comments of generated addresses go and stay with their source
		if wanted.hasAddressSource() {
			set.comments = current[id].comments
		}
		wanted[id] = set
	}
	restoreCommentedPTR(wanted, past, current, past[rrsetID{t: record.TypePTR}].comments)
	rb.restoreGeneratedDS(name, wanted, past, current)
	rb.restoreAliasAddresses(name, wanted, past, current)
	return rb.write(name, wanted, current)
}

// restoreRRset returns the wanted state of an RRset.
func (rb *rollback) restoreRRset(t record.Type, past, current *rrsetState) rrsetState {
	wanted := *past
	// The TTL, comments and signatures start as they were, but the records as they are: those of other
	// owners and generated ones then stay without further work.
	wanted.records = current.records

	isNeverServed := !current.servesWritten() && !past.servesWritten()
	holdsTTL := func(r recordState) bool { return r.isServed() || (r.exists && isNeverServed) }
	for _, data := range rdataOf(t, past, current) {
		was := past.written(t, data)
		is := current.written(t, data)
		restored, leaseEnded := rb.restoredRecord(was, is)
		foreign := rb.isForeign(was.Ownership) || rb.isForeign(is.Ownership)
		wouldChange := !was.same(is) || (holdsTTL(is) && past.ttl != current.ttl)

		switch {
		case leaseEnded && !is.exists:
			rb.plan.EndedLeases++
		case foreign && wouldChange:
			rb.plan.OtherOwners++
		case !foreign:
			wanted.put(t, data, restored)
			if leaseEnded {
				rb.plan.EndedLeases++
			}
		}
	}

	// All records of an RRset share the TTL, so restoring it would change those of other owners.
	servesForeign := slices.ContainsFunc(wanted.records, func(r recordState) bool { return r.isServed() && rb.isForeign(r.Ownership) })
	if (!past.servesWritten() && len(past.sigs) == 0) || servesForeign {
		wanted.owner = current.owner
		wanted.servedTTL = current.servedTTL
	}
	if past.hasChosenTTL(t) && wanted.hasChosenTTL(t) {
		wanted.servedTTL = past.servedTTL
	}

	staysDisabled := !current.servesWritten() && !wanted.servesWritten()
	hasForeign := slices.ContainsFunc(wanted.records, func(r recordState) bool { return rb.isForeign(r.Ownership) })
	disabledForeignHoldsTTL := staysDisabled && hasForeign
	if !past.hasWritten() || servesForeign || disabledForeignHoldsTTL {
		wanted.ttl = current.ttl
	}

	switch {
	case len(past.records) > 0 && len(wanted.records) == 0:
		wanted.comments = nil
		wanted.sigs = nil
	case len(past.records) == 0 && len(wanted.records) > 0: // they describe records that stay
		wanted.comments = current.comments
		wanted.sigs = current.sigs
	}
	return wanted
}
