package history_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// If a later unconfirmed change is based on another one, it must end first. Otherwise, undoing it
// would restore unconfirmed data.
func TestUndoWaitsForLaterUnconfirmedChanges(t *testing.T) {
	apex := record.MustName("trial.test")
	www := apex.Below("www")
	set := func(last byte) record.Op {
		return record.Op{Kind: record.OpReplaceRRset, Name: www, Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, last}}}
	}
	other := record.Op{Kind: record.OpAdd, Name: apex.Below("x"), Type: record.TypeA, TTL: 60, Data: [][]byte{{192, 0, 2, 9}}}
	policy := func(text string) record.Op {
		return record.Op{Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneSerialPolicy, Data: [][]byte{[]byte(text)}}
	}

	tests := []struct {
		rule          string
		first, second record.Op
		unconfirmed   bool   // the second change must be confirmed as well
		waits         string // expected description of what changed again
	}{
		{rule: "same RRset", first: set(2), second: set(3), unconfirmed: true, waits: "www.trial.test A (ben)"},
		{rule: "same RRset, confirmed change", first: set(2), second: set(3)},
		{rule: "different RRset", first: set(2), second: other, unconfirmed: true},
		{rule: "same setting", first: policy("unixtime"), second: policy("dateserial"), unconfirmed: true, waits: "serial= of trial.test."},
		{
			rule:        "deleted zone",
			first:       set(2),
			second:      record.Op{Kind: record.OpZoneDelete, Name: apex},
			unconfirmed: true,
			waits:       "the zone trial.test., which was deleted",
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.New(t)
			s.LoadText("$ORIGIN trial.test.\n@" + apexData + "www 60 A 192.0.2.1\n")
			s.Apply(record.Change{ID: record.RequestID{1}, By: "ann", Ops: []record.Op{tt.first, record.Confirm(time.Minute)}})
			second := record.Change{ID: record.RequestID{2}, By: "ben", Ops: []record.Op{tt.second}}
			if tt.unconfirmed {
				second.Ops = append(second.Ops, record.Confirm(time.Hour))
			}
			s.Apply(second)
			v := s.View()
			defer v.Close()

			_, err := undoFirstUnconfirmed(v)

			if tt.waits == "" {
				assert.NoError(t, err)
			} else {
				assert.ErrorIs(t, err, history.ErrLaterUnconfirmed)
				assert.ErrorContains(t, err, tt.waits+" was changed again by change 02000000")
			}

			due := time.Unix(0, history.UnconfirmedChanges(v)[0].Until)
			assert.Empty(t, history.OverdueChanges(v, due.Add(time.Second)))
			assert.NotEmpty(t, history.OverdueChanges(v, due.Add(2*time.Hour)))
		})
	}
}

// undoFirstUnconfirmed plans the undo of the oldest unconfirmed change. It calls every setting "serial".
func undoFirstUnconfirmed(v *store.View) (history.Plan, error) {
	restorer := history.Restorer{View: v, Now: time.Now(), SettingName: func(record.ZoneSetting) string { return "serial" }}
	return restorer.UndoUnconfirmed(&history.UnconfirmedChanges(v)[0])
}
