package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// Guards do not apply when a lease ends. From feature level 7 on, an RRset therefore counts as
// removed as soon as only leased records remain of it. The removal window tracks a leased RRset
// under another hash, so that adding it does not cancel the removal of the permanent one.
//
// From feature level 14 on, an RRset whose records all have an owner and a lease is exempt: it counts
// neither as removed nor as remaining. Otherwise the clients of a DHCP server would use up the limit
// when they leave, and dilute it while they are present.

// permanence is the state of an RRset for the count of removals. It is the highest of its records.
type permanence uint8

const (
	rrsetAbsent    permanence = iota
	rrsetExempt               // all its records have an owner and a lease
	rrsetLeased               // all its records have a lease
	rrsetPermanent            // it has a record without a lease
)

// leasedHash returns the hash under which the RRset with this hash is tracked while it is leased.
func leasedHash(sum uint64) uint64 { return ^sum }

// zoneLeases reads the leases of a zone before and after a change.
type zoneLeases struct {
	tree         *trackedTree
	z            *zoneState
	attributesID uint32
	exemptsOwned bool              // the feature level has rrsetExempt
	written      [][]byte          // keys of the ownerships that the change has written, in that order
	previous     map[string][]byte // their values before the change
	replaced     map[uint64]bool   // hashes of the permanent RRsets that the change has left leased
}

// leasesOf returns the leases of a zone, or nil if they do not affect the count of removals.
func (gr *guardRules) leasesOf(z *zoneState) *zoneLeases {
	if gr.level < leasedRemovalsLevel || gr.attributes.idOf(z) == 0 {
		return nil
	}
	l := &zoneLeases{tree: gr.tree, z: z, attributesID: gr.attributes.idOf(z), previous: map[string][]byte{}, replaced: map[uint64]bool{}}
	l.exemptsOwned = gr.level >= exemptLeasesLevel

	prefix := keyformat.AppendID(nil, keyformat.Ownership, l.attributesID)
	for _, u := range gr.undo.current() {
		if _, seen := l.previous[string(u.key)]; !seen && bytes.HasPrefix(u.key, prefix) {
			l.previous[string(u.key)] = u.old
			l.written = append(l.written, u.key)
		}
	}
	return l
}

func (l *zoneLeases) valueNow(key []byte) []byte {
	value, _ := l.tree.Get(key)
	return value
}

func (l *zoneLeases) ownershipBefore(key []byte) []byte {
	if value, written := l.previous[string(key)]; written {
		return value
	}
	return l.valueNow(key)
}

// permanenceOf returns the state of the RRset with this key and value. valueOf reads ownerships.
func (l *zoneLeases) permanenceOf(key []byte, set record.Set, valueOf func(key []byte) []byte) permanence {
	if len(set) == 0 {
		return rrsetAbsent
	}

	_, name, t, _ := keyformat.SplitSet(key)
	ownershipOf := func(t record.Type) record.Ownerships {
		ownerships, _ := record.DecodeOwnerships(valueOf(keyformat.AppendSet(nil, keyformat.Ownership, l.attributesID, name, t)))
		return ownerships
	}

	if t.Address() { // generated addresses end with their source
		for _, source := range slices.Concat(ownershipOf(record.TypePool), ownershipOf(record.TypeAlias)) {
			if source.Expires != 0 {
				return l.permanenceOfRecord(source)
			}
		}
	}

	ownerships := ownershipOf(t)
	state := rrsetExempt // signatures without records are not absent either
	for it := set.Data(); state != rrsetPermanent && it.Next(); {
		state = max(state, l.permanenceOfRecord(ownerships.Of(t, it.RData())))
	}
	return state
}

func (l *zoneLeases) permanenceOfRecord(ownership record.Ownership) permanence {
	switch {
	case ownership.Expires == 0:
		return rrsetPermanent
	case ownership.Owner != "" && l.exemptsOwned:
		return rrsetExempt
	}
	return rrsetLeased
}

// changedRRsets is guardRules.changedRRsets for a zone that may have leases.
func (l *zoneLeases) changedRRsets(writes []undoEntry) rrsetChanges {
	z := l.z
	changes := rrsetChanges{leases: l, newContent: l.z.previous.wasCurrent}
	if changes.newContent {
		for p := range scan.Pairs(l.tree.Root, z.previous.id, l.tree.Root, z.id, keyformat.RRset) {
			if l.compare(&changes, p.Key, p.Old, p.New) == rrsetPermanent && countsAsRemoval(z, p.Key) {
				changes.remaining++
			}
		}
		return changes
	}

	seen := map[string]bool{}
	compareOnce := func(key, old []byte) {
		if !seen[string(key)] {
			seen[string(key)] = true
			l.compare(&changes, key, old, l.valueNow(key))
		}
	}

	for _, u := range writes {
		if u.isRRset() && u.contentID() == z.id {
			compareOnce(u.key, u.old)
		}
	}

	if z.isNew() {
		return changes
	}

	for _, ownershipKey := range l.written { // the records may be the same as before
		_, name, t, _ := keyformat.SplitSet(ownershipKey)
		types := []record.Type{t}
		if t.IsAddressSource() {
			types = []record.Type{record.TypeA, record.TypeAAAA}
		}
		for _, t := range types {
			key := keyformat.AppendSet(nil, keyformat.RRset, z.id, name, t)
			compareOnce(key, l.valueNow(key))
		}
	}
	return changes
}

