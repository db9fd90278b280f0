package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
)

// A change that alters only attributes has no serial. Its diff is in a second journal of the zone
// with limits of its own, so that it never displaces a diff that an IXFR needs. Both journals share
// the sequence numbers, and the second never reaches back further than the first.

// maxAttributeJournal is the size in bytes of the attribute journals of all zones.
const maxAttributeJournal = MaxJournal / 4

// appendAttributeDiff appends a diff to the attribute journal of a zone and applies the limits.
func (js *journalStore) appendAttributeDiff(z *zoneState, w *journal.Writer) {
	seq := js.counters.NextDiff
	js.counters.NextDiff++

	val := js.linkDiff(js.ch.stamp(w), z.id, seq).Append(nil)
	js.tree.Put(keyformat.AppendDiff(nil, keyformat.AttributeJournal, z.id, seq), val)
	js.tree.Put(keyformat.AppendSeq(nil, keyformat.Order, seq), binary.BigEndian.AppendUint32(nil, z.id))

	if js.counters.AttributeBytes == 0 {
		js.counters.FirstAttributeDiff = seq
	}
	js.counters.AttributeBytes += uint64(len(val))

	h := js.attributeHead(z.id)
	h.Count++
	h.Bytes += uint64(len(val))
	js.setAttributeHead(z.id, h)

	bounds := js.extendIfUnconfirmed(js.bounds(z.apexKey))
	for h.Count > bounds.Count || h.Bytes > uint64(bounds.Bytes) {
		h = js.dropOldestAttributeDiff(z.id, true)
	}

	for js.counters.AttributeBytes > maxAttributeJournal {
		zone, ok := js.zoneOfOldestAttributeDiff()
		if !ok {
			return
		}
		js.dropOldestAttributeDiff(zone, true)
	}
}

// attributeHead returns the number and total size of the attribute diffs of a zone.
func (js *journalStore) attributeHead(zone uint32) journal.AttributeHead {
	val, _ := js.tree.Get(keyformat.AppendID(nil, keyformat.AttributeJournal, zone))
	h, _ := journal.DecodeAttributeHead(val)
	return h
}

func (js *journalStore) setAttributeHead(zone uint32, h journal.AttributeHead) {
	key := keyformat.AppendID(nil, keyformat.AttributeJournal, zone)
	if h == (journal.AttributeHead{}) {
		js.tree.Delete(key)
	} else {
		js.tree.Put(key, h.Append(nil))
	}
}

// dropOldestAttributeDiff removes the oldest attribute diff of a zone, and returns the new head.
// leavesGap means that the zone's main journal may still have older diffs. The head then records
// from which sequence number on the history is complete.
func (js *journalStore) dropOldestAttributeDiff(zone uint32, leavesGap bool) journal.AttributeHead {
	h := js.attributeHead(zone)
	oldest := js.oldestDiff(keyformat.AttributeJournal, zone)
	if oldest.val == nil {
		return journal.AttributeHead{}
	}

	size := uint64(len(oldest.val))
	js.tree.Drop(keyformat.AppendDiff(nil, keyformat.AttributeJournal, zone, oldest.seq))
	js.tree.Drop(keyformat.AppendSeq(nil, keyformat.Order, oldest.seq))
	js.counters.AttributeBytes -= size

	h.Count--
	h.Bytes -= size
	if leavesGap {
		h.CompleteFrom = oldest.seq + 1
	}

	js.setAttributeHead(zone, h)
	return h
}

// dropAttributeDiffsBefore removes the attribute diffs of a zone that precede a sequence number.
func (js *journalStore) dropAttributeDiffsBefore(zone uint32, end uint64) {
	for js.counters.AttributeBytes > 0 {
		if oldest := js.oldestDiff(keyformat.AttributeJournal, zone); oldest.val == nil || oldest.seq >= end {
			return
		}
		js.dropOldestAttributeDiff(zone, false)
	}
}

// zoneOfOldestAttributeDiff returns the zone with the oldest attribute diff. Each diff of any zone
// is passed at most once by all calls.
func (js *journalStore) zoneOfOldestAttributeDiff() (zone uint32, ok bool) {
	var c btree.Cursor
	start := keyformat.AppendSeq(nil, keyformat.Order, js.counters.FirstAttributeDiff)
	for ok := c.Seek(js.tree.Root, start); ok && c.HasPrefix(start[:1]); ok = c.Next() {
		zone := binary.BigEndian.Uint32(c.Val())
		seq := binary.BigEndian.Uint64(c.AppendKey(nil)[1:])
		if js.isAttributeDiff(zone, seq) {
			js.counters.FirstAttributeDiff = seq
			return zone, true
		}
	}
	return 0, false
}

func (js *journalStore) isAttributeDiff(zone uint32, seq uint64) bool {
	if js.counters.AttributeBytes == 0 {
		return false
	}
	_, is := js.tree.Get(keyformat.AppendDiff(nil, keyformat.AttributeJournal, zone, seq))
	return is
}

// linkDiff links w, which gets the sequence number seq, to the previous diffs of the same change.
// An undo finds all of them by these links, or notices that one was dropped. journal.Writer.Part is
// the position of a diff in its change; it is unrelated to the parts of independent_ops.go.
func (js *journalStore) linkDiff(w *journal.Writer, zone uint32, seq uint64) *journal.Writer {
	if js.level < linkedDiffsLevel || js.ch.independent {
		return w
	}

	ch := js.ch

	// Mark the previous diff as continued. It may be in either journal.
	w.Part = ch.diffs
	if w.Part > 0 {
		for _, space := range [...]byte{keyformat.Journal, keyformat.AttributeJournal} {
			key := keyformat.AppendDiff(nil, space, ch.lastDiffZone, seq-1)
			if val, ok := js.tree.Get(key); ok {
				js.tree.Put(key, journal.Encoded(bytes.Clone(val)).MarkContinued())
			}
		}
	}

	ch.diffs++
	ch.lastDiffZone = zone
	return w
}
