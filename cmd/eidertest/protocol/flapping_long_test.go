package protocol_test

import (
	"flag"
	"fmt"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

var flappingDuration = flag.Duration("flapping", time.Minute, "duration of TestLongFlapping, up to an hour")

// A web server goes down or up every 15 s. It is held down for increasing periods, so the zone's
// serial changes rarely.
func TestLongFlapping(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	const period, maxSerials = 15 * time.Second, 20 // per hour
	c := StartCluster(t, 3, map[string]any{"check_allow": []string{"127.0.0.0/8"}})
	web, port := startWebServers(t, 2)
	Run(t, c, "record", "set", "pool.zone.test", "60", "POOL", "127.0.0.1", "127.0.0.2",
		fmt.Sprintf("check=http:%d/", port), "every="+probeInterval.String())
	WaitData(t, c.Nodes[0], "pool.zone.test.", dns.TypeA, "127.0.0.1", "127.0.0.2")
	serial := func() uint32 {
		r, err := c.Nodes[0].Ask("udp", "zone.test.", dns.TypeSOA)
		require.NoError(t, err)
		return r.Answer[0].(*dns.SOA).Serial
	}

	first := serial()
	flips := 0
	for deadline := time.Now().Add(*flappingDuration); time.Now().Before(deadline); flips++ {
		if flips%2 == 0 {
			web[1].stop()
		} else {
			require.NoError(t, web[1].start())
		}
		time.Sleep(period)
	}

	n := serial() - first
	t.Logf("%d state changes in %v caused %d serial changes", flips, *flappingDuration, n)
	assert.NotZero(t, n)
	assert.LessOrEqual(t, n, uint32(maxSerials))
}
