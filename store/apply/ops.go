package apply

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// addRecords applies OpAdd.
func (b *batchState) addRecords(op *record.Op) error {
	if len(op.Data) == 0 {
		return refuse(record.ReasonAddWithoutData, op.Owner, op.Type)
	}
	tg, err := b.resolveTarget(op)
	if err != nil {
		return err
	}
	if tg.update {
		return b.addByUpdate(tg)
	}
	return b.addTo(tg)
}

// addTo adds the records of tg to its RRset. Signatures are added to the RRsets that they cover.
func (b *batchState) addTo(tg target) error {
	if err := checkTTL(tg.ttl); err != nil {
		return err
	}
	if tg.t == record.TypeRRSIG {
		tg.z.external.arrived = tg.z.external.arrived || !tg.lenient && !tg.transferred
		for t, sigs := range byCovered(tg.data) {
			sig := tg
			sig.t, sig.data = t, nil
			if err := b.writeRRset(sig, nil, sigs, true); err != nil {
				return err
			}
		}
		return nil
	}
	if err := checkType(&tg); err != nil {
		return err
	}
	switch {
	case tg.t == record.TypeSOA && !tg.z.isLoad:
		return b.setSOA(tg)
	case tg.t == record.TypeView:
		return b.setViewRecords(tg)
	case tg.t.IsAddressSource():
		return b.setSource(tg)
	}
	return b.writeRRset(tg, tg.data, nil, true)
}

