package history

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// An undo reverses one change, or a batch of them, and keeps what was changed later. It compares three
// states of each name: before the change, after it, and the current one. What cannot be reversed is
// "left" as it is, and becomes an omission of the plan.
//
// The records are restored in one of two ways. A direct plan writes the differences to the current
// zone. A plan via a base first returns the zone to a retained version (record.OpZoneReturn), and then
// writes the later changes again, which takes fewer ops after a large load.

// zoneUndo adds the undo of a change in one zone to a plan.
type zoneUndo struct {
	*Restorer
	plan    *Plan
	effects *record.UnconfirmedZone // what the change did to this zone
	owner   record.OwnerID          // the owner on whose behalf the change was made
	isPart  func(*store.Diff) bool  // reports whether a diff belongs to the change
	index   uint64                  // of the log entry of the change; for a batch, of its oldest one

	limited          bool                // the owner is limited to its own records
	direct           bool                // do not return to a retained version
	directTooLarge   bool                // a plan without such a return did not fit into a change
	unconfirmed      bool                // the change waits for confirmation
	contentDone      bool                // an earlier step has restored the records
	laterUnconfirmed []UnconfirmedChange // later unconfirmed changes
	nameServers      nameSet             // see planWithNameServers
	batchNames       nameSet             // the names of a batch; nil for a single change
}

// skip records a property of the whole zone that is not undone, since it was changed again.
func (u *zoneUndo) skip(format string, args ...any) error {
	return u.leave(omission{Zone: u.effects.Zone, Subject: fmt.Sprintf(format, args...)})
}

// leave records an omission that concerns the whole zone. If a later unconfirmed change affects the
// zone, and so may be the cause, it returns an error instead.
func (u *zoneUndo) leave(o omission) error {
	if i := slices.IndexFunc(u.laterUnconfirmed, func(c UnconfirmedChange) bool { return c.affects(u.effects.Zone) }); i >= 0 {
		return u.laterUnconfirmedError(o, u.laterUnconfirmed[i].ID)
	}
	u.plan.add(o)
	return nil
}

func (u *zoneUndo) laterUnconfirmedError(o omission, id string) error {
	conflict := Omissions{owner: u.owner}
	conflict.add(o)
	return &conflictError{conflict, func(left *Omissions) error {
		return fmt.Errorf("%s was changed again by change %s, %w", left.listNotUndone(), id, ErrLaterUnconfirmed)
	}}
}

// addZoneOp adds the op that deletes or undeletes the zone. If the op would be refused, it calls leave instead.
func (u *zoneUndo) addZoneOp(pre record.Precondition, op record.Op) error {
	c := &u.plan.Change
	refusal := u.refusal(op)
	if refusal != "" && len(c.Ops) > 0 { // it may depend on the other zones
		refusal = u.refusal(append(slices.Clip(c.Ops), op)...)
	}
	if refusal != "" {
		return u.leave(omission{Zone: u.effects.Zone, Subject: "the zone " + u.effects.Zone, refusal: refusal})
	}

	c.Pre = append(c.Pre, pre)
	c.Ops = append(c.Ops, op)
	return nil
}

// run adds the undo to u.plan: that of the deletion or creation of the zone, or else that of its
// content and settings.
func (u *zoneUndo) run() error {
	apex, err := record.ParseName(u.effects.Zone)
	if err != nil {
		return err
	}

	zone, exists := record.ZoneAt(u.View, apex)
	switch {
	case u.effects.Deleted && exists:
		return u.skip("the zone %s, which was created again", apex)
	case u.effects.Deleted:
		return u.undoDeletion(apex)
	case !exists:
		err := u.skip("the zone %s, which was deleted", apex)
		if err == nil && u.unconfirmed && len(u.View.RetainedOf(apex)) > 0 {
			err = fmt.Errorf("%s was deleted: %w", apex, ErrZoneDeleted)
		}
		return err
	case u.effects.Made:
		return u.undoCreation(zone)
	}

	first := len(u.plan.Change.Ops)
	if !u.contentDone {
		if err := u.undoContent(zone); err != nil {
			return err
		}
	}
	return u.undoSettings(apex, first)
}

