package endpoint

import (
	"testing"

	"github.com/eider-dns/eider/cluster/internal/zonetest"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func TestVersionDetectsConcurrentChanges(t *testing.T) {
	name := record.MustName("a.z.test.")
	for _, tt := range []struct {
		rule        string
		level       uint16
		records     string
		early, late string // are added before and after the node compares the version
		isRefused   bool
	}{
		{"no change", record.Level8, one, "", "", false},
		{"other RRsets", record.Level8, one, "a 60 TXT t", "b 60 TXT t", false},
		{"an outdated version", record.Level8, one, two, "", true},
		{"a late record", record.Level8, one, "", two, true},
		{"a late comment", record.Level7, one, "", one + " +comment=x", true},
		{"an early comment at level 6", record.Level6, one, one + " +comment=x", "", true},
		{"level 6 misses a late comment", record.Level6, one, "", one + " +comment=x", false},
		{"a late TTL at level 6", record.Level6, one, "", "a 30 A 192.0.2.1", true},
		{"a late RRset at level 6", record.Level6, "", "", one, true},
		{"generated addresses at level 6", record.Level6, "a 60 POOL 192.0.2.1", "", "", false},
		{"a late record at level 5", record.Level5, one, "", two, true},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.NewAt(t, tt.level, tt.records)
			c := &Call{}
			zone, _ := st.State().FindZone(zonetest.Apex)
			seen := operator.ReadRRset(st.State(), zone, name, record.TypeA)
			st.Add(tt.early)
			change := zonetest.Change(t, record.OpAdd, "c 60 TXT t")
			change.Pre = c.ExpectVersion(st.State(), zone.Apex, name, record.TypeA, seen.Version())
			st.Add(tt.late)
			if res := st.Try(change); (res.Status == record.Refused) != tt.isRefused {
				t.Fatalf("got %+v", res)
			}
			e := &Error{current: findCurrentState(st.State(), change.Pre)}
			c.addChangedVersions(st.State(), e)
			if tt.isRefused && (e.current == nil || len(e.current.RRsets) != 1 || e.current.RRsets[0].Name != name.String()) {
				t.Errorf("the error must list the RRset once: %+v", e.current)
			}
		})
	}
}
