package apply

import (
	"bytes"
	"encoding/binary"
	"maps"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// attributeStore reads and writes owners, leases, comments and disabled records, and keeps the
// index of leases in step. It checks no permissions; attributeRules does.
type attributeStore struct {
	*transaction
	ch *changeState
}

// idOf returns the content id of the attributes of a zone, or 0.
func (as *attributeStore) idOf(z *zoneState) uint32 {
	return codec.AttributesID(as.zoneSettingValue(z.apexKey, record.ZoneAttributesID))
}

// ensureID is like idOf, but allocates an id for a zone without one.
func (as *attributeStore) ensureID(z *zoneState) (id uint32, err error) {
	id = as.idOf(z)
	if id != 0 {
		return id, nil
	}

	if id, err = as.newContentID(); err == nil {
		as.put(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneAttributesID), binary.BigEndian.AppendUint32(nil, id))
	}
	return id, err
}

// anyOwnership reports whether any zone has owners or leases, so that a cluster without them needs
// no lookups. The result must not depend on the previous changes of the batch, which differs between
// nodes. Only their absence is therefore cached, until a write or its reversal may add one.
func (as *attributeStore) anyOwnership() bool {
	if !as.noOwnership {
		var c btree.Cursor
		space := [1]byte{keyformat.Ownership}
		as.noOwnership = as.level < record.OwnerLevel || !c.Seek(as.tree.Root, space[:]) || !c.HasPrefix(space[:])
	}
	return !as.noOwnership
}

// mayHaveOwnership reports whether the zone of an op may have owners or leases. It does not allocate.
func (as *attributeStore) mayHaveOwnership(op *record.Op) bool {
	if !as.anyOwnership() {
		return false
	}
	as.name = op.Name.AppendKey(as.name[:0])
	z, err := as.ch.zoneFor(op.Zone, op.Name, as.name, op.Type)
	return err == nil && as.idOf(z) != 0
}

// readOwnership returns a copy of the ownerships of an RRset.
func (as *attributeStore) readOwnership(ref rrsetRef) record.Ownerships {
	id := as.idOf(ref.z)
	if id == 0 {
		return nil
	}
	val, _ := as.tree.Get(keyformat.AppendSet(nil, keyformat.Ownership, id, ref.name, ref.t))
	list, _ := record.DecodeOwnerships(bytes.Clone(val))
	return list
}

// writeOwnership replaces the ownerships old of an RRset, and updates the index of leases.
func (as *attributeStore) writeOwnership(ref rrsetRef, old, list record.Ownerships) error {
	list = slices.DeleteFunc(list, func(c record.Ownership) bool { return c.Owner == "" && c.Expires == 0 })
	if len(old)+len(list) == 0 {
		return nil
	}

	id, err := as.ensureID(ref.z)
	if err != nil {
		return err
	}

	key := keyformat.AppendSet(nil, keyformat.Ownership, id, ref.name, ref.t)
	if len(list) == 0 {
		as.ch.changed = as.delete(key) || as.ch.changed
	} else {
		as.noOwnership = false
		as.format = max(as.format, dbfile.FormatOwnerships) // older releases would report the key as damage
		as.ch.changed = as.put(key, list.Append(nil)) || as.ch.changed
	}

	// The index lists each RRset once, under the end of its first lease. 0 means that it has none.
	oldExpiry := old.FirstExpiry()
	newExpiry := list.FirstExpiry()
	if oldExpiry == newExpiry {
		return nil
	}
	if oldExpiry != 0 {
		as.delete(keyformat.AppendLease(nil, id, oldExpiry, ref.name, ref.t))
	}
	if newExpiry != 0 {
		as.put(keyformat.AppendLease(nil, id, newExpiry, ref.name, ref.t), []byte(ref.z.apex))
	}
	return nil
}

