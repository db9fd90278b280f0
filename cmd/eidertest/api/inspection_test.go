package api_test

import (
	"encoding/json"
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor/inspect"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/resolver/resolvertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// refusingResolver returns a configuration whose only resolver refuses all queries.
func refusingResolver(t *testing.T) map[string]any {
	t.Helper()
	return map[string]any{
		"resolvers": []string{resolvertest.Serve(t, func(_ dns.Question, m *dns.Msg) { m.Rcode = dns.RcodeRefused }).String()},
	}
}

// inspected returns the response to a GET request below /eider/v1.
func inspected[T any](a APIClient, path string) (out T) {
	a.Helper()
	status, text, _ := a.DoWithRetry("GET", "/eider/v1/"+path, "")
	if status != http.StatusOK {
		a.Fatalf("%s: %d %s", path, status, text)
	}
	require.NoError(a.T, json.Unmarshal([]byte(text), &out))
	return out
}

// waitInspected waits until the response to a GET request below /eider/v1 has a status and contains
// a text.
func waitInspected(a APIClient, path string, want int, part string) {
	a.Helper()
	var status int
	var text string
	if eidertest.Until(path, func() bool {
		status, text, _ = a.Do("GET", "/eider/v1/"+path, "")
		return status == want && strings.Contains(text, part)
	}) != nil {
		a.Fatalf("%s: got %d %s, want %d and %s", path, status, text, want, part)
	}
}

// Statistics cover all nodes, survive a restart, and need no quorum. Names and clients are counted
// only with top_queries, and shown only to administrators.
func TestQueryStatistics(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: token}
	reader := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "reader", "read")}

	waitInspected(admin, "statistics?period=year", 422, "valid periods")
	waitInspected(reader, "statistics/top", 403, "requires the role admin")

	disabled := inspected[inspect.TopQueries](admin, "statistics/top")
	assert.Zero(t, disabled.Queries)
	require.Len(t, disabled.Nodes, 3)
	assert.False(t, disabled.Nodes[1].Enabled)

	setTopQueries := func(value any) {
		for _, n := range c.Nodes[1:] {
			require.NoError(t, n.Top(map[string]any{"top_queries": value}))
			Run(t, c, "config", "reload", "-n", n.ID)
		}
	}

	// Two of the three nodes count names and clients.
	setTopQueries(map[string]any{"keep": "2h", "sample": 1})
	for _, n := range c.Nodes {
		for range 4 {
			n.Data("Missing.zone.test.", dns.TypeMX)
		}
	}

	var top inspect.TopQueries
	testenv.Until(t, "the queries are counted", func() bool {
		top = inspected[inspect.TopQueries](admin, "statistics/top?period=week")
		return top.Queries >= 8
	})
	assert.Equal(t, "missing.zone.test.", top.Names[0].Of, "with top_queries on two nodes: %+v", top)
	assert.GreaterOrEqual(t, top.Names[0].Queries, uint64(8))
	assert.Equal(t, "127.0.0.1", top.Clients[0].Of)
	assert.Equal(t, "zone.test.", top.Zones[0].Of)
	assert.False(t, top.Nodes[0].Enabled)

	// Other settings discard the counts.
	setTopQueries(map[string]any{"keep": "1h"})
	waitInspected(admin, "statistics/top", 200, `"names":[]`)

	hasAllQueries := func(period string) bool {
		all := inspected[inspect.QueryStatistics](reader, "statistics?period="+period)
		return all.Types["MX"] >= 12 && all.Rcodes["NXDOMAIN"] >= 12 && all.Transports["udp"] > 0 && len(all.Nodes[2].Intervals) > 0
	}

	testenv.Until(t, "the statistics of all nodes", func() bool { return hasAllQueries("hour") })

	// Without a quorum, the remaining node reports its own queries.
	for _, n := range c.Nodes[1:] {
		_, err := n.Stop()
		require.NoError(t, err)
	}

	all := inspected[inspect.QueryStatistics](reader, "statistics")
	assert.GreaterOrEqual(t, all.Nodes[0].Queries, uint64(4), "without a quorum: %+v", all)
	assert.NotEmpty(t, all.Nodes[1].Error)
	assert.Equal(t, all.Nodes[0].Queries, all.Queries)

	for _, n := range c.Nodes[1:] {
		require.NoError(t, n.Start())
	}
	testenv.Until(t, "the statistics from before the restart", func() bool { return hasAllQueries("month") })
}

