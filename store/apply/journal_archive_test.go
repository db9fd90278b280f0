package apply_test

import (
	"encoding/binary"
	"fmt"
	"path/filepath"
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/view"
)

const (
	mib    = 1 << 20
	person = "user ann"
	dhcp   = "key dhcp."

	// largeDiff is the approximate size of the diff of journals.writeLarge.
	largeDiff = 120_000
)

// journals is a store whose zones get small and large diffs.
type journals struct {
	*storetest.Store
	t      *testing.T
	writes int
}

func newJournals(t *testing.T, level uint16, zones ...string) *journals {
	j := &journals{Store: storetest.NewAt(t, level), t: t}
	for _, zone := range zones {
		j.Must(newZone(t, record.OpZoneCreate, zone, 1))
	}
	t.Cleanup(j.checkArchiveSizes)
	return j
}

// newFullJournals is newJournals for a store in which another zone has used up the shared room.
func newFullJournals(t *testing.T, zones ...string) *journals {
	j := newJournals(t, record.LatestLevel(), append(zones, "full.test.")...)
	j.limit("full.test.", record.JournalBounds{Bytes: record.MaxJournalBytes})
	j.writeLarge("full.test.", dhcp, 33*mib)
	return j
}

func (j *journals) limit(zone string, bounds record.JournalBounds) {
	j.Must(record.SetZoneSettingOp(name(zone), record.ZoneJournal, bounds.Append(nil)))
}

func (j *journals) change(author string, ops ...record.Op) {
	j.t.Helper()
	res := j.Apply(record.Change{By: author, Ops: ops})[0]
	require.Equal(j.t, record.OK, res.Status, res.Reason)
}

// write makes small changes.
func (j *journals) write(zone, author string, count int) {
	for range count {
		j.writes++
		address := binary.BigEndian.AppendUint32(nil, uint32(j.writes))
		op := record.Op{Kind: record.OpReplaceRRset, Name: name("small." + zone), Type: record.TypeA, TTL: 60, Data: [][]byte{address}}
		j.change(author, op)
	}
}

// writeLarge makes changes whose diffs have at least size bytes in total.
func (j *journals) writeLarge(zone, author string, size int) {
	const privateType = 65280
	for range size/largeDiff + 2 { // the first one may replace nothing
		j.writes++
		data := binary.BigEndian.AppendUint32(make([]byte, largeDiff/2), uint32(j.writes))
		op := record.Op{Kind: record.OpReplaceRRset, Name: name("large." + zone), Type: privateType, TTL: 60, Data: [][]byte{data}}
		j.change(author, op)
	}
}

// displace makes routine changes until the default limits of a full store have dropped all earlier ones.
func (j *journals) displace(zone string) { j.writeLarge(zone, dhcp, store.MaxZoneJournal+largeDiff) }

func (j *journals) data() scan.Reader { return scan.Reader{Root: view.StateOf(j.View()).Root} }

// size returns the number and the size of the diffs of a zone in a key space.
func (j *journals) size(space byte, zone string) (count, bytes int) {
	z, _ := j.View().FindZone(name(zone))
	for key, val := range j.data().Prefix(keyformat.AppendID(nil, space, z.ID)) {
		if len(key) > keyformat.IDLen {
			count++
			bytes += len(val)
		}
	}
	return count, bytes
}

// archivedAuthors returns the authors of the archived diffs of a zone, or of all zones, oldest first.
func archivedAuthors(s *store.Store, zone record.Name) (authors []string) {
	for entry := range s.View().RecentAndArchived(zone) {
		if entry.Archived {
			authors = append(authors, entry.Attribution.Author)
		}
	}
	slices.Reverse(authors)
	return authors
}

func (j *journals) archived(zone string) []string { return archivedAuthors(j.Store.Store, name(zone)) }

