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
	case tg.t == record.TypeSOA && !tg.z.isLoad():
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
	tg.z.recordWrite(op.Flags)
	if err := b.checkGenerated(&tg, op); err != nil {
		return tg, err
	}
	return tg, b.checkCatalog(tg.z, tg.name)
}

// spelledAsByOwners returns the new records of an RRset. Those that belong to other owners keep the
// letter case of their names.
func (b *batchState) spelledAsByOwners(tg *target) [][]byte {
	if b.level < record.Level7 || !b.anyOwnership() || tg.transferred || b.overrides(record.OverrideOwners) {
		return tg.data
	}
	s := rrsetRef{tg.z, tg.name, tg.t}
	ownerships := b.readOwnership(s)
	served, _ := b.recordsIn(s.z.id, s)
	others := slices.DeleteFunc(served, func(d []byte) bool {
		return !ownerships.Of(s.t, d).Excludes(b.ch.writer.ID) || !record.HasRData(s.t, tg.data, d)
	})
	if len(others) == 0 {
		return tg.data
	}
	return record.SortRData(s.t, slices.Concat(others, record.WithoutRDataFold(s.t, tg.data, others)))
}
