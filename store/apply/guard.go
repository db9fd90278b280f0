package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// A zone with the setting record.ZoneGuard has guards: conditions that no change may break. They
// are checked here for all interfaces, after all effects of a change are known. A change that
// breaks one is refused as a whole. There are two kinds:
//
//   - A required RRset (record.Guard.Keeps), such as "www A|AAAA", must not be removed or hidden
//     (guard_cuts.go).
//   - A limit on removals, such as "removals<20%", applies to the sum of the recent changes
//     (removal_window.go).

// cachedGuard is the guard that was decoded last.
type cachedGuard struct {
	value string
	guard record.Guard
}

// guardRules enforces guards and counts the recent removals for them.
type guardRules struct {
	*transaction
	ch         *changeState
	attributes *attributeStore
	rrsets     *rrsetStore

	guard cachedGuard
}

// guardOf returns the guard of a zone, or nil.
func (gr *guardRules) guardOf(apexKey []byte) *record.Guard {
	value := gr.zoneSettingValue(apexKey, record.ZoneGuard)
	if value == nil {
		return nil
	}
	if gr.guard.value != string(value) {
		guard, _ := record.DecodeGuard(value) // it was checked when it was set
		gr.guard = cachedGuard{string(value), guard}
	}
	return &gr.guard.guard
}

// setGuard returns the value to store for a new guard. It contains the author, who is named when
// the guard refuses a change. Setting a guard resets the count of removals.
func (gr *guardRules) setGuard(z *zoneState, value []byte) ([]byte, error) {
	old := gr.guardOf(z.apexKey)
	if value != nil {
		next, err := record.DecodeGuard(value)
		if err != nil {
			return nil, refuseError(record.CauseRule, err)
		}

		if old != nil && old.String() == next.String() {
			return bytes.Clone(gr.zoneSettingValue(z.apexKey, record.ZoneGuard)), nil
		}

		next.By = gr.ch.by.asciiText()
		value = next.Encode()
		if len(value) > record.MaxSetting {
			return nil, refuse(record.ReasonGuardSize, len(value), record.MaxSetting)
		}
		z.pending |= checkNewGuard
	}

	gr.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneRemovals))
	return value, nil
}

// check refuses writes that break the guard of a zone. writes lists the writes of RRsets:
// those of the change, or of one op if the ops are independent.
func (gr *guardRules) check(z *zoneState, writes []undoEntry) error {
	if !z.isLive() {
		return nil
	}

	if z.appeared {
		if err := gr.checkChildZone(z.apex, z.apexKey); err != nil {
			return err
		}
	}

	g := gr.guardOf(z.apexKey)
	if g == nil {
		return nil
	}
	if err := gr.checkNewCuts(z, g, writes); err != nil {
		return err
	}
	if err := gr.checkNewAliases(z, g, writes); err != nil {
		return err
	}

	changes := gr.changedRRsets(z, writes)
	if err := gr.checkRequiredSets(z, g, writes, &changes); err != nil || g.Removals == 0 {
		return err
	}
	return gr.checkRemovals(z, g, &changes)
}

