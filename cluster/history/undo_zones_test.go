package history_test

import (
	"errors"
	"net/netip"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Undo deletes an unconfirmed zone even if its ALIAS generated addresses in the meantime.
// Undeleting a zone does not restore unconfirmed changes.
func TestUndoAfterZoneChanges(t *testing.T) {
	apex := record.MustName("trial.test")
	www := apex.Below("www")
	data := func(lines ...string) (ops []record.Op) { return storetest.Add(t, lines...) }
	deleted := record.Op{Kind: record.OpZoneDelete, Owner: apex}
	made := storetest.RRsets(t, "$ORIGIN trial.test.\n@"+apexData)
	create := record.Op{Kind: record.OpZoneCreate, Owner: apex, TTL: 60}
	for _, set := range made {
		create.Data = append(create.Data, set.Data...)
	}
	observe := record.Observe(record.SubjectOfTarget(record.MustName("lb.example.")), nil,
		&record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.7")}})
	for _, tt := range []struct {
		rule     string
		exists   bool
		first    []record.Op
		then     [][]record.Op
		waits    bool
		contains string // part of the description of the undo change
		op       record.OpKind
	}{
		{
			"a zone with an ALIAS", false, append([]record.Op{create}, data("www.trial.test. 60 ALIAS lb.example.")...),
			[][]record.Op{{observe, record.Remake(apex, www)}},
			false, "", record.OpZoneDelete,
		},
		{
			"a zone that others changed", false,
			[]record.Op{create},
			[][]record.Op{data("x.trial.test. 60 A 192.0.2.1")},
			false, "but for the zone trial.test.", record.OpTouch,
		},
		{"a record of a zone that was deleted", true, data("new.trial.test. 60 A 192.0.2.1"), [][]record.Op{{deleted}}, true, "", 0},
		{
			"and undeleted", true, data("new.trial.test. 60 A 192.0.2.1"),
			[][]record.Op{{deleted}, {{Kind: record.OpZoneUndelete, Owner: apex}}},
			false, "", record.OpRemoveRRset,
		},
	} {
		s := storetest.NewAt(t, record.Level6)
		if tt.exists {
			s.LoadText("$ORIGIN trial.test.\n@" + apexData + "www 60 A 192.0.2.1\n")
		}
		res := s.Apply(record.Change{ID: record.RequestID{1}, By: "ann", Ops: append(tt.first, record.Confirm(time.Minute))})[0]
		if res.Status != record.OK {
			t.Fatalf("%s: the first change returned %v, want OK", tt.rule, res)
		}
		for _, ops := range tt.then {
			s.Must(ops...)
		}
		v := s.View()
		c, _, err := history.Undo(v, &history.UnconfirmedChanges(v)[0], func(record.ZoneSetting) string { return "" })
		v.Close()
		if errors.Is(err, history.ErrZoneDeleted) != tt.waits || (err != nil && !tt.waits) {
			t.Errorf("%s: Undo = %v, want no error other than ErrZoneDeleted, and that one: %t", tt.rule, err, tt.waits)
		}
		if !strings.Contains(c.Reason, tt.contains) ||
			(tt.op != 0 && !slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Kind == tt.op })) {
			t.Errorf("%s: it is undone by %q with %v, want %v", tt.rule, c.Reason, c.Ops, tt.op)
		}
		if len(c.Ops) > 0 {
			if res := s.Apply(c)[0]; res.Status != record.OK {
				t.Errorf("%s: undoing it: %v", tt.rule, res)
			}
		}
	}
}
