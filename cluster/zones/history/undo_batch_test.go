package history_test

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// A script makes the first and the last change, and another author the one between them.
func TestBatchKeepsTheOrderAroundZoneCuts(t *testing.T) {
	for _, tt := range []struct {
		changes [3]string
		batches int
	}{
		{[3]string{"a NS ns.", "b NS ns.", "c DNAME example."}, 1},
		{[3]string{"a NS ns.", "b A 192.0.2.1", "ns.a A 192.0.2.1"}, 1},
		{[3]string{"a NS ns.", "ns.a A 192.0.2.1", "c NS ns."}, 2},
		{[3]string{"a NS ns.", "ns.c A 192.0.2.1", "c NS ns."}, 2},
		{[3]string{"ns.b A 192.0.2.1", "b NS ns.", "c NS ns."}, 2},
	} {
		s := storetest.New(t)
		s.LoadText("$ORIGIN zone.test.\n@" + apexData)
		for i, author := range []string{"script", "other", "script"} {
			s.Apply(record.Change{By: author, Ops: storetest.Add(t, strings.Replace(tt.changes[i], " ", ".zone.test. 60 ", 1))})
		}

		view := s.View()
		selected := history.Select(view, &history.Selection{
			Author:      "script",
			MayUndo:     func(*store.JournalEntry) bool { return true },
			IsAutomatic: func(string) bool { return false },
		})
		if got := len(selected.Batches()); len(selected.Changes) != 2 || got != tt.batches {
			t.Errorf("%q: %d changes in %d batches, want 2 in %d", tt.changes, len(selected.Changes), got, tt.batches)
		}
		view.Close()
	}
}
