package view

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// Journal iterates over the diffs from a serial to the current one of a zone, oldest first. ok is
// false if there is no such zone, or if its journal does not reach back to that serial or contains
// it twice. For the current serial, ok is true and there are no diffs. All effects of a log entry
// on a signed zone are one diff, since only its last serial has valid signatures. The diffs are for
// secondaries and contain no POOL and no ALIAS records.
func (v *View) Journal(apex record.Name, from uint32) (diffs iter.Seq[journal.Diff], ok bool) {
	z, ok := v.FindZone(apex)
	if !ok {
		return nil, false
	}
	if z.Serial == from {
		return func(func(journal.Diff) bool) {}, true
	}

	start := v.findDiffFrom(z, from)
	if start == nil {
		return nil, false
	}

	return func(yield func(journal.Diff) bool) {
		var entry []journal.Diff // the diffs of one log entry
		flush := func() bool {
			if len(entry) == 0 {
				return true
			}
			d := entry[0]
			if len(entry) > 1 {
				d, _ = journal.Condense(slices.Values(entry))
			}
			entry = entry[:0]
			d.DropLocal()
			return yield(d)
		}

		for _, val := range v.scanDiffs(start) {
			d, ok := val.Decode()
			if !ok || d.Deleted {
				continue
			}

			continuesEntry := len(entry) > 0 && d.Signed && d.Index == entry[0].Index
			if !continuesEntry && !flush() {
				return
			}
			entry = append(entry, d)
		}
		flush()
	}, true
}

// findDiffFrom returns the key of the diff that starts at the serial from. It returns nil if there
// is none, or if the serial is ambiguous.
//
// Each change causes an IXFR, and a journal that uses the shared room takes 10 ms to search. So an
// earlier use of the serial is only searched as far back as the zone's own limit would reach. Beyond
// that, the state machine has marked the diff as ambiguous.
func (v *View) findDiffFrom(z record.Zone, from uint32) []byte {
	set, _ := record.DecodeJournalBounds(v.ZoneSetting(z.Apex, record.ZoneJournal))
	if set.Count > 0 || v.ZoneSetting(z.Apex, record.ZoneDNSSEC) != nil {
		key, _ := v.searchDiffs(z.ID, 0, from)
		return key
	}

	// All zones share the sequence numbers, so a span of them has an unknown number of diffs of this one.
	_, last := v.lastDiff(z.ID)
	for span := uint64(2 * apply.MaxZoneDiffs); ; span *= 2 {
		first := last - min(last, span)
		key, passed := v.searchDiffs(z.ID, first, from)
		if older, _ := v.diffBelow(keyformat.Journal, z.ID, first); older == nil || (key != nil && passed >= apply.MaxZoneDiffs) {
			return key
		}
	}
}

// searchDiffs is findDiffFrom for the diffs from the sequence number first on. passed is the number of
// these before the result.
func (v *View) searchDiffs(zone uint32, first uint64, from uint32) (start []byte, passed int) {
	earlier := false // that serial belongs to previous content without a diff to the next
	lastIndex := uint64(0)
	for key, val := range v.scanDiffs(keyformat.AppendJournal(nil, zone, first)) {
		before := val.From()
		index := val.Index()
		sameEntry := index == lastIndex && val.IsSigned()
		lastIndex = index

		switch {
		case val.IsDeleted():
		case val.IsStart():
			if before != 0 && !record.SerialLess(before, val.To()) && !record.SerialLess(before, from) {
				return nil, 0 // the previous content may have had that serial, since transferred zones use those of their primary
			}
			endedWithFrom := before != 0 && before == from
			earlier = earlier || start != nil || endedWithFrom
			start = nil
		case before != from || sameEntry:
		case start != nil, earlier: // the serial occurs twice, and the requested one is ambiguous
			return nil, 0
		case val.IsAmbiguous(): // the same, but the journal may have dropped the other occurrence
			return nil, 0
		default:
			start = bytes.Clone(key)
		}

		if start == nil {
			passed++
		}
	}
	return start, passed
}

// History iterates over all diffs in the journal of a zone, oldest first, including new content,
// deletions and changes of attributes. It omits the cluster's signatures.
func (v *View) History(apex record.Name) iter.Seq[journal.Diff] {
	return v.HistorySince(apex, 0, false)
}

// SignedHistory is History with the cluster's signatures, each as part of the change that it was
// for.
func (v *View) SignedHistory(apex record.Name) iter.Seq[journal.Diff] {
	return v.HistorySince(apex, 0, true)
}