// undoCreation deletes a zone, unless a user has changed it since, or the deletion would be refused,
// for example because resolvers may have its DS.
func (u *zoneUndo) undoCreation(zone record.Zone) error {
	vs := versionsSince(u.View, zone, u.index)
	_, last := vs.span(u.isPart)
	if last < 0 {
		last = vs.indexOf(u.effects.To)
	}
	if last < 0 || !vs.isCurrentContent(last) {
		return u.skip("the zone %s", zone.Apex)
	}

	return u.addZoneOp(record.NamesUnchanged(zone, u.View.Index()), record.DeleteZoneOp(zone.Apex))
}

// isCurrentContent reports whether a version differs from the current one only in generated records.
func (vs *versions) isCurrentContent(i int) bool {
	past, err := vs.stateAt(i, "")
	if err != nil || past.base.ID != vs.zone.ID {
		return false
	}

	for name := range past.changed {
		was := past.at(name)
		is := past.atBase().at(name)
		for _, id := range rrsetsOf(was, is) {
			if !sameWritten(id.t, was[id], is[id]) {
				return false
			}
		}
	}
	return true
}

// undoSettings restores the settings that have not changed since. Their ops precede those for the
// content of the zone, which start at the index at.
func (u *zoneUndo) undoSettings(apex record.Name, at int) error {
	data := func(value []byte) [][]byte {
		if value == nil {
			return nil
		}
		return [][]byte{value}
	}

	c := &u.plan.Change
	first := at
	for _, s := range u.effects.Settings {
		left := omission{Zone: u.effects.Zone, Subject: fmt.Sprintf("%s= of %s", u.SettingName(s.Number), apex)}
		ops := slices.Insert(slices.Clone(c.Ops), at, record.Op{Kind: record.OpZoneSetting, Name: apex, Type: s.Number, Data: data(s.Was)})

		isUnchanged := string(u.View.ZoneSetting(apex, s.Number)) == string(s.Is)
		if isUnchanged {
			left.refusal = u.refusal(ops[first:]...)
		}
		if !isUnchanged || left.refusal != "" {
			if err := u.leave(left); err != nil {
				return err
			}
			continue
		}

		c.Pre = append(c.Pre, record.ZoneSettingIs(apex, s.Number, s.Is))
		c.Ops = ops
		at++
	}
	return nil
}

// versionsAround returns the indexes of the versions before and after the change. If no diff of the
// change is found, it goes by the serials, and adds an omission for the attributes that the change altered.
func (u *zoneUndo) versionsAround(vs *versions) (before, after int, err error) {
	if first, last := vs.span(u.isPart); first > 0 {
		return first - 1, last, nil
	}
	if u.batchNames != nil {
		return 0, 0, errBrokenBatch
	}

	if u.effects.Attributes {
		subject := "the owners, leases and comments of " + u.effects.Zone + ", which the history no longer has"
		u.plan.add(omission{Zone: u.effects.Zone, Subject: subject})
	}
	if u.effects.From == u.effects.To {
		return len(vs.list) - 1, len(vs.list) - 1, nil
	}
	if before, err = vs.find(u.effects.From); err == nil {
		after, err = vs.find(u.effects.To)
	}
	return before, after, err
}