// A lookup reaches only members, applies views and access rules to the given client, and shows
// restricted callers only their zones.
func TestLookupAtEachNode(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "root", "admin")}
	restricted := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "rules")}

	for _, command := range []string{
		"zone create other.test",
		"record add www.other.test A 192.0.2.77",
		"record add link.zone.test CNAME www.other.test.",
		"view set office 10.0.0.0/8",
		"record set www.zone.test@office A 10.0.0.80",
		"zone create guarded.test",
		"zone set guarded.test dnssec=on",
		"acl add --zone guarded.test --prefix 10.0.0.0/8 --allow query",
		"acl add --zone zone.test --token robot --allow update",
		"acl add --zone guarded.test --token robot --allow update",
	} {
		Run(t, c, append(strings.Fields(command), "-n", "0")...)
	}

	for _, n := range c.Nodes {
		waitInspected(admin, "lookup?name=guarded.test&type=SOA&from=10.1.1.1&dnssec=1&node="+n.ID, 200, `"type":"RRSIG"`)
		waitInspected(admin, "lookup?name=guarded.test&type=SOA&node="+n.ID, 200, `"rcode":"REFUSED"`)
	}

	waitInspected(admin, "lookup?name=www.zone.test&node=2", 200,
		`"nodes":[{"node":"2","rcode":"NOERROR","authoritative":true,"records":[{"section":"answer","owner":"www.zone.test."`)
	waitInspected(admin, "lookup?name=www.zone.test", 200, `"rdata":"192.0.2.80"`)
	waitInspected(admin, "lookup?name=www.zone.test&from=10.1.1.1", 200, `"rdata":"10.0.0.80"`)
	waitInspected(admin, "lookup?name=none.zone.test&type=TYPE65280", 200, `"rcode":"NXDOMAIN"`)
	waitInspected(admin, "lookup?name=link.zone.test", 200, "192.0.2.77")
	waitInspected(admin, "lookup?name=zone.test&node="+c.Nodes[1].HTTP, 422, "not a member")
	waitInspected(admin, "lookup?name=zone.test&type=AXFR", 422, "zone transfer")
	waitInspected(admin, "lookup?name=a..b", 422, "name: ")
	assert.Zero(t, inspected[inspect.QueryStatistics](admin, "statistics").Types["other"], "a lookup was counted")

	waitInspected(admin, "lookup?name=guarded.test", 200, `"refusal":{"zone":"guarded.test.","rules":[1]`)
	waitInspected(restricted, "lookup?name=guarded.test", 200, `"rcode":"REFUSED"`)
	assert.Nil(t, inspected[map[string]any](restricted, "lookup?name=guarded.test")["refusal"], "a restricted token sees an access rule")

	// A restricted token learns nothing about other zones and clients.
	waitInspected(restricted, "lookup?name=www.other.test", 404, "no zone contains")
	waitInspected(restricted, "lookup?name=www.zone.test&from=10.1.1.1", 403, "client address")
	got := inspected[inspect.LookupResult](restricted, "lookup?name=link.zone.test&node=0")
	assert.NotZero(t, got.Nodes[0].Hidden, "a CNAME to a hidden zone: %+v", got)
	assert.Equal(t, "CNAME", got.Nodes[0].Records[0].Type)
	assert.NotContains(t, fmt.Sprint(got), "192.0.2.77")

	c.Nodes[1].Kill()
	c.Nodes[2].Kill()
	got = inspected[inspect.LookupResult](admin, "lookup?name=www.zone.test")
	assert.Equal(t, "NOERROR", got.Nodes[0].Rcode, "without a quorum: %+v", got)
	assert.NotEmpty(t, got.Nodes[1].Error)
	assert.NotEmpty(t, got.Nodes[2].Error)
}

