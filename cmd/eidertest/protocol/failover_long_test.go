package protocol_test

import (
	"flag"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

var (
	failoverDeaths   = flag.Int("deaths", 9, "number of web server failures in TestMeasureFailover; every third also kills the leader")
	siteFailurePools = flag.Int("pools", 10_000, "number of pools that lose a site in TestMeasureSiteFailure")
)

// probeInterval is the health check interval in these tests. All nodes must stop returning a failed
// address within failoverLimit.
const (
	probeInterval = 2 * time.Second
	failoverLimit = 3*probeInterval + time.Second
	// failoverLimitWithElection applies if the leader dies too. It adds an election and the probes
	// that the other two nodes take over.
	failoverLimitWithElection = failoverLimit + 2*probeInterval + 3*time.Second
	// secondaryDelayLimit is the additional time that secondaries may take.
	secondaryDelayLimit = 2 * time.Second
)

// Web servers of a pool in a signed zone fail, sometimes together with the leader. All nodes, NSD,
// Knot, BIND and PowerDNS remove them. A validating resolver that queries throughout never gets a
// bogus or empty answer.
func TestLongFailover(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	runFailovers(t, 3, t.Logf)
}

// Failed web servers are removed within the times that the manual promises.
func TestMeasureFailover(t *testing.T) {
	eidertest.Measurement(t)
	runFailovers(t, *failoverDeaths, t.Errorf)
}

// runFailovers stops web servers one after the other, and calls late for each missed limit.
func runFailovers(t *testing.T, deaths int, late func(format string, args ...any)) {
	SkipIfSigned(t, "it signs its own zone")
	RequireServers(t, otherservers.NSD, otherservers.Knot, otherservers.BIND, otherservers.PowerDNS)
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key", "check_allow": []string{"127.0.0.0/8"}})
	Run(t, c, "key", "init-secret")
	Run(t, c, "zone", "set", "zone.test", "dnssec=on")
	secondaries := startFourSecondaries(t, c)

	web, port := startWebServers(t, 1+deaths)
	const name = "pool.zone.test."
	setPool := func(addresses ...string) {
		t.Helper()
		RunEider(t, c, "record", "set", name, "1", "POOL",
			fmt.Sprintf("%s check=http:%d/ every=%v", strings.Join(addresses, " "), port, probeInterval))
	}
	healthy, _, _ := net.SplitHostPort(web[0].addr)
	setPool(healthy)
	for _, node := range c.Nodes {
		WaitData(t, node, name, dns.TypeA, healthy)
	}

	stop := startValidatingClient(t, unbound, c, name)
	var slowest, slowestWithElection, secondary, secondaryWithElection time.Duration
	for i, victim := range web[1:] {
		failing, _, _ := net.SplitHostPort(victim.addr)
		setPool(healthy, failing)
		for _, node := range c.Nodes {
			WaitData(t, node, name, dns.TypeA, healthy, failing)
		}

		// A web server fails. Every third time, so does the leader.
		time.Sleep(rand.N(probeInterval)) // a random moment between two probes
		start := time.Now()
		limit := failoverLimit
		longest := &slowest
		latest := &secondary
		victim.stop()
		killed := -1
		if i%3 == 2 {
			time.Sleep(rand.N(3 * probeInterval))
			killed = LeaderIndex(t, c)
			limit = failoverLimitWithElection
			longest = &slowestWithElection
			latest = &secondaryWithElection
			c.Nodes[killed].Signal(syscall.SIGKILL)
		}

		// The nodes remove its address.
		for k, node := range c.Nodes {
			if k != killed {
				WaitData(t, node, name, dns.TypeA, healthy)
			}
		}
		took := time.Since(start)
		*longest = max(*longest, took)
		if took > limit {
			late("failure %d: the last node removed %s after %v, want at most %v", i, failing, took, limit)
		}

		// The secondaries follow.
		for _, s := range secondaries {
			at := eidertest.Node{Query: s.query}
			WaitData(t, &at, name, dns.TypeA, healthy)
		}
		delay := time.Since(start) - took
		*latest = max(*latest, delay)
		if delay > secondaryDelayLimit && killed < 0 { // otherwise the secondaries try the dead node first
			late("failure %d: the last secondary followed %v later, want at most %v", i, delay, secondaryDelayLimit)
		}

		if killed >= 0 {
			c.Nodes[killed].Wait(eidertest.Patience)
			require.NoError(t, c.Nodes[killed].Start())
		}
	}

	responses, wrong := stop()
	t.Logf("%d failures: nodes took at most %v, secondaries %v more; with a leader failure %v and %v; %d validated responses",
		deaths,
		slowest.Round(time.Millisecond), secondary.Round(time.Millisecond),
		slowestWithElection.Round(time.Millisecond), secondaryWithElection.Round(time.Millisecond), responses)
	assert.NotZero(t, responses, "of %d validated responses, %d are wrong", responses, len(wrong))
	assert.Empty(t, wrong, "of %d validated responses, %d are wrong", responses, len(wrong))
}

// startValidatingClient keeps querying a name through an unbound that trusts only the zone's key
// and uses all nodes. stop returns the number of responses and those that were bogus or empty.
func startValidatingClient(t *testing.T, unbound string, c *eidertest.Cluster, name string) (stop func() (responses int, wrong []string)) {
	t.Helper()
	_, dnskey := TrustAnchor(t, c, "zone.test")
	nodes := c.Nodes[0].Query
	for _, node := range c.Nodes[1:] {
		nodes += "\n  stub-addr: " + strings.Replace(node.Query, ":", "@", 1)
	}
	at := StartResolver(t, unbound, dnskey, [2]string{"zone.test", nodes})
	quit := make(chan struct{})
	done := make(chan struct{})
	responses := 0
	wrong := []string(nil)
	go func() {
		defer close(done)
		client := dns.Client{Timeout: 5 * time.Second}
		for {
			select {
			case <-quit:
				return
			case <-time.After(10 * time.Millisecond):
			}
			m := new(dns.Msg)
			m.SetQuestion(name, dns.TypeA)
			m.SetEdns0(1232, true)
			r, _, err := client.Exchange(m, at)
			if err != nil {
				continue // unbound is waiting for a dead node
			}
			responses++
			switch {
			case r.Rcode == dns.RcodeServerFailure && !IsBogus(r): // unbound reached no node
			case r.Rcode != dns.RcodeSuccess || !r.AuthenticatedData || len(r.Answer) == 0:
				wrong = append(wrong, r.String())
			}
		}
	}()
	return func() (int, []string) {
		close(quit)
		<-done
		return responses, wrong
	}
}

// 10,000 pools, each with its own health check, lose their first site at once. The second site has
// a documentation address, which counts as healthy. All nodes fail over within seconds of the third
// probe, and other changes are barely delayed.
func TestMeasureSiteFailure(t *testing.T) {
	eidertest.Measurement(t)
	SkipIfSigned(t, "it measures write latency")
	const zones, interval = 10, 10 * time.Second
	const failoverDeadline, maxWriteLatency = 5 * time.Second, 100 * time.Millisecond
	web, port := startWebServers(t, 1) // each pool checks a different path, so no probes are shared

	c := StartCluster(t, 3, loopbackAllowed)
	Run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.1", "--allow", "transfer")
	poolsPerZone := *siteFailurePools / zones
	for z := range zones {
		var file strings.Builder
		apex := fmt.Sprintf("z%d.test.", z)
		fmt.Fprintf(&file, "%[1]s 60 SOA ns.%[1]s h.%[1]s 1 3600 600 86400 60\n%[1]s 60 NS ns.%[1]s\nns.%[1]s 60 A 192.0.2.1\n", apex)

		for i := range poolsPerZone {
			fmt.Fprintf(&file, ";$ h%d.%s 60 POOL 127.0.0.1 else 192.0.2.7 check=http:%d/%d every=%v\n",
				i, apex, port, z*poolsPerZone+i, interval)
		}
		path := filepath.Join(t.TempDir(), apex+"zone")
		require.NoError(t, os.WriteFile(path, []byte(file.String()), 0o600))
		RunEider(t, c, "zone", "load", apex+"="+path)
	}

	remaining := func(node *eidertest.Node) (n int) {
		for z := range zones {
			n += countAddresses(t, node, fmt.Sprintf("z%d.test.", z), "127.")
		}
		return n
	}
	for _, node := range c.Nodes {
		testenv.Until(t, "all pools return their first address", func() bool { return remaining(node) == zones*poolsPerZone })
	}
	time.Sleep(4 * interval) // until every node has probed every pool

	stop := startBackgroundWriter(t, c)
	time.Sleep(interval)
	idle := stop()
	stop = startBackgroundWriter(t, c)
	start := time.Now()
	web[0].stop()
	time.Sleep(3 * interval)

	var delay [3]time.Duration
	var watching sync.WaitGroup
	for i, node := range c.Nodes {
		watching.Go(func() {
			err := eidertest.Until("node "+node.ID+" returns no address of the failed site", func() bool { return remaining(node) == 0 })
			assert.NoError(t, err)
			delay[i] = time.Since(start) - 3*interval
		})
	}
	watching.Wait()
	busy := stop()

	t.Logf("%d pools lost a site: nodes failed over %v after the third probe; "+
		"other changes took at most %v (p99 %v) during and %v (p99 %v) before the failure",
		zones*poolsPerZone,
		delay, busy[len(busy)-1], busy[len(busy)*99/100], idle[len(idle)-1], idle[len(idle)*99/100])
	assert.LessOrEqual(t, slices.Max(delay[:]), failoverDeadline)
	assert.LessOrEqual(t, busy[len(busy)*99/100], maxWriteLatency)
}

// countAddresses counts the A records of a zone whose address starts with prefix.
func countAddresses(t *testing.T, node *eidertest.Node, apex, prefix string) (n int) {
	t.Helper()
	m := new(dns.Msg)
	m.SetAxfr(apex)
	envelopes, err := (&dns.Transfer{DialTimeout: eidertest.Patience, ReadTimeout: eidertest.Patience}).In(m, node.Query)
	require.NoError(t, err)
	for e := range envelopes {
		require.NoError(t, e.Error)
		for _, rr := range e.RR {
			if a, ok := rr.(*dns.A); ok && strings.HasPrefix(a.A.String(), prefix) {
				n++
			}
		}
	}
	return n
}

// startBackgroundWriter keeps adding records to another zone. stop returns the sorted latencies of
// these changes.
func startBackgroundWriter(t *testing.T, c *eidertest.Cluster) (stop func() []time.Duration) {
	quit := make(chan struct{})
	done := make(chan struct{})
	var took []time.Duration
	go func() {
		defer close(done)
		for i := 0; ; i++ {
			select {
			case <-quit:
				return
			case <-time.After(20 * time.Millisecond):
			}
			start := time.Now()
			got, err := c.Nodes[i%3].Line(fmt.Sprintf("ADD: beside%d.zone.test. 60 A 192.0.2.1", start.UnixNano()))
			assert.NoError(t, err, "background change")
			assert.Regexp(t, "^OK", got, "background change")
			took = append(took, time.Since(start))
		}
	}()
	return func() []time.Duration {
		close(quit)
		<-done
		slices.Sort(took)
		return took
	}
}
