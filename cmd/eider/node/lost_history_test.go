package node

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestErasedHistoryIsNotedDuringAnUpgrade(t *testing.T) {
	apex := record.MustName("z.test")
	remove := func(label string) record.Change {
		return record.Change{Ops: []record.Op{{Kind: record.OpRemoveRRset, Owner: apex.Below(label), Type: record.TypeTXT}}}
	}
	server := record.MustName("ns.test")
	soa := storetest.RData(record.TypeSOA, "ns.test. ns.test. 0 0 0 0 0")
	create := []record.Op{{Kind: record.OpZoneCreate, Owner: record.MustName("new.test"), Data: [][]byte{soa, []byte(server)}}}
	for _, tt := range []struct {
		rule    string
		level   uint16
		changes []record.Change
		want    bool // for the first change
	}{
		{"a large removal", record.Level8, []record.Change{remove("large")}, true},
		{"before another change", record.Level8, []record.Change{remove("large"), remove("small")}, true},
		{"without change numbers", record.Level7, []record.Change{remove("large")}, true},
		{"a small removal", record.Level8, []record.Change{remove("small")}, false},
		{"a deleted zone", record.Level8, []record.Change{{Ops: []record.Op{{Kind: record.OpZoneDelete, Owner: apex}}}}, false},
		{"a new zone", record.Level2, []record.Change{{Ops: create}}, false},
		{"after the upgrade", record.Level9, []record.Change{remove("large")}, false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			s := storetest.NewAt(t, tt.level)
			s.LoadText("$ORIGIN z.test.\n$TTL 60\n@ SOA ns.test. h 1 60 60 60 60\n@ NS ns.test.\nsmall TXT x\nlarge TXT" +
				strings.Repeat(" "+strings.Repeat("x", 250), 40) + "\n")
			bounds := record.JournalBounds{Bytes: 8 << 10}
			s.Must(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneJournal, Data: [][]byte{bounds.Append(nil)}})
			check := func(run string, state func() *store.View, results []record.Result) {
				view := state()
				defer view.Close()
				watch := diagnose.WatchChanges(t.Context(), state(), tt.changes)
				for i, res := range watch.Report(t.Context(), view, results, func(diagnose.Finding, uint32) {}) {
					if res.Status != record.OK || strings.Contains(res.Reason, "erases the history") != (tt.want && i == 0) {
						t.Errorf("%s, change %d: %+v", run, i, res)
					}
				}
			}
			view := s.View()
			defer view.Close()
			preview, err := view.Preview(1)
			if err != nil {
				t.Fatal(err)
			}
			results, err := preview.Propose(t.Context(), tt.changes)
			if err != nil {
				t.Fatal(err)
			}
			check("dry run", func() *store.View { return store.ViewOfPreview(preview) }, results)
			check("real run", s.View, s.Apply(tt.changes...))
		})
	}
}
