package apply

import (
	"bytes"
	"cmp"
	"encoding/binary"
	"math"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// Limits of the journal. A secondary with an older serial must transfer the whole zone.
const (
	// MaxZoneDiffs is the default number of diffs in the journal of a zone.
	MaxZoneDiffs = 1000
	// MaxZoneJournal is the default size of the journal of a zone in bytes. A larger single diff
	// empties the journal.
	MaxZoneJournal = 1 << 20
	// MaxSignedDiffs and MaxSignedJournal are the defaults for a zone that the cluster signs.
	MaxSignedDiffs   = 10_000
	MaxSignedJournal = 16 << 20
	// MaxJournal is the size of all journals in bytes. They are held in memory. The oldest diffs of
	// all zones are dropped first.
	MaxJournal = 64 << 20
)

func (b *batchState) journalHead(zone uint32) journal.Head {
	b.key = layout.AppendID(b.key[:0], layout.Journal, zone)
	val, _ := b.tree.Get(b.key)
	h, _ := journal.DecodeHead(val)
	return h
}

func (b *batchState) setJournalHead(zone uint32, h journal.Head) {
	b.key = layout.AppendID(b.key[:0], layout.Journal, zone)
	b.val = h.Append(b.val[:0])
	b.tree.Put(b.key, b.val)
}

// appendDiff appends a diff to the journal of a zone and applies the limits.
func (b *batchState) appendDiff(z *zoneState, d *journal.Writer) {
	b.appendDiffTo(z.id, b.journalBounds(z.apexKey), d)
}

// appendDiffTo appends a diff to the journal of a zone id. A diff that exceeds the limits replaces
// the journal with an empty one.
func (b *batchState) appendDiffTo(zone uint32, bounds record.JournalBounds, d *journal.Writer) {
	h := b.journalHead(zone)
	b.val = d.Append(b.val[:0])
	size := uint64(len(b.val))
	if h.Count >= bounds.Count || h.Bytes+size > uint64(bounds.Bytes) || bounds.Age > 0 {
		bounds = b.extendIfUnconfirmed(bounds)
	}
	if size > uint64(bounds.Bytes) {
		b.dropJournal(zone) // older diffs are useless without it
		b.setJournalHead(zone, journal.Head{})
		if b.level >= record.Level4 {
			b.counters.NextDiff++ // the missing sequence number tells Since that a diff was dropped
		}
		return
	}
	seq := b.counters.NextDiff
	b.counters.NextDiff++
	b.key = layout.AppendJournal(b.key[:0], zone, seq)
	b.tree.Put(b.key, b.val)
	b.key = layout.AppendSeq(b.key[:0], layout.Order, seq)
	b.tree.Put(b.key, binary.BigEndian.AppendUint32(b.val[:0], zone))
	h.Count++
	h.Bytes += size
	b.counters.JournalBytes += size
	b.trimToBounds(zone, &h, bounds)
	b.setJournalHead(zone, h)
	for b.counters.JournalBytes > MaxJournal {
		var c tree.Cursor
		if !c.Seek(b.tree.Root, []byte{layout.Order}) || !c.HasPrefix([]byte{layout.Order}) {
			return
		}
		oldest := binary.BigEndian.Uint32(c.Val())
		if b.isAttributeDiff(oldest, binary.BigEndian.Uint64(c.AppendKey(b.key[:0])[1:])) {
			b.dropOldestAttributeDiff(oldest, false)
			continue
		}
		h := b.journalHead(oldest)
		b.dropOldest(oldest, &h)
		b.setJournalHead(oldest, h)
	}
}

// journalBounds returns the limits of a zone's journal: its settings or the defaults.
func (b *batchState) journalBounds(apexKey []byte) record.JournalBounds {
	bounds, _ := record.DecodeJournalBounds(b.zoneSettingValue(apexKey, record.ZoneJournal))
	if b.clusterSigns(apexKey) {
		// The diffs are larger, some only refresh signatures, and up to half of them belong to
		// signing changes.
		bounds.Count, bounds.Bytes = 2*cmp.Or(bounds.Count, MaxSignedDiffs), cmp.Or(bounds.Bytes, MaxSignedJournal)
	} else {
		bounds.Count, bounds.Bytes = cmp.Or(bounds.Count, MaxZoneDiffs), cmp.Or(bounds.Bytes, MaxZoneJournal)
	}
	return bounds
}

// trimToBounds drops the oldest diffs of a zone until its limits are met. The age of a diff depends
// on the time of the current entry, so old diffs are only dropped when the zone changes.
func (b *batchState) trimToBounds(zone uint32, h *journal.Head, bounds record.JournalBounds) {
	for h.Count > bounds.Count || h.Bytes > uint64(bounds.Bytes) || bounds.Age > 0 && b.oldestAge(zone) > int64(bounds.Age)*1e9 {
		b.dropOldest(zone, h)
	}
}

// oldestAge returns the age of the oldest diff of a zone at the time of the current entry, in
// nanoseconds, or 0 if there is none.
func (b *batchState) oldestAge(zone uint32) int64 {
	b.key = layout.AppendJournal(b.key[:0], zone, 0)
	var c tree.Cursor
	if !c.Seek(b.tree.Root, b.key) || !c.HasPrefix(b.key[:layout.IDLen]) {
		return 0
	}
	return b.time - journal.Encoded(c.Val()).Time()
}

// trimJournal applies new limits to the journal of a zone.
func (b *batchState) trimJournal(z *zoneState) {
	h := b.journalHead(z.id)
	if h.Count == 0 {
		return
	}
	b.trimToBounds(z.id, &h, b.extendIfUnconfirmed(b.journalBounds(z.apexKey)))
	b.setJournalHead(z.id, h)
}

// dropOldest removes the oldest diff of a zone.
func (b *batchState) dropOldest(zone uint32, h *journal.Head) {
	b.key = layout.AppendJournal(b.key[:0], zone, 0)
	var c tree.Cursor
	if h.Count == 0 || !c.Seek(b.tree.Root, b.key) {
		*h = journal.Head{}
		return
	}
	size := uint64(len(c.Val()))
	b.key = c.AppendKey(b.key[:0])
	seq := binary.BigEndian.Uint64(b.key[layout.IDLen:])
	b.tree.Drop(b.key)
	b.tree.Drop(layout.AppendSeq(b.key[:0], layout.Order, seq))
	h.Count--
	h.Bytes -= size
	b.counters.JournalBytes -= size
	b.dropAttributeDiffsBefore(zone, seq)
}

// dropJournal removes all diffs of a zone.
func (b *batchState) dropJournal(zone uint32) {
	for h := b.journalHead(zone); h.Count > 0; {
		b.dropOldest(zone, &h)
	}
	b.dropAttributeDiffsBefore(zone, math.MaxUint64)
}

// moveJournal moves the journals of one content to another without journals.
func (b *batchState) moveJournal(from, to uint32) {
	if h := b.journalHead(from); h.Count > 0 {
		b.moveDiffs(layout.Journal, from, to)
		b.setJournalHead(to, h)
	}
	if b.level < record.Level7 {
		return
	}
	if h := b.attributeHead(from); h != (journal.AttributeHead{}) {
		b.moveDiffs(layout.AttributeJournal, from, to)
		b.setAttributeHead(to, h)
	}
}

// moveDiffs moves the diffs in one key space to another content, and removes their head.
func (b *batchState) moveDiffs(space byte, from, to uint32) {
	prefix := layout.AppendID(nil, space, from)
	type entry struct{ key, val []byte }
	var entries []entry
	var c tree.Cursor
	for ok := c.Seek(b.tree.Root, layout.AppendDiff(nil, space, from, 0)); ok && c.HasPrefix(prefix); ok = c.Next() {
		entries = append(entries, entry{c.AppendKey(nil), bytes.Clone(c.Val())})
	}
	b.deleteSpace(space, from)
	id := layout.AppendID(nil, space, to)
	for _, e := range entries {
		copy(e.key, id)
		b.tree.Put(e.key, e.val)
		order := append([]byte{layout.Order}, e.key[layout.IDLen:]...)
		b.tree.Put(order, id[1:])
	}
}

// unconfirmedJournal contains these higher limits.
var unconfirmedJournal = record.JournalBounds{Count: record.MaxJournalCount, Bytes: record.MaxJournalBytes}

// hasUnconfirmed reports whether any change is waiting for confirmation.
func (b *batchState) hasUnconfirmed() bool {
	if b.level < record.Level5 {
		return false
	}
	var c tree.Cursor
	var first, end [codec.SettingKeyLen]byte
	return c.Seek(b.tree.Root, codec.AppendSettingKey(first[:0], record.SettingTrials)) &&
		bytes.Compare(c.AppendKey(nil), codec.AppendSettingKey(end[:0], record.SettingTrials+record.MaxTrials)) < 0
}

// extendIfUnconfirmed returns the current limits of a journal.
func (b *batchState) extendIfUnconfirmed(bounds record.JournalBounds) record.JournalBounds {
	if b.ch.unconfirmed || b.hasUnconfirmed() {
		return unconfirmedJournal
	}
	return bounds
}