// checkArchiveSizes compares the archived diffs with the stored sums, and with the order of all diffs.
func (j *journals) checkArchiveSizes() {
	stored := map[string]uint64{}
	counted := map[string]uint64{}
	total := uint64(0)
	for key, val := range j.data().Prefix([]byte{keyformat.Archive}) {
		if len(key) == keyformat.IDLen {
			stored[string(key)] = binary.BigEndian.Uint64(val)
			continue
		}
		counted[string(key[:keyformat.IDLen])] += uint64(len(val))
		total += uint64(len(val))

		_, isOrdered := j.data().Get(append([]byte{keyformat.Order}, key[keyformat.IDLen:]...))
		assert.False(j.t, isOrdered, "an archived diff has a key in the order of all diffs")
	}

	assert.Equal(j.t, counted, stored)
	assert.Equal(j.t, total, codec.ReadCounters(j.data()).ArchiveBytes)
}

func TestDefaultCountDropsNothingWhileThereIsRoom(t *testing.T) {
	for level, want := range map[uint16]int{record.Level13: store.MaxZoneDiffs, record.Level14: store.MaxZoneDiffs + 11} {
		t.Run(fmt.Sprint("level ", level), func(t *testing.T) {
			j := newJournals(t, level, "a.test.")

			j.write("a.test.", person, store.MaxZoneDiffs+10)

			count, _ := j.size(keyformat.Journal, "a.test.")
			assert.Equal(t, want, count)
			assert.Empty(t, j.archived("a.test."))
		})
	}
}

func TestBusyZonesShareTheRoom(t *testing.T) {
	j := newJournals(t, record.LatestLevel(), "a.test.", "b.test.", "quiet.test.")
	j.write("quiet.test.", person, 5)

	j.writeLarge("a.test.", dhcp, 17*mib)
	_, alone := j.size(keyformat.Journal, "a.test.")
	assert.InDelta(t, 16*mib, alone, largeDiff)

	for range 6 {
		j.writeLarge("b.test.", dhcp, 2*mib)
		j.writeLarge("a.test.", dhcp, 0)
	}
	_, first := j.size(keyformat.Journal, "a.test.")
	_, second := j.size(keyformat.Journal, "b.test.")
	assert.InDelta(t, 32*mib/3, first, 2*largeDiff)
	assert.InDelta(t, 32*mib/3, second, 2*largeDiff)

	quiet, _ := j.size(keyformat.Journal, "quiet.test.")
	assert.Equal(t, 6, quiet)
}

func TestLimitsThatAreSetIgnoreTheRoom(t *testing.T) {
	j := newJournals(t, record.LatestLevel(), "count.test.", "bytes.test.", "age.test.")
	j.limit("count.test.", record.JournalBounds{Count: 3})
	j.limit("bytes.test.", record.JournalBounds{Bytes: 1000})
	j.limit("age.test.", record.JournalBounds{Age: 4})

	for _, zone := range []string{"count.test.", "bytes.test.", "age.test."} {
		j.write(zone, person, 20)
	}

	count, _ := j.size(keyformat.Journal, "count.test.")
	assert.Equal(t, 3, count)
	_, bytes := j.size(keyformat.Journal, "bytes.test.")
	assert.LessOrEqual(t, bytes, 1000)
	count, _ = j.size(keyformat.Journal, "age.test.")
	assert.Equal(t, 5, count, "one for each second")
	assert.Empty(t, archivedAuthors(j.Store.Store, ""))
}

// Nodes of all releases must archive the same diffs at level 14, so this list must never change.
func TestUnarchivedAuthorsAreFixed(t *testing.T) {
	assert.ElementsMatch(t, []string{
		"", "DS", "alias", "catalog", "check", "dnssec", "follow-nodes", "https", "key", "lease", "primary", "principal",
		"reverse=auto", "signer", "update",
	}, apply.UnarchivedAuthors)
}

