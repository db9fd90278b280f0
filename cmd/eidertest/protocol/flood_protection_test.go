package protocol_test

import (
	"errors"
	"fmt"
	"net"
	"sync"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func cookieOf(r *dns.Msg) string {
	if r == nil || r.IsEdns0() == nil {
		return ""
	}
	for _, o := range r.IsEdns0().Option {
		if c, ok := o.(*dns.EDNS0_COOKIE); ok {
			return c.Cookie
		}
	}
	return ""
}

// A cookie from one node is valid on all nodes, including one that restarts without a quorum. It
// survives one rotation of the secret, but not two.
func TestCookiesAreValidOnEveryNode(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	const client = "0102030405060708"
	queryWithCookie := func(n *eidertest.Node, cookie string) (got string, accepted bool) {
		before := MetricValue(t, n, "eider_dns_valid_cookies_total")
		got = cookieOf(ExchangeUntilAnswered(t, DialFrom(t, n, "127.0.0.1"), NewQuery("www.zone.test.", cookie)))
		return got, MetricValue(t, n, "eider_dns_valid_cookies_total") > before
	}
	var cookie string
	fetchCookie := func(n *eidertest.Node) {
		t.Helper()
		testenv.Until(t, "node "+n.ID+" returns a cookie", func() bool {
			cookie, _ = queryWithCookie(n, client)
			return len(cookie) == 48
		})
	}

	// All nodes accept the cookie of one.
	fetchCookie(c.Nodes[0])
	for _, n := range c.Nodes[1:] {
		testenv.Until(t, "the secret is replicated to node "+n.ID, func() bool {
			got, accepted := queryWithCookie(n, cookie)
			return accepted && got == cookie
		})
	}

	// It survives one rotation.
	first := cookie
	rotate := func(id string) {
		t.Helper()
		out, err := c.Run("cluster", "rotate-cookies", "-c", c.Config, "-n", id)
		require.NoError(t, err, "%s", out)
		require.Regexp(t, "^OK index=", out)
	}

	rotate("1") // leader or follower
	fetchCookie(c.Nodes[1])
	for _, n := range c.Nodes { // without waiting for the rotation to reach all nodes
		for _, issued := range []string{first, cookie} {
			_, accepted := queryWithCookie(n, issued)
			assert.True(t, accepted, "node %s rejects a cookie from before or after the rotation", n.ID)
		}
	}

	// It expires with the second.
	rotate("2")
	for _, n := range c.Nodes {
		testenv.Until(t, "the first secret expires on node "+n.ID, func() bool {
			_, accepted := queryWithCookie(n, first)
			return !accepted
		})
		_, accepted := queryWithCookie(n, cookie)
		assert.True(t, accepted, "node %s rejects a cookie from one rotation ago", n.ID)
	}

	// A node that restarts alone still has the secret.
	for _, n := range c.Nodes {
		n.Kill()
	}
	single := c.Nodes[2]
	require.NoError(t, single.Start()) // the secret must be loaded by the first response
	WaitData(t, single, "www.zone.test.", dns.TypeA, "192.0.2.80")
	_, accepted := queryWithCookie(single, cookie)
	assert.True(t, accepted, "a node without a quorum rejects an earlier cookie")
}

// burstResult counts the outcomes of a burst of queries.
type burstResult struct{ full, truncated, refused, dropped int }

// sendQueryBurst sends n queries at once and waits until each is answered or dropped by the rate
// limiter.
func sendQueryBurst(t *testing.T, node *eidertest.Node, c net.Conn, m *dns.Msg, n int) (got burstResult) {
	t.Helper()
	const dropped = `eider_dns_dropped_total{reason="rate"}`
	before := MetricValue(t, node, dropped)
	conn := dns.Conn{Conn: c, UDPSize: 1232}
	first := dns.Id()
	for i := range n {
		m.Id = first + uint16(i)
		require.NoError(t, conn.WriteMsg(m))
	}
	if err := eidertest.Until("every query is answered or counted as dropped", func() bool {
		for {
			require.NoError(t, c.SetReadDeadline(time.Now().Add(10*time.Millisecond)))
			r, err := conn.ReadMsg()
			if netErr, ok := errors.AsType[net.Error](err); ok && netErr.Timeout() {
				got.dropped = MetricValue(t, node, dropped) - before
				return got.full+got.truncated+got.refused+got.dropped >= n
			}
			require.NoError(t, err)
			switch {
			case r.Id-first >= uint16(n): // response to an earlier query
			case r.Truncated:
				got.truncated++
			case r.Rcode == dns.RcodeSuccess && r.IsEdns0().ExtendedRcode() == 0:
				got.full++
			default:
				got.refused++
			}
		}
	}); err != nil {
		t.Fatalf("%v; the replies so far: %+v", err, got)
	}
	return got
}

func TestResponseRateLimit(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"rrl": 5, "rrl_exempt": []string{}}})
	node := c.Nodes[0]

	start := time.Now()
	flood := DialFrom(t, node, "127.0.9.1")
	got := sendQueryBurst(t, node, flood, NewQuery("www.zone.test.", ""), 100)
	limit := 5 + 5*int(time.Since(start)/time.Second+1)
	assert.GreaterOrEqual(t, got.full, 5, "%+v", got)
	assert.LessOrEqual(t, got.full, limit, "%+v", got)
	assert.NotZero(t, got.truncated, "%+v", got)
	assert.Zero(t, got.dropped, "%+v", got)

	// Other prefixes, TCP and queries with a valid cookie are not limited.
	got = sendQueryBurst(t, node, DialFrom(t, node, "127.0.10.1"), NewQuery("www.zone.test.", ""), 5)
	assert.Equal(t, 5, got.full, "5 queries from another prefix")

	r, _, err := (&dns.Client{Net: "tcp", Timeout: 5 * time.Second}).Exchange(NewQuery("www.zone.test.", ""), node.Query)
	require.NoError(t, err)
	assert.Len(t, r.Answer, 1, "over TCP")

	var cookie string
	testenv.Until(t, "a cookie", func() bool {
		cookie = cookieOf(ExchangeOnce(t, flood, NewQuery("www.zone.test.", "0102030405060708"), 100*time.Millisecond))
		return len(cookie) == 48
	})
	assert.Equal(t, 50, sendQueryBurst(t, node, flood, NewQuery("www.zone.test.", cookie), 50).full, "50 queries with a valid cookie")

	assert.NotZero(t, MetricValue(t, node, "eider_dns_rate_limited_replies_total"), "rate-limited responses were not counted")
}

