package zones_test

import (
	"fmt"
	"os"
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

// writeHostsZone writes a zone file with an NS record and n hosts, numbered from first.
func writeHostsZone(t *testing.T, c *eidertest.Cluster, apex string, serial, first, n int) string {
	t.Helper()
	var b strings.Builder
	fmt.Fprintf(&b, "$ORIGIN %s.\n$TTL 60\n@ SOA ns.zone.test. h.zone.test. %d 1 1 3600 1\n@ NS ns.zone.test.\n", apex, serial)
	for i := range n {
		fmt.Fprintf(&b, "h%d A 192.0.2.1\n", first+i)
	}
	path := filepath.Join(c.Dir, apex+".zone")
	require.NoError(t, os.WriteFile(path, []byte(b.String()), 0o644))
	return path
}

// wantGuardRefusal runs a command and checks that the given guard refuses it.
func wantGuardRefusal(t *testing.T, c *eidertest.Cluster, guard string, args ...string) {
	t.Helper()
	out, err := c.Run(append(args, "-c", c.Config)...)
	for try := 1; strings.Contains(out, "not done") && try < MaxElectionRetries; try++ {
		out, err = c.Run(append(args, "-c", c.Config)...)
	}
	command := "eider " + strings.Join(args, " ")
	require.Error(t, err, "%s: %s", command, out)
	assert.Contains(t, out, "the guard", command)
	assert.Contains(t, out, guard, command)
	assert.Contains(t, out, "--force", command)
}

// A guard stops a client that removes a third of a zone through any interface. Users can override
// the guard; tokens cannot.
func TestGuardsApplyToEveryInterface(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "its primary sends unsigned zones")
	c, token := APICluster(t)
	Run(t, c, "zone", "load", writeHostsZone(t, c, "big.test", 1, 0, 99))
	Run(t, c, "zone", "set", "big.test", "guard=h0 A|AAAA, removals<30%")
	const removalGuard, addressGuard = `removals<30%`, `h0 A|AAAA`
	api := APIClient{T: t, Node: c.Nodes[1], Token: token}

	t.Run("single changes", func(t *testing.T) {
		removed := 0
		for i := 1; i <= 33; i++ {
			response, err := c.Nodes[i%3].Line(fmt.Sprintf("REMOVE: h%d.big.test A", i))
			require.NoError(t, err)
			switch {
			case strings.HasPrefix(response, "OK"):
				removed++
			case !strings.HasPrefix(response, "REFUSED") || !strings.Contains(response, removalGuard):
				require.FailNow(t, "want OK or a refusal by the guard", response)
			}
		}
		assert.Equal(t, 29, removed, "removed RRsets, of 100")
	})

	t.Run("one PATCH", func(t *testing.T) {
		var sets []string
		for i := 40; i < 73; i++ {
			sets = append(sets, fmt.Sprintf(`{"name":"h%d.big.test.","type":"A","changetype":"DELETE"}`, i))
		}
		body := `{"rrsets":[` + strings.Join(sets, ",") + `]}`
		const path = "/api/v1/servers/localhost/zones/big.test."

		status, response, _ := api.DoWithRetry("PATCH", path, body)
		assert.Equal(t, 409, status, response)
		assert.Contains(t, response, `"rule":true`)

		status, response, _ = api.DoWithRetry("PATCH", path+"?force=1", body)
		assert.Equal(t, 403, status, "a token with force=1: %s", response)
		assert.Contains(t, response, "only users")

		status, response, _ = api.DoWithRetry("PATCH", "/eider/v1/zones/big.test/settings", `{"guard":""}`)
		assert.Equal(t, 403, status, "a token removes the guards: %s", response)
	})

	t.Run("files, UPDATE and zone deletion", func(t *testing.T) {
		wantGuardRefusal(t, c, removalGuard, "zone", "replace", "big.test", writeHostsZone(t, c, "big.test", 9, 0, 30))
		wantGuardRefusal(t, c, addressGuard, "zone", "load", writeHostsZone(t, c, "big.test", 9, 1, 98))
		wantGuardRefusal(t, c, addressGuard, "record", "remove", "h0.big.test", "A")

		Run(t, c, "acl", "add", "--zone", "big.test", "--prefix", "127.0.0.0/8", "--allow", "update")
		m := new(dns.Msg).SetUpdate("big.test.")
		m.RemoveName([]dns.RR{&dns.A{Hdr: dns.RR_Header{Name: "h0.big.test."}}})

		testenv.Until(t, "the access rule is applied", func() bool {
			r, _, err := new(dns.Client).Exchange(m, c.Nodes[0].Query)
			return err == nil && r.Rcode == dns.RcodeRefused && strings.Contains(Run(t, c, "acl", "list"), "big.test")
		})

		WaitData(t, c.Nodes[0], "h0.big.test.", dns.TypeA, "192.0.2.1")

		out, err := c.Run("zone", "delete", "big.test", "-c", c.Config)
		require.Error(t, err, out)
		assert.Contains(t, out, "zone delete --force")
	})

	t.Run("users override guards", func(t *testing.T) {
		Run(t, c, "record", "remove", "h0.big.test", "A", "--force")
		for _, n := range c.Nodes {
			WaitData(t, n, "h0.big.test.", dns.TypeA)
		}
		Run(t, c, "zone", "delete", "big.test", "--force")
	})
}

