package protocol_test

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// startCatTestConsumer starts Knot or BIND as a consumer of the catalog cat.test.
func startCatTestConsumer(t *testing.T, m *otherservers.Make, c *eidertest.Cluster, port int) string {
	t.Helper()
	return startCatalogConsumer(t, m, c, port, "cat.test")
}

// startCatalogConsumer starts Knot, BIND or PowerDNS as a consumer of the catalogs and returns its
// address.
func startCatalogConsumer(t *testing.T, m *otherservers.Make, c *eidertest.Cluster, port int, catalogs ...string) string {
	t.Helper()
	if m == otherservers.PowerDNS {
		return startPowerDNSConsumer(t, c, port, catalogs)
	}

	s := otherservers.Setup{Dir: t.TempDir(), Port: port, Keys: []otherservers.Key{{Name: "out", Secret: UpdateSecret}}}
	var addrs []string
	var primaries strings.Builder
	for _, n := range c.Nodes {
		addrs = append(addrs, strings.Replace(n.Query, ":", "@", 1))
		host, p, _ := net.SplitHostPort(n.Query)
		fmt.Fprintf(&primaries, "%s port %s key out; ", host, p)
	}

	if m == otherservers.Knot {
		common := fmt.Sprintf("    storage: %q\n    zonefile-sync: -1\n    zonefile-load: none\n"+
			"    journal-content: all\n    acl: [n, signed]\n    master: eider\n    semantic-checks: off\n",
			s.Dir)
		s.Config = fmt.Sprintf("remote:\n  - id: eider\n    address: [%s]\n    key: out\nacl:\n  - id: n\n"+
			"    address: 127.0.0.1\n    action: [notify, transfer]\n"+
			"  - id: signed\n    key: out\n    action: [notify, transfer]\ntemplate:\n  - id: default\n%s  - id: member\n%szone:\n",
			strings.Join(addrs, ", "), common, common)

		for _, catalog := range catalogs {
			s.Config += fmt.Sprintf("  - domain: %s\n    catalog-role: interpret\n    catalog-template: member\n", catalog)
		}
	} else {
		s.Options = "  allow-notify { 127.0.0.1; };\n  catalog-zones {"
		for _, catalog := range catalogs {
			s.Options += fmt.Sprintf(" zone %q default-primaries { %s} in-memory yes min-update-interval 1s;", catalog, primaries.String())
			s.Config += fmt.Sprintf("zone %q { type secondary; primaries { %s}; file \"%s.db\"; };\n", catalog, primaries.String(), catalog)
		}
		s.Options += " };\n"
	}
	return m.StartForTest(t, s).Addr
}

// startPowerDNSConsumer starts PowerDNS as a consumer of the catalogs and returns its address. Member
// zones do not inherit the TSIG key of their catalog there, so transfers are allowed by address.
func startPowerDNSConsumer(t *testing.T, c *eidertest.Cluster, port int, catalogs []string) string {
	t.Helper()
	Run(t, c, "acl", "add", "--zone", "*", "--prefix", "127.0.0.0/8", "--allow", "transfer")
	s := otherservers.Setup{Dir: t.TempDir(), Port: port, Options: "secondary=yes\ngsqlite3-dnssec=yes\nsecurity-poll-suffix=\n"}
	server, url, err := otherservers.StartAPI(s, "gsqlite3")
	if errors.Is(err, otherservers.ErrMissing) {
		t.Skip(err)
	}
	require.NoError(t, err)
	t.Cleanup(func() {
		server.Stop()
		if t.Failed() {
			t.Logf("end of the log of PowerDNS:\n%s", server.LogTail())
		}
	})

	var primaries []string
	for _, n := range c.Nodes {
		primaries = append(primaries, n.Query)
	}
	for _, catalog := range catalogs {
		body, err := json.Marshal(map[string]any{"name": catalog + ".", "kind": "Consumer", "masters": primaries})
		require.NoError(t, err)
		req, err := http.NewRequestWithContext(t.Context(), http.MethodPost, url+"/api/v1/servers/localhost/zones", bytes.NewReader(body))
		require.NoError(t, err)
		req.Header.Set("X-API-Key", otherservers.APIKey)
		res, err := http.DefaultClient.Do(req)
		require.NoError(t, err)
		require.NoError(t, res.Body.Close())
		require.Equal(t, http.StatusCreated, res.StatusCode, "create the catalog %s at PowerDNS", catalog)
	}
	return server.Addr
}

