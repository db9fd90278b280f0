package dnssec_test

import (
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/clustertest/testenv"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// signedResponse returns the response to a query with the DO bit. ok reports whether it has records,
// and whether one of the zone's keys has signed each RRset.
func signedResponse(t *testing.T, node *eidertest.Node, apex, name string, qtype uint16) (r *dns.Msg, ok bool) {
	t.Helper()
	ask := func(name string, qtype uint16) *dns.Msg {
		m := new(dns.Msg).SetQuestion(name, qtype).SetEdns0(1232, true)
		r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(m, node.Query)
		require.NoError(t, err)
		return r
	}

	keys := ask(apex, dns.TypeDNSKEY).Answer
	r = ask(name, qtype)
	sets := map[rrsetID][]dns.RR{}
	sigs := map[rrsetID][]*dns.RRSIG{}

	for _, rr := range slices.Concat(r.Answer, r.Ns) {
		if sig, isSig := rr.(*dns.RRSIG); isSig {
			id := rrsetID{owner: sig.Hdr.Name, t: sig.TypeCovered}
			sigs[id] = append(sigs[id], sig)
			continue
		}
		id := rrsetID{owner: rr.Header().Name, t: rr.Header().Rrtype}
		sets[id] = append(sets[id], rr)
	}

	for id, set := range sets {
		verifies := func(rr dns.RR) bool {
			key, isKey := rr.(*dns.DNSKEY)
			return isKey && slices.ContainsFunc(sigs[id], func(sig *dns.RRSIG) bool { return sig.Verify(key, set) == nil })
		}

		if !slices.ContainsFunc(keys, verifies) {
			return r, false
		}
	}

	return r, len(sets) > 0
}

// provesNXDOMAIN reports whether a signed NSEC3 record covers a child of the apex (RFC 5155 section
// 8.4).
func provesNXDOMAIN(t *testing.T, node *eidertest.Node, apex, name string) bool {
	t.Helper()
	r, ok := signedResponse(t, node, apex, name, dns.TypeA)
	return ok && r.Rcode == dns.RcodeNameError && slices.ContainsFunc(r.Ns, func(rr dns.RR) bool {
		nsec3, isNSEC3 := rr.(*dns.NSEC3)
		return isNSEC3 && nsec3.Cover(name) && !nsec3.Match(name)
	})
}

// 0.5.0 leaves the NSEC3 records of names that a large load removes, serves a weighted pool
// without signatures after a load, and cannot roll the algorithm of a zone that it has just signed.
// The next release corrects all this without a command, and before the upgrade is finished.
func TestLongUpgradeRepairsSignedZones(t *testing.T) {
	eidertest.Long(t)
	SkipIfSigned(t, "it signs its own zones")
	t.Parallel()
	old := ReleasedBinary(t, "d73e73e3")
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	node := c.Nodes[0]
	c.Bin = old
	node.Bin = old
	Run(t, c, "key", "init-secret")
	require.NoError(t, node.Start())
	Run(t, c, "cluster", "wait")

	load := func(apex, records string) {
		t.Helper()
		text := "$TTL 300\n@ SOA ns1 admin 7 3600 600 86400 300\n@ NS ns1\nns1 A 192.0.2.1\n" + records
		Run(t, c, "zone", "load", apex+"="+WriteFile(t, filepath.Join(t.TempDir(), "zone"), text))
	}

	var all, rest strings.Builder
	var removed []string
	for i := range 10_400 {
		line := fmt.Sprintf("h%d A 192.0.2.1\n", i)
		all.WriteString(line)
		if i%35 == 0 {
			removed = append(removed, fmt.Sprintf("h%d.large.test.", i))
		} else {
			rest.WriteString(line)
		}
	}

	const pool = ";$ app 60 POOL 192.0.2.10*9 192.0.2.11*1\n"
	for _, apex := range []string{"large.test", "pool.test", "roll.test"} {
		load(apex, pool)
		Run(t, c, "zone", "set", apex, "notify=off", "dnssec=on,nsec3")
	}

	// The old release damages the zones.
	Run(t, c, "dnssec", "roll", "roll.test", "--algorithm", "ed25519")
	testenv.Until(t, "the rollover is stuck", func() bool {
		return strings.Contains(node.Log(), "new signatures failed validation")
	})
	load("large.test", all.String())
	load("large.test", rest.String())
	load("pool.test", pool+"www A 192.0.2.3\n")

	conditions := map[string]func() bool{
		"the removed names are denied": func() bool {
			return !slices.ContainsFunc(removed, func(name string) bool { return !provesNXDOMAIN(t, node, "large.test.", name) })
		},
		"the pool is signed": func() bool {
			_, ok := signedResponse(t, node, "pool.test.", "app.pool.test.", dns.TypeA)
			return ok
		},
		"the new algorithm signs": func() bool {
			r, ok := signedResponse(t, node, "roll.test.", "app.roll.test.", dns.TypeA)
			return ok && len(r.Answer) == 3 && r.Answer[2].(*dns.RRSIG).Algorithm == dns.ED25519
		},
	}

	for what, holds := range conditions {
		require.False(t, holds(), "before the upgrade, %s", what)
	}

	// The current release repairs them.
	_, err := node.Stop()
	require.NoError(t, err)
	c.Bin = Binary
	node.Bin = Binary
	require.NoError(t, node.Start())
	Run(t, c, "cluster", "wait")
	for what, holds := range conditions {
		testenv.Until(t, what, holds)
	}

	for apex, wasDamaged := range map[string]bool{"large.test": true, "pool.test": true, "roll.test": false} {
		testenv.Until(t, "the status of "+apex+" shows whether it was repaired", func() bool {
			return strings.Contains(Run(t, c, "dnssec", "status", apex), "repaired at") == wasDamaged
		})
		Run(t, c, "dnssec", "check", apex)
	}

	repairs := func() int { return strings.Count(node.Log(), "repairing a signed zone") }
	testenv.Until(t, "both repairs are logged", func() bool { return repairs() >= 2 })
	assert.Equal(t, 2, repairs())
	assert.Contains(t, Run(t, c, "cluster", "upgrade"), "each node can go back", "the upgrade is finished")
}
