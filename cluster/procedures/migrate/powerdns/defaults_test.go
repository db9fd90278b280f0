package powerdns

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
)

func TestSettingsForFutureZonesBecomeDefaults(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule        string
		lines       []string
		soa, notify string
	}{
		{rule: "no setting"},
		{rule: "the values that the API reports", lines: []string{"default-soa-content=" + unsetSOA, "only-notify=0.0.0.0/0,::/0"}},
		{
			rule:  "names are absolute, and @ is the zone",
			lines: []string{"default-soa-content=ns.example.net. noc.@ 0 1 2 3 4", "default-ttl=60"},
			soa:   "@ 60 SOA ns.example.net. noc.{zone}. 0 1 2 3 4\n",
		},
		{
			rule:  "missing fields",
			lines: []string{"default-soa-content=ns.example.net"},
			soa:   "@ 3600 SOA ns.example.net. hostmaster.{zone}. 0 10800 3600 604800 3600\n",
		},
		{rule: "further targets", lines: []string{"also-notify=192.0.2.2:5300,192.0.2.1"}, notify: "192.0.2.1,192.0.2.2@5300"},
		{rule: "only these targets", lines: []string{"also-notify=192.0.2.1", "only-notify="}, notify: "only:192.0.2.1"},
		{rule: "no target", lines: []string{"only-notify="}, notify: "off"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			r := &reader{plan: plan.New("PowerDNS", plan.Options{}), settings: map[string]setting{}}
			for _, line := range tt.lines {
				require.NoError(t, r.readSetting(plan.Location{}, line))
			}

			r.addDefaults()
			assert.Equal(t, tt.soa, r.plan.DefaultSOA)
			assert.Equal(t, tt.notify, r.plan.DefaultNotify)
			assert.Empty(t, r.plan.Remarks)
		})
	}
}
