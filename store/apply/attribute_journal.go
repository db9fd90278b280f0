package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// A change that alters only attributes has no serial. Its diff is in a second journal of the zone
// with limits of its own, so that it never displaces a diff that an IXFR needs. Both journals share
// the sequence numbers, and the second never reaches back further than the first.

// maxAttributeJournal is the size in bytes of the attribute journals of all zones.
const maxAttributeJournal = MaxJournal / 4

// appendAttributeDiff stores the effect of a change on a zone that keeps its serial.
func (b *batchState) appendAttributeDiff(z *zoneState) {
	d := &b.diff
	d.Reset()
	b.addWrittenAttributes(d, z)
	if len(d.Attributes) == 0 {
		return
	}
	d.From, d.To, z.effect.attributeDiff = z.serial, z.serial, true
	seq := b.counters.NextDiff
	b.counters.NextDiff++
	val := b.numberPart(b.stamp(d), z.id, seq).Append(nil)
	b.tree.Put(layout.AppendDiff(nil, layout.AttributeJournal, z.id, seq), val)
	b.tree.Put(layout.AppendSeq(nil, layout.Order, seq), binary.BigEndian.AppendUint32(nil, z.id))
	if b.counters.AttributeBytes == 0 {
		b.counters.FirstAttributeDiff = seq
	}
	b.counters.AttributeBytes += uint64(len(val))
	h := b.attributeHead(z.id)
	h.Count++
	h.Bytes += uint64(len(val))
	b.setAttributeHead(z.id, h)
	bounds := b.extendIfUnconfirmed(b.journalBounds(z.apexKey))
	for h.Count > bounds.Count || h.Bytes > uint64(bounds.Bytes) {
		h = b.dropOldestAttributeDiff(z.id, true)
	}
	for b.counters.AttributeBytes > maxAttributeJournal {
		zone, ok := b.zoneOfOldestAttributeDiff()
		if !ok {
			return
		}
		b.dropOldestAttributeDiff(zone, true)
	}
}

func (b *batchState) attributeHead(zone uint32) journal.AttributeHead {
	val, _ := b.tree.Get(layout.AppendID(nil, layout.AttributeJournal, zone))
	h, _ := journal.DecodeAttributeHead(val)
	return h
}

func (b *batchState) setAttributeHead(zone uint32, h journal.AttributeHead) {
	key := layout.AppendID(nil, layout.AttributeJournal, zone)
	if h == (journal.AttributeHead{}) {
		b.tree.Delete(key)
	} else {
		b.tree.Put(key, h.Append(nil))
	}
}

// oldestAttributeDiff returns the sequence number and the size of the oldest attribute diff of a zone.
func (b *batchState) oldestAttributeDiff(zone uint32) (seq, size uint64, ok bool) {
	first := layout.AppendDiff(nil, layout.AttributeJournal, zone, 0)
	var c tree.Cursor
	if !c.Seek(b.tree.Root, first) || !c.HasPrefix(first[:layout.IDLen]) {
		return 0, 0, false
	}
	return binary.BigEndian.Uint64(c.AppendKey(nil)[layout.IDLen:]), uint64(len(c.Val())), true
}

// dropOldestAttributeDiff removes the oldest attribute diff of a zone, and returns the new head.
// leavesGap is set if older diffs of the zone may remain.
func (b *batchState) dropOldestAttributeDiff(zone uint32, leavesGap bool) journal.AttributeHead {
	h := b.attributeHead(zone)
	seq, size, ok := b.oldestAttributeDiff(zone)
	if !ok {
		return journal.AttributeHead{}
	}
	b.tree.Drop(layout.AppendDiff(nil, layout.AttributeJournal, zone, seq))
	b.tree.Drop(layout.AppendSeq(nil, layout.Order, seq))
	b.counters.AttributeBytes -= size
	h.Count--
	h.Bytes -= size
	if leavesGap {
		h.CompleteFrom = seq + 1
	}
	b.setAttributeHead(zone, h)
	return h
}

// dropAttributeDiffsBefore removes the attribute diffs of a zone that precede a sequence number.
func (b *batchState) dropAttributeDiffsBefore(zone uint32, end uint64) {
	for b.counters.AttributeBytes > 0 {
		if seq, _, ok := b.oldestAttributeDiff(zone); !ok || seq >= end {
			return
		}
		b.dropOldestAttributeDiff(zone, false)
	}
}

// zoneOfOldestAttributeDiff returns the zone with the oldest attribute diff. Each diff of any zone
// is passed at most once by all calls.
func (b *batchState) zoneOfOldestAttributeDiff() (zone uint32, ok bool) {
	var c tree.Cursor
	start := layout.AppendSeq(nil, layout.Order, b.counters.FirstAttributeDiff)
	for ok := c.Seek(b.tree.Root, start); ok && c.HasPrefix(start[:1]); ok = c.Next() {
		zone, seq := binary.BigEndian.Uint32(c.Val()), binary.BigEndian.Uint64(c.AppendKey(nil)[1:])
		if b.isAttributeDiff(zone, seq) {
			b.counters.FirstAttributeDiff = seq
			return zone, true
		}
	}
	return 0, false
}

func (b *batchState) isAttributeDiff(zone uint32, seq uint64) bool {
	if b.counters.AttributeBytes == 0 {
		return false
	}
	_, is := b.tree.Get(layout.AppendDiff(nil, layout.AttributeJournal, zone, seq))
	return is
}

// numberPart links d, which gets the sequence number seq, to the previous diffs of the same change.
// An undo finds all of them by these links, or notices that one was dropped.
func (b *batchState) numberPart(d *journal.Writer, zone uint32, seq uint64) *journal.Writer {
	if b.level < record.Level7 || b.independent {
		return d
	}
	ch := &b.ch
	d.Part = ch.diffs
	if d.Part > 0 {
		for _, space := range [...]byte{layout.Journal, layout.AttributeJournal} {
			key := layout.AppendDiff(nil, space, ch.lastDiffZone, seq-1)
			if val, ok := b.tree.Get(key); ok {
				b.tree.Put(key, journal.Encoded(bytes.Clone(val)).MarkContinued())
			}
		}
	}
	ch.diffs++
	ch.lastDiffZone = zone
	return d
}