// ownedSetsAt returns the RRsets with owners or leases at the name of ref.
func (as *attributeStore) ownedSetsAt(ref rrsetRef) (sets []rrsetRef) {
	prefix := append(append(keyformat.AppendID(nil, keyformat.Ownership, as.idOf(ref.z)), ref.name...), 0)
	for key := range (scan.Reader{Root: as.tree.Root}).Prefix(prefix) {
		_, _, ref.t, _ = keyformat.SplitSet(key)
		sets = append(sets, ref)
	}
	return sets
}

// ownedPTRs returns the PTR RRsets with owners or leases at and below a name.
func (as *attributeStore) ownedPTRs(z *zoneState, name []byte) (sets []rrsetRef) {
	prefix := append(keyformat.AppendID(nil, keyformat.Ownership, as.idOf(z)), name...)
	for key := range (scan.Reader{Root: as.tree.Root}).Prefix(prefix) {
		if _, name, t, _ := keyformat.SplitSet(key); t == record.TypePTR {
			sets = append(sets, rrsetRef{z, bytes.Clone(name), t})
		}
	}
	return sets
}

// readCommentsAndDisabled returns the comments and disabled records of an RRset.
func (as *attributeStore) readCommentsAndDisabled(id uint32, name []byte, t record.Type) record.Annotation {
	as.key = keyformat.AppendSet(as.key[:0], keyformat.Annotation, id, name, t)
	val, _ := as.tree.Get(as.key)
	n, _ := record.DecodeAnnotation(bytes.Clone(val)) // empty if there is none
	return n
}

// writeCommentsAndDisabled stores the comments and disabled records of an RRset, or deletes them if
// n is empty.
func (as *attributeStore) writeCommentsAndDisabled(id uint32, owner record.Name, name []byte, t record.Type, n *record.Annotation) error {
	if len(n.Disabled) == 0 {
		n.TTL = 0
	}

	key := keyformat.AppendSet(nil, keyformat.Annotation, id, name, t)
	if n.Empty() {
		as.ch.changed = as.delete(key) || as.ch.changed
		return nil
	}

	val, err := n.Append(nil)
	if err == nil && len(val) > record.MaxAnnotation {
		return refuse(record.ReasonAnnotationSize, owner, t, len(val), record.MaxAnnotation)
	}
	if err != nil {
		return refuse(record.ReasonBadDisabled, owner, t, err)
	}

	as.ch.changed = as.put(key, val) || as.ch.changed
	return nil
}

// disabledRecords returns the disabled records of an RRset that can have owners or leases: none
// below level 7.
func (as *attributeStore) disabledRecords(ref rrsetRef) [][]byte {
	if as.level < ownedValueLevel {
		return nil
	}
	return as.readCommentsAndDisabled(as.idOf(ref.z), ref.name, ref.t).Disabled
}

// ttlOfDisabled returns the TTL of the disabled records of an RRset, or that of tg if it has none.
func (as *attributeStore) ttlOfDisabled(tg *target) uint32 {
	if as.level < stableTTLLevel || tg.z.isLoad() || tg.transferred {
		return tg.ttl
	}

	if id := as.idOf(tg.z); id != 0 {
		if stored := as.readCommentsAndDisabled(id, tg.name, tg.t); len(stored.Disabled) > 0 {
			return stored.TTL
		}
	}
	return tg.ttl
}

