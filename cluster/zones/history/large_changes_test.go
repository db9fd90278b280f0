package history_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// addTexts adds TXT records of 25 KB, and returns the ops that remove them.
func (z *sharedZone) addTexts(count int) (removals []record.Op) {
	data := [][]byte{[]byte(strings.Repeat("\xfa"+strings.Repeat("x", 250), 100))}
	for i := range count {
		name := z.apex.Below(fmt.Sprint("t", i))
		z.mustApply(record.Op{Kind: record.OpAdd, Name: name, Type: record.TypeTXT, TTL: 60, Data: data})
		removals = append(removals, record.Op{Kind: record.OpRemoveRRset, Name: name, Type: record.TypeTXT})
	}
	return removals
}

func TestLargeRemovalsCanBeReversed(t *testing.T) {
	tests := []struct {
		rule            string
		journal         uint32
		texts           int
		byLoad, hasDiff bool
	}{
		{rule: "more than the journal", journal: 64 << 10, texts: 4},
		{rule: "more than an undo", journal: 16 << 20, texts: 130, hasDiff: true},
		{rule: "more than an undo, by a load", journal: 16 << 20, texts: 130, byLoad: true, hasDiff: true},
	}

	for _, tt := range tests {
		for _, way := range []string{"undo", "rollback"} {
			t.Run(tt.rule+", "+way, func(t *testing.T) {
				z := newSharedZone(t)
				z.limitJournal(z.apex, record.JournalBounds{Bytes: tt.journal})
				removals := z.addTexts(tt.texts)
				z.run("add "+a1+"; owner=git; lease=999", "comment www rack 7", "add app 60 POOL 192.0.2.7*2 192.0.2.8*1")
				before := z.content()
				entries := len(z.history())
				if tt.byLoad {
					z.loadText(apexData)
				} else {
					z.mustApply(append(removals, z.change("remove "+a1+"; force").Ops...)...)
				}

				list := z.history()
				require.Len(t, list, entries+1)
				require.Equal(t, !tt.hasDiff, list[0].Start, "whether the history starts again")

				z.run("add zz 60 A 192.0.2.9")
				var err error
				if way == "undo" {
					_, err = z.undo(list[0].Change, "force")
					before += ", zz 60 192.0.2.9"
				} else {
					_, err = z.rollback(list[0].From, "force")
				}

				require.NoError(t, err)
				assert.Equal(t, before, z.content())
			})
		}
	}
}

func TestRemovalThatCannotBeReversedWarns(t *testing.T) {
	tests := []struct {
		rule  string
		level uint16
		kept  record.RetentionBounds
		warns bool
	}{
		{rule: "too little memory", level: record.Level9, kept: record.RetentionBounds{Age: 3600, Octets: 50 << 10}, warns: true},
		{rule: "no retention", level: record.Level9, kept: record.RetentionBounds{Octets: 1 << 30}, warns: true},
		{rule: "earlier levels empty the journal silently", level: record.Level8, kept: record.DefaultRetention},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			z := newSharedZoneAt(t, tt.level)
			z.limitJournal(z.apex, record.JournalBounds{Bytes: 64 << 10})
			z.mustApply(record.Op{Kind: record.OpSetting, Type: record.SettingRetention, Data: [][]byte{tt.kept.Append(nil)}})

			res := z.apply(record.Change{Ops: append(z.addTexts(4), z.ops("+app.z.test. 3600 POOL 192.0.2.7 check=tcp:80")...)})

			assert.Zero(t, res.Change)
			assert.Contains(t, res.Reason, "clients cache")
			assert.Equal(t, tt.warns, strings.Contains(res.Reason, "cannot be undone"), res.Reason)
			assert.Equal(t, tt.warns, len(z.history()) > 0, "whether the history has an entry")
		})
	}
}

