package apply

import (
	"math"
	"slices"

	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// diffBuilder turns the net effect of a change on a zone into a serial and a diff.
type diffBuilder struct {
	*transaction
	ch         *changeState
	serials    *serialAssigner
	journals   *journalStore
	retained   *retainedVersions
	attributes *attributeStore
	signed     *signedZones
	signatures *signatureStore
	digests    *digestWriter

	diff journal.Writer // its buffers are reused
}

// finishZone increments the serial of a zone if the change has modified it, and adds the diff to
// the journal. It reports whether it did so.
func (db *diffBuilder) finishZone(z *zoneState) bool {
	writes := db.ch.touchedIn(z.id)
	if len(writes) == 0 && !z.pending.has(raiseSerial|updateDigest) {
		return false
	}

	// The digest is written last and bypasses the undo log, so writes must get its old value now.
	// If the zone becomes signed, the digest of the previous serial is removed.
	algorithm, writesDigest := db.digests.algorithm(z)
	writesDigest = writesDigest || db.digests.becomesSigned(z, writes)
	if writesDigest {
		writes = db.digests.includeDigest(z, writes, algorithm)
	}
	if len(writes) == 0 && !z.pending.has(raiseSerial) {
		return false
	}

	soaKey := db.undo.save(layout.AppendSet(db.key[:0], layout.RRset, z.id, z.apexKey, record.TypeSOA))
	soa, _ := db.tree.Get(soaKey)
	oldSOA := db.undo.save(soa)
	for i := range writes {
		if string(writes[i].key) == string(soaKey) {
			oldSOA = writes[i].old // an op has replaced the SOA, so only the undo log has the previous one
		}
	}

	given, _ := record.ParseSOA(record.Set(soa).First())
	serial := db.serials.next(z.apexKey, z.serial, given.Serial, db.externallySigned(z.apexKey, soa))
	if !writesDigest && db.digests.hasOutdatedDigest(z, serial) {
		writesDigest = true
		writes = db.digests.includeDigest(z, writes, noDigest)
	}

	// The digest covers the SOA, so the serial comes first.
	if serial != given.Serial {
		db.serials.writeSerial(z, serial)
	}
	if writesDigest {
		db.digests.write(z, serial, algorithm)
	}

	d := db.startDiff(z, serial)
	newSOA, _ := db.tree.Get(soaKey)
	d.AddRRset(soaKey, oldSOA, newSOA, true, true) // first, as in an IXFR (RFC 1995, section 4)
	db.fillDiff(d, z, writes, soaKey)
	db.addWrittenAttributes(d, z)

	// The version is retained under z.serial, which must still be the previous one.
	if db.needsPreviousVersion(z) {
		db.retainModified(z, append(slices.Clip(writes), undoEntry{key: soaKey, old: oldSOA, had: true}))
	}

	z.serial = serial
	z.effect.newVersion = true
	db.ch.changed = true
	db.serials.writeZone(z)
	db.advancePastUsedSerial(z)
	db.journals.appendDiff(z, db.journals.linkDiff(d, z.id, db.counters.NextDiff))

	if d.Signed && db.signed.scope != nil {
		touched := db.signed.scope.zone(z.apexKey)
		for i := range writes {
			touched.count(db.signed.scope, writes[i].key)
		}
	}
	return true
}

// startDiff resets db.diff to an empty diff from the serial of z to the next one, and returns it.
func (db *diffBuilder) startDiff(z *zoneState, serial uint32) *journal.Writer {
	d := &db.diff
	d.Reset()
	d.From = z.serial
	d.To = serial
	d.Signed = db.expectsSigningChange(z)
	db.ch.stamp(d)

	// Most RRsets have lost their signatures, so secondaries should transfer the whole zone. The diff
	// becomes a start. Its field Like names the version that it restores.
	if z.signing.signedRoot != nil {
		d.Start = true
		d.Like = z.serial
	}
	return d
}

// expectsSigningChange reports whether a signing change for z follows in this entry. One also follows
// if this or an earlier change of the entry has ended signing.
func (db *diffBuilder) expectsSigningChange(z *zoneState) bool {
	if z.signing.ended || db.clusterSigns(z.apexKey) {
		return true
	}
	return db.level >= endOfSigningLevel && db.signed.find(z.apexKey) != nil
}

// alignSerial aligns the serial of a new zone with its SOA, which later ops of the change may
// have replaced.
func (db *diffBuilder) alignSerial(z *zoneState) {
	soa, _ := record.ParseSOA(names.SetIn(db.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
	if soa.Serial == z.serial {
		return
	}

	if record.SerialLess(z.serial, soa.Serial) {
		z.serial = soa.Serial
	} else {
		db.serials.writeSerial(z, z.serial)
	}

	db.serials.writeZone(z)
}

// fillDiff adds the modified RRsets of z to a diff, except for the key skip. It stops once the diff
// is too large for the journal.
func (db *diffBuilder) fillDiff(d *journal.Writer, z *zoneState, writes []undoEntry, skip []byte) {
	maxBytes := math.MaxInt
	if len(writes) > maxLinearSearch {
		// The same limit as in appendDiff, so that no partial diff is stored.
		maxBytes = int(db.journals.extendIfUnconfirmed(db.journals.bounds(z.apexKey)).Bytes)
	}

	for i := range writes {
		if len(d.Removed)+len(d.Added) > maxBytes {
			return
		}
		if u := &writes[i]; string(u.key) != string(skip) {
			val, has := db.tree.Get(u.key)
			d.AddRRset(u.key, u.old, val, u.had, has)
		}
	}
}

// addWrittenAttributes adds the attributes that the change has modified in a zone to d.
func (db *diffBuilder) addWrittenAttributes(d *journal.Writer, z *zoneState) {
	isAttribute := func(u undoEntry) bool { return len(u.key) > 0 && (u.key[0] == layout.Claim || u.key[0] == layout.Note) }
	if db.level < record.AttributesLevel || !slices.ContainsFunc(db.undo.writes, isAttribute) {
		return
	}

	if id := db.attributes.idOf(z); id != 0 {
		for _, was := range db.attributes.writtenRRsets(z) {
			d.AddAttributes(was.name, was.t, was.StoredAttributes, journal.AttributesIn(db.tree.Root, id, was.name, was.t), db.ch.restoring)
		}
	}
}

// finishSigning finishes a signing change. Its writes belong to the serial of the previous changes.
func (db *diffBuilder) finishSigning(m *signedZoneChange) error {
	ch := db.ch
	for i := range ch.zones {
		if z := &ch.zones[i]; string(z.apexKey) != m.apexKey || z.isLoad() {
			return refuse(record.ReasonSigningOtherZone, z.apex)
		}
	}

	z := &ch.zones[0] // the zone of the precondition
	ch.collectTouched()
	writes := ch.touchedIn(z.id)
	if len(writes) == 0 {
		return nil
	}

	d := &db.diff
	*d = journal.Writer{From: z.serial, To: z.serial, Signed: true, Removed: d.Removed[:0], Added: d.Added[:0]}
	db.ch.stamp(d)
	db.fillDiff(d, z, writes, nil)
	db.journals.appendSigningDiff(z, d)

	ch.changed = true
	return nil
}

// appendImport starts the journal of an imported zone.
func (db *diffBuilder) appendImport(z *zoneState, op *record.Op) {
	db.diff = journal.Writer{Removed: db.diff.Removed[:0], Added: db.diff.Added[:0], Start: true, To: z.serial}
	db.ch.stamp(&db.diff)
	db.ch.by.completeImport(&db.diff, op)
	db.journals.appendDiff(z, &db.diff)
}

// finishAttributes stores the effect of a change on a zone that keeps its serial.
func (db *diffBuilder) finishAttributes(z *zoneState) {
	d := &db.diff
	d.Reset()
	db.addWrittenAttributes(d, z)
	if len(d.Attributes) == 0 {
		return
	}

	d.From = z.serial
	d.To = z.serial
	z.effect.attributeDiff = true
	db.journals.appendAttributeDiff(z, d)
}

// finishNewContent is finishZone for a zone with new content.
func (db *diffBuilder) finishNewContent(z *zoneState) {
	db.alignSerial(z)
	if a, digested := db.digests.algorithm(z); digested || db.digests.hasOutdatedDigest(z, z.serial) {
		db.digests.write(z, z.serial, a)
	}
	db.recordUsedSerial(z)
	db.continueJournal(z)
}
