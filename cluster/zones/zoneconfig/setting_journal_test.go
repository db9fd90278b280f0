package zoneconfig

import (
	"cmp"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

func TestJournalNamesTheLimitsThatApply(t *testing.T) {
	orShare := func(limits string) string { return "the larger of " + limits + " and its share of memory, now 16M" }
	tests := []struct {
		setting   string
		level     uint16
		isSigned  bool
		limits    string
		comeFirst bool
	}{
		{setting: "", limits: orShare("count:1000,bytes:1M")},
		{setting: "", level: record.Level13, limits: "count:1000,bytes:1M"},
		{setting: "", isSigned: true, limits: orShare("count:10000,bytes:16M")},
		{setting: "age:90d", limits: "age:90d, and to " + orShare("count:1000,bytes:1M"), comeFirst: true},
		{setting: "count:5000,age:90d", limits: "count:5000,age:90d, and to " + orShare("bytes:1M")},
		{setting: "count:5000", level: record.Level13, limits: "count:5000, and to bytes:1M", comeFirst: true},
		{setting: "count:100000", limits: "count:100000, and to " + orShare("bytes:1M"), comeFirst: true},
		{setting: "bytes:4M", limits: "bytes:4M, and to " + orShare("count:1000")},
		{setting: "bytes:64M", limits: "bytes:64M, and to " + orShare("count:1000"), comeFirst: true},
		{setting: "count:100000,bytes:64M", limits: "count:100000,bytes:64M"},
	}
	for _, tt := range tests {
		t.Run(tt.limits, func(t *testing.T) {
			s := storetest.NewAt(t, cmp.Or(tt.level, record.LatestLevel()))
			s.LoadText("$ORIGIN z.test.\n@ 60 SOA ns h 1 1 1 1 1\n@ 60 NS ns.example.\n")
			zone, _ := s.View().FindZone(record.MustName("z.test"))
			ops, err := ParseSettings(zone.Apex, []string{"journal=" + tt.setting})
			require.NoError(t, err)
			s.Apply(record.Change{Ops: ops}) // there may be no setting to remove
			if tt.isSigned {
				s.Must(record.SetZoneSettingOp(zone.Apex, record.ZoneDNSSEC, []byte("on")))
			}

			limits := JournalOf(s.View(), zone)

			assert.Equal(t, "the journal is limited to "+tt.limits, limits.String())
			assert.Equal(t, tt.comeFirst, limits.DefaultsComeFirst())
		})
	}
}