// undoContent restores the records and attributes that the change affected. After a large load, it
// restores the differences of the load if these are fewer than the later changes, or if the version
// before the load cannot return as a whole.
func (u *zoneUndo) undoContent(zone record.Zone) error {
	// The plan may already cover other zones. Its slices are clipped, so that a second way of planning
	// this zone does not overwrite what the first one has appended.
	empty := Plan{u.plan.Change, u.plan.clipped(), maps.Clone(u.plan.addedFor)}
	empty.Change.Pre = slices.Clip(empty.Change.Pre)
	empty.Change.Ops = slices.Clip(empty.Change.Ops)

	vs := versionsForUndo(u.View, zone, u.index)
	err := u.planContent(vs)

	// If the plan is too large for a change, try again with retained versions.
	isTooLarge := err == nil && !u.fits(u.plan.Change.Ops)
	needsOtherWay := isTooLarge && u.batchNames == nil // a batch is split instead
	if needsOtherWay && (vs.preferRetained() || u.direct) {
		*u.plan = empty
		u.direct = false
		u.directTooLarge = true
		err = u.planContent(vs)
	}

	// If a plan via a base is refused or too large, try a direct one. The direct plan is kept if it
	// succeeds and, unless the other one was refused, is no larger.
	var refused *refusedZoneError
	isRefused := errors.As(err, &refused)
	added := u.plan.Change.Ops[len(empty.Change.Ops):]
	returns := slices.ContainsFunc(added, func(op record.Op) bool { return op.Kind == record.OpZoneReturn })
	isReturnRefused := isRefused && refused.viaBase
	isReturnTooLarge := returns && u.plan.Change.Size() > record.MaxChange
	if isReturnRefused || isReturnTooLarge {
		viaBase := *u.plan
		*u.plan = empty
		u.direct = true
		if u.planContent(vs) == nil && (isRefused || u.plan.Change.Size() <= viaBase.Change.Size()) {
			return nil
		}
		*u.plan = viaBase
	}

	if !isRefused {
		return err
	}
	*u.plan = empty
	return u.leave(omission{Zone: u.effects.Zone, Subject: "the records of " + u.effects.Zone, refusal: refused.reason})
}

// planContent makes one attempt to add the undo of the records to u.plan. It may set u.direct. Before
// another attempt, the caller must reset the plan.
func (u *zoneUndo) planContent(vs *versions) error {
	zone := vs.zone
	first, last, err := u.versionsAround(vs)
	if err != nil {
		return err
	}

	later := vs.changesAfter(last)
	c := contentUndo{zoneUndo: u, later: later, undone: vs.undoneBefore(first, later.status)}
	if c.before, err = vs.stateAt(first, u.owner); err != nil {
		return err
	}
	if c.after, err = vs.stateAt(last, u.owner); err != nil {
		return err
	}

	c.hosts = u.newHostKeeper(zone.Apex)
	c.isLoad = vs.hasLoad(first, last)

	// Collect the names that the change may have affected.
	names := c.addReleasedComments()
	c.restore = u.newZoneRestore(u.plan, vs, first, c.before)
	switch previous := vs.reachable(first); {
	case u.batchNames != nil:
		if previous[last] < 0 {
			return errBrokenBatch
		}
		maps.Copy(names, u.batchNames)
	case previous[last] >= 0 && (c.before.base.ID == zone.ID || c.after.base.ID != zone.ID):
		// Diffs lead through the change, so they contain every name that it affected.
		for _, d := range vs.path(previous, last) {
			names.addDiff(&d)
		}
	case c.after.base.ID == zone.ID && !u.direct: // a large load: return to the version before, and keep the later changes
		if loaded := c.namesIfMostlyChanged(); loaded != nil {
			u.direct = true
			maps.Copy(names, loaded)
			break
		}
		c.restore.returnTo(names)
		c.addLoadedOwners()
		c.hosts.addNames(names, c.restore)
		names.addChanged(c.before)
		names.addChanged(c.after)
	default:
		if err := names.addDifference(c.before, c.after); err != nil {
			return err
		}
	}

	if err := c.restore.restoreNames(names, c.undoName); err != nil {
		return err
	}
	c.restore.addToPlan()
	return nil
}

// manyLaterNames is the number of names from which planning them costs more than comparing two versions.
const manyLaterNames = 1000