// HistorySince is the end of History or, with signatures, of SignedHistory. It starts with the last
// diff before a log index that has led to a version of the zone. Its cost does not depend on the older ones.
func (v *View) HistorySince(apex record.Name, index uint64, signatures bool) iter.Seq[journal.Diff] {
	return func(yield func(journal.Diff) bool) {
		z, ok := v.FindZone(apex)
		if !ok {
			return
		}

		var last journal.Diff // not yielded yet
		signed := false
		var attributes []journal.Diff // changes of attributes after last, which a signing change may still follow
		flush := func() bool {
			return (last.Index == 0 || yield(last)) && !slices.ContainsFunc(attributes, func(d journal.Diff) bool { return !yield(d) })
		}

		for seq, val := range v.allDiffs(z.ID, v.lastVersionBefore(z.ID, index)) {
			wasSigned := signed
			inheritsSigned := val.IsDeleted() || val.IsAttributesOnly()
			signed = val.IsSigned() || (inheritsSigned && wasSigned)
			if val.IsSigning() && !signatures {
				continue
			}

			d, ok := val.Decode()
			d.SetSequence(seq)
			isRecreatedUnsigned := wasSigned && !signed && last.Deleted
			switch {
			case !ok:
				continue
			case d.AttributesOnly():
				attributes = append(attributes, d)
				continue
			case !signatures && isRecreatedUnsigned:
				d.Removed = slices.DeleteFunc(d.Removed, func(r record.RRset) bool {
					return len(r.Data) == 0 || record.MadeBySigning(r.Type, r.Name.Equal(z.Apex))
				})
				for i := range d.Removed {
					d.Removed[i].Sigs = nil
				}
			case !signatures:
				d.DropSignatures()
			case val.IsSigning():
				last.MergeSigning(&d)
				continue
			}

			if !flush() {
				return
			}
			last = d
			attributes = attributes[:0]
		}
		flush()
	}
}

// lastVersionBefore returns the sequence number of the diff with which HistorySince starts, or 0.
func (v *View) lastVersionBefore(zone uint32, index uint64) uint64 {
	if index == 0 {
		return 0
	}

	for val, seq := v.lastDiff(zone); val != nil; val, seq = v.diffBelow(keyformat.Journal, zone, seq) {
		if val.Index() < index && !val.IsDeleted() && !val.IsSigning() {
			return seq
		}
	}
	return 0
}

// EncodedDiffs iterates over the diffs in both journals of a zone, oldest first, with their sequence
// numbers. A search in their headers takes a fraction of the time of History.
func (v *View) EncodedDiffs(z record.Zone) iter.Seq2[uint64, journal.Encoded] {
	return v.allDiffs(z.ID, 0)
}

// JournalShare returns the size in bytes up to which the journal of a zone may now exceed the limits
// that the zone has not set.
func (v *View) JournalShare(z record.Zone) uint64 {
	if record.ClusterLevel(v) < record.JournalArchiveLevel {
		return 0
	}
	val, _ := v.data.Get(keyformat.AppendID(nil, keyformat.Journal, z.ID))
	own, _ := journal.DecodeHead(val)
	return apply.JournalShare(codec.ReadCounters(v.data).JournalBytes - own.Bytes)
}

// allDiffs iterates over the encoded diffs in both journals of a zone id with their sequence
// numbers, from the number start on.
func (v *View) allDiffs(zone uint32, start uint64) iter.Seq2[uint64, journal.Encoded] {
	return func(yield func(uint64, journal.Encoded) bool) {
		var seqs []uint64
		var attributes []journal.Encoded
		for key, val := range v.scanDiffs(keyformat.AppendDiff(nil, keyformat.AttributeJournal, zone, start)) {
			seqs = append(seqs, sequenceIn(key))
			attributes = append(attributes, val)
		}
		yieldAttributesBefore := func(end uint64) bool {
			for ; len(seqs) > 0 && seqs[0] < end; seqs, attributes = seqs[1:], attributes[1:] {
				if !yield(seqs[0], attributes[0]) {
					return false
				}
			}
			return true
		}
		for key, val := range v.scanDiffs(keyformat.AppendJournal(nil, zone, start)) {
			if seq := sequenceIn(key); !yieldAttributesBefore(seq) || !yield(seq, val) {
				return
			}
		}
		yieldAttributesBefore(math.MaxUint64)
	}
}

func sequenceIn(diffKey []byte) uint64 { return binary.BigEndian.Uint64(diffKey[keyformat.IDLen:]) }

// scanDiffs iterates over the encoded diffs in one journal of a zone, starting at the given key.
func (v *View) scanDiffs(from []byte) iter.Seq2[[]byte, journal.Encoded] {
	return func(yield func([]byte, journal.Encoded) bool) {
		for key, val := range v.data.From(from, from[:keyformat.IDLen]) {
			if len(val) < journal.HeaderSize || !yield(key, val) {
				return
			}
		}
	}
}

