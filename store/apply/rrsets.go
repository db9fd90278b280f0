package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// findRRset returns an RRset. If it does not exist, it may return only signatures, as an orphan.
// The Set is valid until the next write.
func (b *batchState) findRRset(z *zoneState, name []byte, t record.Type) (set record.Set, had, orphan bool) {
	b.setData, b.setSigs = b.setData[:0], b.setSigs[:0]
	b.key = layout.AppendSet(b.key[:0], layout.Of(t), z.id, name, t)
	if val, ok := b.tree.Get(b.key); ok {
		return val, true, false
	}
	b.key[0] = layout.Orphan
	val, ok := b.tree.Get(b.key)
	return val, false, ok
}

// findForWrite is like findRRset for an RRset that will be written. It also finds its neighbors.
func (b *batchState) findForWrite(tg *target) (set record.Set, had, orphan bool) {
	if layout.Of(tg.t) != layout.RRset {
		return b.findRRset(tg.z, tg.name, tg.t)
	}
	b.setData, b.setSigs = b.setData[:0], b.setSigs[:0]
	if tg.neighbors == nil {
		tg.neighbors = b.findNeighbors(tg.z, tg.name, tg.t)
	}
	if tg.neighbors.set != nil || !b.hasOrphanSignatures(tg.z) {
		return tg.neighbors.set, tg.neighbors.set != nil, false
	}
	return b.findRRset(tg.z, tg.name, tg.t)
}

// hasOrphanSignatures reports whether z has signatures without the RRset that they cover.
func (b *batchState) hasOrphanSignatures(z *zoneState) bool {
	if !z.known.noOrphans {
		b.key = layout.AppendID(b.key[:0], layout.Orphan, z.id)
		var c tree.Cursor
		z.known.noOrphans = !c.Seek(b.tree.Root, b.key) || !c.HasPrefix(b.key)
	}
	return !z.known.noOrphans
}

// unpack copies a set to setData and setSigs.
func (b *batchState) unpack(set record.Set) {
	b.setData, b.setSigs = b.setData[:0], b.setSigs[:0]
	it := set.Data()
	for it.Next() {
		b.setData = append(b.setData, it.RData())
	}
	it = set.Sigs()
	for it.Next() {
		b.setSigs = append(b.setSigs, it.RData())
	}
}

// rrsetKeys returns the keys of all RRsets of a name, in all key spaces. They are valid until the
// next change.
func (b *batchState) rrsetKeys(z *zoneState, name []byte) (keys [][]byte) {
	for _, space := range [...]byte{layout.RRset, layout.NSEC, layout.NSEC3, layout.Orphan} {
		prefix := append(append(layout.AppendID(nil, space, z.id), name...), 0)
		var c tree.Cursor
		for ok := c.Seek(b.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
			start := len(b.ch.arena)
			b.ch.arena = c.AppendKey(b.ch.arena)
			keys = append(keys, b.ch.arena[start:len(b.ch.arena):len(b.ch.arena)])
		}
	}
	return keys
}

// recordsIn returns the sorted records of an RRset in some content, valid until the next write, and
// its TTL.
func (b *batchState) recordsIn(id uint32, s rrsetRef) (data [][]byte, ttl uint32) {
	return recordsOf(names.SetIn(b.tree.Root, id, s.name, s.t))
}

// recordsOf returns the sorted records and the TTL of a set, which may be empty.
func recordsOf(set record.Set) (data [][]byte, ttl uint32) {
	if len(set) == 0 {
		return nil, 0
	}
	for it := set.Data(); it.Next(); {
		data = append(data, it.RData())
	}
	return data, set.TTL()
}

// sourceAt returns the POOL or ALIAS of a name; t is 0 if there is none. The set is valid until the
// next write, and b.key is its key.
func (b *batchState) sourceAt(z *zoneState, name []byte) (kind record.Type, set record.Set) {
	var c tree.Cursor
	if b.sources == sourcesUnknown {
		space := [1]byte{layout.Maker}
		b.sources = hasSources
		if !c.Seek(b.tree.Root, space[:]) || !c.HasPrefix(space[:]) {
			b.sources = noSources
		}
	}
	if b.sources == noSources {
		return 0, nil
	}
	b.key = append(append(layout.AppendID(b.key[:0], layout.Maker, z.id), name...), 0)
	if !c.Seek(b.tree.Root, b.key) || !c.HasPrefix(b.key) {
		return 0, nil
	}
	b.key = c.AppendKey(b.key[:0])
	_, _, kind, _ = layout.SplitSet(b.key)
	if !kind.IsAddressSource() { // VIEW records sort after them
		return 0, nil
	}
	return kind, c.Val()
}

