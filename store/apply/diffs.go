package apply

import (
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/journal"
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

	soaKey := db.undo.save(keyformat.AppendSet(db.key[:0], keyformat.RRset, z.id, z.apexKey, record.TypeSOA))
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

	w := db.startDiff(z, serial)
	newSOA, _ := db.tree.Get(soaKey)
	w.AddRRset(soaKey, oldSOA, newSOA, true, true) // first, as in an IXFR (RFC 1995, section 4)
	db.fillDiff(w, z, writes, soaKey)
	db.addWrittenAttributes(w, z)

	// The version is retained under z.serial, which must still be the previous one.
	if db.needsPreviousVersion(z) {
		db.retainModified(z, append(slices.Clip(writes), undoEntry{key: soaKey, old: oldSOA, had: true}))
	}

	z.serial = serial
	z.effect.newVersion = true
	db.ch.changed = true
	db.serials.writeZone(z)
	db.advancePastUsedSerial(z)
	db.journals.appendDiff(z, db.journals.linkDiff(w, z.id, db.counters.NextDiff))

	if w.Signed && db.signed.scope != nil {
		touched := db.signed.scope.zone(z.apexKey)
		for i := range writes {
			touched.count(db.signed.scope, writes[i].key)
		}
	}
	return true
}

// startDiff resets db.diff to an empty diff from the serial of z to the next one, and returns it.
func (db *diffBuilder) startDiff(z *zoneState, serial uint32) *journal.Writer {
	w := &db.diff
	w.Reset()
	w.From = z.serial
	w.To = serial
	w.Signed = db.expectsSigningChange(z)
	db.ch.stamp(w)

	// Most RRsets have lost their signatures, so secondaries should transfer the whole zone. The diff
	// becomes a start. Its field Like names the version that it restores.
	if z.signing.signedRoot != nil {
		w.Start = true
		w.Like = z.serial
	}
	return w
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
	soa, _ := record.ParseSOA(nameindex.SetIn(db.tree.Root, z.id, z.apexKey, record.TypeSOA).First())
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
func (db *diffBuilder) fillDiff(w *journal.Writer, z *zoneState, writes []undoEntry, skip []byte) {
	maxBytes := math.MaxInt
	if len(writes) > maxLinearSearch {
		// The same limit as in appendDiff, so that no partial diff is stored.
		maxBytes = int(db.journals.extendIfUnconfirmed(db.journals.bounds(z.apexKey)).Bytes)
	}

	for i := range writes {
		if len(w.Removed)+len(w.Added) > maxBytes {
			return
		}
		if u := &writes[i]; string(u.key) != string(skip) {
			val, has := db.tree.Get(u.key)
			w.AddRRset(u.key, u.old, val, u.had, has)
		}
	}
}

// addWrittenAttributes adds the attributes that the change has modified in a zone to w.
func (db *diffBuilder) addWrittenAttributes(w *journal.Writer, z *zoneState) {
	isAttribute := func(u undoEntry) bool {
		return len(u.key) > 0 && (u.key[0] == keyformat.Ownership || u.key[0] == keyformat.Annotation)
	}
	if db.level < record.AttributesLevel || !slices.ContainsFunc(db.undo.writes, isAttribute) {
		return
	}

	if id := db.attributes.idOf(z); id != 0 {
		for _, was := range db.attributes.writtenRRsets(z) {
			w.AddAttributes(was.name, was.t, was.StoredAttributes, journal.AttributesIn(db.tree.Root, id, was.name, was.t), db.ch.restoring)
		}
	}
}

// finishSigning finishes a signing change. Its writes belong to the serial of the previous changes.
func (db *diffBuilder) finishSigning(c *signedZoneChange) error {
	ch := db.ch
	for i := range ch.zones {
		if z := &ch.zones[i]; string(z.apexKey) != c.apexKey || z.isLoad() {
			return refuse(record.ReasonSigningOtherZone, z.apex)
		}
	}

	z := &ch.zones[0] // the zone of the precondition
	ch.collectTouched()
	writes := ch.touchedIn(z.id)
	if len(writes) == 0 {
		return nil
	}

	w := &db.diff
	*w = journal.Writer{From: z.serial, To: z.serial, Signed: true, Removed: w.Removed[:0], Added: w.Added[:0]}
	db.ch.stamp(w)
	db.fillDiff(w, z, writes, nil)
	db.journals.appendSigningDiff(z, w)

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
	w := &db.diff
	w.Reset()
	db.addWrittenAttributes(w, z)
	if len(w.Attributes) == 0 {
		return
	}

	w.From = z.serial
	w.To = z.serial
	z.effect.attributeDiff = true
	db.journals.appendAttributeDiff(z, w)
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
