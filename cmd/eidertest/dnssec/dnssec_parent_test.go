package dnssec_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// loadNestedZones loads top.test and its child zone sub.top.test, with TTLs of one second.
func loadNestedZones(t *testing.T, c *eidertest.Cluster) {
	t.Helper()
	Run(t, c, "key", "init-secret")
	for apex, records := range map[string]string{"top.test": "sub NS ns.sub\nns.sub A 127.0.0.1\n", "sub.top.test": "www A 192.0.2.1\n"} {
		file := WriteFile(t, filepath.Join(t.TempDir(), apex),
			fmt.Sprintf("$ORIGIN %s.\n$TTL 1\n@ SOA ns host 1 60 60 3600 1\n@ NS ns\nns A 127.0.0.1\n%s", apex, records))
		Run(t, c, "zone", "load", apex+"="+file)
	}
}

// If the cluster also serves the parent zone, it adds, replaces and removes the DS record
// automatically. A validating resolver accepts every response throughout.
func TestDSInLocalParentZone(t *testing.T) {
	t.Parallel()
	unbound := RequireProgram(t, "unbound", "Debian: unbound")
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	loadNestedZones(t, c)
	Run(t, c, "zone", "set", "top.test", "dnssec=on,propagation=1s")
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=on,propagation=1s")
	_, dnskey := TrustAnchor(t, c, "top.test")
	resolver := startResolverFor(t, unbound, c.Nodes[2], "top.test", dnskey)

	waitValid := func(what string, secure bool, cond func() bool) {
		t.Helper()
		testenv.Until(t, what, func() bool {
			m := new(dns.Msg)
			m.SetQuestion("www.sub.top.test.", dns.TypeA)
			m.SetEdns0(1232, true)
			m.AuthenticatedData = true
			r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, resolver)
			require.NoError(t, err, "before %s", what)
			require.Equal(t, dns.RcodeSuccess, r.Rcode, "before %s: %+v", what, r)
			if secure {
				require.True(t, r.AuthenticatedData, "before %s: %+v", what, r)
			}

			return cond()
		})
	}

	status := func(cond func(st dnssecStatus) bool) func() bool {
		return func() bool {
			var list []dnssecStatus
			return c.Nodes[0].Get("/v1/dnssec?zone=sub.top.test", &list) == nil && cond(list[0])
		}
	}

	ds := func() []string { return c.Nodes[1].Data("sub.top.test.", dns.TypeDS) }
	waitValid("the DS record is published and secure", false, status(func(st dnssecStatus) bool { return st.Secure && st.Waits == "" }))

	// Another node than the one that is queried could acknowledge the removal while the record is served.
	Run(t, c, "record", "remove", "sub.top.test", "DS", "-n", c.Nodes[1].ID)
	waitValid("the DS record is restored", false, func() bool { return len(ds()) == 1 })

	// A rollover replaces the DS record.
	serial := strings.Fields(c.Nodes[1].Data("top.test.", dns.TypeSOA)[0])[2]
	Run(t, c, "dnssec", "roll", "sub.top.test", "--algorithm", "ed25519")
	waitValid("the old key is removed", false, status(func(st dnssecStatus) bool {
		return st.Waits == "" && len(st.Keys) == 2 && !st.Keys[0].Shown && st.Keys[1].Shown && st.Keys[1].Algorithm == dns.ED25519
	}))

	// The zone stays signed while the parent has a foreign DS record.
	other := "1 13 2 " + strings.Repeat("AB", 32)
	Run(t, c, append([]string{"record", "add", "sub.top.test", "1", "DS"}, strings.Fields(other)...)...)
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=off,propagation=1s")
	waitValid("dnssec status names the foreign DS record", true, func() bool {
		return strings.Contains(Run(t, c, "dnssec", "status", "sub.top.test"), "remove the DS records 1 from top.test.")
	})

	Run(t, c, append([]string{"record", "remove", "sub.top.test", "DS"}, strings.Fields(other)...)...)
	waitValid("the zone is unsigned", false, func() bool {
		return len(ds()) == 0 && len(c.Nodes[0].Data("sub.top.test.", dns.TypeDNSKEY)) == 0
	})

	out, _ := c.Run("zone", "rollback", "top.test", serial, "--force", "-c", c.Config)
	assert.Contains(t, out, "sub.top.test DS", "the rollback does not skip the DS record of the old key")

	Run(t, c, "zone", "delete", "sub.top.test")

	// With force, the DS record is removed at once.
	Run(t, c, "zone", "undelete", "sub.top.test")
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=on,propagation=1s")
	testenv.Until(t, "the DS record is published", func() bool { return len(ds()) == 1 })
	serial = strings.Fields(c.Nodes[1].Data("top.test.", dns.TypeSOA)[0])[2]
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=off,force")
	testenv.Until(t, "the DS record is removed with the signatures", func() bool { return len(ds()) == 0 })
	out, _ = c.Run("zone", "rollback", "top.test", serial, "-c", c.Config)
	assert.Contains(t, out, "sub.top.test DS", "the rollback does not skip the DS record that was removed with its key")
}
