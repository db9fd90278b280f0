package protocol_test

import (
	"fmt"
	"net"
	"os"
	"slices"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// mixedCaseZone is a DNS-SD zone (RFC 6763) with mixed-case names.
const mixedCaseZone = `$TTL 300
@ IN SOA Ns1 hostmaster 1 3600 1 1209600 300
@ NS Ns1
ns1 A 192.0.2.1
www A 192.0.2.80
_ipp._tcp PTR Front\032Desk._ipp._tcp
Front\032Desk._ipp._tcp SRV 0 0 631 Ns1
Front\032Desk._ipp._tcp TXT "txtvers=1"
@ MX 10 Mail
@ MX 20 Mail2.Zone.TEST.
Alias CNAME Www
`

// answerRData returns the sorted rdata of a server's answer as text, with case preserved.
func answerRData(t *testing.T, addr, name string, qtype uint16) string {
	t.Helper()
	m := new(dns.Msg)
	m.SetQuestion(name, qtype)
	r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, addr)
	require.NoError(t, err)
	var list []string
	for _, rr := range r.Answer {
		if rr.Header().Rrtype == qtype {
			list = append(list, strings.TrimPrefix(rr.String(), rr.Header().String()))
		}
	}
	slices.Sort(list)
	return strings.Join(list, ", ")
}

// Names from zone files and admin lines keep their case on all nodes. They are compared
// case-insensitively.
func TestCaseIsPreserved(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(mixedCaseZone), 0o644))
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	require.NoError(t, c.Nodes[1].Start())
	require.NoError(t, c.Nodes[2].Start())
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	waitRData := func(rule, name string, qtype uint16, want string) {
		t.Helper()
		for i, node := range c.Nodes {
			testenv.Until(t, fmt.Sprintf("%s: node %d answers %s", rule, i, want), func() bool {
				return answerRData(t, node.Query, name, qtype) == want
			})
		}
	}
	waitRData("RFC 6763 4.1: an instance name keeps its case", "_ipp._tcp.zone.test.", dns.TypePTR, `Front\ Desk._ipp._tcp.zone.test.`)
	waitRData("the case of the query does not matter", "_IPP._TCP.zone.TEST.", dns.TypePTR, `Front\ Desk._ipp._tcp.zone.test.`)
	const mx = "10 Mail.zone.test., 20 Mail2.Zone.TEST."
	waitRData("a file", "zone.test.", dns.TypeMX, mx)

	line := func(node int, text, want string) {
		t.Helper()
		WantLine(t, c.Nodes[node], text, want)
	}
	line(1, "ADD: zone.test 300 MX 10 MAIL.zone.test", "UNCHANGED")
	waitRData("an ADD of an existing record", "zone.test.", dns.TypeMX, mx)
	line(2, "SET: zone.test 300 MX 10 MAIL.zone.test", "OK")
	waitRData("a SET", "zone.test.", dns.TypeMX, "10 MAIL.zone.test.")
	line(0, "SET: zone.test 300 MX 10 MAIL.zone.test", "UNCHANGED")
	line(0, "REMOVE: zone.test MX 10 mail.Zone.test", "OK")
	waitRData("a REMOVE in different case", "zone.test.", dns.TypeMX, "")
	line(0, "ADD: zone.test 300 MX 5 Post.zone.test", "OK")
	for want, args := range map[string][]string{
		"Front\\032Desk._ipp._tcp.zone.test.": {"zone", "dump", "zone.test"},
		"Post.zone.test.":                     {"record", "list", "zone.test"},
		"MAIL.zone.test.":                     {"zone", "history", "zone.test", "--diff"},
	} {
		out := Run(t, c, args...)
		assert.Contains(t, out, want, "%v does not show %s:\n%s", args, want, out)
	}
	RequireSameStores(t, c)
}

