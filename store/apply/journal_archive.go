package apply

import (
	"encoding/binary"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// A DHCP server fills a journal within days, and displaces the few changes by users. So the archive
// of a zone gets a copy of such a diff when a default limit drops it. The archive has gaps, so it serves
// only to list changes: never for an undo or an IXFR. All its diffs are older than those of the journal.

// Limits of the archives in bytes. A zone only ever drops its own diffs to meet them.
const (
	maxZoneArchive = 1 << 20
	maxArchives    = 16 << 20
)

// unarchivedAuthors contains the first words of routine and automatic authors. The replicated state
// depends on this list, so it must not follow those by which changes are displayed.
var unarchivedAuthors = []string{
	"key", "principal", "update", "lease", "reverse=auto",
	"", "signer", "dnssec", "DS", "check", "alias", "primary", "catalog", "follow-nodes", "https",
}

// isByUser reports whether a diff belongs in the archive, apart from its size.
func isByUser(val journal.Encoded) bool {
	_, a := val.Attribution()
	word, _, _ := strings.Cut(a.Author, " ")
	return !val.IsSigning() && !slices.Contains(unarchivedAuthors, strings.TrimSuffix(word, ":"))
}

// archive copies a diff of a zone to its archive if a user has made it, and applies the limits.
func (js *journalStore) archive(zone uint32, d storedDiff) {
	size := uint64(len(d.val))
	if js.level < record.JournalArchiveLevel || size > maxZoneArchive || !isByUser(d.val) {
		return
	}

	js.val = append(js.val[:0], d.val...) // Put may move the page that has d.val
	js.tree.Put(keyformat.AppendDiff(js.key[:0], keyformat.Archive, zone, d.seq), js.val)
	js.counters.ArchiveBytes += size

	// The total was within its limit before, so the loop ends with the new diff at the latest.
	remaining := js.archiveSize(zone) + size
	js.setArchiveSize(zone, remaining)
	for remaining > maxZoneArchive || js.counters.ArchiveBytes > maxArchives {
		remaining = js.dropOldestArchived(zone)
	}
}

// archiveSize returns the size of the diffs in the archive of a zone in bytes.
func (js *journalStore) archiveSize(zone uint32) uint64 {
	if js.counters.ArchiveBytes == 0 {
		return 0
	}
	val, ok := js.tree.Get(keyformat.AppendID(js.key[:0], keyformat.Archive, zone))
	if !ok {
		return 0
	}
	return binary.BigEndian.Uint64(val)
}

func (js *journalStore) setArchiveSize(zone uint32, size uint64) {
	js.key = keyformat.AppendID(js.key[:0], keyformat.Archive, zone)
	if size == 0 {
		js.tree.Drop(js.key)
		return
	}
	js.tree.Put(js.key, binary.BigEndian.AppendUint64(js.val[:0], size))
}

// dropOldestArchived removes the oldest diff from the archive of a zone, and returns the remaining size.
func (js *journalStore) dropOldestArchived(zone uint32) uint64 {
	oldest := js.oldestDiff(keyformat.Archive, zone)
	size := uint64(len(oldest.val))
	remaining := js.archiveSize(zone) - size

	js.tree.Drop(keyformat.AppendDiff(js.key[:0], keyformat.Archive, zone, oldest.seq))
	js.counters.ArchiveBytes -= size
	js.setArchiveSize(zone, remaining)
	return remaining
}

// dropArchive removes the archive of a zone.
func (js *journalStore) dropArchive(zone uint32) {
	if size := js.archiveSize(zone); size > 0 {
		js.deleteSpace(keyformat.Archive, zone)
		js.counters.ArchiveBytes -= size
	}
}
