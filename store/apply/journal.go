package apply

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// Incremental transfers (IXFR), the history and undo all need the recent changes of a zone. All of
// them are held in memory, so they need limits. This file stores and drops them:
//
//   - A *diff* has the records that one change has removed from a zone and added to it. Its
//     *sequence number* comes from one counter for all zones.
//   - The *journal* of a zone is its diffs in that order. Its *head* has their number and size.
//   - The *attribute journal* has the diffs that change no serial, only attributes such as owners
//     and comments (attribute_journal.go).
//   - The *archive* keeps dropped diffs of users, but only to list them (journal_archive.go).
//
// A limit that a zone has set is strict. A default limit drops old diffs only once the journal has
// outgrown its share of [sharedJournalRoom]. For example, if all other journals have 12 MiB, a zone
// without the setting may keep (32 - 12) / 2 = 10 MiB instead of 1 MiB ([JournalShare]). While any
// change is unconfirmed, [unconfirmedJournal] replaces the limits of all zones. [MaxJournal] always
// applies.
//
// A journal has no gaps, and ends at the current serial, since an IXFR needs every diff. So diffs
// are dropped oldest first, and a diff that is too large to be stored empties its journal.

// Limits of the journal. A secondary with an older serial must transfer the whole zone.
const (
	// MaxZoneDiffs is the default number of diffs in the journal of a zone.
	MaxZoneDiffs = 1000
	// MaxZoneJournal is the default size of the journal of a zone in bytes. A larger single diff
	// is not stored.
	MaxZoneJournal = 1 << 20
	// MaxSignedDiffs and MaxSignedJournal are the defaults for a zone that the cluster signs.
	MaxSignedDiffs   = 10_000
	MaxSignedJournal = 16 << 20
	// MaxJournal is the size of all journals in bytes. They are held in memory. The oldest diffs of
	// all zones are dropped first.
	MaxJournal = 64 << 20
	// sharedJournalRoom is the size in bytes up to which the defaults drop nothing. It limits the sum of
	// the zone's own journal and all journals, so n busy zones get 1/(n+1) of it each.
	sharedJournalRoom = MaxJournal / 2
)

// journalLimits are the limits of a journal. isCountSet and isSizeSet distinguish those that the
// zone has set from the defaults. Only diffs that a default limit drops may be archived.
type journalLimits struct {
	record.JournalBounds
	isCountSet bool
	isSizeSet  bool
}

// JournalShare returns the size in bytes up to which the defaults drop nothing from a journal, given
// the size of all other journals. It applies from record.JournalArchiveLevel on.
func JournalShare(others uint64) uint64 {
	return (sharedJournalRoom - min(others, sharedJournalRoom)) / 2
}

// journalStore stores the diffs of all zones within their limits. Each diff also has a key in
// [keyformat.Order], which lists the diffs of all zones by age. Each head holds the size of its
// journal, and counters.JournalBytes the total. Only a savepoint can revert its writes.
type journalStore struct {
	*transaction
	ch *changeState
}

// head returns the number and total size of the diffs of a zone. In this file, a zone of type uint32
// is its content ID.
func (js *journalStore) head(zone uint32) journal.Head {
	js.key = keyformat.AppendID(js.key[:0], keyformat.Journal, zone)
	val, _ := js.tree.Get(js.key)
	h, _ := journal.DecodeHead(val)
	return h
}

func (js *journalStore) setHead(zone uint32, h journal.Head) {
	js.key = keyformat.AppendID(js.key[:0], keyformat.Journal, zone)
	js.val = h.Append(js.val[:0])
	js.tree.Put(js.key, js.val)
}

// appendDiff appends a diff to the journal of a zone and applies the limits.
func (js *journalStore) appendDiff(z *zoneState, w *journal.Writer) {
	js.appendDiffTo(z.id, js.bounds(z.apexKey), w)
}