// A secondary zone keeps the case that the primary sent, over AXFR and IXFR.
func TestCaseIsPreservedInSecondaryZones(t *testing.T) {
	t.Parallel()
	primary := NewCluster(t, 1, nil)
	c := NewCluster(t, 1, nil)
	require.NoError(t, os.WriteFile(ZoneFile(primary), []byte(mixedCaseZone), 0o644))
	from := primary.Nodes[0]
	to := c.Nodes[0]
	require.NoError(t, from.Start("-z", ZoneFile(primary)))
	require.NoError(t, to.Start())
	WaitData(t, from, "www.zone.test.", dns.TypeA, "192.0.2.80")
	Run(t, primary, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "transfer")
	host, port := HostPort(t, from)
	Run(t, c, "zone", "create", "zone.test", "primaries="+host+"@"+port)
	waitRData := func(rule, name string, qtype uint16, want string) {
		t.Helper()
		testenv.Until(t, rule+": "+want, func() bool { return answerRData(t, to.Query, name, qtype) == want })
	}
	waitRData("AXFR", "_ipp._tcp.zone.test.", dns.TypePTR, `Front\ Desk._ipp._tcp.zone.test.`)
	Run(t, primary, "zone", "set", "zone.test", "notify="+strings.Replace(to.Query, ":", "@", 1))
	got, err := from.Line("SET: zone.test 300 MX 10 MAIL.zone.test")
	require.NoError(t, err)
	require.Regexp(t, "^OK", got)
	waitRData("IXFR", "zone.test.", dns.TypeMX, "10 MAIL.zone.test.")
}

// Third-party secondaries apply a change of case only, which is one removed and one added record,
// by IXFR.
func TestCaseOnlyChangeReachesSecondaries(t *testing.T) {
	t.Parallel()

	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(mixedCaseZone), 0o644))
	node := c.Nodes[0]
	require.NoError(t, node.Start("-z", ZoneFile(c)))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", xfrKey, "--secret", UpdateSecret)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", xfrKey, "--allow", "transfer")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.9", "--allow", "transfer")

	_, primary := HostPort(t, node)
	products := []string{"nsd", "knot", "bind"}
	ports, err := eidertest.FreePorts(len(products))
	require.NoError(t, err)
	var servers []*secondaryServer
	var notify []string

	for i, name := range products {
		servers = append(servers, startSecondary(t, name, strconv.Itoa(ports[i]), UpdateSecret, []string{primary}))
		notify = append(notify,
			fmt.Sprintf("%s%%%s", strings.Replace(net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[i])), ":", "@", 1), xfrKey))
	}
	Run(t, c, "zone", "set", "zone.test", "notify="+strings.Join(notify, ","))

	waitInSync := func() {
		t.Helper()
		now := serialOf(node.Query)
		for _, s := range servers {
			testenv.Until(t, fmt.Sprintf("%s has serial %d", s.name, now), func() bool { return serialOf(s.query) == now })
		}
	}
	waitInSync()

	axfrsBefore := MetricValue(t, node, `eider_transfers_total{outcome="axfr"}`)
	changes := []string{
		"SET: alias.zone.test 300 CNAME WWW.zone.test",
		"SET: _ipp._tcp.zone.test 300 PTR FRONT\\032Desk._ipp._tcp.zone.test",
		"SET: zone.test 300 NS NS1.zone.test",
		"SET: zone.test 300 MX 10 mail.Zone.test",
		"SET: zone.test 300 MX 10 Mail.zone.test",
		"ADD: zone.test 300 MX 30 x.zone.test",
	}
	for _, text := range changes {
		got, err := node.Line(text)
		require.NoError(t, err, text)
		require.Regexp(t, "^OK", got, text)

		waitInSync()
		_, want, err := ListZone(node.Query, xfrKey)
		require.NoError(t, err)
		for _, s := range servers {
			_, got, err := ListZone(s.query, "")
			require.NoError(t, err, "after %s, %s", text, s.name)
			assert.Equal(t, want, got, "after %s, %s", text, s.name)
		}
	}

	// The loop above requests one AXFR per change.
	axfrs := MetricValue(t, node, `eider_transfers_total{outcome="axfr"}`) - axfrsBefore
	assert.LessOrEqual(t, axfrs, len(changes), "secondaries used AXFR instead of IXFR")

	// NSD and Knot convert names to lower case.
	got := answerRData(t, servers[2].query, "_ipp._tcp.zone.test.", dns.TypePTR)
	want := `FRONT\ Desk._ipp._tcp.zone.test.`
	assert.Equal(t, want, got)
}
