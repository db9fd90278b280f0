package eidertest_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// Failed transfers of a secondary zone are reported in the cluster status and the zone list of any
// node, and in the leader's metrics. Refused NOTIFY messages are logged.
func TestFailedTransferIsReported(t *testing.T) {
	t.Parallel()
	c := startSecondaryCluster(t)
	free, err := eidertest.FreePorts(1)
	must(t, err)
	for i := range 7 {
		run(t, c, "zone", "create", fmt.Sprintf("out%d.test", i), fmt.Sprintf("primaries=127.0.0.1@%d%%out", free[0]))
	}
	leader := leaderIndex(t, c)
	other := c.Nodes[(leader+1)%3]
	must(t, eidertest.Until("cluster status reports the failed transfers", func() bool {
		out, err := c.Run("cluster", "status", socket(other))
		return err == nil && strings.Contains(out, "node "+c.Nodes[leader].ID+": transfer of zone out0.test. failed ") &&
			strings.Contains(out, "connection refused") && strings.Contains(out, "transfers of 2 more secondary zones failed")
	}))
	if got := metricValue(t, c.Nodes[leader], "eider_secondary_zones_failing"); got != 7 {
		t.Errorf("the metrics report %d failing zones, want 7", got)
	}
	list := run(t, c, "zone", "list")
	for _, want := range []string{
		"out0.test.\t0\texpired\n",
		fmt.Sprintf("zone.test.\t%d\tprimary\n", zoneSerial(t, other, "zone.test.")),
	} {
		if !strings.Contains(list, want) {
			t.Errorf("the list of zones lacks %q:\n%s", want, list)
		}
	}
	client := dns.Client{Net: "tcp"}
	r, _, err := client.Exchange(new(dns.Msg).SetNotify("out0.test."), other.Query)
	must(t, err)
	if r.Rcode != dns.RcodeRefused {
		t.Errorf("an unsigned NOTIFY from a primary with a key: %s", dns.RcodeToString[r.Rcode])
	}
	waitLog(t, other, "must be signed with the key out.")
}
