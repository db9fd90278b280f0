package protocol_test

import (
	"fmt"
	"maps"
	"math"
	"path/filepath"
	"regexp"
	"slices"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// addressesByClient queries name from 1,000 clients and returns the address that each gets. All
// nodes must agree.
func addressesByClient(t *testing.T, c *eidertest.Cluster, name string) map[string]string {
	t.Helper()
	got := map[string]string{}
	for i := range 1000 {
		from := fmt.Sprintf("127.1.%d.%d", i/250, i%250+1)
		for _, node := range c.Nodes {
			_, data := QueryFromClient(t, node, from, name, dns.TypeA)
			require.Len(t, data, 1, "%s gets %q, want one address", from, data)
			if was, seen := got[from]; seen {
				require.Equal(t, data[0], was, "%s gets %s from one node and %s from another", from, was, data[0])
			}
			got[from] = data[0]
		}
	}
	return got
}

// A weighted pool gives each client one address, the same on all nodes. When a server fails, only
// its clients move, and they return when it recovers.
func TestWeights(t *testing.T) {
	t.Parallel()
	c, token := failoverCluster(t)
	web, port := startWebServers(t, 3)
	const name, heavy, middle, light = "app.zone.test.", "127.0.0.1", "127.0.0.2", "127.0.0.3"
	check := fmt.Sprintf("check=http:%d/ word=ready every=2s", port)
	set := func(weights ...int) {
		t.Helper()
		Run(t, c, "record", "set", name, "60", "POOL", fmt.Sprintf("%s*%d", heavy, weights[0]),
			fmt.Sprintf("%s*%d", middle, weights[1]), fmt.Sprintf("%s*%d", light, weights[2]), check)
	}
	set(6, 3, 1)

	waitOnAllNodes := func(what, from string, is func(address string) bool) {
		t.Helper()
		for _, node := range c.Nodes {
			testenv.Until(t, what, func() bool {
				_, data := QueryFromClient(t, node, from, name, dns.TypeA)
				return len(data) == 1 && is(data[0])
			})
		}
	}
	waitOnAllNodes("the pool", OutsideIP, func(string) bool { return true })

	first := addressesByClient(t, c, name)
	share := map[string][]string{}
	for _, from := range slices.Sorted(maps.Keys(first)) {
		share[first[from]] = append(share[first[from]], from)
	}
	for address, weight := range map[string]float64{heavy: 0.6, middle: 0.3, light: 0.1} {
		n := float64(len(share[address]))
		tolerance := 4 * math.Sqrt(1000*weight*(1-weight))
		assert.InDelta(t, 1000*weight, n, tolerance, "clients of %s", address)
	}

	wantMovedOnly := func(when string, was, is map[string]string, changed string) {
		t.Helper()
		moved := 0
		for from, address := range was {
			if is[from] == address {
				continue
			}
			moved++
			if address != changed {
				assert.Equal(t, changed, is[from], "%s: %s went from %s", when, from, address)
			}
		}
		assert.NotZero(t, moved, "%s: no client moved", when)
	}

	web[1].stop()
	waitOnAllNodes("the client of the failed server gets another address", share[middle][0], func(a string) bool { return a != middle })
	wantMovedOnly("after a failure", first, addressesByClient(t, c, name), middle)
	require.NoError(t, web[1].start())
	waitOnAllNodes("the client returns to the recovered server", share[middle][0], func(a string) bool { return a == middle })
	assert.Equal(t, first, addressesByClient(t, c, name), "not all clients returned to their original address")

	Run(t, c, "check", "drain", light)
	waitOnAllNodes("the client of the drained server gets another address", share[light][0], func(a string) bool { return a != light })
	Run(t, c, "check", "undrain", light)
	waitOnAllNodes("the client returns to the undrained server", share[light][0], func(a string) bool { return a == light })

	// Zone transfers contain only the address with the highest weight.
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.4", "--allow", "transfer")
	RequireSameStores(t, c) // a node catches up only for signed requests
	got := transferFrom(t, c.Nodes[2], "127.0.0.4")
	assert.Contains(t, got, "app A "+heavy)
	assert.NotContains(t, got, middle)
	assert.NotContains(t, got, light)

	for address, clients := range share {
		out := Run(t, c, "record", "explain", name, "--from", clients[0])
		assert.Contains(t, out, "\tA\t"+address+"\t", "record explain for %s, which gets %s", clients[0], address)
		assert.Contains(t, out, "selected by the hash of "+clients[0], "record explain for %s, which gets %s", clients[0], address)
	}
	_, text, _ := (APIClient{T: t, Node: c.Nodes[1], Token: token}).Do("GET", "/eider/v1/zones/zone.test/rrsets?name="+name, "")
	assert.Contains(t, text, `"answered":["127.0.0.1","127.0.0.2","127.0.0.3"]`, "the API does not list the served addresses")

	out := Run(t, c, "check")
	assert.Contains(t, out, name+"*6", "eider check shows no weights")
	assert.Contains(t, out, name+"*1")

	serial := ZoneSerial(t, c.Nodes[0], "zone.test.")
	set(6, 3, 5)
	RequireSameStores(t, c)
	wantMovedOnly("after a weight increase", first, addressesByClient(t, c, name), light)
	wantOriginal := func(how string) {
		t.Helper()
		RequireSameStores(t, c)
		assert.Equal(t, first, addressesByClient(t, c, name), "%s: not all clients have their original address", how)
	}
	Run(t, c, "zone", "rollback", "zone.test", fmt.Sprint(serial))
	wantOriginal("a rollback")

	dump := Run(t, c, "zone", "dump", "zone.test")
	assert.Contains(t, dump, fmt.Sprintf("POOL\t%s*6 %s*3 %s*1 check=", heavy, middle, light), "the dump has no weights")

	Run(t, c, "zone", "delete", "--force", "zone.test")
	Run(t, c, "zone", "load", "zone.test="+WriteFile(t, filepath.Join(t.TempDir(), "zone.test.zone"), dump))
	wantOriginal("a dump")

	backup := filepath.Join(t.TempDir(), "saved")
	Run(t, c, "backup", backup)
	Run(t, c, "zone", "delete", "--force", "zone.test")
	Run(t, c, "restore", backup)
	wantOriginal("a backup")
}

// In a signed zone, every address of a weighted pool validates while weights change and servers are
// drained.
func TestSignedWeights(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its zone itself")
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	const one, two = "192.0.2.7", "192.0.2.8"

	set := func(name string, a, b int, extraArgs ...string) {
		t.Helper()
		Run(t, c,
			append([]string{"record", "set", name + ".zone.test", "60", "POOL", fmt.Sprintf("%s*%d", one, a), fmt.Sprintf("%s*%d", two, b)},
				extraArgs...)...)
	}
	for _, name := range []string{"a", "b", "c", "d", "e", "*.f"} { // resolvers cache, so each name is queried once
		set(name, 5, 5)
	}

	Run(t, c, "zone", "set", "zone.test", "dnssec=on")
	_, dnskey := TrustAnchor(t, c, "zone.test")
	RequireSameStores(t, c)
	clients := map[string]string{} // one for each address
	for i := 2; len(clients) < 2 && i < 100; i++ {
		from := fmt.Sprintf("127.0.0.%d", i)
		if _, data := QueryFromClient(t, c.Nodes[0], from, "a.zone.test.", dns.TypeA); len(data) == 1 {
			clients[data[0]] = from
		}
	}

	type resolver struct{ name, at, address string }
	var resolvers []resolver
	for i, address := range []string{one, two} {
		for name, at := range StartValidatorsFrom(t, clients[address], c.Nodes[i+1].Query, dnskey) {
			resolvers = append(resolvers, resolver{name: name, at: at, address: address})
		}
	}

	wantValidated := func(name, when string, of func(address string) string) {
		t.Helper()
		RequireSameStores(t, c)
		for _, r := range resolvers {
			m, err := QueryValidated(r.at, name+".zone.test.", dns.TypeA)
			response := fmt.Sprintf("%s: %s, whose address is %s:\n%v", when, r.name, r.address, m)
			require.NoError(t, err, response)
			assert.True(t, m.AuthenticatedData, response)
			require.NotEmpty(t, m.Answer, response)
			assert.Regexp(t, "\t"+regexp.QuoteMeta(of(r.address))+"$", m.Answer[0].String(), response)
		}
	}

	same := func(address string) string { return address }
	wantValidated("a", "at first", same)
	Run(t, c, "check", "drain", two)
	wantValidated("b", "one is drained", func(string) string { return one })
	Run(t, c, "check", "undrain", two)
	wantValidated("c", "undrained", same)

	set("d", 0, 5)
	wantValidated("d", "weight 0", func(string) string { return two })
	set("e", 5, 5, "192.0.2.9*0")
	wantValidated("e", "a third address with weight 0", same)
	wantValidated("x.f", "wildcard", same)

	Run(t, c, "dnssec", "roll", "--algorithm", "ed25519", "zone.test") // a new algorithm signs before it is published
	testenv.Until(t, "another key signs", func() bool {
		r, err := QueryValidated(c.Nodes[0].Query, "a.zone.test.", dns.TypeA)
		return err == nil && len(r.Answer) == 3 // one address and two signatures
	})
	assert.Regexp(t, "^OK", Run(t, c, "dnssec", "check", "zone.test"), "dnssec check")
}