func TestNodeQueryACL(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"query_acl": map[string]any{"deny": []string{"127.0.9.0/24"}}})
	node := c.Nodes[0]

	r := ExchangeUntilAnswered(t, DialFrom(t, node, "127.0.9.1"), NewQuery("www.zone.test.", ""))
	assert.Equal(t, dns.RcodeRefused, r.Rcode, "denied client: %v", r)
	options := r.IsEdns0().Option
	require.Len(t, options, 1)
	assert.Equal(t, dns.ExtendedErrorCodeProhibited, options[0].(*dns.EDNS0_EDE).InfoCode)

	r = ExchangeUntilAnswered(t, DialFrom(t, node, "127.0.8.1"), NewQuery("www.zone.test.", ""))
	assert.Equal(t, dns.RcodeSuccess, r.Rcode, "allowed client")
}

// After the first second of a flood from one prefix, at least 95% of the queries from another
// prefix are answered.
func TestMeasureFloodFromOnePrefix(t *testing.T) {
	eidertest.Measurement(t)
	c := StartCluster(t, 1, map[string]any{"limits": map[string]any{"rrl_exempt": []string{}}})
	node := c.Nodes[0]
	const queries, rate = 600, 200 // three seconds

	for _, name := range []string{"r%d.zone.test.", "r%d.wild.zone.test.", "www.zone.test."} {
		t.Run(name, func(t *testing.T) {
			var packets [][]byte
			for i := range 1000 {
				name := name
				if name[0] == 'r' {
					name = fmt.Sprintf(name, i)
				}
				p, err := NewQuery(name, "").Pack()
				require.NoError(t, err)
				packets = append(packets, p)
			}

			lost := 0
			for range FloodAttempts {
				// The filter samples four times per second and engages after two samples. How long
				// that takes depends on the CPU load.
				lost = lostDuringFlood(t, node, packets, queries, rate)
				if lost <= (queries-rate)*5/100 {
					return
				}
			}
			t.Errorf("%d of %d queries were lost after the first second", lost, queries-rate)
		})
	}
}

