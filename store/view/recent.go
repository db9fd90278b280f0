package view

import (
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// JournalEntry is a diff in the journal of a zone. Only Diff decodes the records, which makes
// searches cheap.
type JournalEntry struct {
	Zone  record.Name // apex
	Index uint64      // of the log entry
	To    uint32      // the new serial
	Time  int64       // the agreed time when the change was proposed, Unix nanoseconds
	By    string      // the author and the reason of the change, for display
	val   journal.Encoded
	seq   uint64

	Attribution record.Attribution

	// Again reports whether this change restored or recreated a deleted zone.
	Again bool
	// Archived reports whether the journal has dropped the diff, so that it cannot be undone.
	Archived bool
}

// Diff returns the decoded diff without the cluster's signatures.
func (e JournalEntry) Diff() (journal.Diff, bool) {
	d, ok := e.val.Decode()
	d.DropSignatures()
	d.SetSequence(e.seq)
	return d, ok
}

// Change returns the number of the change that the diff belongs to.
func (e JournalEntry) Change() uint64 { return e.seq - e.val.Part() + 1 }

// AttributesOnly reports whether the change altered nothing that is served, and has no serial.
func (e JournalEntry) AttributesOnly() bool { return e.val.IsAttributesOnly() }

// ChangeParts returns the diffs of the change with this number. complete is false if the journals
// lack some or all of them.
func (v *View) ChangeParts(number uint64) (parts []JournalEntry, complete bool) {
	for seq := number - 1; ; seq++ {
		zone, at, val, _ := v.anyDiffUpTo(seq)
		if val == nil || at != seq || val.IsSigning() {
			return parts, false
		}
		entry := journalEntry(v.apexOf(zone), seq, val, v.diffBefore(zone, seq))
		d, ok := entry.Diff()
		if !ok || d.Change != number || entry.Zone == "" {
			return parts, false
		}
		parts = append(parts, entry)
		if !d.Continued {
			return parts, true
		}
	}
}

// Recent iterates over the diffs of a zone, or of all zones if apex is empty, newest first. The
// cost of a step does not depend on the number of zones. All diffs together have at most
// apply.MaxJournal bytes.
func (v *View) Recent(apex record.Name) iter.Seq[JournalEntry] {
	if apex != "" {
		return v.recentOf(apex)
	}
	return func(yield func(JournalEntry) bool) {
		apexes := make(map[uint32]record.Name)
		for seq := uint64(math.MaxUint64); ; seq-- {
			zone, at, val, ok := v.anyDiffUpTo(seq)
			if !ok {
				return
			}
			seq = at
			if _, known := apexes[zone]; !known {
				apexes[zone] = v.apexOf(zone)
			}
			isListed := val != nil && !val.IsSigning() && apexes[zone] != ""
			if (isListed && !yield(journalEntry(apexes[zone], seq, val, v.diffBefore(zone, seq)))) || seq == 0 {
				return
			}
		}
	}
}

// recentOf iterates over the diffs of a zone, newest first, without those of signing changes.
func (v *View) recentOf(apex record.Name) iter.Seq[JournalEntry] {
	return func(yield func(JournalEntry) bool) {
		z, ok := v.FindZone(apex)
		if !ok {
			return
		}

		// An entry depends on the diff before it, so it is yielded one step later.
		var val journal.Encoded
		var seq uint64
		for beforeSeq, before := range v.allDiffsBackward(z.ID) {
			if before.IsSigning() {
				continue
			}
			if val != nil && !yield(journalEntry(z.Apex, seq, val, before)) {
				return
			}
			val = before
			seq = beforeSeq
		}

		if val != nil {
			yield(journalEntry(z.Apex, seq, val, nil))
		}
	}
}

// allDiffsBackward iterates over the encoded diffs in both journals of a zone id with their sequence
// numbers, newest first.
func (v *View) allDiffsBackward(zone uint32) iter.Seq2[uint64, journal.Encoded] {
	return func(yield func(uint64, journal.Encoded) bool) {
		val, seq := v.lastDiff(zone)
		attributes, attributesSeq := v.diffBelow(keyformat.AttributeJournal, zone, math.MaxUint64)
		for val != nil || attributes != nil {
			if val == nil || attributesSeq > seq {
				if !yield(attributesSeq, attributes) {
					return
				}
				attributes, attributesSeq = v.diffBelow(keyformat.AttributeJournal, zone, attributesSeq)
				continue
			}

			if !yield(seq, val) {
				return
			}
			val, seq = v.diffBelow(keyformat.Journal, zone, seq)
		}
	}
}

// journalEntry returns the diff val with the sequence number seq. before is the previous diff in
// the journal of the zone, or nil.
func journalEntry(apex record.Name, seq uint64, val, before journal.Encoded) JournalEntry {
	again := before != nil && before.IsDeleted() && !val.IsDeleted()
	by, a := val.Attribution()
	return JournalEntry{
		Zone:        apex,
		Index:       val.Index(),
		To:          val.To(),
		Time:        val.Time(),
		By:          by,
		Attribution: a,
		val:         val,
		seq:         seq,
		Again:       again,
	}
}

// diffBefore returns the previous diff in the journal of a zone, or nil.
func (v *View) diffBefore(zone uint32, seq uint64) journal.Encoded {
	val, _ := v.diffBelow(keyformat.Journal, zone, seq)
	return val
}

// anyDiffUpTo returns the newest diff of all zones whose sequence number is at most limit. ok is false
// if there is none. Otherwise val is only nil in a damaged file.
func (v *View) anyDiffUpTo(limit uint64) (zone uint32, seq uint64, val journal.Encoded, ok bool) {
	want := keyformat.AppendSeq(nil, keyformat.Order, limit)
	key, id := v.data.Floor(nil, want, want[:1])
	if len(key) != len(want) || len(id) < 4 {
		return 0, 0, nil, false
	}
	zone = binary.BigEndian.Uint32(id)
	seq = binary.BigEndian.Uint64(key[1:])
	if val, ok = v.data.Get(keyformat.AppendJournal(nil, zone, seq)); !ok {
		val, _ = v.data.Get(keyformat.AppendDiff(nil, keyformat.AttributeJournal, zone, seq))
	}
	if len(val) < journal.HeaderSize {
		val = nil
	}
	return zone, seq, val, true
}

// apexOf returns the apex of the zone with that id, which is the first name of its content. It is
// empty if there is no content.
func (v *View) apexOf(zone uint32) record.Name {
	for key := range v.data.Prefix(keyformat.AppendID(nil, keyformat.RRset, zone)) {
		if _, name, _, ok := keyformat.SplitSet(key); ok {
			apex, _ := record.NameFromKey(name) // checked when it was stored
			return apex
		}
	}
	return ""
}

// maxDiffsSince is the maximum number of diffs that Since returns.
const maxDiffsSince = 10_000

// Since returns the diffs of all zones by log entries after index, oldest first. complete is false
// if some of them may be missing, or if there are too many.
func (v *View) Since(index uint64) (list []JournalEntry, complete bool) {
	apexes := make(map[uint32]record.Name)
	for last := codec.ReadCounters(v.data).NextDiff; index < v.index; { // the zone of the last diff may no longer exist
		zone, seq, val, _ := v.anyDiffUpTo(last - 1)
		if val == nil { // the oldest diff in the journals was the previous one
			return nil, false
		}

		consecutive := seq == last-1
		if val.Index() <= index {
			if !consecutive {
				return nil, false
			}
			break
		}
		if !consecutive || len(list) == maxDiffsSince {
			return nil, false
		}

		if _, known := apexes[zone]; !known {
			apexes[zone] = v.apexOf(zone)
		}
		if apexes[zone] != "" && !val.IsSigning() {
			list = append(list, journalEntry(apexes[zone], seq, val, v.diffBefore(zone, seq)))
		}

		last = seq
		if last == 0 {
			break // the first diff ever
		}
	}

	slices.Reverse(list)
	return list, true
}