// checkRequiredSets refuses the removal of required RRsets. If one is already missing, since a user
// has overridden the guard, it does not refuse other changes.
func (gr *guardRules) checkRequiredSets(z *zoneState, g *record.Guard, writes []undoEntry, changes *rrsetChanges) error {
	if !gr.ch.enforces(record.OverrideGuards) || (!changes.anyRemoved && !z.pending.has(checkNewGuard)) {
		return nil
	}

	for i := range g.Keeps {
		r := &g.Keeps[i]
		name := r.Under(z.apex)
		v := guardViolation(z, r.Text, name)

		var err error
		switch {
		case name == "":
			err = gr.ch.violate(v, record.ReasonGuardName, r.Text, z.apex)
		case gr.hasAny(z.id, name.Key(), r.Types): // the condition holds
		case z.pending.has(checkNewGuard):
			err = gr.ch.violate(v, record.ReasonGuardUnmet, r.Text, name)
		case gr.hadAny(z, name.Key(), r.Types, writes):
			err = gr.ch.violate(v, record.ReasonGuardKeeps, z.apex, r.Text, guardAuthor(g.By), name)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// checkNewAliases refuses a new ALIAS that will remove a required address. The name keeps that until the
// target is resolved, and no guard stops the cluster's change then.
func (gr *guardRules) checkNewAliases(z *zoneState, g *record.Guard, writes []undoEntry) error {
	if gr.level < guardedAliasLevel || !gr.ch.enforces(record.OverrideGuards) {
		return nil
	}

	for i := range g.Keeps {
		r := &g.Keeps[i]
		name := r.Under(z.apex)
		if name == "" || !gr.aliasWillRemove(z, name.Key(), r.Types) {
			continue
		}

		key := keyformat.AppendSet(nil, keyformat.Source, z.id, name.Key(), record.TypeAlias)
		if !z.isNew() && !slices.ContainsFunc(writes, func(u undoEntry) bool { return bytes.Equal(u.key, key) }) {
			continue
		}

		err := gr.ch.violate(guardViolation(z, r.Text, name), record.ReasonGuardKeeps, z.apex, r.Text, guardAuthor(g.By), name)
		if err != nil {
			return err
		}
	}
	return nil
}

// aliasWillRemove reports whether a name has one of the types only until its ALIAS gets the addresses of
// a target in this cluster.
func (gr *guardRules) aliasWillRemove(z *zoneState, name []byte, types []record.Type) bool {
	source, set := gr.rrsets.sourceAt(z, name)
	if source != record.TypeAlias || !gr.hasAny(z.id, name, types) {
		return false
	}

	targetKey := record.Name(set.First()).Key()
	targetZone, isLocal := nameindex.ZoneIn(gr.tree.Root, targetKey)
	if !isLocal || !gr.hasAny(targetZone.ID, targetKey, addresses.Types[:]) {
		return false
	}

	// The present addresses of the target prove nothing if they are glue, or kept by its own ALIAS.
	content := zoneVersion{set: gr.setsOf(targetZone.ID), isZone: func([]byte) bool { return false }} // it is the closest zone
	_, depth := content.highestCut(targetKey[:targetZone.KeyLen], targetKey)
	_, hasAlias := gr.tree.Get(keyformat.AppendSet(nil, keyformat.Source, targetZone.ID, targetKey, record.TypeAlias))
	if depth != noCut || hasAlias {
		return false
	}

	return !slices.ContainsFunc(types, func(t record.Type) bool {
		if t.Address() {
			return nameindex.SetIn(gr.tree.Root, targetZone.ID, targetKey, t) != nil
		}
		return nameindex.SetIn(gr.tree.Root, z.id, name, t) != nil
	})
}

// hadAny reports whether the writes or new content have replaced an RRset of one of the types.
func (gr *guardRules) hadAny(z *zoneState, name []byte, types []record.Type, writes []undoEntry) bool {
	if z.previous.wasCurrent && gr.hasAny(z.previous.id, name, types) {
		return true
	}

	return slices.ContainsFunc(writes, func(u undoEntry) bool {
		_, writtenName, t, isRRset := keyformat.SplitSet(u.key)
		isRequired := isRRset && bytes.Equal(writtenName, name) && slices.Contains(types, t)
		return isRequired && u.had
	})
}

// hasAny reports whether a name has an RRset of one of the types.
func (gr *guardRules) hasAny(id uint32, name []byte, types []record.Type) bool {
	return slices.ContainsFunc(types, func(t record.Type) bool { return nameindex.SetIn(gr.tree.Root, id, name, t) != nil })
}

// checkRemovals refuses a change if too many RRsets of the zone were removed recently.
func (gr *guardRules) checkRemovals(z *zoneState, g *record.Guard, changes *rrsetChanges) error {
	if changes.removed+len(changes.addedHashes)+len(changes.returnedHashes) == 0 && !changes.newContent {
		return nil
	}

	key := codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneRemovals)
	old, _ := gr.tree.Get(key)
	currentWindow := func() removalWindow {
		window := decodeRemovalWindow(old)
		window.expire(minuteOf(gr.time))
		if gr.level >= exemptLeasesLevel && !window.omitsExempt { // the stored bound may be too high
			window.minRRsets = 0
			window.omitsExempt = true
		}
		return window
	}

	if gr.ch.maintenance {
		changes.addedHashes = nil // otherwise a later removal of such an RRset would not be counted
	}

	// A preview both enforces and overrides: it lists the violation, but stores the window of the
	// real change.
	window := currentWindow()
	if gr.ch.enforces(record.OverrideGuards) {
		if err := gr.countRemovals(z, g, changes, &window); err != nil {
			return err
		}
	}
	if gr.ch.overrides(record.OverrideGuards) { // the removals are not counted
		window = currentWindow()
		window.update(changes, minuteOf(gr.time), true)
	}

	if value := window.append(nil); len(value) > 0 {
		gr.put(key, value)
	} else {
		gr.delete(key)
	}
	return nil
}

// countRemovals adds the changes of RRsets to a window, and checks the limit of the guard.
func (gr *guardRules) countRemovals(z *zoneState, g *record.Guard, changes *rrsetChanges, window *removalWindow) error {
	before := window.count()
	window.update(changes, minuteOf(gr.time), false)
	removed := window.count()
	if removed <= before || removed <= 1 { // a single removal is always allowed, for tiny zones
		return nil
	}

	// The limit is a percentage of the removed and the remaining RRsets. Counting can stop once
	// enough remain: for 10 removals and a limit of 20 %, that is 41.
	enough := removed*(100-g.Removals)/g.Removals + 1
	total := removed + gr.countRRsetsUpTo(z, changes.leases, window, enough)
	if removed*100 < g.Removals*total {
		return nil
	}

	text := g.RemovalsText()
	return gr.ch.violate(guardViolation(z, text, ""), record.ReasonGuardRemovals, z.apex, text, guardAuthor(g.By), removed, total)
}

// countRRsetsUpTo counts the remaining RRsets of a zone. It may stop after enough.
func (gr *guardRules) countRRsetsUpTo(z *zoneState, leases *zoneLeases, window *removalWindow, enough int) int {
	if window.minRRsets >= enough {
		return window.minRRsets
	}

	window.minRRsets = 0
	for key := range scan.SetsIn(gr.tree.Root, keyformat.RRset, z.id) {
		if countsAsRemoval(z, key) && leases.countsAsRemaining(key, window) {
			window.minRRsets++
			if window.minRRsets >= 2*enough { // so that the next change need not count
				break
			}
		}
	}
	return window.minRRsets
}

// checkDeletion refuses to delete a zone with a guard.
func (gr *guardRules) checkDeletion(z *zoneState) error {
	g := gr.guardOf(z.apexKey)
	if g == nil || z.isNew() {
		return nil
	}
	return gr.ch.violate(guardViolation(z, g.String(), ""), record.ReasonGuardDelete, z.apex, g.String(), guardAuthor(g.By))
}

// changedRRsets returns the RRsets of a zone that were removed and added.
func (gr *guardRules) changedRRsets(z *zoneState, writes []undoEntry) (changes rrsetChanges) {
	if leases := gr.leasesOf(z); leases != nil {
		return leases.changedRRsets(writes)
	}
	if z.previous.wasCurrent {
		gr.compareWithPrevious(z, &changes)
		return changes
	}

	for _, u := range writes {
		if !keyformat.HoldsSet(u.key[0]) || u.contentID() != z.id {
			continue
		}
		if _, has := gr.tree.Get(u.key); has != u.had {
			changes.add(z, u.key, u.had)
		}
	}
	return changes
}

// compareWithPrevious is changedRRsets for a zone with new content.
func (gr *guardRules) compareWithPrevious(z *zoneState, changes *rrsetChanges) {
	changes.newContent = true
	for p := range scan.Pairs(gr.tree.Root, z.previous.id, gr.tree.Root, z.id, keyformat.RRset) {
		if p.Had != p.Has {
			changes.add(z, p.Key, p.Had)
		}
		if p.Has && countsAsRemoval(z, p.Key) {
			changes.remaining++
		}
	}
}