// diffBelow returns the newest diff of a zone id in a key space whose sequence number is below end,
// with that number. It returns nil if there is none.
func (v *View) diffBelow(space byte, zone uint32, end uint64) (val journal.Encoded, seq uint64) {
	if end == 0 {
		return nil, 0
	}

	want := keyformat.AppendDiff(make([]byte, 0, diffKeyLen), space, zone, end-1)
	key, val := v.data.Floor(make([]byte, 0, diffKeyLen), want, want[:keyformat.IDLen])
	if len(key) != len(want) || len(val) < journal.HeaderSize {
		return nil, 0
	}
	return val, sequenceIn(key)
}

const diffKeyLen = keyformat.IDLen + 8

// lastDiff returns the newest diff in the journal of a zone id, or nil.
func (v *View) lastDiff(zone uint32) (val journal.Encoded, seq uint64) {
	return v.diffBelow(keyformat.Journal, zone, math.MaxUint64)
}

// DiffAt returns the diff by which the log entry at index led a zone to a serial, also if that
// entry deleted the zone. It returns false if the journal does not contain it. The cost depends on
// the number of later diffs.
func (v *View) DiffAt(apex record.Name, index uint64, serial uint32) (journal.Diff, bool) {
	id := uint32(0)
	if z, ok := v.FindZone(apex); ok {
		id = z.ID
	} else if list := v.RetainedOf(apex); len(list) > 0 {
		id = list[len(list)-1].ID
	}

	for val, seq := v.lastDiff(id); val != nil && val.Index() >= index; val, seq = v.diffBelow(keyformat.Journal, id, seq) {
		if val.Index() == index && val.To() == serial && !val.IsSigning() {
			d, ok := val.Decode()
			d.DropSignatures()
			d.SetSequence(seq)
			return d, ok
		}
	}
	return journal.Diff{}, false
}

// LastDiff returns the last diff of a zone, or false if its journal is empty. If that only adds the
// signatures for another change, it has the author of that change.
func (v *View) LastDiff(z record.Zone) (JournalEntry, bool) {
	val, seq := v.lastDiff(z.ID)
	if val == nil {
		return JournalEntry{}, false
	}
	entry := journalEntry(z.Apex, seq, val, nil)
	for val.IsSigning() {
		val, seq = v.diffBelow(keyformat.Journal, z.ID, seq)
		if val == nil || val.Index() != entry.Index {
			break
		}
		entry.By, entry.Attribution = val.Attribution()
	}
	return entry, true
}

// LastChange returns the index and the leader's time, in Unix nanoseconds, of the last log entry
// that changed a zone. It returns false if the journal of the zone is empty.
func (v *View) LastChange(z record.Zone) (index uint64, when int64, ok bool) {
	val, _ := v.lastDiff(z.ID)
	if val == nil {
		return 0, 0, false
	}
	return val.Index(), val.Time(), true
}

// ChangeBefore returns the newest diff of all zones with a sequence number before seq: its sequence
// number, log index and time. zone is empty unless this is the last diff of an existing zone.
// Repeated calls until ok is false thus return each zone once, beginning with the last changed one.
func (v *View) ChangeBefore(seq uint64) (zone record.Zone, at, index uint64, when int64, ok bool) {
	if seq == 0 {
		return zone, 0, 0, 0, false
	}

	id, at, val, ok := v.anyDiffUpTo(seq - 1)
	if val == nil {
		return zone, at, 0, 0, ok
	}

	index = val.Index()
	when = val.Time()
	if _, last := v.lastDiff(id); last == at {
		if apex := v.apexOf(id); apex != "" {
			if z, exists := v.FindZone(apex); exists && z.ID == id {
				zone = z
			}
		}
	}
	return zone, at, index, when, true
}

// Events iterates over the recorded changes of settings, newest first.
func (v *View) Events() iter.Seq[journal.Event] {
	return func(yield func(journal.Event) bool) {
		for seq, val := v.eventBefore(math.MaxUint64); seq > 0; seq, val = v.eventBefore(seq) {
			if e, ok := journal.DecodeEvent(val); ok && !yield(e) {
				return
			}
		}
	}
}

// eventBefore returns the last event of any class before a sequence number. seq is 0 if there is none.
func (v *View) eventBefore(end uint64) (seq uint64, val []byte) {
	for class := range keyformat.EventClasses {
		key, found := v.data.Floor(nil, keyformat.EventKey(class, end-1), []byte{keyformat.Event, class})
		if n := keyformat.EventSeq(key); n > seq {
			seq = n
			val = found
		}
	}
	return seq, val
}