// The delegation of a signed zone is verified in a parent zone of the cluster, and at the servers of
// the setting parent.
func TestVerifyDelegation(t *testing.T) {
	SkipIfSigned(t, "it verifies the delegation of an unsigned zone")
	t.Parallel()
	config := refusingResolver(t)
	config["secret_file"] = "secret.key"
	c := StartCluster(t, 1, config)
	Run(t, c, "key", "init-secret")
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "reader", "read")}
	const path = "zones/child.zone.test./delegation"
	waitInspected(a, "zones/zone.test./delegation", 200, `{"status":"unknown"`)
	Run(t, c, "record", "set", "child.zone.test", "NS", "ns1.child.zone.test.")
	Run(t, c, "record", "set", "ns1.child.zone.test", "A", "192.0.2.53")
	Run(t, c, "zone", "create", "child.zone.test", "--ns", "ns1.child.zone.test=192.0.2.54")
	waitInspected(a, path, 200, "has 192.0.2.53 for ns1.child.zone.test: enter 192.0.2.54")
	Run(t, c, "record", "set", "ns1.child.zone.test", "A", "192.0.2.53")
	waitInspected(a, path, 200, `{"status":"ok","parent":"zone.test."`)

	Run(t, c, "zone", "set", "child.zone.test", "dnssec=on")
	var ds dns.RR
	testenv.Until(t, "the zone is signed", func() bool {
		for _, data := range c.Nodes[0].Data("child.zone.test.", dns.TypeDNSKEY) {
			if key, ok := resolvertest.RR("child.zone.test. DNSKEY " + data).(*dns.DNSKEY); ok && key.Flags&dns.SEP != 0 {
				ds = key.ToDS(dns.SHA256)
			}
		}
		return ds != nil
	})

	parent := resolvertest.Serve(t, func(q dns.Question, m *dns.Msg) {
		m.Authoritative = q.Qtype == dns.TypeDS
		if m.Authoritative {
			m.Answer = []dns.RR{dns.Copy(ds)}
			return
		}
		m.Ns = []dns.RR{resolvertest.RR("child.zone.test. NS ns1.child.zone.test.")}
		m.Extra = []dns.RR{
			resolvertest.RR("ns1.child.zone.test. A 192.0.2.53"),
		}
	})

	Run(t, c, "zone", "set", "child.zone.test", fmt.Sprintf("parent=%v@%d", parent.Addr(), parent.Port()))
	waitInspected(a, path, 200, `{"subject":"ds","status":"ok","text":"the DS record with key tag`)
	waitInspected(a, path, 200, `{"status":"ok","checks"`)
}

// A changed role applies to existing sessions on all nodes.
func TestRoleChangeAppliesToSessions(t *testing.T) {
	t.Parallel()
	c := signInCluster(t)
	admin := APIClient{T: t, Node: c.Nodes[1], Token: APIToken(t, c, "root", "admin")}
	alice := signInNewUser(t, c, "alice", "read")

	waitStatus := func(path string, want int) {
		t.Helper()
		for _, n := range c.Nodes {
			testenv.Until(t, fmt.Sprint(path, " responds with ", want), func() bool {
				status, _ := alice.do(n, "GET", "/eider/v1/"+path, "")
				return status == want
			})
		}
	}

	status, text := alice.do(c.Nodes[0], "POST", "/eider/v1/people/alice/role", `{"role":"admin"}`)
	assert.Equal(t, http.StatusForbidden, status, "a user raised their own role: %s", text)

	roleChanges := []struct {
		name, role string
		status     int
	}{
		{name: "alice", role: "metrics", status: 422},
		{name: "alice", status: 422},
		{name: "nobody", role: "read", status: 404},
		{name: "alice", role: "admin", status: 200},
	}

	for _, tt := range roleChanges {
		status, text, _ := admin.DoWithRetry("POST", "/eider/v1/people/"+tt.name+"/role", `{"role":"`+tt.role+`"}`)
		assert.Equal(t, tt.status, status, "role %q for %s: %s", tt.role, tt.name, text)
	}

	waitStatus("people", http.StatusOK)

	// With the role rules, the session has only the zones of its rules.
	out := Run(t, c, "user", "set-role", "alice", "rules", "-n", "0")
	assert.Contains(t, out, "alice has no access rules", "no warning")

	waitStatus("people", http.StatusForbidden)
	waitStatus("zones/zone.test.", http.StatusNotFound)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--user", "alice", "--allow", "update", "-n", "0")
	waitStatus("zones/zone.test.", http.StatusOK)

	out = Run(t, c, "user", "set-role", "alice", "read", "-n", "0")
	assert.Contains(t, out, "1 access rule for alice will have no effect", "no warning")

	waitStatus("statistics", http.StatusOK)
}
