package history_test

import (
	"fmt"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func limitJournal(s *storetest.Store, apex record.Name, count uint32) {
	s.Must(record.SetZoneSettingOp(apex, record.ZoneJournal, record.JournalBounds{Count: count}.Append(nil)))
}

// at returns the time of the log entry of a result.
func at(res record.Result) time.Time { return time.Unix(int64(res.Index), 0).UTC() }

func TestShortHistoryNamesZonesThatDroppedChangesOfThePeriod(t *testing.T) {
	z := newSharedZone(t)
	z.LoadText("$ORIGIN whole.test.\n@" + apexData)
	limitJournal(z.Store, z.apex, 2)
	dropped := z.apply(z.change("add a 60 A 192.0.2.1"))
	oldest := z.apply(z.change("add b 60 A 192.0.2.1"))
	newest := z.apply(z.change("add c 60 A 192.0.2.1"))

	tests := []struct {
		rule    string
		filter  history.Filter
		isShort bool
	}{
		{rule: "all changes", isShort: true},
		{rule: "the zone", filter: history.Filter{Zone: z.apex}, isShort: true},
		{rule: "a name of the zone", filter: history.Filter{Name: z.apex.Below("a")}, isShort: true},
		{rule: "a period with a dropped change", filter: history.Filter{Since: at(dropped)}, isShort: true},
		{rule: "a period that ends before the journal", filter: history.Filter{Until: at(oldest)}, isShort: true},
		{rule: "a period within the journal", filter: history.Filter{Since: at(newest)}},
		{rule: "a zone that has dropped nothing", filter: history.Filter{Zone: record.MustName("whole.test")}},
		{rule: "a name of that zone", filter: history.Filter{Name: record.MustName("a.whole.test")}},
		{rule: "an unknown zone", filter: history.Filter{Zone: record.MustName("none.test")}},
	}
	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			starts := tt.filter.ShortHistory(z.View(), nil).Starts

			if !tt.isShort {
				assert.Empty(t, starts)
				return
			}
			require.Len(t, starts, 1)
			assert.Equal(t, "z.test.", starts[0].Zone)
			assert.Equal(t, at(oldest).Add(time.Second), starts[0].Since)
		})
	}
}

func TestListsButNotUndosNameSecondaryAndDeletedZones(t *testing.T) {
	for kind, op := range map[string]record.Op{
		"secondary": record.SetZoneSettingOp(record.MustName("z.test"), record.ZoneSecondary, []byte("primaries")),
		"deleted":   record.DeleteZoneOp(record.MustName("z.test")),
	} {
		t.Run(kind, func(t *testing.T) {
			z := newSharedZone(t)
			limitJournal(z.Store, z.apex, 1)
			z.run("add a 60 A 192.0.2.1")

			z.Must(op)

			assert.Len(t, new(history.Filter).ShortHistory(z.View(), nil).Starts, 1)
			assert.Len(t, (&history.Filter{Zone: z.apex}).ShortHistory(z.View(), nil).Starts, 1)
			assert.Empty(t, new(history.Selection).ZonesWithShortHistory(z.View()))
		})
	}
}

func TestHistoryStartsAfterADroppedComment(t *testing.T) {
	z := newSharedZone(t)
	limitJournal(z.Store, z.apex, 2)
	z.run("add a 60 A 192.0.2.1", "comment a first")
	oldest := z.apply(z.change("comment a second"))
	z.run("comment a third")
	zone, _ := z.View().FindZone(z.apex)

	start, hasDropped := history.StartOf(z.View(), zone)

	assert.True(t, hasDropped)
	assert.Equal(t, oldest.Index, start.Index)
}

func TestShortHistoryListsTheTenShortest(t *testing.T) {
	s := storetest.New(t)
	for i := range 12 {
		apex := record.MustName(fmt.Sprintf("z%d.test", i))
		s.LoadText(fmt.Sprintf("$ORIGIN %v\n@%s", apex, apexData))
		limitJournal(s, apex, 1)
		s.Must(storetest.Add(t, fmt.Sprintf("a.%v 60 A 192.0.2.1", apex))...)
	}

	short := new(history.Filter).ShortHistory(s.View(), nil)

	require.Len(t, short.Starts, 10)
	assert.Equal(t, "z11.test.", short.Starts[0].Zone)
	assert.Equal(t, 2, short.MoreStarts)
	assert.Len(t, short.Notices(), 11)
}

func TestListHasArchivedChanges(t *testing.T) {
	z := newSharedZone(t)
	addition := z.apply(z.change("add nas 60 A 192.0.2.5"))
	change, err := history.FindChange(z.View(), addition.Change)
	require.NoError(t, err)
	plan, err := (&history.Restorer{View: z.View()}).UndoChange(&change)
	require.NoError(t, err)
	plan.Change.By = "bob"
	undo := z.apply(plan.Change)

	for i := range 150 { // 18 MB
		data := append(make([]byte, 60_000), byte(i))
		large := record.Op{Kind: record.OpReplaceRRset, Name: z.apex.Below("large"), Type: 65280, TTL: 60, Data: [][]byte{data}}
		z.apply(record.Change{By: "key dhcp.", Ops: []record.Op{large}})
	}
	list := func(view store.Reader, f history.Filter) []history.ChangeEntry {
		f.Name = z.apex.Below("nas")
		entries, err := history.List(view, f)
		require.NoError(t, err)
		return slices.Collect(entries)
	}

	entries := list(z.View(), history.Filter{Diff: true})
	require.Len(t, entries, 2)
	assert.Equal(t, "ann", entries[1].By)
	assert.True(t, entries[1].Archived)
	assert.Zero(t, entries[1].Change)
	assert.Equal(t, "undone", entries[1].Undone)
	assert.Equal(t, "+ nas.z.test. 60 IN A 192.0.2.5", entries[1].Changes[2].String())

	assert.Len(t, list(z.View(), history.Filter{Zone: z.apex, Before: undo.Index}), 1)
	assert.Empty(t, list(wholeJournal{z.View()}, history.Filter{}), "a filtered view has archived changes")

	_, err = history.FindChange(z.View(), addition.Change)
	assert.ErrorIs(t, err, history.ErrNoChange)
}
