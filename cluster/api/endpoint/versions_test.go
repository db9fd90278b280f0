package endpoint

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/internal/zonetest"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

func TestVersionDetectsConcurrentChanges(t *testing.T) {
	name := record.MustName("a.z.test.")
	tests := []struct {
		rule        string
		level       uint16
		records     string
		early, late string // are added before and after the node compares the version
		isRefused   bool
	}{
		{rule: "no change", level: record.Level8, records: one},
		{rule: "other RRsets", level: record.Level8, records: one, early: "a 60 TXT t", late: "b 60 TXT t"},
		{rule: "an outdated version", level: record.Level8, records: one, early: two, isRefused: true},
		{rule: "a late record", level: record.Level8, records: one, late: two, isRefused: true},
		{rule: "a late comment", level: record.Level7, records: one, late: one + " +comment=x", isRefused: true},
		{rule: "an early comment at level 6", level: record.Level6, records: one, early: one + " +comment=x", isRefused: true},
		{rule: "level 6 misses a late comment", level: record.Level6, records: one, late: one + " +comment=x"},
		{rule: "a late TTL at level 6", level: record.Level6, records: one, late: "a 30 A 192.0.2.1", isRefused: true},
		{rule: "a late RRset at level 6", level: record.Level6, late: one, isRefused: true},
		{rule: "generated addresses at level 6", level: record.Level6, records: "a 60 POOL 192.0.2.1"},
		{rule: "a late record at level 5", level: record.Level5, records: one, late: two, isRefused: true},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.NewAt(t, tt.level, tt.records)
			c := &Call{}
			zone, _ := st.State().FindZone(zonetest.Apex)
			seen := operator.ReadRRset(st.State(), zone, name, record.TypeA)

			st.Add(tt.early)
			change := zonetest.Change(t, record.OpAdd, "c 60 TXT t")
			change.Pre = c.ExpectVersion(st.State(), zone.Apex, name, record.TypeA, seen.Version())
			st.Add(tt.late)

			require.Equal(t, tt.isRefused, st.Try(change).Status == record.Refused)

			e := &Error{current: findCurrentState(st.State(), change.Pre)}
			c.addChangedVersions(st.State(), e)
			if tt.isRefused {
				require.NotNil(t, e.current, "the error must list the RRset once")
				require.Len(t, e.current.RRsets, 1)
				assert.Equal(t, name.String(), e.current.RRsets[0].Name)
			}
		})
	}
}