// appendDiffTo is like [journalStore.appendDiff] for a content ID and its limits. A diff that alone
// exceeds the size limit is not stored, and empties the journal.
func (js *journalStore) appendDiffTo(zone uint32, bounds journalLimits, w *journal.Writer) {
	h := js.head(zone)
	js.val = w.Append(js.val[:0])
	size := uint64(len(js.val))

	// Looking for unconfirmed changes costs a search, which is needed only if a diff may be
	// dropped.
	if h.Count >= bounds.Count || h.Bytes+size > uint64(bounds.Bytes) || bounds.Age > 0 {
		bounds = js.extendIfUnconfirmed(bounds)
	}

	if size > uint64(bounds.Bytes) {
		js.drop(zone, bounds.isSizeSet) // older diffs are useless without it
		js.setHead(zone, journal.Head{})
		if js.level >= continuedJournalLevel {
			js.counters.NextDiff++ // the missing sequence number tells View.Since that a diff was dropped
		}
		return
	}

	seq := js.counters.NextDiff
	js.counters.NextDiff++
	js.key = keyformat.AppendJournal(js.key[:0], zone, seq)
	js.tree.Put(js.key, js.val)
	js.key = keyformat.AppendSeq(js.key[:0], keyformat.Order, seq)
	js.tree.Put(js.key, binary.BigEndian.AppendUint32(js.val[:0], zone))

	h.Count++
	h.Bytes += size
	js.counters.JournalBytes += size
	js.trimToBounds(zone, &h, bounds)
	js.setHead(zone, h)

	js.trimAllJournals()
}

// trimAllJournals drops the oldest diffs of all zones until they meet MaxJournal. This limit also
// holds while changes are unconfirmed.
func (js *journalStore) trimAllJournals() {
	for js.counters.JournalBytes > MaxJournal {
		var c btree.Cursor
		if !c.Seek(js.tree.Root, []byte{keyformat.Order}) || !c.HasPrefix([]byte{keyformat.Order}) {
			return
		}

		zone := binary.BigEndian.Uint32(c.Val())
		seq := binary.BigEndian.Uint64(c.AppendKey(js.key[:0])[1:])
		if js.isAttributeDiff(zone, seq) {
			js.dropOldestAttributeDiff(zone, false)
			continue
		}

		h := js.head(zone)
		js.dropOldest(zone, &h)
		js.setHead(zone, h)
	}
}

// bounds returns the limits of a zone's journal: its settings or the defaults.
func (js *journalStore) bounds(apexKey []byte) journalLimits {
	set, _ := record.DecodeJournalBounds(js.zoneSettingValue(apexKey, record.ZoneJournal))
	bounds := journalLimits{JournalBounds: set, isCountSet: set.Count > 0, isSizeSet: set.Bytes > 0}
	if js.clusterSigns(apexKey) {
		// The diffs are larger, some only refresh signatures, and up to half of them belong to
		// signing changes.
		bounds.Count = 2 * cmp.Or(bounds.Count, MaxSignedDiffs)
		bounds.Bytes = cmp.Or(bounds.Bytes, MaxSignedJournal)
	} else {
		bounds.Count = cmp.Or(bounds.Count, MaxZoneDiffs)
		bounds.Bytes = cmp.Or(bounds.Bytes, MaxZoneJournal)
	}
	return bounds
}

// trimToBounds drops the oldest diffs of a zone until its limits are met. The age of a diff depends
// on the time of the current entry, so old diffs are only dropped when the zone changes.
func (js *journalStore) trimToBounds(zone uint32, h *journal.Head, bounds journalLimits) {
	for js.isOldestTooOld(keyformat.Archive, zone, bounds) {
		js.dropOldestArchived(zone)
	}

	for {
		hasTooMany := h.Count > bounds.Count
		isTooLarge := h.Bytes > uint64(bounds.Bytes)
		exceedsSetSize := (hasTooMany && bounds.isCountSet) || (isTooLarge && bounds.isSizeSet)

		switch {
		case exceedsSetSize || js.isOldestTooOld(keyformat.Journal, zone, bounds):
			js.dropArchive(zone) // the archive has even older diffs
		case (hasTooMany || isTooLarge) && !js.hasRoom(h):
			js.archive(zone, js.oldestDiff(keyformat.Journal, zone))
		default:
			return
		}
		js.dropOldest(zone, h)
	}
}

