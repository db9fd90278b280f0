package apply

import (
	"math"
	"slices"

	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// finishZone increments the serial of a zone if the change has modified it, and adds the diff to
// the journal. It reports whether it did so.
func (b *batchState) finishZone(z *zoneState) bool {
	ch := &b.ch
	writes := ch.touchedIn(z.id)
	if len(writes) == 0 && !z.pending.has(raiseSerial|updateDigest) {
		return false
	}
	algorithm, digested := b.digestAlgorithm(z)
	if !digested && b.becomesSigned(z, writes) {
		digested = true // the digest of the previous serial is removed
	}
	if digested {
		writes = b.includeDigest(z, writes, algorithm)
		if len(writes) == 0 && !z.pending.has(raiseSerial) {
			return false
		}
	} else if len(writes) == 0 && !z.pending.has(raiseSerial) {
		return false
	}
	soaKey := ch.save(layout.AppendSet(b.key[:0], layout.RRset, z.id, z.apexKey, record.TypeSOA))
	val, _ := b.tree.Get(soaKey)
	oldSOA := ch.save(val)
	for i := range writes {
		if string(writes[i].key) == string(soaKey) {
			oldSOA = writes[i].old
		}
	}
	now, _ := record.ParseSOA(record.Set(val).First())
	serial := b.nextSerial(z.apexKey, z.serial, now.Serial, b.externallySigned(z.apexKey, val))
	if !digested && b.hasOutdatedDigest(z, serial) {
		digested, writes = true, b.includeDigest(z, writes, 0)
	}
	if serial != now.Serial {
		b.writeSerial(z, serial)
	}
	if digested {
		b.writeDigest(z, serial, algorithm)
	}
	signed := z.signing.ended || b.clusterSigns(z.apexKey) || b.level >= record.Level5 && b.changedSignedZone(z.apexKey) != nil
	d := &b.diff
	d.Reset()
	d.From, d.To, d.Signed = z.serial, serial, signed
	b.stamp(d)
	if z.signing.signedRoot != nil { // most RRsets have lost their signatures, so secondaries should transfer the whole zone
		d.Start, d.Like = true, z.serial
	}
	newSOA, _ := b.tree.Get(soaKey)
	d.AddRRset(soaKey, oldSOA, newSOA, true, true)
	b.fillDiff(d, z, writes, soaKey)
	b.addWrittenAttributes(d, z)
	z.serial, z.effect.newVersion, ch.changed = serial, true, true
	b.writeZone(z)
	b.appendDiff(z, b.numberPart(d, z.id, b.counters.NextDiff))
	if d.Signed && b.signingScope != nil {
		touched := b.signingScope.zone(z.apexKey)
		for i := range writes {
			touched.count(b.signingScope, writes[i].key)
		}
	}
	return true
}

// finishCreated aligns the serial of a new zone with its SOA, which later ops of the change may
// have replaced.
func (b *batchState) finishCreated(z *zoneState) {
	soa, _ := record.ParseSOA(names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
	if soa.Serial == z.serial {
		return
	}
	if record.SerialLess(z.serial, soa.Serial) {
		z.serial = soa.Serial
	} else {
		b.writeSerial(z, z.serial)
	}
	b.writeZone(z)
}

// fillDiff adds the modified RRsets of z to a diff, except for the key skip. It stops once the diff
// is too large for the journal.
func (b *batchState) fillDiff(d *journal.Writer, z *zoneState, writes []undo, skip []byte) {
	maxBytes := math.MaxInt
	if len(writes) > maxLinearSearch {
		// The same limit as in appendDiff, so that no partial diff is stored.
		maxBytes = int(b.extendIfUnconfirmed(b.journalBounds(z.apexKey)).Bytes)
	}
	for i := range writes {
		if len(d.Removed)+len(d.Added) > maxBytes {
			return
		}
		if u := &writes[i]; string(u.key) != string(skip) {
			val, has := b.tree.Get(u.key)
			d.AddRRset(u.key, u.old, val, u.had, has)
		}
	}
}

// addWrittenAttributes adds the attributes that the change has modified in a zone to d.
func (b *batchState) addWrittenAttributes(d *journal.Writer, z *zoneState) {
	isAttribute := func(u undo) bool { return len(u.key) > 0 && (u.key[0] == layout.Claim || u.key[0] == layout.Note) }
	if b.level < record.Level7 || !slices.ContainsFunc(b.ch.undo, isAttribute) {
		return
	}
	if id := b.attributesID(z); id != 0 {
		for _, was := range b.writtenRRsets(z) {
			d.AddAttributes(was.name, was.t, was.StoredAttributes, journal.AttributesIn(b.tree.Root, id, was.name, was.t), b.ch.restoring)
		}
	}
}

// appendStart adds the beginning of new content, with its author, to the journal below level 4. The
// first release does so for changes with an author.
func (b *batchState) appendStart(z *zoneState) {
	if b.by.text == "" {
		return
	}
	b.appendDiff(z, b.stamp(&journal.Writer{From: z.previous.serial, To: z.serial, Start: true}))
}

// finishSigning finishes a signing change. Its writes belong to the serial of the previous changes.
func (b *batchState) finishSigning(m *signedZoneChange) error {
	ch := &b.ch
	for i := range ch.zones {
		if z := &ch.zones[i]; string(z.apexKey) != m.apexKey || z.isLoad() {
			return refuse(record.ReasonSigningOtherZone, z.apex)
		}
	}
	z := &ch.zones[0] // the zone of the precondition
	ch.collectTouched(b.tree)
	writes := ch.touchedIn(z.id)
	if len(writes) == 0 {
		return nil
	}
	d := &b.diff
	*d = journal.Writer{From: z.serial, To: z.serial, Signed: true, Removed: d.Removed[:0], Added: d.Added[:0]}
	b.stamp(d)
	b.fillDiff(d, z, writes, nil)
	b.appendDiff(z, d)
	ch.changed = true
	return nil
}
