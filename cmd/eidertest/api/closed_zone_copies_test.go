package api_test

import (
	"encoding/json"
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
)

// The data of closed.test that other zones copy.
const (
	closedHost    = "payroll.closed.test."
	closedAddress = "198.51.100.7"
)

// startClosedZones starts a node on which copy.test and AutoZone have data from closed.test. Only
// the address of the tests may query these zones.
func startClosedZones(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c := StartCluster(t, 1, nil)
	for _, zone := range []string{"closed.test", "copy.test", AutoZone} {
		Run(t, c, "zone", "create", zone, "--ns", "ns.invalid")
		Run(t, c, "acl", "add", "--zone", zone, "--prefix", "127.0.0.1", "--allow", "query")
	}
	Run(t, c, "zone", "set", AutoZone, "reverse=auto")
	WantLine(t, c.Nodes[0], "ADD: "+closedHost+" 60 A "+closedAddress, "OK")
	WantLine(t, c.Nodes[0], "ADD: www.copy.test. 60 ALIAS "+closedHost, "OK")
	WaitPTR(t, c.Nodes, closedAddress, closedHost)
	WaitData(t, c.Nodes[0], "www.copy.test.", dns.TypeA, closedAddress)
	return c
}

func TestAliasWriterNeedsZoneOfTarget(t *testing.T) {
	t.Parallel()
	c := startClosedZones(t)
	node := c.Nodes[0]
	APIToken(t, c, "acme", "rules")
	Run(t, c, "acl", "add", "--zone", "copy.test", "--token", "acme", "--allow", "update")
	WantLine(t, node, "SET: "+closedHost+" 60 A 198.51.100.8", "OK")
	WaitData(t, node, "www.copy.test.", dns.TypeA, "198.51.100.8")

	APIToken(t, c, "tenant", "rules")
	Run(t, c, "acl", "add", "--zone", "copy.test", "--token", "tenant", "--allow", "update", "--own", "--type", "ALIAS")
	WaitData(t, node, "www.copy.test.", dns.TypeA)
	Run(t, c, "acl", "add", "--zone", "closed.test", "--token", "tenant", "--allow", "update", "--type", "TXT")
	WaitData(t, node, "www.copy.test.", dns.TypeA, "198.51.100.8")
}

func TestTokenForReverseZoneSeesNoClosedNames(t *testing.T) {
	t.Parallel()
	c := startClosedZones(t)
	node := c.Nodes[0]
	a := APIClient{T: t, Node: node, Token: APIToken(t, c, "ipam", "rules")}
	Run(t, c, "acl", "add", "--zone", AutoZone, "--token", "ipam", "--allow", "update")
	const zone, name = "/eider/v1/zones/" + AutoZone, "7." + AutoZone + "."
	serial := ZoneSerial(t, node, AutoZone+".")

	change := func(do, expect string) string {
		return fmt.Sprintf(`{"ops":[{"do":%q,"name":%q,"type":"PTR","ttl":5,"records":["manual.test."]}],`+
			`"expect":[{"name":%[2]q,"type":"PTR","records":[%s]}]}`, do, name, expect)
	}

	type request struct {
		method, path, body string
		status             int // 0: any
	}

	checkHidden := func(requests ...request) {
		t.Helper()
		for _, r := range requests {
			status, body, _ := a.Do(r.method, r.path, r.body)
			if r.status != 0 {
				assert.Equal(t, r.status, status, "%s %s: %s", r.method, r.path, body)
			}
			assert.NotContains(t, body, "payroll", "%s %s", r.method, r.path)
		}
	}

	reads := []request{
		{method: "GET", path: "/eider/v1/rrsets", status: http.StatusOK},
		{method: "GET", path: zone + "/history?diff=1", status: http.StatusOK},
		{method: "GET", path: fmt.Sprint(zone, "/diff?from=", serial-1), status: http.StatusOK},
		{method: "GET", path: "/eider/v1/lookup?type=PTR&name=" + name, status: http.StatusOK},
		{method: "GET", path: "/api/v1/servers/localhost/zones/" + AutoZone + ".", status: http.StatusOK},
		{method: "GET", path: "/api/v1/servers/localhost/zones/" + AutoZone + "./export", status: http.StatusOK},
		{method: "GET", path: "/api/v1/servers/localhost/search-data?q=*", status: http.StatusOK},
	}

	checkHidden(reads...)
	checkHidden(
		request{method: "POST", path: "/eider/v1/changes?dry_run=1", body: change("add", ""), status: http.StatusOK},
		request{method: "POST", path: "/eider/v1/changes?dry_run=1", body: change("replace", ""), status: http.StatusOK},
		request{method: "POST", path: "/eider/v1/changes", body: change("replace", `"other.test."`), status: http.StatusPreconditionFailed},
	)

	WaitPTR(t, c.Nodes, closedAddress, closedHost)

	// Neither an undo nor a rollback restores the record as a visible one.
	WantLine(t, node, "REMOVE: "+closedHost+" A", "OK")
	WaitPTR(t, c.Nodes, closedAddress)
	var history struct{ Changes []struct{ Change uint64 } }
	_, body, _ := a.Do("GET", zone+"/history", "")
	require.NoError(t, json.Unmarshal([]byte(body), &history))

	checkHidden(
		request{method: "POST", path: fmt.Sprint("/eider/v1/changes/", history.Changes[0].Change, "/undo"), status: 0},
		request{method: "POST", path: fmt.Sprint(zone, "/rollback?serial=", serial), status: 0},
	)

	checkHidden(reads...)

	Run(t, c, "acl", "add", "--zone", "closed.test", "--token", "ipam", "--allow", "update", "--type", "TXT")
	_, body, _ = a.Do("GET", zone+"/history?diff=1", "")
	assert.Contains(t, body, closedHost, "with a rule for the forward zone")
}