// hasRoom reports whether a journal is within its share of [sharedJournalRoom], and may therefore
// exceed the default limits.
func (js *journalStore) hasRoom(h *journal.Head) bool {
	return js.level >= record.JournalArchiveLevel && h.Bytes <= JournalShare(js.counters.JournalBytes-h.Bytes)
}

// isOldestTooOld reports whether the oldest diff of a zone in a key space exceeds the limit on its
// age, at the time of the current entry.
func (js *journalStore) isOldestTooOld(space byte, zone uint32, bounds journalLimits) bool {
	if bounds.Age == 0 {
		return false
	}
	oldest := js.oldestDiff(space, zone)
	return oldest.val != nil && js.time-oldest.val.Time() > int64(bounds.Age)*1e9
}

// storedDiff is a diff with its sequence number. val is valid until the next write.
type storedDiff struct {
	seq uint64
	val journal.Encoded
}

// oldestDiff returns the oldest diff of a zone in a key space. Its val is nil if there is none.
func (js *journalStore) oldestDiff(space byte, zone uint32) storedDiff {
	js.key = keyformat.AppendDiff(js.key[:0], space, zone, 0)
	var c btree.Cursor
	if !c.Seek(js.tree.Root, js.key) || !c.HasPrefix(js.key[:keyformat.IDLen]) {
		return storedDiff{}
	}

	js.key = c.AppendKey(js.key[:0])
	return storedDiff{seq: binary.BigEndian.Uint64(js.key[keyformat.IDLen:]), val: c.Val()}
}

// trim applies new limits to the journal of a zone.
func (js *journalStore) trim(z *zoneState) {
	h := js.head(z.id)
	if h.Count == 0 {
		return
	}
	js.trimToBounds(z.id, &h, js.extendIfUnconfirmed(js.bounds(z.apexKey)))
	js.setHead(z.id, h)
}

// dropOldest removes the oldest diff of a zone.
func (js *journalStore) dropOldest(zone uint32, h *journal.Head) {
	oldest := js.oldestDiff(keyformat.Journal, zone)
	if h.Count == 0 || oldest.val == nil {
		*h = journal.Head{}
		return
	}

	size := uint64(len(oldest.val))
	js.tree.Drop(keyformat.AppendJournal(js.key[:0], zone, oldest.seq))
	js.tree.Drop(keyformat.AppendSeq(js.key[:0], keyformat.Order, oldest.seq))

	h.Count--
	h.Bytes -= size
	js.counters.JournalBytes -= size
	js.dropAttributeDiffsBefore(zone, oldest.seq)
}

// drop removes all diffs from the journals of a zone. If withArchive is set, it also removes the
// archive. Otherwise the diffs may be archived.
func (js *journalStore) drop(zone uint32, withArchive bool) {
	if withArchive {
		js.dropArchive(zone)
	}

	for h := js.head(zone); h.Count > 0; {
		if !withArchive {
			js.archive(zone, js.oldestDiff(keyformat.Journal, zone))
		}
		js.dropOldest(zone, &h)
	}
	js.dropAttributeDiffsBefore(zone, math.MaxUint64)
}

// move moves the journal, the archive and the attribute journal of one content to another content,
// which must have none.
func (js *journalStore) move(from, to uint32) {
	if h := js.head(from); h.Count > 0 {
		js.moveDiffs(keyformat.Journal, from, to)
		js.setHead(to, h)
	}
	if size := js.archiveSize(from); size > 0 {
		js.moveDiffs(keyformat.Archive, from, to)
		js.setArchiveSize(to, size)
	}

	if js.level < record.AttributesLevel {
		return
	}
	if h := js.attributeHead(from); h != (journal.AttributeHead{}) {
		js.moveDiffs(keyformat.AttributeJournal, from, to)
		js.setAttributeHead(to, h)
	}
}