// The subtests share a store, since it takes time to fill the room. Each has a zone of its own.
func TestArchive(t *testing.T) {
	j := newFullJournals(t)
	run := func(rule string, test func(t *testing.T, zone string)) {
		t.Run(rule, func(t *testing.T) {
			zone := fmt.Sprintf("z%d.test.", j.Current().Index)
			j.Must(newZone(t, record.OpZoneCreate, zone, 1))
			test(t, zone)
			j.checkArchiveSizes()
		})
	}
	archiveOne := func(zone string) {
		j.write(zone, person, 1)
		j.displace(zone)
		require.Equal(t, []string{person}, j.archived(zone))
	}

	run("has only changes by people", func(t *testing.T, zone string) {
		people := []string{person, "token key", "keyholder", "console", "not confirmed"}
		programs := []string{dhcp, "update from 192.0.2.1", "lease expired", "alias: a.test.", "primary 192.0.2.1", "reverse=auto", ""}
		for _, author := range slices.Concat(programs, people) {
			j.write(zone, author, 1)
		}
		comment, err := record.AnnotateOp(name(zone), name("small."+zone), record.TypeA, 0, []record.Comment{{Text: "new"}}, nil)
		require.NoError(t, err)
		j.Apply(record.Change{By: "user commenter", Ops: []record.Op{comment}})

		j.displace(zone)

		assert.Equal(t, people, j.archived(zone))
	})

	run("gets what the default count drops", func(t *testing.T, zone string) {
		j.write(zone, person, 1)
		before := slices.Collect(j.View().History(name(zone)))[1]

		j.write(zone, dhcp, store.MaxZoneDiffs)

		entries := slices.Collect(j.View().RecentAndArchived(name(zone)))
		require.Len(t, entries, store.MaxZoneDiffs+1)
		archived, _ := entries[store.MaxZoneDiffs].Diff()
		assert.Equal(t, before, archived)
		assert.Len(t, slices.Collect(j.View().Recent(name(zone))), store.MaxZoneDiffs)
		parts, _ := j.View().ChangeParts(before.Change)
		assert.Empty(t, parts, "an undo finds the change")
	})

	run("drops the oldest diffs beyond 1 MiB", func(t *testing.T, zone string) {
		archiveOne(zone)

		j.writeLarge(zone, "token bulk", 3*mib)

		_, bytes := j.size(keyformat.Archive, zone)
		assert.InDelta(t, mib-largeDiff/2, bytes, largeDiff/2)
		assert.NotContains(t, j.archived(zone), person)
	})

	for rule, bounds := range map[string]record.JournalBounds{"count": {Count: 2}, "size": {Bytes: 2 * largeDiff}, "age": {Age: 2}} {
		run("goes when a set "+rule+" drops a diff", func(t *testing.T, zone string) {
			archiveOne(zone)
			j.limit(zone, bounds)
			assert.Empty(t, j.archived(zone))
		})
	}

	run("stays while a set limit drops nothing", func(t *testing.T, zone string) {
		archiveOne(zone)
		j.limit(zone, record.JournalBounds{Count: 500, Age: 3600})
		j.displace(zone)
		assert.Equal(t, []string{person}, j.archived(zone))
	})

	run("keeps nothing beyond a set age", func(t *testing.T, zone string) {
		j.limit(zone, record.JournalBounds{Age: 20})
		archiveOne(zone)
		j.displace(zone)
		assert.Empty(t, j.archived(zone))
	})

	run("goes when a diff exceeds a set size", func(t *testing.T, zone string) {
		archiveOne(zone)
		tiny := record.SetZoneSettingOp(name(zone), record.ZoneJournal, record.JournalBounds{Bytes: 1}.Append(nil))
		j.change(person, tiny, record.DeleteZoneOp(name(zone)))
		j.Must(record.UndeleteZoneOp(name(zone), 0))
		assert.Empty(t, j.archived(zone))
	})

	run("moves with a load", func(t *testing.T, zone string) {
		archiveOne(zone)
		j.LoadText("$ORIGIN " + zone + "\n@ 60 SOA ns h 1 1 1 1 1\n@ 60 NS ns.example.\n")
		assert.Equal(t, []string{person}, j.archived(zone))
	})

	run("stays with a deleted zone, and does not count in its size", func(t *testing.T, zone string) {
		j.writeLarge(zone, person, 4*largeDiff)
		j.displace(zone)
		want := j.archived(zone)

		j.Must(record.DeleteZoneOp(name(zone)))
		assert.Less(t, j.View().RetainedOf(name(zone))[0].Octets, uint64(largeDiff))

		j.Must(record.UndeleteZoneOp(name(zone), 0))
		assert.Equal(t, want, j.archived(zone))
	})

	run("stays after a refused deletion", func(t *testing.T, zone string) {
		archiveOne(zone)
		tiny := record.SetZoneSettingOp(name(zone), record.ZoneJournal, record.JournalBounds{Count: 1}.Append(nil))

		res := j.Apply(record.Change{Ops: []record.Op{tiny, record.DeleteZoneOp(name(zone)), record.UndeleteZoneOp(name("none.test."), 0)}})

		require.Equal(t, record.Refused, res[0].Status)
		assert.Equal(t, []string{person}, j.archived(zone))
	})

	run("has no diffs of signing changes", func(t *testing.T, zone string) {
		j.Must(zoneSet(zone, record.ZoneDNSSEC, "on"))
		j.write(zone, person, 2)

		j.Must(zoneSet(zone, record.ZoneDNSSEC))
		j.displace(zone)

		assert.Equal(t, []string{person, person}, j.archived(zone))
	})

	t.Run("is merged with the journals of all zones", func(t *testing.T) {
		var indexes []uint64
		for entry := range j.View().RecentAndArchived("") {
			indexes = append(indexes, entry.Index)
		}
		slices.Reverse(indexes)

		assert.True(t, slices.IsSorted(indexes))
		archived := 0
		for key := range j.data().Prefix([]byte{keyformat.Archive}) {
			if len(key) > keyformat.IDLen {
				archived++
			}
		}
		assert.Len(t, indexes, len(slices.Collect(j.View().Recent("")))+archived)
	})

	t.Run("is in a snapshot", func(t *testing.T) {
		require.NoError(t, j.Checkpoint(store.LogPosition{}))
		path := filepath.Join(t.TempDir(), "copy")
		snapshotTo(t, j.Store.Store, path)

		other := storetest.Reopen(t, path)
		defer other.Close()

		assert.Equal(t, j.View().Digest(), other.View().Digest())
		assert.Equal(t, archivedAuthors(j.Store.Store, ""), archivedAuthors(other, ""))
	})

	run("goes with the retained version", func(t *testing.T, zone string) {
		others := archivedAuthors(j.Store.Store, "")
		archiveOne(zone)
		require.NoError(t, j.Checkpoint(store.LogPosition{}))

		j.Must(record.SetSettingOp(record.SettingRetention, record.RetentionBounds{}.Append(nil)))
		j.Must(record.DeleteZoneOp(name(zone)))

		assert.Equal(t, others, archivedAuthors(j.Store.Store, ""))
	})
}

