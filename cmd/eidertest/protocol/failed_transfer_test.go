package protocol_test

import (
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// Failed transfers of a secondary zone are reported in the cluster status and the zone list of any
// node, and in the leader's metrics. Refused NOTIFY messages are logged.
func TestFailedTransferIsReported(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t)
	free, err := eidertest.FreePorts(1)
	Must(t, err)
	for i := range 7 {
		Run(t, c, "zone", "create", fmt.Sprintf("out%d.test", i), fmt.Sprintf("primaries=127.0.0.1@%d%%out", free[0]))
	}
	leader := LeaderIndex(t, c)
	other := c.Nodes[(leader+1)%3]
	Must(t, eidertest.Until("cluster status reports the failed transfers", func() bool {
		out, err := c.Run("cluster", "status", SocketOption(other))
		return err == nil && strings.Contains(out, "node "+c.Nodes[leader].ID+": transfer of zone out0.test. failed ") &&
			strings.Contains(out, "connection refused") && strings.Contains(out, "transfers of 2 more secondary zones failed")
	}))
	if got := MetricValue(t, c.Nodes[leader], "eider_secondary_zones_failing"); got != 7 {
		t.Errorf("the metrics report %d failing zones, want 7", got)
	}
	list := Run(t, c, "zone", "list")
	for _, want := range []string{
		"out0.test.\t0\texpired\n",
		fmt.Sprintf("zone.test.\t%d\tprimary\n", ZoneSerial(t, other, "zone.test.")),
	} {
		if !strings.Contains(list, want) {
			t.Errorf("the list of zones lacks %q:\n%s", want, list)
		}
	}
	client := dns.Client{Net: "tcp"}
	r, _, err := client.Exchange(new(dns.Msg).SetNotify("out0.test."), other.Query)
	Must(t, err)
	if r.Rcode != dns.RcodeRefused {
		t.Errorf("an unsigned NOTIFY from a primary with a key: %s", dns.RcodeToString[r.Rcode])
	}
	WaitLog(t, other, "must be signed with the key out.")
}