func (b *batchState) hasSource(z *zoneState, name []byte) bool {
	t, _ := b.sourceAt(z, name)
	return t != 0
}

// hasSourceOf reports whether the name has the POOL or ALIAS that an op is about.
func (b *batchState) hasSourceOf(tg *target) bool {
	if !tg.t.IsAddressSource() {
		return false
	}
	t, _ := b.sourceAt(tg.z, tg.name)
	return t == tg.t
}

// isGenerated reports whether a POOL or an ALIAS generates an RRset.
func (b *batchState) isGenerated(s rrsetRef) bool {
	return (s.t.Address() || s.t == record.TypeNoAddress) && b.hasSource(s.z, s.name)
}

// excludedBySource reports whether RRsets of a type cannot exist next to a POOL or an ALIAS.
func (b *batchState) excludedBySource(t record.Type) bool {
	return t.Address() || t == record.TypeCNAME || t == record.TypeNoAddress && b.level >= record.Level6
}

// writeRRset adds records and signatures to an RRset if merge is set. Otherwise it replaces the
// RRset.
func (b *batchState) writeRRset(tg target, data, sigs [][]byte, merge bool) error {
	old, had, orphan := b.findForWrite(&tg)
	set := record.RRset{Owner: tg.owner, Type: tg.t, TTL: tg.ttl}
	if old != nil {
		b.unpack(old)
		set.Owner = old.Owner(tg.owner.Lower())
	}
	before := len(b.setData) + len(b.setSigs)
	if had && (len(data) == 0 || tg.keepTTL) {
		set.TTL = old.TTL() // signatures have the TTL of their RRset (RFC 4034, section 3)
	} else if tg.keepTTL {
		if removed := b.setBeforeChange(&tg); removed != nil {
			tg.ttl = removed.TTL()
		}
		set.TTL = b.ttlOfDisabled(&tg)
	}
	if !merge && !slices.EqualFunc(b.setData, record.SortRData(tg.t, data), bytes.Equal) {
		if had && !sameRData(tg.t, b.setData, data) { // the case of names does not affect signatures
			b.setSigs = b.setSigs[:0] // they are for other data
		}
		b.setData, before = b.setData[:0], -1
	}
	b.setData, b.setSigs = union(tg.t, b.setData, data), union(record.TypeRRSIG, b.setSigs, sigs)
	if had && len(b.setData)+len(b.setSigs) == before && set.TTL == old.TTL() {
		return nil
	}
	if orphan && len(b.setData) == 0 && len(b.setSigs) == before {
		return nil
	}
	if len(data) > 0 {
		if (tg.t == record.TypeCNAME || tg.t == record.TypeDNAME) && len(b.setData) > 1 && !tg.lenient {
			return refuse(record.ReasonSecondRecord, tg.owner, len(b.setData), tg.t)
		}
		if !had && !tg.lenient {
			if err := b.checkNeighbors(&tg); err != nil {
				return err
			}
		}
	}
	if err := checkSize(tg.owner, tg.t, b.setData, b.setSigs, tg.lenient); err != nil {
		return err
	}
	set.Data, set.Sigs = b.setData, b.setSigs
	if b.counters.Signed > 0 && !tg.z.isLoad() && !b.signing && b.clusterSigns(tg.z.apexKey) {
		if err := checkSize(tg.owner, tg.t, set.Data, [][]byte{signaturePlaceholder}, tg.lenient); err != nil {
			return err
		}
	}
	b.val = set.Append(b.val[:0]) // before the tree changes, which backs old
	switch {
	case len(set.Data) == 0:
		tg.z.known.noOrphans = false
		b.put(layout.AppendSet(b.key[:0], layout.Orphan, tg.z.id, tg.name, tg.t), b.val)
		return nil
	case orphan:
		b.delete(layout.AppendSet(b.key[:0], layout.Orphan, tg.z.id, tg.name, tg.t))
		old = nil
	case had && bytes.Equal(old, b.val):
		return nil
	}
	if tg.t == record.TypeDNAME {
		tg.z.known.withoutDNAME = nil
	}
	b.replace(layout.AppendSet(b.key[:0], layout.Of(tg.t), tg.z.id, tg.name, tg.t), old, had, b.val)
	return nil
}

