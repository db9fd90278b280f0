package endpoint

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/zonetest"
	"github.com/eider-dns/eider/store/record"
)

func TestVersionDetectsConcurrentChanges(t *testing.T) {
	name := record.MustName("a.z.test.")
	tests := []struct {
		rule        string
		records     string
		early, late string // are added before and after the node compares the version
		isRefused   bool
	}{
		{rule: "no change", records: one},
		{rule: "other RRsets", records: one, early: "a 60 TXT t", late: "b 60 TXT t"},
		{rule: "an outdated version", records: one, early: two, isRefused: true},
		{rule: "a late record", records: one, late: two, isRefused: true},
		{rule: "a late comment", records: one, late: one + " +comment=x", isRefused: true},
		{rule: "an early comment", records: one, early: one + " +comment=x", isRefused: true},
		{rule: "a late TTL", records: one, late: "a 30 A 192.0.2.1", isRefused: true},
		{rule: "a late RRset", late: one, isRefused: true},
		{rule: "generated addresses", records: "a 60 POOL 192.0.2.1"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := zonetest.New(t, tt.records)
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
