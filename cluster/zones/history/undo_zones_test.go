package history_test

import (
	"net/netip"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// Undo deletes an unconfirmed zone even if its ALIAS generated addresses in the meantime.
// Undeleting a zone does not restore unconfirmed changes.
func TestUndoAfterZoneChanges(t *testing.T) {
	apex := record.MustName("trial.test")
	www := apex.Below("www")
	data := func(lines ...string) (ops []record.Op) { return storetest.Add(t, lines...) }
	deleted := record.Op{Kind: record.OpZoneDelete, Name: apex}
	made := storetest.RRsets(t, "$ORIGIN trial.test.\n@"+apexData)
	create := record.Op{Kind: record.OpZoneCreate, Name: apex, TTL: 60}
	for _, set := range made {
		create.Data = append(create.Data, set.Data...)
	}

	observe := record.Observe(record.SubjectOfTarget(record.MustName("lb.example.")), nil,
		&record.Observation{Addresses: []netip.Addr{netip.MustParseAddr("192.0.2.7")}})
	tests := []struct {
		rule     string
		exists   bool
		first    []record.Op
		then     [][]record.Op
		waits    bool
		contains string // part of the description of the undo change
		op       record.OpKind
	}{
		{
			rule:   "a zone with an ALIAS",
			exists: false,
			first:  append([]record.Op{create}, data("www.trial.test. 60 ALIAS lb.example.")...),
			then:   [][]record.Op{{observe, record.Remake(apex, www)}},
			waits:  false,
			op:     record.OpZoneDelete,
		},
		{
			rule:     "a zone that others changed",
			exists:   false,
			first:    []record.Op{create},
			then:     [][]record.Op{data("x.trial.test. 60 A 192.0.2.1")},
			waits:    false,
			contains: "the zone trial.test.",
			op:       record.OpTouch,
		},
		{
			rule:   "a record of a zone that was deleted",
			exists: true,
			first:  data("new.trial.test. 60 A 192.0.2.1"),
			then:   [][]record.Op{{deleted}},
			waits:  true,
			op:     0,
		},
		{
			rule:   "and undeleted",
			exists: true,
			first:  data("new.trial.test. 60 A 192.0.2.1"),
			then:   [][]record.Op{{deleted}, {{Kind: record.OpZoneUndelete, Name: apex}}},
			waits:  false,
			op:     record.OpRemoveRRset,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			if tt.exists {
				s.LoadText("$ORIGIN trial.test.\n@" + apexData + "www 60 A 192.0.2.1\n")
			}
			res := s.Apply(record.Change{ID: record.RequestID{1}, By: "ann", Ops: append(tt.first, record.Confirm(time.Minute))})[0]
			require.Equal(t, record.OK, res.Status)

			for _, ops := range tt.then {
				s.Must(ops...)
			}

			v := s.View()
			plan, err := undoFirstUnconfirmed(v)
			v.Close()

			if tt.waits {
				assert.ErrorIs(t, err, history.ErrZoneDeleted)
			} else {
				assert.NoError(t, err)
			}
			assert.Contains(t, plan.Change.Details, tt.contains)
			if tt.op != 0 {
				assert.True(t, slices.ContainsFunc(plan.Change.Ops, func(op record.Op) bool { return op.Kind == tt.op }))
			}

			if len(plan.Change.Ops) > 0 {
				assert.Equal(t, record.OK, s.Apply(plan.Change)[0].Status, "undoing it")
			}
		})
	}
}
