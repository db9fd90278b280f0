package view

import (
	"cmp"
	"encoding/binary"
	"iter"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// RecentAndArchived is Recent with the archived diffs: changes by users that the journals have dropped.
func (v *View) RecentAndArchived(apex record.Name) iter.Seq[JournalEntry] {
	return func(yield func(JournalEntry) bool) {
		archives := v.openArchives(apex)
		yieldArchivedFrom := func(seq uint64) bool {
			for len(archives) > 0 && archives[len(archives)-1].seq >= seq {
				var entry JournalEntry
				entry, archives = v.takeNewest(archives)
				if !yield(entry) {
					return false
				}
			}
			return true
		}

		for entry := range v.Recent(apex) {
			if !yieldArchivedFrom(entry.seq) || !yield(entry) {
				return
			}
		}
		yieldArchivedFrom(0)
	}
}

// archivePosition is the newest diff in the archive of a zone that has not been read yet.
type archivePosition struct {
	zone uint32
	seq  uint64
	val  journal.Encoded
}

func compareSequence(a, b archivePosition) int { return cmp.Compare(a.seq, b.seq) }

// openArchives returns the ends of the archives of all zones, or of that with an apex, sorted by their
// sequence numbers.
func (v *View) openArchives(apex record.Name) (archives []archivePosition) {
	if apex != "" {
		z, _ := v.FindZone(apex)
		if val, seq := v.diffBelow(keyformat.Archive, z.ID, math.MaxUint64); val != nil {
			archives = append(archives, archivePosition{z.ID, seq, val})
		}
		return archives
	}

	for zone := uint32(math.MaxUint32); ; zone-- {
		key, val := v.data.Floor(nil, keyformat.AppendDiff(nil, keyformat.Archive, zone, math.MaxUint64), []byte{keyformat.Archive})
		if len(key) != diffKeyLen || len(val) < journal.HeaderSize {
			break
		}
		zone = binary.BigEndian.Uint32(key[1:])
		archives = append(archives, archivePosition{zone, sequenceIn(key), val})
	}

	slices.SortFunc(archives, compareSequence)
	return archives
}

// takeNewest returns the newest diff of some archives, and the positions that remain.
func (v *View) takeNewest(archives []archivePosition) (JournalEntry, []archivePosition) {
	newest := archives[len(archives)-1]
	archives = archives[:len(archives)-1]

	next := archivePosition{zone: newest.zone}
	next.val, next.seq = v.diffBelow(keyformat.Archive, newest.zone, newest.seq)
	var before journal.Encoded
	if next.val != nil {
		at, _ := slices.BinarySearchFunc(archives, next, compareSequence)
		archives = slices.Insert(archives, at, next)
		if next.val.To() == newest.val.From() { // otherwise the archive lacks the diff before
			before = next.val
		}
	}

	entry := journalEntry(v.apexOf(newest.zone), newest.seq, newest.val, before)
	entry.Archived = true
	return entry, archives
}
