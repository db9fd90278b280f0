package browser_test

import (
	"encoding/json"
	"fmt"
	"math"
	"os"
	"path/filepath"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor/statistics"
	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// restartWithStatistics restarts a node with a file that has statistics for all periods.
func restartWithStatistics(t *testing.T, n *eidertest.Node, rate float64) {
	t.Helper()
	_, err := n.Stop()
	require.NoError(t, err)
	history := map[string][]statistics.Interval{}

	for _, p := range statistics.Periods {
		for start := p.Start(time.Now()); start.Before(time.Now()); start = start.Add(p.Step) {
			queries := uint64(rate * p.Step.Seconds() * (2 + math.Sin(float64(start.Unix())*2*math.Pi/86400)))
			history[p.Name] = append(history[p.Name], statistics.Interval{
				Start:   start,
				Seconds: p.Step.Seconds(),
				Counts: statistics.Counts{
					Rcodes:     map[string]uint64{"NOERROR": queries - queries/9, "NXDOMAIN": queries / 9},
					Types:      map[string]uint64{"A": queries - queries/3, "AAAA": queries / 3},
					Transports: map[string]uint64{"udp": queries},
					Latency:    []uint64{0, 0, 500, queries / 1024},
				},
			})
		}
	}

	text, err := json.Marshal(history)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(n.DataDir, statistics.FileName), text, 0o600))
	require.NoError(t, n.Start("-s"))
}

// The Statistics and Lookup pages show all nodes, and name those that fail.
func TestLongStatisticsAndLookup(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, token := startCluster(t)
	p := openSignedIn(t, b, c.Nodes[0], token)

	p.step("statistics are empty at first", "#/statistics", func() {
		p.waitForText("No queries in this period")
		p.waitForText("How to enable it")
		p.inspect("statistics-empty")
	})

	for i, n := range c.Nodes[1:] {
		require.NoError(t, n.Top(map[string]any{"top_queries": map[string]any{"keep": "24h", "sample": 1}}))
		restartWithStatistics(t, n, float64(100+60*i))
		runEider(t, c, "cluster", "wait", "--all")

		for _, name := range []string{"www.zone.test.", "www.zone.test.", "www.zone.test.", "<img>.zone.test.", "elsewhere.test."} {
			testenv.Until(t, "an answer", func() bool { return len(n.Data("www.zone.test.", dns.TypeA)) > 0 })
			n.Data(name, dns.TypeA)
		}
	}

	p.step("statistics cover a week", "#/statistics", func() {
		p.click("7 days")
		p.waitForText("Queries per second by node")
		p.waitForText("<img>.zone.test")
		p.waitForText("Not enabled on node 0.")
		p.waitForText("Highest average over 1 hour")
		p.inspect("statistics")

		eval[any](p, `document.querySelector('.chart svg').dispatchEvent(new PointerEvent('pointermove', { clientX: 500 })); null`)
		p.wait(`!document.querySelector('.chart').innerText.includes('Highest')`)
	})

	p.step("a lookup groups equal responses", "#/lookup", func() {
		p.waitForText("Test a name")
		p.inspect("lookup-empty")

		p.typeInto("[name=type]", "TXT")
		p.typeInto("[name=name]", "evil.zone.test\n")
		p.waitForText("3 nodes return the same response to evil.zone.test TXT")
		p.waitForText("<img src=x onerror=")
		p.inspect("lookup")

		p.typeInto("[name=from]", "10.1\n")
		p.waitForText(`Invalid address "10.1"`)
		p.wait(`document.querySelector('[name=from][aria-invalid]')`)
		p.inspect("lookup-invalid")

		p.typeInto("[name=from]", "10.0.0.1")
		p.selectOption("[name=node]", "1")
		p.click("Look up")
		p.wait(`document.querySelector('[role=status] h2')?.innerText === 'Node 1'`)
	})

	require.NoError(t, c.Nodes[1].Top(map[string]any{"query_acl": map[string]any{"deny": []string{"10.0.0.0/8"}}}))
	runEider(t, c, "config", "reload", "-n", "1")
	c.Nodes[2].Kill()

	p.step("different responses and failed nodes are shown", "#/lookup", func() {
		p.typeInto("[name=name]", "evil.zone.test")
		p.typeInto("[name=type]", "MX")
		p.typeInto("[name=from]", "10.0.0.1\n")
		p.waitForText("No response from node 2.")
		p.waitForText("The responses to evil.zone.test MX differ.")
		p.waitForText("The name has no record of this type.")
		p.inspect("lookup-failing")

		p.navigate("#/statistics")
		p.waitForText("Node 2 is not included")
		p.inspect("statistics-failing")
	})

	p.wantNoErrors("422", noGeoIP)
}

// The Delegation tab compares a zone with the records in its parent zone.
func TestLongVerifyDelegation(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	var glue atomic.Value // unset: the server refuses queries

	parent := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		address, ok := glue.Load().(string)
		m.Authoritative = q.Qtype == dns.TypeDS
		if !ok {
			m.Rcode = dns.RcodeRefused
		} else if !m.Authoritative {
			m.Ns = []dns.RR{resolvertest.RR("zone.test. NS ns1.zone.test.")}
			m.Extra = []dns.RR{resolvertest.RR("ns1.zone.test. A " + address)}
		}
	})

	b := startBrowser(t)
	c, token := startCluster(t)
	runEider(t, c, "zone", "set", "zone.test", fmt.Sprintf("parent=%v@%d", parent.Addr(), parent.Port()))
	p := openSignedIn(t, b, c.Nodes[0], token)
	p.navigate("#/zones/zone.test./delegation")

	tests := []struct{ name, glue, want string }{
		{name: "unknown", glue: "", want: "response code REFUSED"},
		{name: "error", glue: "192.0.2.9", want: "the parent zone has 192.0.2.9 for ns1.zone.test"},
		{name: "ok", glue: "192.0.2.1", want: "The delegation matches this zone."},
	}

	for _, tt := range tests {
		if tt.glue != "" {
			glue.Store(tt.glue)
		}
		p.click("Verify delegation")
		p.waitForText(tt.want)
		p.inspect("delegation-" + tt.name)
	}

	p.wantNoErrors(noGeoIP)
}

// An open page follows a change of its user's role without a reload.
func TestLongChangeRole(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()

	b := startBrowser(t)
	c, _ := startCluster(t)
	bob := openTab(t, b, c.Nodes[0], invite(t, c, "bob", "read"))
	bob.acceptInvite()
	bob.navigate("#/access")
	bob.waitForText("read-only")

	alice := openTab(t, b, c.Nodes[0], invite(t, c, "alice", "admin"))
	alice.acceptInvite()
	alice.navigate("#/access")
	alice.click("Change the role of bob")
	alice.selectOption("[name=role]", "admin")
	alice.click("Change role")
	bob.waitForText("Add user")
	alice.inspect("access-roles")

	alice.click("Change the role of alice")
	alice.selectOption("[name=role]", "rules")
	alice.waitForText("This is your own account.")
	alice.inspect("change-role")
	alice.click("Change role")
	alice.confirmWarning("alice")
	alice.wait(`!document.querySelector('dialog, a[href="#/statistics"]') && document.querySelector('a[href="#/lookup"]')`)
	alice.wantNoErrors("status of 403") // the page may reload its lists before it learns of the new role
}