// lostDuringFlood sends rate queries per second while another prefix floods the node with packets.
// It returns the number of queries lost after the first second.
func lostDuringFlood(t *testing.T, node *eidertest.Node, packets [][]byte, queries, rate int) (lost int) {
	t.Helper()
	stop := make(chan struct{})
	var flooding sync.WaitGroup
	sent := 0
	socket := DialFrom(t, node, "127.0.9.1")
	flooding.Go(func() {
		for {
			select {
			case <-stop:
				return
			default:
				_, _ = socket.Write(packets[sent%len(packets)])
				sent++
			}
		}
	})

	control := DialFrom(t, node, "127.0.10.1")
	answers := make(chan []bool) // indexed by query ID
	go func() {
		answered := make([]bool, queries)
		buf := make([]byte, 1232)
		for {
			size, err := control.Read(buf)
			if err != nil {
				answers <- answered
				return
			}
			if m := new(dns.Msg); m.Unpack(buf[:size]) == nil && m.Rcode == dns.RcodeSuccess && len(m.Answer) == 1 && int(m.Id) < queries {
				answered[m.Id] = true
			}
		}
	}()

	start := time.Now()
	tick := time.NewTicker(time.Second / time.Duration(rate))
	defer tick.Stop()
	names := []string{"www.zone.test.", "ns1.zone.test.", "gone.zone.test."}
	for i := range queries {
		<-tick.C
		m := NewQuery(names[i%len(names)], "")
		m.Id = uint16(i)
		p, err := m.Pack()
		require.NoError(t, err)
		_, _ = control.Write(p)
	}
	took := time.Since(start)
	held := MetricValue(t, node, "eider_dns_held_off_prefixes")

	close(stop)
	flooding.Wait()
	require.NoError(t, control.SetReadDeadline(time.Now().Add(time.Second)))
	got := 0
	for i, ok := range <-answers {
		if ok {
			got++
		} else if i >= rate {
			lost++
		}
	}
	t.Logf("%d of %d queries answered during a flood of %.0f packets/s, %d lost after the first second; blocked prefixes: %d",
		got, queries, float64(sent)/took.Seconds(), lost, held)
	return lost
}

// One prefix floods a cluster with random packets and thousands of half-open connections. At least
// 95% of the UDP and TCP queries from another prefix are answered, memory and file descriptors stay
// bounded and do not leak, and the leader stays in office. This holds both when connections are
// evicted and reopened and when all of them fit. `make overload` runs both cases for a minute.
func TestMeasureClusterOverload(t *testing.T) {
	eidertest.Measurement(t)
	for name, maxConns := range map[string]int{"default": 1024, "high limit": 6144} {
		t.Run(name, func(t *testing.T) { overloadCluster(t, maxConns) })
	}
}

func overloadCluster(t *testing.T, maxConns int) {
	const halfOpen = 5000
	c := StartCluster(t, 3, map[string]any{"limits": map[string]any{"rrl_exempt": []string{}, "tcp_connections": maxConns}})
	DialFrom(t, c.Nodes[0], "127.0.9.1") // skips the test if the address is unavailable

	var o *eidertest.Overload
	for try := 1; ; try++ {
		var err error
		o, err = c.Overload("zone.test", "www.zone.test", halfOpen, 5*time.Second)
		if errors.Is(err, syscall.EMFILE) || errors.Is(err, syscall.ENFILE) {
			t.Skip(err)
		}
		require.NoError(t, err)
		t.Logf("%+v", *o)
		if maxConns > halfOpen && o.Seconds < 9 { // the idle timeout is 10 s
			require.LessOrEqual(t, o.Connections, halfOpen, "the node closed connections that are within its limit")
		}

		// The client should have sent 500 UDP and 50 TCP queries. Far fewer queries or connections
		// mean that it was starved of CPU.
		if o.UDP.Asked < 100 || o.TCP.Asked < 10 || o.HalfOpen.Most < min(halfOpen, maxConns)/2 {
			if try == FloodAttempts {
				t.Skip("the host is overloaded: nothing was measured")
			}
			continue
		}

		served := o.UDP.Share() >= 0.95 && o.TCP.Share() >= 0.95
		sameLeader := o.TermAfter == o.TermBefore && o.LeaderAfter == o.Leader
		if served && sameLeader {
			break
		}
		if try < FloodAttempts { // the host may be overloaded
			continue
		}
		if !served && !RaceEnabled { // the race detector slows the node down too much
			t.Errorf("answered %.1f%% of other clients' queries over UDP and %.1f%% over TCP", 100*o.UDP.Share(), 100*o.TCP.Share())
		}
		if !sameLeader {
			t.Errorf("the leader changed from node %s in term %d to node %s in term %d", o.Leader, o.TermBefore, o.LeaderAfter, o.TermAfter)
		}
		break
	}

	assert.LessOrEqual(t, o.AtNode.Most, maxConns)
	for _, n := range o.Nodes {
		// Allow 192 MB for garbage and live data. An evicted connection keeps its descriptor until its worker runs.
		evicted := min(maxConns, max(0, halfOpen-maxConns))
		if !RaceEnabled {
			assert.LessOrEqual(t, n.MemoryMost, n.Memory+192, "megabytes of node %s", n.ID)
		}
		assert.LessOrEqual(t, n.FilesMost, n.Files+maxConns+evicted+64, "descriptors of node %s", n.ID)
	}
	WantLine(t, c.Nodes[0], "ADD: after.zone.test A 192.0.2.9", "OK")
}
