package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// rrsetStore reads and writes single RRsets within the limits and the rules of DNS. The signatures
// of a type are stored with its RRset or, if that has no records, as an orphan, but never in both
// places.
type rrsetStore struct {
	*transaction
	ch         *changeState
	attributes *attributeStore

	neighbors        neighbors // result of findNeighbors
	rdata            [][]byte  // result of checkRData
	setData, setSigs [][]byte  // result of unpack; they point into the tree
}

// find returns an RRset, and had reports whether it exists. Otherwise, orphan reports whether set has
// signatures for it. The Set is valid until the next write.
func (rs *rrsetStore) find(z *zoneState, name []byte, t record.Type) (set record.Set, had, orphan bool) {
	rs.setData = rs.setData[:0]
	rs.setSigs = rs.setSigs[:0]

	rs.key = keyformat.AppendSet(rs.key[:0], keyformat.Of(t), z.id, name, t)
	if val, ok := rs.tree.Get(rs.key); ok {
		return val, true, false
	}

	rs.key[0] = keyformat.Orphan
	val, ok := rs.tree.Get(rs.key)
	return val, false, ok
}

// spaceOf returns the key space of an RRset that find has returned.
func spaceOf(t record.Type, orphan bool) byte {
	if orphan {
		return keyformat.Orphan
	}
	return keyformat.Of(t)
}

// findForWrite is like find for an RRset that will be written. It also finds its neighbors.
func (rs *rrsetStore) findForWrite(tg *target) (set record.Set, had, orphan bool) {
	if keyformat.Of(tg.t) != keyformat.RRset {
		return rs.find(tg.z, tg.name, tg.t)
	}

	rs.setData = rs.setData[:0]
	rs.setSigs = rs.setSigs[:0]
	if tg.neighbors == nil {
		tg.neighbors = rs.findNeighbors(tg.z, tg.name, tg.t)
	}

	if tg.neighbors.set != nil || !rs.hasOrphanSignatures(tg.z) {
		return tg.neighbors.set, tg.neighbors.set != nil, false
	}
	return rs.find(tg.z, tg.name, tg.t)
}

// hasOrphanSignatures reports whether z has signatures without the RRset that they cover.
func (rs *rrsetStore) hasOrphanSignatures(z *zoneState) bool {
	if !z.known.noOrphans {
		rs.key = keyformat.AppendID(rs.key[:0], keyformat.Orphan, z.id)
		var c btree.Cursor
		z.known.noOrphans = !c.Seek(rs.tree.Root, rs.key) || !c.HasPrefix(rs.key)
	}
	return !z.known.noOrphans
}

// unpack lists the records of a set in setData, and its signatures in setSigs. It copies no rdata.
func (rs *rrsetStore) unpack(set record.Set) {
	rs.setData = rs.setData[:0]
	rs.setSigs = rs.setSigs[:0]

	it := set.Data()
	for it.Next() {
		rs.setData = append(rs.setData, it.RData())
	}

	it = set.Sigs()
	for it.Next() {
		rs.setSigs = append(rs.setSigs, it.RData())
	}
}

// hasRecordsAtOrBelow reports whether a name or a name below it has records.
func (rs *rrsetStore) hasRecordsAtOrBelow(z *zoneState, name []byte) bool {
	prefix := append(keyformat.AppendID(nil, keyformat.RRset, z.id), name...)
	var c btree.Cursor
	return c.Seek(rs.tree.Root, prefix) && c.HasPrefix(prefix)
}

// keysAt returns the keys of the served RRsets and the orphans of a name. It omits POOL, ALIAS and
// VIEW records, and the RRsets of views. The keys are valid until the next change.
func (rs *rrsetStore) keysAt(z *zoneState, name []byte) (keys [][]byte) {
	for _, space := range [...]byte{keyformat.RRset, keyformat.NSEC, keyformat.NSEC3, keyformat.Orphan} {
		prefix := append(append(keyformat.AppendID(nil, space, z.id), name...), 0)
		var c btree.Cursor
		for ok := c.Seek(rs.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
			start := len(rs.undo.arena)
			rs.undo.arena = c.AppendKey(rs.undo.arena)
			keys = append(keys, rs.undo.arena[start:len(rs.undo.arena):len(rs.undo.arena)])
		}
	}
	return keys
}