// namesIfMostlyChanged returns the names that a large load affected, if later changes concern at least
// half of them, or else nil. A return to the version before would probably be planned in vain.
func (c *contentUndo) namesIfMostlyChanged() nameSet {
	later := nameSet{}
	later.addChanged(c.after)
	c.restore.addRelatedNames(later)
	if c.directTooLarge || len(later) < manyLaterNames {
		return nil
	}

	loaded := nameSet{}
	if loaded.addDifference(c.before, c.after) != nil || len(loaded) > 2*len(later) {
		return nil
	}
	return loaded
}

// addDifference adds the names that may differ between two versions with different bases.
func (names nameSet) addDifference(a, b *zoneState) error {
	d, ok := a.view.Difference(a.zone.Apex, a.base.ID, b.base.ID)
	if !ok {
		return fmt.Errorf("the versions of %s before and after the change have too many differences; use `eider zone rollback`",
			a.zone.Apex)
	}
	names.addDiff(&d)
	names.addChanged(a)
	names.addChanged(b)
	for _, name := range a.baseAttributes.DifferingNames(b.baseAttributes) {
		names[name] = true
	}
	return nil
}

// contentUndo reverses the effect of a change on the records of a zone.
type contentUndo struct {
	*zoneUndo
	restore       *zoneRestore
	before, after *zoneState
	later         laterChanges // the changes after the one that is undone
	undone        *undoneChanges
	hosts         hostKeeper
	isLoad        bool // the change has loaded a file
}

// addReleasedComments adds comments to c.before and c.after, and returns their names. An unconfirmed
// change of a release before 0.5.0 stores them itself, since the history lacks them.
func (c *contentUndo) addReleasedComments() nameSet {
	names := nameSet{}
	for _, n := range c.effects.Annotations {
		name, err := record.ParseName(n.Name)
		if err != nil {
			continue
		}
		names[name.Lower()] = true

		current := c.after.baseAttributes.At(name)[n.Type].Annotation
		for state, stored := range map[*zoneState][]byte{c.before: n.Was, c.after: n.Is} {
			past, _ := record.DecodeAttributes(nil, stored)
			d := state.diffOf(name)
			d.attributes = slices.Insert(d.attributes, 0,
				store.AttributeDiff{Type: n.Type, Removed: past, Added: record.Attributes{Annotation: current}})
		}
	}
	return names
}

// undoName computes the wanted state of a name and passes it to c.restore. It adds what stays to the
// omissions of the plan.
func (c *contentUndo) undoName(name record.Name) error {
	current := c.restore.current.at(name)
	before, after := c.withCurrentHosts(name, c.before.at(name), c.after.at(name), current)
	c.addOwners(before, after)

	// Each RRset is first undone separately. The rules that relate RRsets then put some of them back to
	// their current state. Comments and generated records come last, since they depend on which records
	// remain.
	wanted := maps.Clone(current)
	var left []rrsetID // RRsets that are not undone
	for _, id := range rrsetsOf(before, after) {
		u := c.undoRRset(name, id, before, after, current)
		u.conflict = u.conflict || c.keepMarked(name, u)
		wanted[id] = u.wanted
		c.plan.addEndedLeases(c.before.zone.Apex, u.endedLeases)

		if u.changedAgain {
			if err := c.checkLaterUnconfirmed(name, id); err != nil {
				return err
			}
		}

		if u.conflict {
			left = append(left, id)
			continue
		}
		if u.commentConflict {
			c.plan.add(c.describe("the comments of ", name, id))
		}
		if u.ownershipConflict {
			c.plan.add(c.describe("the owner, lease or disabled state of ", name, id))
		}
	}

	for _, id := range c.keepNameServer(name, wanted, current) {
		o := c.describe("", name, id)
		o.refusal = fmt.Sprintf("the name server %s stays and needs its addresses", name)
		c.plan.add(o)
	}

	var kept []rrsetID
	if c.limited {
		kept = c.confine(name, wanted, after, current)
	}
	for _, id := range append(kept, c.restore.keepRefused(name, wanted, current)...) {
		left = append(left, id)
		// The obstacle may be any RRset of the name, such as a CNAME.
		for _, other := range rrsetsOf(current) {
			if err := c.checkLaterUnconfirmed(name, other); err != nil {
				return err
			}
		}
	}

	c.restoreSharedComments(wanted, before, after, current)
	if !c.limited {
		c.restore.restoreGeneratedDS(name, wanted, before, current)
		c.restore.restoreAliasAddresses(name, wanted, before, current)
	}

	for _, id := range left {
		c.addNameServers(id.t, before[id], after[id], current[id])
		c.plan.add(c.describe("", name, id, rrsetsOf(current)...))
	}
	return c.restore.write(name, wanted, current)
}

