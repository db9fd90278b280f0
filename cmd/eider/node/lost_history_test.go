package node

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestErasedHistoryIsNotedDuringAnUpgrade(t *testing.T) {
	apex := record.MustName("z.test")
	remove := func(label string) record.Change {
		return record.Change{Ops: []record.Op{record.RemoveRRsetOp("", apex.Below(label), record.TypeTXT)}}
	}
	server := record.MustName("ns.test")
	soa := storetest.RData(record.TypeSOA, "ns.test. ns.test. 0 0 0 0 0")
	create := []record.Op{{Kind: record.OpZoneCreate, Owner: record.MustName("new.test"), Data: [][]byte{soa, []byte(server)}}}

	tests := []struct {
		rule    string
		level   uint16
		changes []record.Change
		want    bool // for the first change
	}{
		{rule: "a large removal", level: record.Level8, changes: []record.Change{remove("large")}, want: true},
		{rule: "before another change", level: record.Level8, changes: []record.Change{remove("large"), remove("small")}, want: true},
		{rule: "without change numbers", level: record.Level7, changes: []record.Change{remove("large")}, want: true},
		{rule: "a small removal", level: record.Level8, changes: []record.Change{remove("small")}, want: false},
		{
			rule:    "a deleted zone",
			level:   record.Level8,
			changes: []record.Change{{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: apex}}}},
			want:    false,
		},
		{rule: "a new zone", level: record.Level2, changes: []record.Change{{Ops: create}}, want: false},
		{rule: "after the upgrade", level: record.Level9, changes: []record.Change{remove("large")}, want: false},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, tt.level)
			s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns.test. h 1 60 60 60 60\n@ NS ns.test.\nsmall TXT x\nlarge TXT" +
				strings.Repeat(" "+strings.Repeat("x", 250), 40) + "\n")
			bounds := record.JournalBounds{Bytes: 8 << 10}
			s.Must(record.SetZoneSettingOp(apex, record.ZoneJournal, bounds.Append(nil)))

			check := func(run string, state func() *store.View, results []record.Result) {
				view := state()
				defer view.Close()
				watch := diagnose.WatchChanges(t.Context(), state(), tt.changes)
				for i, res := range watch.Report(t.Context(), view, results, func(diagnose.Finding, uint32) {}) {
					assert.Equal(t, record.OK, res.Status, "%s, change %d: %+v", run, i, res)
					assert.Equal(t, tt.want && i == 0, strings.Contains(res.Reason, "erases the history"), "%s, change %d: %+v", run, i,
						res)
				}
			}

			view := s.View()
			defer view.Close()
			preview, err := view.Preview(1)
			require.NoError(t, err)
			results, err := preview.Propose(t.Context(), tt.changes)
			require.NoError(t, err)

			check("dry run", func() *store.View { return store.ViewOfPreview(preview) }, results)
			check("real run", s.View, s.Apply(tt.changes...))
		})
	}
}
