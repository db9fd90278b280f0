package dnssec_test

import (
	"fmt"
	"path/filepath"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Each command that replaces the content of a signed zone removes the NSEC3 records of removed names
// and signs weighted addresses. With the short journal, loads take the path of large zones.
func TestReplacedZoneStaysSigned(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on,nsec3")
	Run(t, c, "zone", "set", "example.org", "journal=bytes:4k")

	versionWith := func(hosts int) string {
		var zone strings.Builder
		zone.WriteString("$ORIGIN example.org.\n$TTL 60\n@ SOA ns1 admin 1 3600 600 86400 60\n@ NS ns1\nns1 A 192.0.2.1\n")
		zone.WriteString("app POOL 192.0.2.10*9 192.0.2.11*1\n")
		for i := range hosts {
			fmt.Fprintf(&zone, "host%d A 192.0.2.1\n", i)
		}
		return "example.org=" + WriteFile(t, filepath.Join(t.TempDir(), "zone"), zone.String())
	}

	wantSigned := func(c *eidertest.Cluster, hosts int, args ...string) {
		t.Helper()
		assert.NotContains(t, Run(t, c, args...), "unsigned", "%q", args)

		Run(t, c, "dnssec", "check", "example.org")
		chain := regexp.MustCompile(`(?m)^\S+\s+\d+\s+IN\s+NSEC3\s`).FindAllString(Run(t, c, "zone", "dump", "example.org"), -1)
		assert.Len(t, chain, hosts+3, "NSEC3 records after %q", args)

		m := new(dns.Msg).SetQuestion("app.example.org.", dns.TypeA).SetEdns0(1232, true)
		r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(m, c.Nodes[0].Query)
		require.NoError(t, err)
		isSigned := slices.ContainsFunc(r.Answer, func(rr dns.RR) bool { return rr.Header().Rrtype == dns.TypeRRSIG })
		assert.True(t, isSigned, "after %q, the pool is served without a signature: %v", args, r.Answer)
	}

	backup := filepath.Join(t.TempDir(), "eider.backup")
	wantSigned(c, 60, "zone", "load", versionWith(60))
	serial := exampleSOA(t, c.Nodes[0]).Serial
	wantSigned(c, 10, "zone", "load", versionWith(10))
	Run(t, c, "backup", backup)
	wantSigned(c, 60, "zone", "rollback", "example.org", strconv.Itoa(int(serial)))
	wantSigned(c, 40, "zone", "sync", "--yes", versionWith(40))
	wantSigned(c, 10, "restore", "--zone", "example.org", backup)
	Run(t, c, "zone", "delete", "--force", "example.org")
	wantSigned(c, 10, "zone", "undelete", "example.org")

	other := StartCluster(t, 1, map[string]any{"secret_file": filepath.Join(c.Dir, "secret.key")})
	wantSigned(other, 10, "restore", "--zone", "example.org", backup)
}