// restoreSharedComments sets the wanted comments that depend on other RRsets of the name: those of
// generated addresses, of views, and of an automatic PTR record, which returns with them.
func (c *contentUndo) restoreSharedComments(wanted, before, after, current nameState) {
	for id, set := range wanted {
		hasNoAddresses := id.t.Address() && len(set.records) == 0
		if hasNoAddresses && before.hasAddressSource() && !wanted.hasAddressSource() {
			set.comments = nil // they describe the addresses of a source that does not return
			wanted[id] = set
		}
	}

	views := (rrsetID{t: record.TypeView})
	if wanted.hasViews() && !current.hasViews() && len(wanted[views].comments) == 0 { // they went with the last record of a view
		wanted[views] = rrsetState{comments: before[views].comments}
	}

	if c.limited {
		return
	}

	ptr := (rrsetID{t: record.TypePTR})
	comments := current[ptr].comments
	if slices.Equal(comments, after[ptr].comments) {
		comments = before[ptr].comments
	}
	restoreCommentedPTR(wanted, before, current, comments)
}

// undoRRset returns the undo of one RRset, regardless of all others.
func (c *contentUndo) undoRRset(name record.Name, id rrsetID, before, after, current nameState) *rrsetUndo {
	key := rrsetKey(name, id.storedType())
	u := &rrsetUndo{Restorer: c.Restorer, t: id.t, before: before[id], after: after[id], current: current[id]}
	u.expired = func(rdata []byte) bool { return c.later.expired[key+string(rdata)] }
	u.addedLater = func(rdata []byte) bool { return c.later.added[recordID{name, id, string(rdata)}] }
	u.commentsExpired = c.later.expiredComments[key]
	u.earlierTTL = c.undone.ttlWithout(name, id, u.before)
	u.run()
	return u
}

// checkLaterUnconfirmed returns an error if an unconfirmed change has modified an RRset since.
func (c *contentUndo) checkLaterUnconfirmed(name record.Name, id rrsetID) error {
	for _, a := range c.later.authors[rrsetKey(name, id.storedType())] {
		if slices.ContainsFunc(c.laterUnconfirmed, func(change UnconfirmedChange) bool { return change.ID == a.UnconfirmedID }) {
			return c.laterUnconfirmedError(c.describe("", name, id), a.UnconfirmedID)
		}
	}
	return nil
}

// describe returns the omission of an RRset, or of the part of it that prefix names. It has the
// author of the last change of the RRset, or else of that of a neighbor.
func (c *contentUndo) describe(prefix string, name record.Name, id rrsetID, neighbors ...rrsetID) omission {
	o := omission{Zone: c.effects.Zone, Subject: prefix + id.describe(name), refusal: c.restore.refused[rrsetRef{name, id}]}
	for _, changed := range append([]rrsetID{id}, neighbors...) {
		if authors := c.later.authors[rrsetKey(name, changed.storedType())]; len(authors) > 0 && o.By == "" {
			last := authors[len(authors)-1]
			o.By = briefText(last.String())
			o.Owner = last.Owner
		}
	}
	return o
}

func rrsetKey(name record.Name, t record.Type) string {
	return string(record.AppendTypeKey(name.Key(), t))
}