// compare adds the change of one RRset to changes, and returns its new state.
func (l *zoneLeases) compare(changes *rrsetChanges, key []byte, old, current record.Set) permanence {
	was := l.permanenceOf(key, old, l.ownershipBefore)
	is := l.permanenceOf(key, current, l.valueNow)
	changes.anyRemoved = changes.anyRemoved || (was != rrsetAbsent && is == rrsetAbsent)
	if was == is || !countsAsRemoval(l.z, key) {
		return is
	}

	// The RRset has lost its permanent records, or its last leased one.
	sum := rrsetHash(key)
	switch {
	case was == rrsetPermanent:
		changes.addRemoval(sum)
	case was == rrsetLeased && is == rrsetAbsent:
		changes.addRemoval(leasedHash(sum))
	case was == rrsetLeased && is == rrsetExempt:
		changes.exempted++
	}

	// An addition cancels an earlier removal with the same hash. A leased RRset that becomes permanent
	// only cancels one: it is not remembered as an addition.
	switch {
	case is == rrsetExempt:
		changes.returnedHashes = appendTracked(changes.returnedHashes, leasedHash(sum))
	case is == rrsetLeased:
		changes.addedHashes = appendTracked(changes.addedHashes, leasedHash(sum))
		l.replaced[sum] = was == rrsetPermanent
	case is == rrsetPermanent && was == rrsetAbsent:
		changes.addedHashes = appendTracked(changes.addedHashes, sum)
		changes.returnedHashes = appendTracked(changes.returnedHashes, leasedHash(sum))
	case is == rrsetPermanent:
		changes.returnedHashes = appendTracked(changes.returnedHashes, sum)
	}
	return is
}

// countsAsRemaining reports whether an existing RRset is neither exempt, nor a leased one that has
// replaced a permanent one within the window. l may be nil.
func (l *zoneLeases) countsAsRemaining(key []byte, w *removalWindow) bool {
	if l == nil {
		return true
	}

	state := l.permanenceOf(key, l.valueNow(key), l.valueNow)
	if state != rrsetLeased {
		return state != rrsetExempt
	}

	sum := rrsetHash(key)
	return !l.replaced[sum] && !slices.ContainsFunc(w.recent, func(r recentRRset) bool { return r.hash == sum && !r.added })
}

// checkPermanentRecords refuses a change after which a guard relies on leased records only, unless
// it did before: the end of the leases would break the guard.
func (gr *guardRules) checkPermanentRecords(z *zoneState) error {
	g := gr.guardOf(z.apexKey)
	if g == nil || !gr.ch.enforces(record.OverrideGuards) {
		return nil
	}

	valueNow := func(key []byte) []byte {
		val, _ := gr.tree.Get(key)
		return val
	}
	previousID := z.id
	if z.previous.wasCurrent {
		previousID = z.previous.id
	}

	for i := range g.Keeps {
		r := &g.Keeps[i]
		name := r.Under(z.apex)
		if name == "" {
			continue
		}

		key := name.Key()
		hasPermanent := func(id uint32, valueOf func([]byte) []byte) bool {
			return slices.ContainsFunc(r.Types, func(t record.Type) bool { return gr.hasPermanentRecord(rrsetRef{z, key, t}, id, valueOf) })
		}
		if gr.hasAny(z.id, key, r.Types) && !hasPermanent(z.id, valueNow) && hasPermanent(previousID, gr.valueBefore) {
			v := guardViolation(z, r.Text, name)
			if err := gr.ch.violate(v, record.ReasonLeasesOnly, z.apex, r.Text, guardAuthor(g.By), name); err != nil {
				return err
			}
		}
	}
	return nil
}

// hasPermanentRecord reports whether an RRset has a record without a lease in the content id.
// valueOf reads the state before or after the change.
func (gr *guardRules) hasPermanentRecord(ref rrsetRef, id uint32, valueOf func(key []byte) []byte) bool {
	ownershipOf := func(t record.Type) record.Ownerships {
		key := keyformat.AppendSet(nil, keyformat.Ownership, gr.attributes.idOf(ref.z), ref.name, t)
		ownerships, _ := record.DecodeOwnerships(valueOf(key))
		return ownerships
	}
	data, _ := recordsOf(valueOf(keyformat.AppendSet(nil, keyformat.Of(ref.t), id, ref.name, ref.t)))
	ownerships := ownershipOf(ref.t)

	// Generated addresses end with their source.
	if source, _ := gr.rrsets.sourceAt(ref.z, ref.name); source != 0 && ref.t.Address() && len(ownerships) == 0 {
		return len(data) > 0 && ownershipOf(source).FirstExpiry() == 0
	}
	return slices.ContainsFunc(data, func(d []byte) bool { return ownerships.Of(ref.t, d).Expires == 0 })
}

// violateLeaseGuard is violate for a permanent record that gets a lease in a zone with a guard.
func (gr *guardRules) violateLeaseGuard(ref rrsetRef, name record.Name) error {
	v := guardViolation(ref.z, gr.guardOf(ref.z.apexKey).String(), ref.ownerName())
	v.Type = ref.t
	return gr.ch.violate(v, record.ReasonLeaseGuard, name, ref.t, ref.z.apex)
}