// A guard rejects the transfer of an empty zone or of a catalog without its members, and cluster
// status reports the reason.
func TestGuardsApplyToTransfers(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "its primary sends unsigned zones")
	primary := StartCluster(t, 1, nil)
	c := StartCluster(t, 3, nil)
	Run(t, primary, "acl", "add", "--zone", "*", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	Run(t, primary, "zone", "load", writeHostsZone(t, primary, "big.test", 5, 0, 99))
	Run(t, primary, "zone", "create", "cat.test", "catalog=producer")
	for i := range 4 {
		Run(t, primary, "zone", "create", fmt.Sprintf("m%d.test", i), "member=cat.test")
	}
	primaries := "primaries=" + strings.Replace(primary.Nodes[0].Query, ":", "@", 1)
	Run(t, c, "zone", "create", "big.test", primaries, "guard=removals<30%")
	Run(t, c, "zone", "create", "cat.test", primaries, "catalog=consumer", "guard=removals<50%")
	for _, n := range c.Nodes {
		WaitData(t, n, "h98.big.test.", dns.TypeA, "192.0.2.1")
	}
	WaitRcode(t, c, "m3.test", dns.RcodeSuccess)
	Run(t, c, "zone", "set", "m1.test", "guard=removals<10%")

	Run(t, primary, "zone", "load", writeHostsZone(t, primary, "big.test", 6, 0, 0))
	Run(t, c, "zone", "refresh", "big.test")
	testenv.Until(t, "cluster status reports the guard", func() bool {
		out := Run(t, c, "cluster", "status")
		return strings.Contains(out, "transfer of zone big.test. failed") && strings.Contains(out, `the guard "removals<30%"`)
	})
	WaitData(t, c.Nodes[0], "h98.big.test.", dns.TypeA, "192.0.2.1")
	Run(t, c, "zone", "refresh", "big.test", "--force")
	WaitData(t, c.Nodes[0], "h98.big.test.", dns.TypeA)

	Run(t, primary, "zone", "set", "m1.test", "member=") // the catalog's guard allows a quarter, but the zone has its own guard
	Run(t, c, "zone", "refresh", "cat.test")
	testenv.Until(t, "the removal is pending", func() bool { return CatalogStatus(t, c).Remove == 1 })
	Run(t, primary, "zone", "set", "m2.test", "member=")
	Run(t, primary, "zone", "set", "m3.test", "member=")
	Run(t, c, "zone", "refresh", "cat.test")
	testenv.Until(t, "cluster status reports the failed catalog transfer", func() bool {
		return strings.Contains(Run(t, c, "cluster", "status"), "transfer of zone cat.test. failed")
	})
	for i := range 4 {
		WaitRcode(t, c, fmt.Sprintf("m%d.test", i), dns.RcodeSuccess)
	}
}

func TestGuardJudgesTheNewestVersionOfThePrimary(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "its primary sends unsigned zones")
	primary := StartCluster(t, 1, nil)
	c := StartCluster(t, 1, nil)
	Run(t, primary, "acl", "add", "--zone", "*", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	Run(t, primary, "zone", "load", writeHostsZone(t, primary, "big.test", 5, 0, 99))
	Run(t, c, "zone", "create", "big.test", "primaries="+primary.Nodes[0].Query)
	WaitData(t, c.Nodes[0], "h1.big.test.", dns.TypeA, "192.0.2.1")
	Run(t, c, "zone", "set", "big.test", "guard=h1 A")

	Run(t, primary, "record", "add", "before.big.test", "A", "192.0.2.2")
	Run(t, primary, "record", "remove", "h1.big.test", "A")
	Run(t, primary, "record", "add", "h1.big.test", "A", "192.0.2.3")
	Run(t, c, "zone", "refresh", "big.test")
	WaitData(t, c.Nodes[0], "h1.big.test.", dns.TypeA, "192.0.2.3")
	WaitData(t, c.Nodes[0], "before.big.test.", dns.TypeA, "192.0.2.2")
}
