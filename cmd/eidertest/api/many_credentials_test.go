package api_test

import (
	"fmt"
	"io"
	"net/http"
	"net/netip"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// credentialNode is a single node with many tokens, users, keys and access rules.
type credentialNode struct {
	*testing.T
	cluster *eidertest.Cluster
	node    *eidertest.Node
	admin   *client.Client
	count   int    // of each kind at the end
	token   string // the last one
}

var credentialKinds = []string{"token", "user", "key", "rule"}

// add adds the entry of a kind that is the given number of places from the end. All rules are for one
// zone: a third each for tokens, for keys, and for the queries of an address. Those of the test's
// client come last.
func (n *credentialNode) add(kind string, fromEnd int) {
	name := fmt.Sprintf("h%d.zone.test", fromEnd)
	var err error
	switch kind {
	case "token":
		var made accounts.NewToken
		made, err = n.admin.AddToken(n.Context(), name, callers.Rules, 0)
		n.token = made.Token
	case "user":
		_, err = n.admin.AddUser(n.Context(), name, callers.Rules)
	case "key":
		_, err = n.admin.AddKey(n.Context(), client.Key{Name: name, Algorithm: "hmac-sha256", Secret: UpdateSecret})
	default:
		name = fmt.Sprintf("h%d.zone.test", fromEnd/3)
		from := netip.AddrFrom4([4]byte{127, byte(fromEnd / 3 >> 8), byte(fromEnd / 3), 1})
		rule := []access.Rule{
			{Token: name, Allow: access.Update, Match: access.MatchSelf, Own: true},
			{Key: record.MustName(name + "."), Allow: access.Update, Own: true},
			{Prefixes: []netip.Prefix{netip.PrefixFrom(from, 32)}, Allow: access.Query},
		}[fromEnd%3]
		_, err = n.admin.AddRule(n.Context(), rule.WithZones(record.MustName("zone.test.")))
	}
	require.NoError(n.T, err)
}

// cpuTime returns the CPU time that the node spends on calls of f.
func (n *credentialNode) cpuTime(calls int, f func(i int)) time.Duration {
	before, err := n.node.Figure("process_cpu_seconds_total")
	require.NoError(n.T, err)
	for i := range calls {
		f(i)
	}
	after, err := n.node.Figure("process_cpu_seconds_total")
	require.NoError(n.T, err)
	return time.Duration((after - before) * float64(time.Second))
}

func (n *credentialNode) request(path, want string) {
	req, err := http.NewRequest(http.MethodGet, "http://"+n.node.HTTP+path, nil)
	require.NoError(n.T, err)
	req.Header.Set("X-API-Key", n.token)
	req.SetBasicAuth("", n.token)
	res, err := http.DefaultClient.Do(req)
	require.NoError(n.T, err)
	defer res.Body.Close()
	if body, err := io.ReadAll(res.Body); err != nil || !strings.Contains(string(body), want) {
		n.Fatalf("%s: %s, %v", path, body, err)
	}
}

// With full lists, requests, updates and queries cost what they cost with ten entries of each kind,
// and adding an entry stays cheap. The test reports the CPU time of the nodes.
func TestMeasureManyCredentials(t *testing.T) {
	eidertest.Measurement(t)
	const rounds, lastEntries = 10, 50
	var nodes [2]*credentialNode
	for i, count := range []int{10, record.MaxCredentials} {
		c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key", "log_store": "wal"})
		Run(t, c, "key", "init-secret")
		n := &credentialNode{T: t, cluster: c, node: c.Nodes[0], admin: client.New(c.Nodes[0].Socket), count: count}
		defer n.admin.Close()
		nodes[i] = n
		for _, kind := range credentialKinds {
			measured := min(count, lastEntries)
			for fromEnd := count - 1; fromEnd >= measured; fromEnd-- {
				n.add(kind, fromEnd)
			}
			each := n.cpuTime(measured, func(i int) { n.add(kind, measured-1-i) }) / time.Duration(measured)
			t.Logf("add a %s, up to %d: %v", kind, count, each)
			assert.LessOrEqual(t, each, 100*time.Millisecond, "adding a %s is too slow", kind)
		}
	}
	signer := dns.Client{Timeout: eidertest.Patience, TsigSecret: map[string]string{"h0.zone.test.": UpdateSecret}}
	for _, tt := range []struct {
		name  string
		calls int // in each round
		call  func(n *credentialNode, i int)
	}{
		{"API read", 1000, func(n *credentialNode, _ int) { n.request("/eider/v1/zones/zone.test.", "serial") }},
		{"refused API request", 1000, func(n *credentialNode, _ int) { n.request("/eider/v1/tokens", "can grant") }},
		{"DynDNS2 update", 100, func(n *credentialNode, i int) {
			n.request(fmt.Sprint("/nic/update?hostname=h0.zone.test&myip=192.0.2.", i), "good")
		}},
		{"DNS UPDATE", 200, func(n *credentialNode, i int) {
			m := leaseUpdate("key.zone.test.", fmt.Sprint("192.0.2.", i%10), 3600).SetTsig("h0.zone.test.",
				dns.HmacSHA256, 300, time.Now().Unix())
			r, _, err := signer.Exchange(m, n.node.Query)
			require.NoError(t, err)
			require.Equal(t, dns.RcodeSuccess, r.Rcode)
		}},
		{"query", 10000, func(n *credentialNode, _ int) {
			require.Len(t, n.node.Data("www.zone.test.", dns.TypeA), 1, "no answer")
		}},
	} {
		var sum [2]time.Duration
		for range rounds {
			for i, n := range nodes {
				sum[i] += n.cpuTime(tt.calls, func(call int) { tt.call(n, call) })
			}
		}
		calls := time.Duration(rounds * tt.calls)
		t.Logf("%s: %v with %d, %v with %d", tt.name, (sum[0] / calls).Round(time.Microsecond), nodes[0].count,
			(sum[1] / calls).Round(time.Microsecond), nodes[1].count)
		assert.LessOrEqual(t, sum[1], 2*sum[0], "%s: too slow with full lists", tt.name)
	}
	for _, command := range []string{"token", "user", "key", "acl"} {
		start := time.Now()
		lines := strings.Count(Run(t, nodes[1].cluster, command, "list"), "\n")
		t.Logf("eider %s list: %d lines in %v", command, lines, time.Since(start).Round(time.Millisecond))
		assert.GreaterOrEqual(t, lines, record.MaxCredentials, "eider %s list is incomplete", command)
	}
}
