package history_test

import (
	"errors"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// If a later unconfirmed change is based on another one, it must end first. Otherwise, undoing it
// would restore unconfirmed data.
func TestUndoWaitsForLaterUnconfirmedChanges(t *testing.T) {
	apex := record.MustName("trial.test")
	www := apex.Below("www")
	set := func(last byte) record.Op {
		return record.Op{Kind: record.OpReplaceRRset, Owner: www, Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, last}}}
	}
	other := record.Op{Kind: record.OpAdd, Owner: apex.Below("x"), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 9}}}
	policy := func(text string) record.Op {
		return record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneSerialPolicy, Data: [][]byte{[]byte(text)}}
	}
	for _, tt := range []struct {
		rule          string
		first, second record.Op
		unconfirmed   bool   // the second change must be confirmed as well
		waits         string // expected description of what changed again
	}{
		{"same RRset", set(2), set(3), true, "www.trial.test A (ben)"},
		{"same RRset, confirmed change", set(2), set(3), false, ""},
		{"different RRset", set(2), other, true, ""},
		{"same setting", policy("unixtime"), policy("dateserial"), true, "serial= of trial.test."},
		{"deleted zone", set(2), record.Op{Kind: record.OpZoneDelete, Owner: apex}, true, "the zone trial.test., which was deleted"},
	} {
		s := storetest.New(t)
		s.LoadText("$ORIGIN trial.test.\n@" + apexData + "www 60 A 192.0.2.1\n")
		s.Apply(record.Change{ID: record.RequestID{1}, By: "ann", Ops: []record.Op{tt.first, record.Confirm(time.Minute)}})
		second := record.Change{ID: record.RequestID{2}, By: "ben", Ops: []record.Op{tt.second}}
		if tt.unconfirmed {
			second.Ops = append(second.Ops, record.Confirm(time.Hour))
		}
		s.Apply(second)
		v := s.View()
		open := history.UnconfirmedChanges(v)
		_, _, err := history.Undo(v, &open[0], func(record.ZoneSetting) string { return "serial" })
		if errors.Is(err, history.ErrLaterUnconfirmed) != (tt.waits != "") ||
			(err != nil && !strings.HasPrefix(err.Error(), tt.waits+" was changed again by change 02000000")) {
			t.Errorf("%s: Undo = %v, want it to wait for a later change of %q (empty: not to wait)", tt.rule, err, tt.waits)
		}
		due := time.Unix(0, open[0].Until)
		if late := history.OverdueChanges(v, due.Add(time.Second)); len(late) > 0 {
			t.Errorf("%s: immediately overdue: %q", tt.rule, late)
		}
		if late := history.OverdueChanges(v, due.Add(2*time.Hour)); len(late) == 0 {
			t.Errorf("%s: never overdue", tt.rule)
		}
		v.Close()
	}
}