// Knot and BIND follow the catalog as member zones are added, removed and added again.
func TestCatalogProducer(t *testing.T) {
	t.Parallel()
	for _, m := range []*otherservers.Make{otherservers.Knot, otherservers.BIND} {
		t.Run(m.Name, func(t *testing.T) {
			t.Parallel()
			c := StartSecondaryCluster(t, "cat.test", "m1.test", "m2.test")
			ports, err := eidertest.FreePorts(1)
			require.NoError(t, err)
			notify := fmt.Sprintf("notify=127.0.0.1@%d", ports[0])
			Run(t, c, "zone", "create", "cat.test", "--ns", "invalid", "catalog=producer", notify)
			Run(t, c, "zone", "create", "m1.test", "member=cat.test", notify)

			addr := startCatTestConsumer(t, m, c, ports[0])
			waitConsumerRcode := func(zone string, want int) {
				t.Helper()
				var rcode int
				err := eidertest.Until(zone+" at the consumer", func() bool {
					m := new(dns.Msg)
					m.RecursionDesired = false
					r, err := dns.Exchange(m.SetQuestion(zone+".", dns.TypeSOA), addr)
					if err != nil {
						return false
					}
					rcode = r.Rcode
					return rcode == want && (want != dns.RcodeSuccess || len(r.Answer) == 1)
				})
				require.NoError(t, err, "rcode %d, want %d", rcode, want)
			}
			waitConsumerRcode("m1.test", dns.RcodeSuccess)

			// An existing zone becomes a member.
			Run(t, c, "zone", "create", "m2.test", notify)
			Run(t, c, "zone", "set", "m2.test", "member=cat.test,blue", "-n", FollowerOf(t, c).ID)
			waitConsumerRcode("m2.test", dns.RcodeSuccess)

			// One member is deleted, and the other leaves the catalog.
			Run(t, c, "zone", "delete", "m1.test")
			waitConsumerRcode("m1.test", dns.RcodeRefused)
			Run(t, c, "zone", "set", "m2.test", "member=")
			waitConsumerRcode("m2.test", dns.RcodeRefused)

			// A new zone takes the name of the deleted member.
			Run(t, c, "acl", "add", "--zone", "m1.test", "--key", "out", "--allow", "transfer")
			Run(t, c, "zone", "create", "m1.test", "member=cat.test,red", notify)
			waitConsumerRcode("m1.test", dns.RcodeSuccess)

			out, err := c.Run("zone", "set", "-c", c.Config, "m1.test", "member=m2.test")
			require.Error(t, err, "member of a zone that is not a catalog")
			assert.Contains(t, out, "not a catalog")
		})
	}
}

// A catalog reveals which zones a server has (RFC 9432 section 7). On every node, producer and
// consumer catalogs can be queried only by clients with a transfer or query rule. The restriction
// ends when the zone is no longer a catalog.
func TestCatalogQueriesAreRestricted(t *testing.T) {
	t.Parallel()
	c := StartSecondaryCluster(t, "made.test", "pulled.test")
	Run(t, c, "zone", "create", "made.test", "--ns", "invalid", "catalog=producer")
	Run(t, c, "zone", "create", "pulled.test", "primaries=127.0.0.9@1", "catalog=consumer")

	querySOA := func(n *eidertest.Node, zone, key string) int {
		t.Helper()
		m := new(dns.Msg).SetQuestion(zone+".", dns.TypeSOA)
		s := tsigSigner{}
		if key != "" {
			s = tsigSigner{name: key, secret: UpdateSecret}
		}
		packet, err := s.pack(m)
		require.NoError(t, err)
		r, err := exchangeRaw(n, "udp", packet)
		require.NoError(t, err)
		return r.Rcode
	}

	// Without a query rule, only clients that may transfer get an answer.
	WaitRcode(t, c, "made.test", dns.RcodeRefused)
	WaitRcode(t, c, "pulled.test", dns.RcodeRefused)
	for _, n := range c.Nodes {
		testenv.Until(t, "a client that may transfer may also query", func() bool {
			return querySOA(n, "made.test", "out") == dns.RcodeSuccess && querySOA(n, "pulled.test", "out") == dns.RcodeServerFailure
		})
		assert.Equal(t, dns.RcodeRefused, querySOA(n, "made.test", ""), "node %s", n.ID)
		assert.Equal(t, dns.RcodeSuccess, querySOA(n, "zone.test", ""), "node %s", n.ID)
	}

	// A query rule opens one catalog.
	n := c.Nodes[1]
	Run(t, c, "acl", "add", "--zone", "made.test", "--prefix", "127.0.0.0/8", "--allow", "query", "-n", n.ID)
	assert.Equal(t, dns.RcodeSuccess, querySOA(n, "made.test", ""))

	// The other stays restricted for as long as it is a catalog.
	n.Kill()
	require.NoError(t, n.Start())
	WaitRcode(t, c, "pulled.test", dns.RcodeRefused) // also after loading the checkpoint
	Run(t, c, "zone", "set", "pulled.test", "catalog=", "-n", n.ID)
	WaitRcode(t, c, "pulled.test", dns.RcodeServerFailure) // the zone was never transferred
}