// setBeforeChange returns the RRset of tg as it was before the change, if an earlier op has written
// it. Otherwise, removing the last record and adding another one would reset the TTL.
func (b *batchState) setBeforeChange(tg *target) record.Set {
	if b.level < record.Level7 || b.ch.removed == 0 || tg.z.isLoad() || tg.transferred {
		return nil
	}
	key := layout.AppendSet(nil, layout.Of(tg.t), tg.z.id, tg.name, tg.t)
	if !b.ch.isRecorded(key) {
		return nil
	}
	if value := b.valueBefore(key); len(value) > 0 {
		return value
	}
	return nil
}

// union adds rdata to a sorted list. Existing records keep their case.
func union(t record.Type, list, more [][]byte) [][]byte {
	if len(more) > maxLinearSearch { // inserting them one by one would move the others each time
		return record.SortRData(t, append(list, more...))
	}
	for _, d := range more {
		if i, found := record.SearchRData(t, list, d); !found {
			list = slices.Insert(list, i, d)
		}
	}
	return list
}

// sameRData reports whether two lists contain the same records of type t, regardless of case.
func sameRData(t record.Type, sorted, other [][]byte) bool {
	return slices.EqualFunc(sorted, record.SortRData(t, other), func(a, b []byte) bool { return record.EqualRData(t, a, b) })
}

// removeFromRRset removes records and signatures from the RRset of type t. If no records are left,
// the RRset is removed with its signatures.
func (b *batchState) removeFromRRset(tg target, t record.Type, data, sigs [][]byte) {
	set, had, orphan := b.findRRset(tg.z, tg.name, t)
	if !had && !orphan {
		b.ch.absentTargets++
		return
	}
	b.unpack(set)
	before := len(b.setData) + len(b.setSigs)
	if tg.transferred {
		b.ch.absentTargets += countMissing(t, data, b.setData) + countMissing(record.TypeRRSIG, sigs, b.setSigs)
	}
	isRemoved := func(t record.Type, from [][]byte) func([]byte) bool {
		if len(from) > maxLinearSearch { // otherwise ops with thousands of records would take seconds on large RRsets
			from = record.SortRData(t, from)
			return func(d []byte) bool { _, is := record.SearchRData(t, from, d); return is }
		}
		return func(d []byte) bool { return contains(t, from, d) }
	}
	b.setData = slices.DeleteFunc(b.setData, isRemoved(t, data))
	b.setSigs = slices.DeleteFunc(b.setSigs, isRemoved(record.TypeRRSIG, sigs))
	n := before - len(b.setData) - len(b.setSigs)
	if n == 0 {
		b.ch.absentTargets++
		return
	}
	b.ch.removed += n
	space := layout.Of(t)
	if orphan {
		space = layout.Orphan
	}
	if len(b.setData) == 0 && (had || len(b.setSigs) == 0) {
		b.deleteRRset(tg.z, tg.name, layout.AppendSet(b.key[:0], space, tg.z.id, tg.name, t))
		return
	}
	s := record.RRset{Owner: set.Owner(tg.owner.Lower()), Type: t, TTL: set.TTL(), Data: b.setData, Sigs: b.setSigs}
	b.val = s.Append(b.val[:0])
	b.put(layout.AppendSet(b.key[:0], space, tg.z.id, tg.name, t), b.val)
}

// countMissing counts the records of a list that are not in a sorted one, regardless of case.
func countMissing(t record.Type, list, existing [][]byte) (n int) {
	for _, d := range list {
		if _, found := record.SearchRData(t, existing, d); !found {
			n++
		}
	}
	return n
}

// deleteRRset deletes an RRset by its key.
func (b *batchState) deleteRRset(z *zoneState, name, key []byte) {
	if _, _, t, _ := layout.SplitSet(key); t == record.TypeNS && key[0] == layout.RRset && z.isApex(name) {
		z.pending |= checkApexNS
	}
	b.delete(key)
}
