package apply

import (
	"bytes"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// This file keeps the history of a zone together when a change replaces the whole zone.
//
// The *content* of a zone is the set of keys with one id: its RRsets, and its journal. An ordinary change
// edits that content, and its writes yield the diff. A load, a transfer of the whole zone or a return to
// a retained version switches the zone to content with another id, so no writes describe the difference.
// The journal then moves to the new id, and gets one of two entries:
//   - a diff, if comparing both contents is cheap and the serial has risen;
//   - otherwise a *start*, which no IXFR can cross.
//
// For example, a file with one changed address replaces a zone of 500 names at serial 7:
//  1. The load has filled content 12, while content 9 was served.
//  2. The journal moves from 9 to 12. The comparison finds two RRsets, the address and the SOA.
//  3. The journal gets the diff from serial 7 to 8, and content 9 is dropped, since the diff can restore it.
//
// With 50,000 names, the comparison gives up. The journal gets a start, secondaries transfer the whole
// zone, and content 9 is *retained*: it stays in the store, not served, so that an undo can return to it.
//
// From continuedJournalLevel on, the journal belongs to the current content, and ends at its serial. The
// content that was served is dropped only if the diff or a primary can restore it, or if it exceeds the
// limit of retained versions.

// maxCompared is the maximum number of RRsets that a load compares to generate a diff. Each takes
// about 0.2 microseconds, during which other changes wait. If there are more, the previous content
// is retained instead. Only tests change it: all nodes need the same value.
var maxCompared = 10_000

// continueJournal continues the journal of a zone in the content that this change has created. It
// adds a diff from the previous content, or a new start if there is no such diff.
func (db *diffBuilder) continueJournal(z *zoneState) {
	if db.level < continuedJournalLevel {
		db.appendStart(z)
		return
	}

	if z.previous.id != 0 {
		db.journals.move(z.previous.id, z.id)
	}

	signed := db.clusterSigns(z.apexKey)
	if signed && z.previous.wasCurrent && !z.signing.started {
		// Before the comparison, in which every signed RRset would differ otherwise.
		db.signatures.reuseSignatures(z)
	}

	// A diff must lead to a later serial, which a transfer or a repeated load does not guarantee.
	hasDiff := z.previous.id != 0 && record.SerialLess(z.previous.serial, z.serial) && db.compareContents(z)
	var previousAttributes journal.AttributeSource
	if db.level >= record.AttributesLevel && z.previous.id != 0 {
		previousAttributes = db.attributes.previousAttributes(z)
		hasDiff = hasDiff && db.compareAttributes(previousAttributes, z)
	}
	if !hasDiff {
		db.diff = journal.Writer{Removed: db.diff.Removed[:0], Added: db.diff.Added[:0], Start: true, Like: z.restoredSerial}
		if z.restoredSerial != 0 {
			db.diffSinceRollback(z)
		}
	}

	w := &db.diff
	w.From = z.previous.serial
	w.To = z.serial
	w.Signed = signed
	if db.level >= contentOriginLevel {
		w.AutoZone = z.origin == contentInvented
		w.Replaced = hasDiff
	}
	db.advancePastUsedSerial(z)
	db.journals.appendDiff(z, db.journals.linkDiff(db.ch.stamp(w), z.id, db.counters.NextDiff))

	if z.previous.wasCurrent {
		db.retainOrDropPrevious(z, previousAttributes, hasDiff)
	}
}

// retainOrDropPrevious retains the content that z has replaced, unless the journal or the primary
// can restore it. hasDiff reports whether db.diff leads from that content to z.
func (db *diffBuilder) retainOrDropPrevious(z *zoneState, attributes journal.AttributeSource, hasDiff bool) {
	diffSuffices := hasDiff && !db.needsPreviousVersion(z)
	if diffSuffices || z.writes.has(primaryRecords) {
		db.retained.dropContent(z.previous.id)
		return
	}

	if !db.retainPrevious(z, z.previous, attributes) {
		db.previousLost(hasDiff)
	}
}

// compareAttributes adds the difference between some attributes and those of z to db.diff. It
// returns false if the diff then exceeds the journal.
func (db *diffBuilder) compareAttributes(previous journal.AttributeSource, z *zoneState) bool {
	current := journal.AttributeSource{Root: db.tree.Freeze(), ID: db.attributes.idOf(z)}
	return previous.ID|current.ID == 0 ||
		db.diff.CompareAttributes(previous, current, db.roomIn(db.journals.bounds(z.apexKey)), db.ch.restoring)
}

// diffSinceRollback adds the effects of this change on restored content to db.diff. If they exceed
// the journal, the content counts as new.
func (db *diffBuilder) diffSinceRollback(z *zoneState) {
	w := &db.diff
	if db.level >= record.AttributesLevel && !db.compareAttributes(retainedAttributes(db.stateBefore(), z, z.id), z) {
		w.Attributes = nil
		w.Like = 0
		return
	}

	writes := db.ch.touchedIn(z.id)
	if len(writes) == 0 {
		return
	}

	// The diff leads from the restored version, so its old SOA has the serial of that version.
	soaKey := db.undo.save(keyformat.AppendSet(db.key[:0], keyformat.RRset, z.id, z.apexKey, record.TypeSOA))
	soa, _ := db.tree.Get(soaKey)
	before := bytes.Clone(soa)
	for i := range writes {
		if bytes.Equal(writes[i].key, soaKey) {
			before = bytes.Clone(writes[i].old)
		}
	}
	record.Set(before).SetSerial(z.restoredSerial)
	w.AddRRset(soaKey, before, soa, true, true)

	maxBytes := db.roomIn(db.journals.bounds(z.apexKey))
	for i := range writes {
		if u := &writes[i]; !bytes.Equal(u.key, soaKey) {
			val, has := db.tree.Get(u.key)
			w.AddRRset(u.key, u.old, val, u.had, has)
		}
		if w.Size() > maxBytes {
			w.Removed = w.Removed[:0]
			w.Added = w.Added[:0]
			w.Attributes = nil
			w.Like = 0
			return
		}
	}
}

// compareContents sets db.diff to the difference between the previous content and that of z. It
// returns false if the difference exceeds the journal or maxCompared.
func (db *diffBuilder) compareContents(z *zoneState) bool {
	db.diff = journal.Writer{Removed: db.diff.Removed[:0], Added: db.diff.Added[:0]}
	c := journal.Comparison{
		Root:       db.tree.Root,
		PreviousID: z.previous.id,
		CurrentID:  z.id,
		MaxBytes:   db.roomIn(db.journals.bounds(z.apexKey)),
		MaxRRsets:  maxCompared,
		Diff:       &db.diff,
	}
	return c.Run(z.apexKey)
}
