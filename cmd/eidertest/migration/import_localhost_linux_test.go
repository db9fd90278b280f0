package migration_test

import (
	"path/filepath"
	"strconv"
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

// The view for the resolver of the old host precedes that of the office, in whose network the host is.
func TestImportKeepsTheOldHostOutOfLaterViews(t *testing.T) {
	SkipIfSigned(t, "BIND signs none of these zones")
	RequireServers(t, otherservers.BIND)
	if !RunInNamespaces(t) {
		return
	}

	oldHost := officeClient{from: "10.1.0.1"}
	neighbor := officeClient{from: "10.1.0.5"}
	for _, command := range []string{"link set lo up", "route add local 10.0.0.0/8 dev lo", "address add 10.1.0.1/32 dev lo"} {
		out, err := RunProgram(t, nil, "", "ip", strings.Fields(command)...)
		require.NoError(t, err, out)
	}

	const apex = "$TTL 300\n@ SOA ns h 7 3600 900 604800 300\n@ NS ns\nns A 192.0.2.1\n"
	dir := t.TempDir()
	WriteFile(t, filepath.Join(dir, "inside"), apex+"www A 10.1.0.80\n")
	WriteFile(t, filepath.Join(dir, "outside"), apex+"www A 192.0.2.80\n")
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	conf := WriteFile(t, filepath.Join(dir, "named.conf"), strings.NewReplacer("DIR", dir, "PORT", strconv.Itoa(ports[0])).Replace(
		"options {"+bindLoopbackOptions+`notify no; allow-transfer { any; }; };
		view local { match-clients { localhost; }; zone local.test { type primary; file "inside"; }; };
		view office { match-clients { 10.1/16; };
			zone corp.test { type primary; file "inside"; }; zone lan.test { type primary; file "inside"; }; };
		view world { zone corp.test { type primary; file "outside"; }; };`))
	old := otherservers.BIND.StartForTest(t, otherservers.Setup{Dir: dir, Port: ports[0], Own: conf}).Addr
	c := startNodeWithSecret(t)
	node := c.Nodes[0].Query

	runImport(t, c, false, "--yes", "--no-compare", conf)

	query := func(zone string) *dns.Msg { return new(dns.Msg).SetQuestion("www."+zone, dns.TypeA) }
	for _, request := range []*dns.Msg{query("lan.test."), new(dns.Msg).SetAxfr("lan.test."), new(dns.Msg).SetAxfr("corp.test.")} {
		testenv.Until(t, "BIND has loaded the zone", func() bool { return neighbor.send(t, old, request).status == "NOERROR" })
		assert.Equal(t, neighbor.send(t, old, request), neighbor.send(t, node, request), "%v", request.Question)
		assert.Equal(t, denied, oldHost.send(t, old, request).status, "BIND: %v", request.Question)
		assert.Equal(t, denied, oldHost.send(t, node, request).status, "Eider: %v", request.Question)
	}
	assert.Equal(t, denied, oldHost.send(t, node, query("local.test.")).status)
	assert.Equal(t, []string{"www.corp.test.\t300\tIN\tA\t192.0.2.80"}, oldHost.send(t, node, query("corp.test.")).records)
}