func TestConfirmedLargeRemovalKeepsTheHistory(t *testing.T) {
	z := newSharedZone(t)
	z.limitJournal(z.apex, record.JournalBounds{Bytes: 64 << 10})
	removals := z.addTexts(4)
	before := z.content()
	entries := len(z.history())
	confirm := record.Op{Kind: record.OpConfirm, Name: record.Root, TTL: 600}
	res := z.apply(record.Change{ID: record.RequestID{1}, Ops: append(removals, confirm)})
	z.mustApply(record.Op{Kind: record.OpSetting, Type: record.SettingUnconfirmed}) // confirms it
	z.run("add zz 60 A 192.0.2.9")
	got := len(z.history())
	require.Equal(t, entries+2, got, "the history has %d entries, want %d: %+v", got, entries+2, res)
	_, err := z.undo(res.Change, "")
	require.NoError(t, err, "the undo does not restore the content")
	assert.Equal(t, before+", zz 60 192.0.2.9", z.content(), "the undo does not restore the content")
}

func TestUnconfirmedChangeCanBeUndoneAfterOneThatExceedsTheJournal(t *testing.T) {
	z := newSharedZone(t)
	z.limitJournal(z.apex, record.JournalBounds{Bytes: 64 << 10})
	before := z.content()
	removals := z.addTexts(4)
	res := z.apply(record.Change{ID: record.RequestID{1}, Ops: append(z.ops("+a.z.test. 60 A 192.0.2.1"), record.Confirm(time.Hour))})
	z.mustApply(removals...)

	_, err := z.undo(res.Change, "")
	require.NoError(t, err)
	assert.Equal(t, before, z.content())
}

func TestUnconfirmedRemovalWarnsIfItWillEraseTheHistory(t *testing.T) {
	for kept, want := range map[record.RetentionBounds]bool{
		record.DefaultRetention: false, {Age: 3600, Octets: 1 << 30}: true, {Octets: 1}: true,
	} {
		z := newSharedZone(t)
		z.limitJournal(z.apex, record.JournalBounds{Bytes: 64 << 10})
		z.mustApply(record.Op{Kind: record.OpSetting, Type: record.SettingRetention, Data: [][]byte{kept.Append(nil)}})
		confirm := record.Op{Kind: record.OpConfirm, Name: record.Root, TTL: 600}
		res := z.apply(record.Change{ID: record.RequestID{1}, Ops: append(z.addTexts(4), confirm)})
		assert.Equal(t, record.OK, res.Status, "retention %+v", kept)
		assert.Equal(t, want, strings.Contains(res.Reason, "erases the history"), "retention %+v", kept)
	}
}

func TestNoJournalSizeLosesALoad(t *testing.T) {
	z := newSharedZone(t)
	z.run("add www 60 TXT " + strings.Repeat("x", 250))
	for size := uint32(350); size < 650; size += 10 {
		z.limitJournal(z.apex, record.JournalBounds{Bytes: size})
		z.loadText(apexData)
		require.NotEmpty(t, z.history(), "a journal of %d bytes is empty", size)
		_, err := z.undo(z.history()[0].Change, "")
		require.NoError(t, err, "with a journal of %d bytes", size)
		require.NotEmpty(t, z.content(), "with a journal of %d bytes", size)
	}
}

func TestRefusedUndoOfALargeLoadIsPlannedOnce(t *testing.T) {
	const names = 1200
	z := newSharedZone(t)
	z.limitJournal(z.apex, record.JournalBounds{Bytes: 64 << 10})
	parent := strings.Repeat(strings.Repeat("x", 55)+".", 4) + "z.test."
	var ops []record.Op
	for i := range names {
		ops = append(ops, z.ops(fmt.Sprintf("+h%d.%s 60 A 192.0.2.1", i, parent))...)
	}
	for part := range slices.Chunk(ops, 100) {
		z.mustApply(part...)
	}
	z.loadText(apexData)
	z.mustApply(z.ops("+" + parent + " 60 DNAME other.")...)
	probes := 0
	_, err := z.restore("", func(r *history.Restorer) (history.Plan, error) {
		r.Check = func(*store.Preview, record.Change) error { probes++; return nil }
		load, _ := history.FindChange(r.View, z.history()[1].Change)
		return r.UndoChange(&load)
	})
	assert.ErrorIs(t, err, history.ErrConflict, "%d probes for %d names", probes, names)
	assert.LessOrEqual(t, probes, 4*names, "%d probes for %d names", probes, names)
}
