package apply

import (
	"cmp"
	"encoding/binary"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// A small change can remove much. From record.RetainReplacedLevel on, the version before any change
// is retained if its diff does not suffice to reverse it.

const (
	// maxUndoneDiff is the size in bytes up to which the undo of a diff fits into one change.
	maxUndoneDiff = record.MaxValidatedChange / 3
	// maxCopyRatio limits the size of a copied zone to a multiple of the modified RRsets, unless the
	// diff exceeds maxUndoneDiff. With a tiny journal, every change would otherwise copy a large zone.
	maxCopyRatio = 1000
	// copiedRun is the number of keys that are copied at once.
	copiedRun = 4096
)

// roomIn returns the largest journal.Writer.Size with which a diff of the current change fits into a
// journal. Earlier levels ignore its header.
func (db *diffBuilder) roomIn(bounds journalLimits) int {
	if db.level < record.RetainReplacedLevel {
		return int(bounds.Bytes)
	}

	// Measure an empty diff with the attribution of this change and all optional fields.
	db.val = db.ch.stamp(&journal.Writer{Like: 1, Part: math.MaxUint32}).Append(db.val[:0])
	return int(bounds.Bytes) - len(db.val) - binary.MaxVarintLen32
}

// needsPreviousVersion reports whether db.diff is too large to reverse the change of z. It ignores the
// higher limits for unconfirmed changes, which end with the confirmation.
func (db *diffBuilder) needsPreviousVersion(z *zoneState) bool {
	return db.level >= record.RetainReplacedLevel && db.diff.Size() > min(maxUndoneDiff, db.roomIn(db.journals.bounds(z.apexKey)))
}

// retainModified retains the version of a zone before some writes. If db.diff exceeds the journal, it
// becomes a start, so that the earlier diffs stay.
func (db *diffBuilder) retainModified(z *zoneState, writes []undoEntry) {
	w := &db.diff
	atPrimary := z.writes.has(primaryRecords) // the primary has the previous content
	isRetained := !atPrimary && db.retainBefore(z, writes, db.maxCopyBytes(writes))

	// A diff that needs the higher limits displaces the history when they end. It is stored only if
	// an automatic undo may depend on it.
	bounds := db.journals.bounds(z.apexKey)
	fitsLater := w.Size() <= db.roomIn(bounds)
	if !isRetained || db.retained.bounds().Age <= uint32(record.MaxConfirmTime.Seconds()) {
		bounds = db.journals.extendIfUnconfirmed(bounds)
	}
	hasDiff := w.Size() <= db.roomIn(bounds)

	if hasDiff && !fitsLater && !atPrimary {
		db.ch.displaces = true
	}

	if !hasDiff {
		w.Removed = w.Removed[:0]
		w.Added = w.Added[:0]
		w.Attributes = nil
		w.Start = true
		w.Like = 0
	}

	if !isRetained && !atPrimary {
		db.previousLost(hasDiff)
	}
}

// maxCopyBytes returns the size up to which a zone is copied to retain its version before some writes.
func (db *diffBuilder) maxCopyBytes(writes []undoEntry) uint64 {
	capacity := db.retained.capacity()
	if db.diff.Size() > maxUndoneDiff {
		return capacity
	}

	modifiedBytes := 0
	for _, u := range writes {
		modifiedBytes += len(u.key) + len(u.old)
	}
	return min(capacity, maxCopyRatio*uint64(max(modifiedBytes, db.diff.Size())))
}

// retainBefore retains a copy of z without some writes, and reports whether it fits.
func (db *diffBuilder) retainBefore(z *zoneState, writes []undoEntry, maxBytes uint64) bool {
	state := btree.Fork(db.stateBefore(), db.tree.Entries)
	for _, u := range writes { // the serial and the digest have bypassed the undo log
		if u.had {
			state.Put(u.key, u.old)
		} else {
			state.Delete(u.key)
		}
	}

	before := attributesOf(state.Freeze(), z.apexKey)
	before.ID = cmp.Or(before.ID, db.attributes.idOf(z)) // the change may have undeleted the zone

	id, ok := db.copyContent(before.Root, z.id, maxBytes)
	return ok && db.retainPrevious(z, previousContent{id: id, serial: z.serial}, before)
}

// copyContent stores the RRsets that some content has in root under a new id, unless they exceed maxBytes.
func (db *diffBuilder) copyContent(root *btree.Node, from uint32, maxBytes uint64) (id uint32, ok bool) {
	if _, _, fits := db.retained.measureContent(root, from, maxBytes); !fits {
		return 0, false
	}

	id, err := db.newContentID()
	if err != nil {
		return 0, false
	}

	for _, space := range keyformat.OfContent {
		if !keyformat.HoldsSet(space) && space != keyformat.InView {
			continue
		}

		prefix := keyformat.AppendID(nil, space, id)
		var run []btree.Item
		for key, val := range (scan.Reader{Root: root}).Prefix(keyformat.AppendID(nil, space, from)) {
			if space == keyformat.InView { // the index of names tracks these keys, even of retained versions
				db.tree.Put(slices.Concat(prefix, key[keyformat.IDLen:]), val)
				continue
			}
			if len(run) == copiedRun {
				db.tree.PutRun(run)
				run = run[:0]
			}
			run = append(run, btree.Item{Prefix: prefix, Suffix: slices.Clone(key[keyformat.IDLen:]), Val: val})
		}

		if len(run) > 0 {
			db.tree.PutRun(run)
		}
	}
	return id, true
}

// retainPrevious retains the previous content of z with its attributes, and reports whether it fits.
func (db *diffBuilder) retainPrevious(z *zoneState, previous previousContent, attributes journal.AttributeSource) bool {
	r := codec.Retained{ID: previous.id, Serial: previous.serial, Signed: db.signed.hasClusterSignatures(z.apexKey), Apex: z.apex}
	if db.level >= record.AttributesLevel {
		r.Settings = db.attributes.copyAttributes(attributes)
	}
	return db.retained.retain(z.apexKey, r)
}

// previousLost records that the version before the change was not retained. hasDiff reports whether
// the journal has db.diff, with which an undo may still succeed.
func (db *diffBuilder) previousLost(hasDiff bool) {
	switch {
	case db.level < record.RetainReplacedLevel:
		db.retained.reportLoss()
	case !hasDiff || len(db.diff.Removed) > record.MaxValidatedChange:
		db.ch.contentLost = true
		db.ch.irreversible = true
	}
}

// warnIfIrreversible adds the warning about a lost version to any other one.
func (ch *changeState) warnIfIrreversible() {
	if !ch.irreversible && !ch.displaces {
		return
	}

	lost := record.NewReason(record.ReasonWarnIrreversible)
	if ch.displaces {
		lost = record.NewReason(record.ReasonWarnDisplacesHistory)
	}

	if ch.hasWarning(record.ReasonWarnSerial) {
		lost = record.NewReason(record.ReasonWarnings, lost, ch.warning)
	}
	ch.warning = lost
}

// appendSigningDiff appends the diff of a signing change. It never displaces the diffs that it signs.
func (js *journalStore) appendSigningDiff(z *zoneState, w *journal.Writer) {
	bounds := js.bounds(z.apexKey)
	if js.level >= record.RetainReplacedLevel {
		js.val = w.Append(js.val[:0])
		size := len(js.val)

		js.key = keyformat.AppendJournal(js.key[:0], z.id, math.MaxUint64)
		var c btree.Cursor
		c.Seek(js.tree.Root, js.key)
		for c.Prev() && c.HasPrefix(js.key[:keyformat.IDLen]) && c.KeyLen() > keyformat.IDLen {
			earlier := journal.Encoded(c.Val())
			if earlier.Index() != js.index {
				break
			}
			if earlier.IsStart() {
				return // no IXFR leads through this entry
			}
			size += len(earlier)
			bounds.Bytes = max(bounds.Bytes, uint32(size))
		}
	}

	js.appendDiffTo(z.id, bounds, w)
}
