package apply

import (
	"crypto/sha256"
	"encoding/binary"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

const (
	// maxRecentRemovals is the maximum number of removed RRsets that are tracked individually. If
	// one of them is added again, it no longer counts as removed. Further removals are only
	// counted.
	maxRecentRemovals = 256
	// maxRecentAdditions is the maximum number of tracked additions. An RRset that is added and
	// removed again, such as a challenge of a CA, does not count as removed. Changes that add more
	// than maxTrackedAdditions RRsets are not tracked. Otherwise a zone that was filled within the
	// hour could be emptied again.
	maxRecentAdditions  = 16
	maxTrackedAdditions = 4
)

// removalWindow counts the RRsets removed from a zone during the last record.GuardWindow. It is the
// value of record.ZoneRemovals.
type removalWindow struct {
	minRRsets int              // lower bound of the number of RRsets in the zone
	perMinute []minuteRemovals // removals that are only counted
	recent    []recentRRset    // tracked individually, oldest first

	omitsExempt bool // minRRsets was counted without exempt RRsets (guard_leases.go)
}

type minuteRemovals struct {
	minute uint32
	count  uint32
}

type recentRRset struct {
	hash   uint64
	minute uint32
	added  bool
}

// An encoded removalWindow has these parts, with their sizes in bytes:
//
//	header:         minRRsets and omitsExemptBit (4), length of perMinute (2)
//	minuteRemovals: minute (4), count (4)
//	recentRRset:    hash (8), twice the minute plus 1 if it was added (4)
const (
	removalWindowHeader = 4 + 2
	minuteRemovalsSize  = 4 + 4
	recentRRsetSize     = 8 + 4

	omitsExemptBit = 1 << 31
)

// minuteOf converts Unix nanoseconds to minutes.
func minuteOf(t int64) uint32 { return uint32(t / int64(time.Minute)) }

// rrsetHash returns a hash of the key of an RRset.
func rrsetHash(key []byte) uint64 {
	sum := sha256.Sum256(key[keyformat.IDLen:])
	return binary.BigEndian.Uint64(sum[:])
}

// append is the inverse of decodeRemovalWindow. It appends nothing if there were no changes.
func (w *removalWindow) append(dst []byte) []byte {
	if len(w.perMinute)+len(w.recent) == 0 {
		return dst
	}

	bound := uint32(w.minRRsets)
	if w.omitsExempt {
		bound |= omitsExemptBit
	}
	dst = binary.BigEndian.AppendUint32(dst, bound)
	dst = binary.BigEndian.AppendUint16(dst, uint16(len(w.perMinute)))
	for _, m := range w.perMinute {
		dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint32(dst, m.minute), m.count)
	}

	for _, m := range w.recent {
		at := m.minute << 1
		if m.added {
			at |= 1
		}
		dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint64(dst, m.hash), at)
	}
	return dst
}

func decodeRemovalWindow(v []byte) (w removalWindow) {
	if len(v) < removalWindowHeader {
		return w
	}

	bound := binary.BigEndian.Uint32(v)
	w.minRRsets = int(bound &^ omitsExemptBit)
	w.omitsExempt = bound&omitsExemptBit != 0

	n := int(binary.BigEndian.Uint16(v[4:]))
	for v = v[removalWindowHeader:]; n > 0 && len(v) >= minuteRemovalsSize; n-- {
		w.perMinute = append(w.perMinute, minuteRemovals{binary.BigEndian.Uint32(v), binary.BigEndian.Uint32(v[4:])})
		v = v[minuteRemovalsSize:]
	}

	for ; len(v) >= recentRRsetSize; v = v[recentRRsetSize:] {
		at := binary.BigEndian.Uint32(v[8:])
		w.recent = append(w.recent, recentRRset{binary.BigEndian.Uint64(v), at >> 1, at&1 != 0})
	}
	return w
}

// expire drops changes that are older than the window. The clock of a new leader may be behind.
func (w *removalWindow) expire(now uint32) {
	old := func(minute uint32) bool { return int64(now)-int64(minute) >= int64(record.GuardWindow/time.Minute) }
	w.perMinute = slices.DeleteFunc(w.perMinute, func(m minuteRemovals) bool { return old(m.minute) })
	w.recent = slices.DeleteFunc(w.recent, func(r recentRRset) bool { return old(r.minute) })
}

// count returns the number of RRsets that were removed and not added again.
func (w *removalWindow) count() (n int) {
	for _, m := range w.perMinute {
		n += int(m.count)
	}
	for _, m := range w.recent {
		if !m.added {
			n++
		}
	}
	return n
}