// moveDiffs moves the diffs in one key space to another content, and removes their head.
func (js *journalStore) moveDiffs(space byte, from, to uint32) {
	prefix := keyformat.AppendID(nil, space, from)
	type entry struct{ key, val []byte }
	var entries []entry
	var c btree.Cursor
	for ok := c.Seek(js.tree.Root, keyformat.AppendDiff(nil, space, from, 0)); ok && c.HasPrefix(prefix); ok = c.Next() {
		entries = append(entries, entry{c.AppendKey(nil), bytes.Clone(c.Val())})
	}

	// Store each diff under the new content ID, and make its key in keyformat.Order refer to that ID.
	js.deleteSpace(space, from)
	id := keyformat.AppendID(nil, space, to)
	for _, e := range entries {
		copy(e.key, id)
		js.tree.Put(e.key, e.val)
		if space != keyformat.Archive {
			order := append([]byte{keyformat.Order}, e.key[keyformat.IDLen:]...)
			js.tree.Put(order, id[1:])
		}
	}
}

// unconfirmedJournal has the limits of all journals while any change is unconfirmed. They are the
// highest possible ones, since the automatic undo reads the change from the journal.
var unconfirmedJournal = journalLimits{JournalBounds: record.JournalBounds{Count: record.MaxJournalCount, Bytes: record.MaxJournalBytes}}

// hasUnconfirmed reports whether any change is waiting for confirmation.
func (js *journalStore) hasUnconfirmed() bool {
	if js.level < record.ConfirmLevel {
		return false
	}
	var c btree.Cursor
	var first, end [codec.SettingKeyLen]byte
	return c.Seek(js.tree.Root, codec.AppendSettingKey(first[:0], record.SettingUnconfirmed)) &&
		bytes.Compare(c.AppendKey(nil), codec.AppendSettingKey(end[:0], record.SettingUnconfirmed+record.MaxUnconfirmed)) < 0
}

// extendIfUnconfirmed returns [unconfirmedJournal] while any change is unconfirmed, and otherwise
// bounds.
func (js *journalStore) extendIfUnconfirmed(bounds journalLimits) journalLimits {
	if js.ch.unconfirmed || js.hasUnconfirmed() {
		return unconfirmedJournal
	}
	return bounds
}

// changeNumber returns the number under which the history lists the change that was just applied,
// given the sequence number of its first diff. It returns 0 if no single undo can reverse the
// change: it has no diff, one of its diffs was dropped, it has several diffs of independent ops, or
// its diffs lack some of its effects.
func (js *journalStore) changeNumber(first uint64) uint64 {
	end := js.counters.NextDiff
	if js.level < record.ChangeNumberLevel || end == first {
		return 0
	}

	if js.ch.independent && end > first+1 {
		return 0
	}
	if js.level >= reversibleNumberLevel && (js.ch.irreversible || js.ch.exceedsUndo()) {
		return 0
	}

	for seq := first; seq < end; seq++ {
		js.key = keyformat.AppendSeq(js.key[:0], keyformat.Order, seq)
		if _, ok := js.tree.Get(js.key); !ok {
			return 0
		}
	}
	return first + 1 // the numbers of changes start at 1
}

// exceedsUndo reports whether the change has effects that an undo leaves alone: on generated addresses,
// or on the settings of a zone that it has neither created nor deleted.
func (ch *changeState) exceedsUndo() bool {
	if ch.unconfirmed { // its undo restores settings
		return false
	}
	for i := range ch.ops {
		op := &ch.ops[i]
		if op.Kind != record.OpZoneSetting {
			continue
		}

		zone := op.Name.AppendKey([]byte{keyformat.Zone})
		setting := codec.AppendZoneSettingKey(nil, op.Name.Key(), op.Type)
		_, exists := ch.tree.Get(zone)
		value, _ := ch.tree.Get(setting)
		if exists && len(ch.valueBefore(zone)) > 0 && !bytes.Equal(ch.valueBefore(setting), value) {
			return true
		}
	}
	return ch.maintenance
}