// recordsIn returns the sorted records of an RRset in some content, valid until the next write, and
// its TTL.
func (rs *rrsetStore) recordsIn(id uint32, ref rrsetRef) (data [][]byte, ttl uint32) {
	return recordsOf(nameindex.SetIn(rs.tree.Root, id, ref.name, ref.t))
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

// sourceAt returns the POOL or ALIAS of a name; kind is 0 if there is none. The set is valid until the
// next write.
func (rs *rrsetStore) sourceAt(z *zoneState, name []byte) (kind record.Type, set record.Set) {
	var c btree.Cursor
	if rs.sources == sourcesUnknown {
		space := [1]byte{keyformat.Source}
		rs.sources = hasSources
		if !c.Seek(rs.tree.Root, space[:]) || !c.HasPrefix(space[:]) {
			rs.sources = noSources
		}
	}

	if rs.sources == noSources {
		return 0, nil
	}

	rs.key = append(append(keyformat.AppendID(rs.key[:0], keyformat.Source, z.id), name...), 0)
	if !c.Seek(rs.tree.Root, rs.key) || !c.HasPrefix(rs.key) {
		return 0, nil
	}

	rs.key = c.AppendKey(rs.key[:0])
	_, _, kind, _ = keyformat.SplitSet(rs.key)
	if !kind.IsAddressSource() { // VIEW records sort after them
		return 0, nil
	}
	return kind, c.Val()
}

func (rs *rrsetStore) hasSource(z *zoneState, name []byte) bool {
	t, _ := rs.sourceAt(z, name)
	return t != 0
}

// hasSourceOf reports whether the name has the POOL or ALIAS that an op is about.
func (rs *rrsetStore) hasSourceOf(tg *target) bool {
	if !tg.t.IsAddressSource() {
		return false
	}
	t, _ := rs.sourceAt(tg.z, tg.name)
	return t == tg.t
}

// isGenerated reports whether a POOL or an ALIAS generates an RRset.
func (rs *rrsetStore) isGenerated(ref rrsetRef) bool {
	return (ref.t.Address() || ref.t == record.TypeNoAddress) && rs.hasSource(ref.z, ref.name)
}

// excludedBySource reports whether RRsets of a type cannot exist next to a POOL or an ALIAS.
func (rs *rrsetStore) excludedBySource(t record.Type) bool {
	if t == record.TypeNoAddress {
		return rs.level >= noAddressLevel
	}
	return t.Address() || t == record.TypeCNAME
}

// writeMode decides what happens to the existing records of an RRset that is written.
type writeMode uint8

const (
	mergeRecords   writeMode = iota // they stay, with the case of their names
	replaceRecords                  // they are removed, and so are their signatures if the data differ
)

// mergeIf returns mergeRecords if keep is set, and replaceRecords otherwise.
func mergeIf(keep bool) writeMode {
	if keep {
		return mergeRecords
	}
	return replaceRecords
}

// write stores records and signatures in the RRset of tg, unless that would break a limit or a rule.
// It builds the new lists in rs.setData and rs.setSigs.
func (rs *rrsetStore) write(tg target, data, sigs [][]byte, mode writeMode) error {
	old, had, orphan := rs.findForWrite(&tg)
	set := record.RRset{Name: tg.owner, Type: tg.t, TTL: tg.ttl}
	if old != nil {
		rs.unpack(old)
		set.Name = old.Name(tg.owner.Lower())
	}
	oldCount := len(rs.setData) + len(rs.setSigs)

	if had && (len(data) == 0 || tg.keepTTL) {
		set.TTL = old.TTL() // signatures have the TTL of their RRset (RFC 4034, section 3)
	} else if tg.keepTTL {
		if removed := rs.setBeforeChange(&tg); removed != nil {
			tg.ttl = removed.TTL()
		}
		set.TTL = rs.attributes.ttlOfDisabled(&tg)
	}

	replaces := mode == replaceRecords && !slices.EqualFunc(rs.setData, record.SortRData(tg.t, data), bytes.Equal)
	if replaces {
		if had && !sameRData(tg.t, rs.setData, data) { // the case of names does not affect signatures
			rs.setSigs = rs.setSigs[:0] // they are for other data
		}
		rs.setData = rs.setData[:0]
	}
	rs.setData = union(tg.t, rs.setData, data)
	rs.setSigs = union(record.TypeRRSIG, rs.setSigs, sigs)
	set.Data = rs.setData
	set.Sigs = rs.setSigs

	// union only adds, so an equal count means equal records.
	isSame := !replaces && len(set.Data)+len(set.Sigs) == oldCount
	if had && isSame && set.TTL == old.TTL() {
		return nil
	}
	if orphan && isSame && len(set.Data) == 0 {
		return nil
	}

	if len(data) > 0 {
		if err := rs.checkAddition(&tg, len(set.Data), had); err != nil {
			return err
		}
	}
	if err := rs.checkSetSize(&tg, set.Data, set.Sigs); err != nil {
		return err
	}

	rs.val = set.Append(rs.val[:0]) // before the tree changes, which backs old
	switch {
	case len(set.Data) == 0:
		tg.z.known.noOrphans = false
		rs.put(keyformat.AppendSet(rs.key[:0], keyformat.Orphan, tg.z.id, tg.name, tg.t), rs.val)
		return nil
	case orphan: // its signatures move to the RRset
		rs.delete(keyformat.AppendSet(rs.key[:0], keyformat.Orphan, tg.z.id, tg.name, tg.t))
		old = nil
	case had && bytes.Equal(old, rs.val):
		return nil
	}

	if tg.t == record.TypeDNAME {
		tg.z.known.withoutDNAME = nil
	}
	rs.replace(keyformat.AppendSet(rs.key[:0], keyformat.Of(tg.t), tg.z.id, tg.name, tg.t), old, had, rs.val)
	return nil
}

// checkAddition applies the rules for CNAME and DNAME to an RRset that will have count records.
// exists reports whether it has any yet.
func (rs *rrsetStore) checkAddition(tg *target, count int, exists bool) error {
	if tg.lenient {
		return nil
	}

	isSingleton := tg.t == record.TypeCNAME || tg.t == record.TypeDNAME
	if isSingleton && count > 1 {
		return refuse(record.ReasonSecondRecord, tg.owner, count, tg.t)
	}

	// Only a new type can conflict with the other types of the name.
	if exists {
		return nil
	}
	return rs.checkNeighbors(tg)
}

// checkSetSize refuses an RRset that exceeds the limits, or will once the cluster has signed it.
func (rs *rrsetStore) checkSetSize(tg *target, data, sigs [][]byte) error {
	if err := checkSize(tg.owner, tg.t, data, sigs, tg.lenient); err != nil {
		return err
	}

	// The signatures arrive later in the entry, and the RRset must still fit in a message then.
	if tg.z.isLoad() || rs.ch.signing || !rs.clusterSigns(tg.z.apexKey) {
		return nil
	}
	return checkSize(tg.owner, tg.t, data, [][]byte{signaturePlaceholder}, tg.lenient)
}

// setBeforeChange returns the RRset of tg as it was before the change, if an earlier op has written
// it. Otherwise, removing the last record and adding another one would reset the TTL.
func (rs *rrsetStore) setBeforeChange(tg *target) record.Set {
	if rs.level < stableTTLLevel || rs.ch.removed == 0 {
		return nil
	}
	if tg.z.isLoad() || tg.transferred {
		return nil
	}

	key := keyformat.AppendSet(nil, keyformat.Of(tg.t), tg.z.id, tg.name, tg.t)
	if !rs.undo.isRecorded(key) {
		return nil
	}
	if value := rs.valueBefore(key); len(value) > 0 {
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

// removeFrom removes records and signatures from the RRset of type t. If no records are left,
// the RRset is removed with its signatures.
func (rs *rrsetStore) removeFrom(tg target, t record.Type, data, sigs [][]byte) {
	set, had, orphan := rs.find(tg.z, tg.name, t)
	if !had && !orphan {
		rs.ch.absentTargets++
		return
	}

	rs.unpack(set)
	before := len(rs.setData) + len(rs.setSigs)

	// Any missing record shows that the zone differs from that of the primary (checkSecondary).
	if tg.transferred {
		rs.ch.absentTargets += countMissing(t, data, rs.setData) + countMissing(record.TypeRRSIG, sigs, rs.setSigs)
	}

	isRemoved := func(t record.Type, from [][]byte) func([]byte) bool {
		if len(from) > maxLinearSearch { // otherwise ops with thousands of records would take seconds on large RRsets
			from = record.SortRData(t, from)
			return func(d []byte) bool { _, is := record.SearchRData(t, from, d); return is }
		}
		return func(d []byte) bool { return contains(t, from, d) }
	}

	rs.setData = slices.DeleteFunc(rs.setData, isRemoved(t, data))
	rs.setSigs = slices.DeleteFunc(rs.setSigs, isRemoved(record.TypeRRSIG, sigs))
	removed := before - len(rs.setData) - len(rs.setSigs)
	if removed == 0 {
		rs.ch.absentTargets++
		return
	}
	rs.ch.removed += removed

	space := spaceOf(t, orphan)
	if len(rs.setData) == 0 && (had || len(rs.setSigs) == 0) {
		rs.deleteRRset(rrsetRef{tg.z, tg.name, t}, space)
		return
	}

	r := record.RRset{Name: set.Name(tg.owner.Lower()), Type: t, TTL: set.TTL(), Data: rs.setData, Sigs: rs.setSigs}
	rs.val = r.Append(rs.val[:0])
	rs.put(keyformat.AppendSet(rs.key[:0], space, tg.z.id, tg.name, t), rs.val)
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

// deleteRRset deletes an RRset from the key space that holds it.
func (rs *rrsetStore) deleteRRset(ref rrsetRef, space byte) {
	if ref.t == record.TypeNS && space == keyformat.RRset && ref.z.isApex(ref.name) {
		ref.z.pending |= checkApexNS
	}
	rs.delete(keyformat.AppendSet(rs.key[:0], space, ref.z.id, ref.name, ref.t))
}
