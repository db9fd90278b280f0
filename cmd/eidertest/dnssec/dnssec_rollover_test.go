package dnssec_test

import (
	"fmt"
	"net"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// During an algorithm rollover with a parent zone that follows CDS, a validating resolver accepts
// every response.
func TestAlgorithmRolloverStaysValid(t *testing.T) {
	t.Parallel()
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")

	for apex, records := range map[string]string{"top.test": "sub NS ns.sub\nns.sub A 127.0.0.1\n", "sub.top.test": "www A 192.0.2.1\n"} {
		file := WriteFile(t, filepath.Join(t.TempDir(), apex),
			fmt.Sprintf("$ORIGIN %s.\n$TTL 1\n@ SOA ns host 1 60 60 3600 1\n@ NS ns\nns A 127.0.0.1\n%s", apex, records))
		Run(t, c, "zone", "load", apex+"="+file)
	}

	Run(t, c, "zone", "set", "top.test", "dnssec=on,propagation=1s")
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=on,propagation=1s", "parent="+strings.Replace(c.Nodes[1].Query, ":", "@", 1))
	_, dnskey := TrustAnchor(t, c, "top.test")
	resolver := startResolverFor(t, unbound, c.Nodes[2], "top.test", dnskey)

	syncDS := func() { // acts as the registry: copies CDS to DS
		want := c.Nodes[0].Data("sub.top.test.", dns.TypeCDS)
		current := c.Nodes[0].Data("sub.top.test.", dns.TypeDS)
		if len(want) > 0 && !slices.Equal(slices.Sorted(slices.Values(want)), slices.Sorted(slices.Values(current))) {
			args := []string{"record", "set", "sub.top.test", "--ttl", "1", "DS"}
			Run(t, c, append(args, want...)...)
		}
	}

	queries := 0
	authenticated := false
	waitValid := func(what string, cond func(st dnssecStatus) bool) {
		t.Helper()
		testenv.Until(t, what, func() bool {
			syncDS()
			m := new(dns.Msg)
			m.SetQuestion("www.sub.top.test.", dns.TypeA)
			m.SetEdns0(1232, true)
			m.AuthenticatedData = true
			r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, resolver)
			require.NoError(t, err, "before %s", what)
			require.Equal(t, dns.RcodeSuccess, r.Rcode, "before %s: %+v", what, r)
			if authenticated {
				require.True(t, r.AuthenticatedData, "before %s: %+v", what, r)
			}

			queries++
			authenticated = r.AuthenticatedData // once authenticated, always authenticated
			var list []dnssecStatus
			return c.Nodes[0].Get("/v1/dnssec?zone=sub.top.test", &list) == nil && cond(list[0])
		})
	}

	waitValid("the DS record is published and secure", func(st dnssecStatus) bool { return authenticated && st.Secure && st.Waits == "" })
	Run(t, c, "dnssec", "roll", "sub.top.test", "--algorithm", "ed25519")
	waitValid("the old key is removed", func(st dnssecStatus) bool {
		return st.Waits == "" && len(st.Keys) == 2 && !st.Keys[0].Shown && st.Keys[1].Shown && st.Keys[1].Algorithm == dns.ED25519
	})
	t.Logf("%d responses were accepted", queries)
}

// dnssecStatus is the DNSSEC status of a zone as reported by a node.
type dnssecStatus struct {
	Secure bool   `json:"secure"`
	Waits  string `json:"waits"`
	Keys   []struct {
		Algorithm uint8 `json:"algorithm"`
		Shown     bool  `json:"shown"`
	} `json:"keys"`
}

// Nothing can be signed without a quorum. Existing signatures last for nearly half of their
// validity period and are renewed as soon as the quorum is back.
func TestLongSignaturesOutlastQuorumLoss(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	const validity = 2 * time.Minute
	c := StartSigningCluster(t, 3, "on,validity=2m")
	delv := RequireProgram(t, "delv", "Debian: bind9-dnsutils")
	file, _ := TrustAnchor(t, c, "example.org")
	survivor := c.Nodes[0]
	addr, port, err := net.SplitHostPort(survivor.Query)
	require.NoError(t, err)

	for _, node := range c.Nodes[1:] {
		node.Kill()
	}

	deadline := time.Now().Add(validity * 4 / 10)
	for queries := 0; time.Now().Before(deadline); queries++ {
		q := validationQueries[queries%len(validationQueries)]
		out, err := RunProgram(t, nil, "", delv, "@"+addr, "-p", port, "-a", file, "+root=example.org", q.name, q.qtype)
		require.NoError(t, err, "%s, %v before the deadline: %s", q.description, time.Until(deadline), out)
		require.Contains(t, out, "fully validated", "%s, %v before the deadline", q.description, time.Until(deadline))
		Pause(t.Context(), 250*time.Millisecond)
	}

	before := SignatureOver(t, survivor, "www.example.org.", dns.TypeA).Expiration
	for _, node := range c.Nodes[1:] {
		require.NoError(t, node.Start())
	}
	testenv.Until(t, "the signature is renewed", func() bool {
		return SignatureOver(t, survivor, "www.example.org.", dns.TypeA).Expiration > before
	})
	VerifyZone(t, c, "with a quorum again")
}