// undoDeletion restores a deleted zone. The state machine returns its content unchecked, so the same
// change removes its records in views that no longer exist. If that is not possible, the zone
// returns with these records, and the node names them in a note.
func (u *zoneUndo) undoDeletion(apex record.Name) error {
	undelete := record.UndeleteZoneOp(apex, u.effects.From)
	c := &u.plan.Change
	first := len(c.Ops)
	if err := u.addZoneOp(record.Precondition{Kind: record.PreZoneAbsent, Name: apex}, undelete); err != nil || len(c.Ops) == first {
		return err
	}

	removals, left := u.removedViews(apex)
	ops := slices.Concat(c.Ops, removals)
	if len(removals) > 0 && u.fits(ops) && u.refusal(ops...) == "" {
		c.Ops = ops
		u.plan.add(left...)
	}
	return nil
}

// removedViews returns the ops that remove the records of unknown views from the deleted zone, and
// the omissions that describe them.
func (u *zoneUndo) removedViews(apex record.Name) (removals []record.Op, left []omission) {
	state, hasViews := withoutSecuredHistory(u.View).(interface{ ClientViews() []record.ClientView })
	versions := u.View.RetainedOf(apex)
	at := slices.IndexFunc(versions, func(zv store.ZoneVersion) bool { return zv.Deleted && zv.Serial == u.effects.From })
	if !hasViews || at < 0 {
		return nil, nil
	}

	exists := map[string]bool{}
	for _, v := range state.ClientViews() {
		exists[v.Name] = true
	}

	for set := range u.View.RRsets(versions[at].ID, "") {
		if set.Type != record.TypeView {
			continue
		}

		name := nameState{}
		name.addServed(&set)
		for _, id := range rrsetsOf(name) {
			if exists[id.view] {
				delete(name, id)
				continue
			}
			refusal := record.NewReason(record.ReasonNoView, id.view).Error()
			left = append(left, omission{Zone: u.effects.Zone, Subject: id.describe(set.Name), refusal: refusal})
		}

		for _, lost := range name.servedRRsets(set.Name) {
			removals = append(removals, record.RemoveOp(apex, lost.Name, lost.Type, lost.Data...))
		}
	}
	return removals, left
}

// A change often adds a name server together with its addresses. If the undo had to leave the NS or
// SOA record alone and removed the addresses, the zone could become unreachable.

// planWithNameServers returns the plan of an undo. build collects the name servers that stay. If there
// are any, it runs again, since it may have removed their addresses at an earlier name or zone.
func planWithNameServers(build func(nameServers nameSet) (Plan, error)) (Plan, error) {
	nameServers := nameSet{}
	plan, err := build(nameServers)
	if err != nil || len(nameServers) == 0 {
		return plan, err
	}
	return build(nameServers)
}

// addNameServers collects the NS targets or the MNAME that the change added to an RRset that stays.
func (c *contentUndo) addNameServers(t record.Type, before, after, current rrsetState) {
	if t != record.TypeNS && t != record.TypeSOA {
		return
	}

	earlier := before.hosts()
	written := after.hosts()
	for name := range current.hosts() {
		if written[name] && !earlier[name] {
			c.nameServers[name] = true
		}
	}
}

// hosts returns the names with which the served records of an NS or SOA RRset start.
func (s *rrsetState) hosts() nameSet {
	names := nameSet{}
	for _, data := range s.served() {
		if name, _, err := record.NameFromWire(data); err == nil {
			names[name.Lower()] = true
		}
	}
	return names
}

// keepNameServer leaves the addresses of a name server alone if it stays and would lose all of them.
// It returns their RRsets.
func (c *contentUndo) keepNameServer(name record.Name, wanted, current nameState) (kept []rrsetID) {
	types := []record.Type{record.TypeA, record.TypeAAAA, record.TypePool, record.TypeAlias}
	if !c.nameServers[name] || slices.ContainsFunc(types, wanted.has) {
		return nil
	}

	for _, t := range types {
		if current.has(t) {
			id := rrsetID{t: t}
			wanted[id] = current[id]
			kept = append(kept, id)
		}
	}
	return kept
}