func TestIXFRListsNoClosedData(t *testing.T) {
	t.Parallel()
	c := startClosedZones(t)
	node := c.Nodes[0]
	const secondary = "127.0.0.2"
	serials := map[string]uint32{}

	for _, zone := range []string{"copy.test.", AutoZone + "."} {
		// Longer than an IXFR.
		WantLine(t, node, fmt.Sprintf("ADD: %s 60 TXT %s", zone, strings.Repeat(strings.Repeat("x", 200)+" ", 5)), "OK")
		serials[zone] = ZoneSerial(t, node, zone)
		Run(t, c, "acl", "add", "--zone", zone, "--prefix", secondary, "--allow", "transfer")
	}

	WaitPTR(t, c.Nodes, closedAddress)
	WaitData(t, node, "www.copy.test.", dns.TypeA)

	ixfr := func(network, zone string, serial uint32) string {
		t.Helper()
		client := dns.Client{Net: network, Timeout: eidertest.Patience, Dialer: dialerFrom(network, secondary)}
		r, _, err := client.Exchange(new(dns.Msg).SetIxfr(zone, serial, "ns.", "h."), node.Query)
		require.NoError(t, err)
		require.Equal(t, dns.RcodeSuccess, r.Rcode, "%+v", r)
		return fmt.Sprint(r.Answer)
	}

	for zone, serial := range serials {
		for _, network := range []string{"udp", "tcp"} {
			got := ixfr(network, zone, serial)
			assert.NotContains(t, got, closedHost, "%s over %s", zone, network)
			assert.NotContains(t, got, closedAddress, "%s over %s", zone, network)
			if network == "tcp" {
				assert.Contains(t, got, "xxx", "%s over %s", zone, network)
			}
		}
	}

	// Other changes stay incremental.
	WantLine(t, node, "ADD: plain.copy.test. 60 A 192.0.2.1", "OK")
	serial := ZoneSerial(t, node, "copy.test.")
	WantLine(t, node, "REMOVE: plain.copy.test. A", "OK")
	assert.Contains(t, ixfr("tcp", "copy.test.", serial), "plain")
}

// dialerFrom returns a dialer with a source address.
func dialerFrom(network, address string) *net.Dialer {
	if network == "udp" {
		return &net.Dialer{LocalAddr: &net.UDPAddr{IP: net.ParseIP(address)}}
	}
	return &net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(address)}}
}