// byCovered groups consecutive signatures that cover the same type.
func byCovered(sigs [][]byte) iter.Seq2[record.Type, [][]byte] {
	return func(yield func(record.Type, [][]byte) bool) {
		for i := 0; i < len(sigs); {
			t, first := record.Covered(sigs[i]), i
			for i++; i < len(sigs) && record.Covered(sigs[i]) == t; i++ {
			}
			if !yield(t, sigs[first:i]) {
				return
			}
		}
	}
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
	if b.counters.Signed > 0 && !tg.z.isLoad && !b.signing && b.clusterSigns(tg.z.apexKey) {
		if err := checkSize(tg.owner, tg.t, set.Data, [][]byte{signaturePlaceholder}, tg.lenient); err != nil {
			return err
		}
	}
	b.val = set.Append(b.val[:0]) // before the tree changes, which backs old
	switch {
	case len(set.Data) == 0:
		tg.z.noOrphans = false
		b.put(layout.AppendSet(b.key[:0], layout.Orphan, tg.z.id, tg.name, tg.t), b.val)
		return nil
	case orphan:
		b.delete(layout.AppendSet(b.key[:0], layout.Orphan, tg.z.id, tg.name, tg.t))
		old = nil
	case had && bytes.Equal(old, b.val):
		return nil
	}
	if tg.t == record.TypeDNAME {
		tg.z.withoutDNAME = nil
	}
	b.replace(layout.AppendSet(b.key[:0], layout.Of(tg.t), tg.z.id, tg.name, tg.t), old, had, b.val)
	return nil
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

// setBeforeChange returns the RRset of tg as it was before the change, if an earlier op has written
// it. Otherwise, removing the last record and adding another one would reset the TTL.
func (b *batchState) setBeforeChange(tg *target) record.Set {
	if b.level < record.Level7 || b.ch.removed == 0 || tg.z.isLoad || tg.transferred {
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

// setSOA replaces the SOA record of a zone. Its serial is used if it is later than that of the zone
// (RFC 1982); otherwise finish increments the serial. An SOA that only differs in an earlier serial
// changes nothing (RFC 2136, section 3.4.2.2).
func (b *batchState) setSOA(tg target) error {
	if len(tg.data) != 1 {
		return refuse(record.ReasonSecondSOA, tg.owner, len(tg.data))
	}
	old, had, _ := b.findRRset(tg.z, tg.name, record.TypeSOA)
	if !had {
		return refuse(record.ReasonNoSOA, tg.z.apex)
	}
	ttl := tg.ttl
	if tg.keepTTL {
		ttl = old.TTL()
	}
	given, _ := record.ParseSOA(tg.data[0])
	current, _ := record.ParseSOA(old.First())
	if !record.SerialLess(current.Serial, given.Serial) {
		next := record.WithSerial(tg.data[0], current.Serial)
		if ttl == old.TTL() && (bytes.Equal(next, old.First()) || !tg.replace && record.EqualRData(record.TypeSOA, next, old.First())) {
			return nil
		}
		b.ch.warning = record.NewReason(record.ReasonNoteSerial)
	}
	set := record.RRset{Owner: old.Owner(tg.owner.Lower()), Type: record.TypeSOA, TTL: ttl, Data: tg.data}
	b.val = set.Append(b.val[:0])
	b.put(layout.AppendSet(b.key[:0], layout.RRset, tg.z.id, tg.name, record.TypeSOA), b.val)
	return nil
}

// remove applies OpRemove.
func (b *batchState) remove(op *record.Op) error {
	if len(op.Data) == 0 {
		return refuse(record.ReasonRemoveWithoutData, op.Owner, op.Type)
	}
	tg, err := b.resolveTarget(op)
	if err != nil {
		return err
	}
	if op.Type == record.TypeRRSIG {
		for t, sigs := range byCovered(tg.data) {
			b.removeFromRRset(tg, t, nil, sigs)
			b.ch.absentTargets += len(sigs) - len(record.SortRData(record.TypeRRSIG, sigs)) // the second of two equal ones finds nothing
		}
		return nil
	}
	if tg.update && b.ignoredByUpdate(tg) {
		return nil
	}
	if tg.t == record.TypeView {
		return b.removeViewRecords(tg)
	}
	if op.Type == record.TypeSOA && tg.z.isApex(tg.name) {
		if set := names.SetIn(b.tree.Root, tg.z.id, tg.name, record.TypeSOA); set != nil && contains(tg.t, tg.data, set.First()) {
			return refuse(record.ReasonRemoveSOA, tg.z.apex)
		}
	}
	hadSource := b.hasSourceOf(&tg)
	b.removeFromRRset(tg, tg.t, tg.data, nil)
	if hadSource && !b.hasSourceOf(&tg) {
		b.removeGenerated(&tg)
	}
	return nil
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
		z.checkNS = true
	}
	b.delete(key)
}

// removeRRset applies OpRemoveRRset.
func (b *batchState) removeRRset(op *record.Op) error {
	tg, err := b.resolveTarget(op)
	if err != nil {
		return err
	}
	if tg.update && tg.z.isApex(tg.name) && (tg.t == record.TypeSOA || tg.t == record.TypeNS) {
		b.ch.absentTargets++ // ignored (RFC 2136, section 3.4.2.3)
		return nil
	}
	if tg.t == record.TypeRRSIG {
		if b.stripSigs(tg) == 0 {
			b.ch.absentTargets++
		}
		return nil
	}
	_, had, orphan := b.findRRset(tg.z, tg.name, tg.t)
	switch {
	case !had && !orphan:
		b.ch.absentTargets++
		return nil
	case had && tg.t == record.TypeSOA:
		return refuse(record.ReasonRemoveSOA, tg.z.apex)
	}
	b.ch.removed++
	b.deleteRRset(tg.z, tg.name, bytes.Clone(b.key))
	switch {
	case tg.t.IsAddressSource():
		b.removeGenerated(&tg)
	case tg.t == record.TypeView:
		b.generateInViews(tg.z, tg.owner, tg.name)
	}
	return nil
}

// stripSigs removes all signatures of a name and returns the number of signed RRsets.
func (b *batchState) stripSigs(tg target) (stripped int) {
	for _, key := range b.rrsetKeys(tg.z, tg.name) {
		val, _ := b.tree.Get(key)
		set := record.Set(val)
		if set.SigCount() == 0 {
			continue
		}
		stripped++
		b.ch.removed++
		if key[0] == layout.Orphan {
			b.delete(key)
			continue
		}
		_, _, t, _ := layout.SplitSet(key)
		b.val = appendUnsigned(b.val[:0], set, tg.owner.Lower(), t)
		b.put(key, b.val)
	}
	return stripped
}

// removeName applies OpRemoveName.
func (b *batchState) removeName(op *record.Op) error {
	tg, err := b.resolveTarget(op)
	if err != nil {
		return err
	}
	found := false
	for _, key := range b.rrsetKeys(tg.z, tg.name) {
		_, _, t, _ := layout.SplitSet(key)
		if tg.z.isApex(tg.name) && (t == record.TypeSOA || t == record.TypeNS) || b.keptByRemoveName(tg.z, tg.name, t) {
			continue
		}
		found = true
		b.ch.removed++
		b.delete(key)
	}
	if t, _ := b.sourceAt(tg.z, tg.name); t != 0 {
		found = true
		b.ch.removed++
		b.delete(bytes.Clone(b.key))
		b.generateShares(tg.z, tg.owner, tg.name, 0, nil)
	}
	if !tg.update && b.deleteViewRecords(tg) {
		found = true
		b.ch.removed++
	}
	if !found {
		b.ch.absentTargets++
	}
	return nil
}

// replaceRRset applies OpReplaceRRset. Without data, it removes the RRset.
func (b *batchState) replaceRRset(op *record.Op) error {
	if len(op.Data) == 0 {
		return b.removeRRset(op)
	}
	tg, err := b.resolveTarget(op)
	if err != nil {
		return err
	}
	if tg.t == record.TypeRRSIG {
		b.stripSigs(tg)
		return b.addTo(tg)
	}
	tg.replace = true
	if tg.t == record.TypeSOA || tg.t.Local() {
		return b.addTo(tg)
	}
	if err := cmp.Or(checkTTL(tg.ttl), checkType(&tg)); err != nil {
		return err
	}
	return b.writeRRset(tg, b.spelledAsByOwners(&tg), nil, false)
}

// resolveTarget finds the zone of an op on an RRset and checks the fields of the op.
func (b *batchState) resolveTarget(op *record.Op) (target, error) {
	b.name = op.Owner.AppendKey(b.name[:0])
	tg := target{
		owner: op.Owner, name: b.name, t: op.Type, ttl: op.TTL,
		keepTTL: op.Flags&record.OpKeepTTL != 0, lenient: op.Flags&record.OpLenient != 0,
		update: op.Flags&record.OpUpdate != 0, transferred: op.Flags&record.OpPulled != 0, replaceAll: op.Flags&record.OpWhole != 0,
	}
	var err error
	if tg.data, err = b.checkRData(op.Type, op.Data); err != nil {
		return tg, err
	}
	of := op.Type
	if of == record.TypeRRSIG && allCover(tg.data, record.TypeDS) {
		of = record.TypeDS // signatures are in the zone of the records that they cover
	}
	if tg.z, err = b.zoneFor(op.Zone, op.Owner, tg.name, of); err != nil {
		return tg, err
	}
	if b.counters.Signed > 0 || op.Flags&record.OpSigner != 0 {
		if err := b.checkSignerRecords(&tg, op); err != nil {
			return tg, err
		}
	}
	if op.Flags&record.OpSigner != 0 {
		return tg, nil
	}
	tg.z.recordOrigin(op.Flags)
	if err := b.checkGenerated(&tg, op); err != nil {
		return tg, err
	}
	return tg, b.checkCatalog(tg.z, tg.name)
}