// update adds the effects of a change at the minute now. Removals that override the guard do not count.
func (w *removalWindow) update(changes *rrsetChanges, now uint32, overridden bool) {
	w.minRRsets = max(0, w.minRRsets-changes.removed-changes.exempted)
	if changes.newContent {
		w.minRRsets = changes.remaining
	}

	tracksAdditions := !changes.newContent && len(changes.addedHashes) <= maxTrackedAdditions
	for _, sum := range changes.addedHashes {
		w.track(recentRRset{hash: sum, minute: now, added: true}, tracksAdditions)
	}
	for _, sum := range changes.returnedHashes {
		w.track(recentRRset{hash: sum, minute: now, added: true}, false)
	}

	switch {
	case overridden:
	case changes.removed > len(changes.removedHashes): // too many to track
		w.add(now, changes.removed)
	default:
		for _, sum := range changes.removedHashes {
			w.track(recentRRset{hash: sum, minute: now}, true)
		}
	}

	w.trim()
}

// trim drops the oldest additions, and replaces the oldest tracked removals by their number.
func (w *removalWindow) trim() {
	additions := 0
	for _, m := range w.recent {
		if m.added {
			additions++
		}
	}

	w.recent = slices.DeleteFunc(w.recent, func(r recentRRset) bool {
		drop := r.added && additions > maxRecentAdditions
		if drop {
			additions--
		}
		return drop
	})

	for len(w.recent) > maxRecentRemovals {
		if first := w.recent[0]; !first.added {
			w.add(first.minute, 1)
		}
		w.recent = w.recent[1:]
	}
}

// track cancels the opposite of a removal or an addition, if the window has it. An RRset that the
// window does not have yet is stored only if remember is set.
func (w *removalWindow) track(event recentRRset, remember bool) {
	i := slices.IndexFunc(w.recent, func(r recentRRset) bool { return r.hash == event.hash })
	switch {
	case i < 0 && remember:
		w.recent = append(w.recent, event)
	case i >= 0 && w.recent[i].added != event.added:
		w.recent = slices.Delete(w.recent, i, i+1)
	}
}

// maxMinutes bounds the number of entries in perMinute, even if clocks are wrong.
const maxMinutes = 2 * int(record.GuardWindow/time.Minute)

// add counts removals that are not tracked individually.
func (w *removalWindow) add(minute uint32, count int) {
	i := slices.IndexFunc(w.perMinute, func(m minuteRemovals) bool { return m.minute == minute })
	if i < 0 && len(w.perMinute) == maxMinutes {
		i = maxMinutes - 1
	}

	if i < 0 {
		w.perMinute = append(w.perMinute, minuteRemovals{minute, uint32(count)})
		return
	}
	w.perMinute[i].count += uint32(count)
}

// rrsetChanges contains the RRsets that a change has removed and added.
type rrsetChanges struct {
	anyRemoved                 bool     // any RRset was removed, even if it does not count as a removal
	removed                    int      // number of removals that count
	removedHashes, addedHashes []uint64 // hashes of the first maxRecentRemovals RRsets
	newContent                 bool     // the zone got new content
	remaining                  int      // with newContent: lower bound of the number of remaining RRsets

	leases         *zoneLeases // nil if they do not affect the count
	returnedHashes []uint64    // cancel removals like addedHashes, but are not tracked as additions
	exempted       int         // number of leased RRsets that have got an owner, and no longer count as remaining
}

// add records an RRset that was removed (had) or added.
func (c *rrsetChanges) add(z *zoneState, key []byte, had bool) {
	c.anyRemoved = c.anyRemoved || had
	if !countsAsRemoval(z, key) {
		return
	}
	if had {
		c.addRemoval(rrsetHash(key))
	} else {
		c.addedHashes = appendTracked(c.addedHashes, rrsetHash(key))
	}
}

func (c *rrsetChanges) addRemoval(sum uint64) {
	c.removed++
	c.removedHashes = appendTracked(c.removedHashes, sum)
}

// appendTracked appends a hash to a list that has fewer than maxRecentRemovals.
func appendTracked(list []uint64, sum uint64) []uint64 {
	if len(list) == maxRecentRemovals {
		return list
	}
	return append(list, sum)
}

// countsAsRemoval reports whether removing an RRset counts, by its key. The SOA and DNSSEC records
// do not.
func countsAsRemoval(z *zoneState, key []byte) bool {
	_, name, t, _ := keyformat.SplitSet(key)
	return key[0] == keyformat.RRset && t != record.TypeSOA && !record.MadeBySigning(t, z.isApex(name))
}
