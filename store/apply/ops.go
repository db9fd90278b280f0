package apply

import (
	"bytes"
	"cmp"
	"iter"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// recordOps applies the ops that add and remove records. It leaves their attributes to
// attributeRules.
type recordOps struct {
	*transaction
	ch         *changeState
	attributes *attributeStore
	rrsets     *rrsetStore
	generator  *rrsetGenerator
	catalogs   *catalogProducer
}

// addOrReplace applies OpAdd or OpReplaceRRset.
func (ro *recordOps) addOrReplace(op *record.Op) error {
	if op.Kind == record.OpAdd {
		return ro.addRecords(op)
	}
	return ro.replaceRRset(op)
}

// addRecords applies OpAdd.
func (ro *recordOps) addRecords(op *record.Op) error {
	if len(op.Data) == 0 {
		return refuse(record.ReasonAddWithoutData, op.Name, op.Type)
	}

	tg, err := ro.resolveTarget(op)
	if err != nil {
		return err
	}

	if tg.update {
		return ro.addByUpdate(tg)
	}
	return ro.addTo(tg)
}

// addTo adds the records of tg to its RRset. Signatures are added to the RRsets that they cover.
func (ro *recordOps) addTo(tg target) error {
	if err := checkTTL(tg.ttl); err != nil {
		return err
	}

	if tg.t == record.TypeRRSIG {
		tg.z.external.arrived = tg.z.external.arrived || (!tg.lenient && !tg.transferred)
		for t, sigs := range byCovered(tg.data) {
			sig := tg
			sig.t = t
			sig.data = nil
			if err := ro.rrsets.write(sig, nil, sigs, mergeRecords); err != nil {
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
		return ro.setSOA(tg)
	case tg.t == record.TypeView:
		return ro.generator.setViewRecords(tg)
	case tg.t.IsAddressSource():
		return ro.generator.setSource(tg)
	}
	return ro.rrsets.write(tg, tg.data, nil, mergeRecords)
}

// byCovered groups consecutive signatures that cover the same type.
func byCovered(sigs [][]byte) iter.Seq2[record.Type, [][]byte] {
	return func(yield func(record.Type, [][]byte) bool) {
		for start := 0; start < len(sigs); {
			t := record.Covered(sigs[start])
			end := start + 1
			for end < len(sigs) && record.Covered(sigs[end]) == t {
				end++
			}

			if !yield(t, sigs[start:end]) {
				return
			}
			start = end
		}
	}
}

// setSOA replaces the SOA record of a zone. Its serial is used if it is later than that of the zone
// (RFC 1982); otherwise finish increments the serial. An SOA that only differs in an earlier serial
// changes nothing (RFC 2136, section 3.4.2.2).
func (ro *recordOps) setSOA(tg target) error {
	if len(tg.data) != 1 {
		return refuse(record.ReasonSecondSOA, tg.owner, len(tg.data))
	}

	old, had, _ := ro.rrsets.find(tg.z, tg.name, record.TypeSOA)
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
		// Only a replacement changes the case of names.
		next := record.WithSerial(tg.data[0], current.Serial)
		isSame := bytes.Equal(next, old.First()) || (!tg.replace && record.EqualRData(record.TypeSOA, next, old.First()))
		if isSame && ttl == old.TTL() {
			return nil
		}
		ro.ch.warning = record.NewReason(record.ReasonWarnSerial)
	}

	set := record.RRset{Name: old.Name(tg.owner.Lower()), Type: record.TypeSOA, TTL: ttl, Data: tg.data}
	ro.val = set.Append(ro.val[:0])
	ro.put(keyformat.AppendSet(ro.key[:0], keyformat.RRset, tg.z.id, tg.name, record.TypeSOA), ro.val)
	return nil
}

// remove applies OpRemove.
func (ro *recordOps) remove(op *record.Op) error {
	if len(op.Data) == 0 {
		return refuse(record.ReasonRemoveWithoutData, op.Name, op.Type)
	}

	tg, err := ro.resolveTarget(op)
	if err != nil {
		return err
	}

	if op.Type == record.TypeRRSIG {
		for t, sigs := range byCovered(tg.data) {
			ro.rrsets.removeFrom(tg, t, nil, sigs)
			ro.ch.absentTargets += len(sigs) - len(record.SortRData(record.TypeRRSIG, sigs)) // the second of two equal ones finds nothing
		}
		return nil
	}

	if tg.update && ro.ignoredByUpdate(tg) {
		return nil
	}

	if tg.t == record.TypeView {
		return ro.generator.removeViewRecords(tg)
	}

	if op.Type == record.TypeSOA && tg.z.isApex(tg.name) {
		if set := nameindex.SetIn(ro.tree.Root, tg.z.id, tg.name, record.TypeSOA); set != nil && contains(tg.t, tg.data, set.First()) {
			return refuse(record.ReasonRemoveSOA, tg.z.apex)
		}
	}

	hadSource := ro.rrsets.hasSourceOf(&tg)
	ro.rrsets.removeFrom(tg, tg.t, tg.data, nil)
	if hadSource && !ro.rrsets.hasSourceOf(&tg) {
		ro.generator.removeGenerated(&tg)
	}
	return nil
}

// removeRRset applies OpRemoveRRset.
func (ro *recordOps) removeRRset(op *record.Op) error {
	tg, err := ro.resolveTarget(op)
	if err != nil {
		return err
	}

	if tg.update && tg.z.isApexSOAOrNS(tg.name, tg.t) {
		ro.ch.absentTargets++ // ignored (RFC 2136, section 3.4.2.3)
		return nil
	}

	if tg.t == record.TypeRRSIG {
		if ro.stripSigs(tg) == 0 {
			ro.ch.absentTargets++
		}
		return nil
	}

	_, had, orphan := ro.rrsets.find(tg.z, tg.name, tg.t)
	switch {
	case !had && !orphan:
		ro.ch.absentTargets++
		return nil
	case had && tg.t == record.TypeSOA:
		return refuse(record.ReasonRemoveSOA, tg.z.apex)
	}

	ro.ch.removed++
	ro.rrsets.deleteRRset(rrsetRef{tg.z, tg.name, tg.t}, spaceOf(tg.t, orphan))

	switch {
	case tg.t.IsAddressSource():
		ro.generator.removeGenerated(&tg)
	case tg.t == record.TypeView:
		ro.generator.generateInViews(tg.z, tg.owner, tg.name)
	}
	return nil
}

// stripSigs removes all signatures of a name and returns the number of signed RRsets.
func (ro *recordOps) stripSigs(tg target) (stripped int) {
	for _, key := range ro.rrsets.keysAt(tg.z, tg.name) {
		val, _ := ro.tree.Get(key)
		set := record.Set(val)
		if set.SigCount() == 0 {
			continue
		}

		stripped++
		ro.ch.removed++
		if key[0] == keyformat.Orphan {
			ro.delete(key)
			continue
		}

		_, _, t, _ := keyformat.SplitSet(key)
		ro.val = appendUnsigned(ro.val[:0], set, tg.owner.Lower(), t)
		ro.put(key, ro.val)
	}
	return stripped
}

// removeName applies OpRemoveName.
func (ro *recordOps) removeName(op *record.Op) error {
	tg, err := ro.resolveTarget(op)
	if err != nil {
		return err
	}

	found := false
	for _, key := range ro.rrsets.keysAt(tg.z, tg.name) {
		_, _, t, _ := keyformat.SplitSet(key)
		if tg.z.isApexSOAOrNS(tg.name, t) || ro.keptByRemoveName(tg.z, tg.name, t) {
			continue
		}
		found = true
		ro.ch.removed++
		ro.delete(key)
	}

	if t, _ := ro.rrsets.sourceAt(tg.z, tg.name); t != 0 {
		found = true
		ro.ch.removed++
		ro.delete(keyformat.AppendSet(ro.key[:0], keyformat.Source, tg.z.id, tg.name, t))
		ro.generator.generateShares(tg.z, tg.owner, tg.name, 0, nil)
	}

	if !tg.update && ro.generator.deleteViewRecords(tg) {
		found = true
		ro.ch.removed++
	}

	if !found {
		ro.ch.absentTargets++
	}
	return nil
}

// replaceRRset applies OpReplaceRRset. Without data, it removes the RRset.
func (ro *recordOps) replaceRRset(op *record.Op) error {
	if len(op.Data) == 0 {
		return ro.removeRRset(op)
	}

	tg, err := ro.resolveTarget(op)
	if err != nil {
		return err
	}

	if tg.t == record.TypeRRSIG {
		ro.stripSigs(tg)
		return ro.addTo(tg)
	}

	tg.replace = true
	if tg.t == record.TypeSOA || tg.t.Local() {
		return ro.addTo(tg)
	}

	if err := cmp.Or(checkTTL(tg.ttl), checkType(&tg)); err != nil {
		return err
	}
	return ro.rrsets.write(tg, ro.spelledAsByOwners(&tg), nil, replaceRecords)
}

// resolveTarget finds the zone of an op on an RRset and checks the fields of the op.
func (ro *recordOps) resolveTarget(op *record.Op) (target, error) {
	ro.name = op.Name.AppendKey(ro.name[:0])
	tg := target{
		owner:       op.Name,
		name:        ro.name,
		t:           op.Type,
		ttl:         op.TTL,
		keepTTL:     op.HasFlag(record.OpKeepTTL),
		lenient:     op.HasFlag(record.OpLenient),
		update:      op.HasFlag(record.OpUpdate),
		transferred: op.HasFlag(record.OpTransferred),
		replaceAll:  op.HasFlag(record.OpWhole),
	}

	var err error
	if tg.data, err = ro.rrsets.checkRData(op.Type, op.Data); err != nil {
		return tg, err
	}

	zoneType := op.Type
	if zoneType == record.TypeRRSIG && allCover(tg.data, record.TypeDS) {
		zoneType = record.TypeDS // signatures are in the zone of the records that they cover
	}
	if tg.z, err = ro.ch.zoneFor(op.Zone, op.Name, tg.name, zoneType); err != nil {
		return tg, err
	}

	bySigner := op.HasFlag(record.OpSigner)
	if ro.counters.Signed > 0 || bySigner {
		if err := ro.checkSignerRecords(&tg, op); err != nil {
			return tg, err
		}
	}

	// The signer writes RRsets that clients may not, and its writes do not count as theirs (writeKinds).
	if bySigner {
		return tg, nil
	}

	tg.z.recordWrite(op.Flags)
	if err := ro.generator.checkGenerated(&tg, op); err != nil {
		return tg, err
	}
	return tg, ro.catalogs.checkCatalog(tg.z, tg.name)
}

// hasOnlyName reports whether an op has no TTL, flags or data.
func hasOnlyName(op *record.Op) bool { return op.TTL == 0 && op.Flags == 0 && len(op.Data) == 0 }

// spelledAsByOwners returns the new records of an RRset. Those that belong to other owners keep the
// letter case of their names.
func (ro *recordOps) spelledAsByOwners(tg *target) [][]byte {
	if ro.level < ownedValueLevel || !ro.attributes.anyOwnership() {
		return tg.data
	}
	if tg.transferred || ro.ch.overrides(record.OverrideOwners) {
		return tg.data
	}

	ref := rrsetRef{tg.z, tg.name, tg.t}
	ownerships := ro.attributes.readOwnership(ref)
	served, _ := ro.rrsets.recordsIn(ref.z.id, ref)

	others := slices.DeleteFunc(served, func(d []byte) bool {
		return !ownerships.Of(ref.t, d).Excludes(ro.ch.writer.ID) || !record.HasRData(ref.t, tg.data, d)
	})
	if len(others) == 0 {
		return tg.data
	}

	return record.SortRData(ref.t, slices.Concat(others, record.WithoutRDataFold(ref.t, tg.data, others)))
}

// target is the RRset that an op changes.
type target struct {
	z           *zoneState
	owner       record.Name // the domain name, in the case that the op has
	name        []byte      // key of owner
	t           record.Type
	data        [][]byte // checked
	ttl         uint32
	keepTTL     bool // ttl applies only if the RRset has no TTL yet
	lenient     bool // record.OpLenient
	update      bool // according to the rules of RFC 2136, section 3.4.2
	transferred bool // from the primary of a secondary zone
	replace     bool // the records replace the existing ones, including their case
	replaceAll  bool // the VIEW records replace all others of the name

	neighbors *neighbors // result of findNeighbors, if nothing was written since
}

// rrsetRef identifies an RRset in a zone.
type rrsetRef struct {
	z    *zoneState
	name []byte // key
	t    record.Type
}

func (ref rrsetRef) ownerName() record.Name {
	name, _ := record.NameFromKey(ref.name)
	return name
}
