package protocol_test

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Failed transfers of a secondary zone are reported in the cluster status and the zone list of any
// node, and in the leader's metrics. Its primary need not sign NOTIFY messages.
func TestFailedTransferIsReported(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t)
	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	for i := range 7 {
		Run(t, c, "zone", "create", fmt.Sprintf("out%d.test", i), fmt.Sprintf("primaries=127.0.0.1@%d%%out", free[0]))
	}

	leader := LeaderIndex(t, c)
	other := c.Nodes[(leader+1)%3]
	testenv.Until(t, "cluster status reports the failed transfers", func() bool {
		out, err := c.Run("cluster", "status", SocketOption(other))
		return err == nil && strings.Contains(out, "node "+c.Nodes[leader].ID+": transfer of zone out0.test. failed ") &&
			strings.Contains(out, "connection refused") && strings.Contains(out, "2 more secondary zones cannot be transferred")
	})
	assert.Equal(t, 7, MetricValue(t, c.Nodes[leader], "eider_secondary_zones_failing"))

	list := Run(t, c, "zone", "list")
	for _, want := range []string{
		"out0.test.\t0\texpired\n",
		fmt.Sprintf("zone.test.\t%d\tprimary\n", ZoneSerial(t, other, "zone.test.")),
	} {
		assert.Contains(t, list, want)
	}

	notify := func(key, secret string) int {
		client := dns.Client{Net: "tcp", Timeout: eidertest.Patience, TsigSecret: map[string]string{key: secret}}
		m := new(dns.Msg).SetNotify("out0.test.")
		if key != "" {
			m.SetTsig(key, dns.HmacSHA256, 300, time.Now().Unix())
		}
		r, _, err := client.Exchange(m, other.Query)
		require.NotNil(t, r, "%v", err)
		return r.Rcode
	}
	Run(t, c, "key", "add", "another", "--secret", UpdateSecret, SocketOption(other))

	assert.Equal(t, dns.RcodeSuccess, notify("", ""), "an unsigned NOTIFY from a primary with a key")
	assert.Equal(t, dns.RcodeNotAuth, notify("out.", "d3Jvbmc="), "a wrong signature")
	assert.Equal(t, dns.RcodeRefused, notify("another.", UpdateSecret), "another key")
}