func TestFullArchivesCostOnlyTheWritingZone(t *testing.T) {
	j := newFullJournals(t, "quiet.test.")
	j.write("quiet.test.", person, 1)
	j.displace("quiet.test.")

	for i := range 18 {
		zone := fmt.Sprintf("bulk%d.test.", i)
		j.Must(newZone(t, record.OpZoneCreate, zone, 1))
		j.writeLarge(zone, "token bulk", 2*mib)
	}

	assert.InDelta(t, 16*mib-largeDiff/2, codec.ReadCounters(j.data()).ArchiveBytes, largeDiff/2)
	assert.Equal(t, []string{person}, j.archived("quiet.test."))
	assert.Greater(t, len(j.archived("bulk0.test.")), len(j.archived("bulk17.test.")))
}

func TestLimitOfAllJournalsArchivesNothing(t *testing.T) {
	j := newJournals(t, record.LatestLevel(), "quiet.test.", "a.test.", "b.test.")
	j.write("quiet.test.", person, 1)

	for _, zone := range []string{"a.test.", "b.test."} {
		j.limit(zone, record.JournalBounds{Bytes: record.MaxJournalBytes})
		j.writeLarge(zone, dhcp, store.MaxJournal/2)
	}

	assert.Empty(t, slices.Collect(j.View().RecentAndArchived(name("quiet.test."))))
}