// writtenRRsets returns the previous state of the RRsets whose records or attributes the change has
// written, in key order. In a change of independent ops, only the writes of the current op count.
func (as *attributeStore) writtenRRsets(z *zoneState) []*storedRRset {
	attributesID := as.idOf(z)
	sets := map[string]*storedRRset{}
	find := func(name []byte, t record.Type) *storedRRset {
		key := string(record.AppendTypeKey(slices.Clip(name), t))
		if sets[key] == nil {
			sets[key] = storedIn(as.tree.Root, z.id, attributesID, name, t)
			sets[key].detach()
		}
		return sets[key]
	}

	// Start with the current values, and revert the writes. The first one has the previous value.
	for _, u := range slices.Backward(as.undo.current()) {
		id, name, t, ok := keyformat.SplitSet(u.key)
		switch {
		case !ok:
		case u.key[0] == keyformat.Ownership && id == attributesID:
			find(name, t).Ownerships = u.old
		case u.key[0] == keyformat.Annotation && id == attributesID:
			find(name, t).Note = u.old
		case u.key[0] == keyformat.Of(t) && id == z.id:
			find(name, t).set = u.old
			if t.IsAddressSource() { // it may generate the addresses that the name had
				find(name, record.TypeA)
				find(name, record.TypeAAAA)
			}
		}
	}

	list := make([]*storedRRset, 0, len(sets))
	for _, key := range slices.Sorted(maps.Keys(sets)) {
		list = append(list, sets[key])
	}
	return list
}

// replacedRRsets is writtenRRsets for a zone with new content: it returns all RRsets that have or
// had attributes.
func (as *attributeStore) replacedRRsets(z *zoneState) (list []*storedRRset) {
	var before journal.AttributeSource // nothing is protected in a zone that did not exist
	var content uint32
	current := journal.AttributeSource{Root: as.tree.Freeze(), ID: as.idOf(z)}
	before.Root = current.Root
	if z.previous.wasCurrent {
		before = as.previousAttributes(z)
		content = z.previous.id
	}

	seen := map[string]bool{}
	for _, source := range [...]journal.AttributeSource{before, current} {
		for _, space := range [...]byte{keyformat.Ownership, keyformat.Annotation} {
			for key := range (scan.Reader{Root: source.Root}).Prefix(keyformat.AppendID(nil, space, source.ID)) {
				if !seen[string(key[keyformat.IDLen:])] {
					seen[string(key[keyformat.IDLen:])] = true
					_, name, t, _ := keyformat.SplitSet(bytes.Clone(key))
					list = append(list, storedIn(before.Root, content, before.ID, name, t))
				}
			}
		}
	}
	return list
}

// previousAttributes returns the attributes that belong to the previous content of a zone with new
// content.
func (as *attributeStore) previousAttributes(z *zoneState) journal.AttributeSource {
	if !z.previous.wasCurrent {
		return retainedAttributes(as.tree.Freeze(), z, z.previous.id)
	}
	return attributesOf(as.stateBefore(), z.apexKey)
}

// attributesOf returns the attributes of a zone in a state.
func attributesOf(root *btree.Node, apexKey []byte) journal.AttributeSource {
	value, _ := root.Get(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneAttributesID))
	return journal.AttributeSource{Root: root, ID: codec.AttributesID(value)}
}

// retainedAttributes returns the attributes of a retained version of a zone in a state.
func retainedAttributes(root *btree.Node, z *zoneState, content uint32) journal.AttributeSource {
	value, _ := root.Get(codec.AppendRetainedKey(nil, z.apexKey, content))
	r, _ := codec.DecodeRetained(value)
	return journal.AttributeSource{Root: root, ID: r.AttributesID()}
}

// copyAttributes stores a copy of the attributes for a retained version, and returns its settings.
// The copy has no index of leases, since it never becomes that of a zone.
func (as *attributeStore) copyAttributes(from journal.AttributeSource) (settings []byte) {
	var id uint32
	for _, space := range [...]byte{keyformat.Annotation, keyformat.Ownership} {
		for key, val := range (scan.Reader{Root: from.Root}).Prefix(keyformat.AppendID(nil, space, from.ID)) {
			if id == 0 {
				var err error
				if id, err = as.newContentID(); err != nil {
					return nil // the attributes of the version are unknown
				}
			}
			as.tree.Put(append(keyformat.AppendID(nil, space, id), key[keyformat.IDLen:]...), val)
		}
	}
	return codec.AppendRetainedSetting(nil, record.ZoneAttributesID, binary.BigEndian.AppendUint32(nil, id))
}
