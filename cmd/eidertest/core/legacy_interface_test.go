package core_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The interface of Eider's predecessor still works: its configuration keys, flags and zone file
// format, which allows a CNAME next to other data. Every node serves all zones with correct header
// flags.
func TestLegacyInterface(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	for i, apex := range []string{"one.test", "two.test", "three.test"} {
		text := fmt.Sprintf(`# this is an example zones file
%[1]s  A       1.2.3.%[2]d
%[1]s  CNAME   elsewhere.example
%[1]s  MX      ["elsewhere.example.", 5]
%[1]s  MX      ["mx2.elsewhere.example.", 20]
%[1]s  NS      ns1.elsewhere.example.
%[1]s  NS      ns2.elsewhere.example.
%[1]s  TXT     hello this is some text
%[1]s  SOA     ["ns1.%[1]s", "dns.%[1]s"]
#testing.com  TXT    one long value: IICIjANBgkqhkiG9w0BAQEFAAOCAg8AMIICCgKCAg
#    FWZUed1qcBziAsqZ
`, apex, i)

		file := filepath.Join(c.Dir, fmt.Sprintf("zf%d.txt", i))
		require.NoError(t, os.WriteFile(file, []byte(text), 0o644))
		require.NoError(t, c.Nodes[i].Start("-z", file, "-s"))
	}

	for _, node := range c.Nodes {
		for i, apex := range []string{"one.test.", "two.test.", "three.test."} {
			WaitData(t, node, apex, dns.TypeMX, "5 elsewhere.example.", "20 mx2.elsewhere.example.")
			WaitData(t, node, apex, dns.TypeA, fmt.Sprintf("1.2.3.%d", i))
			WaitData(t, node, apex, dns.TypeCNAME, "elsewhere.example.")
			WaitData(t, node, apex, dns.TypeTXT, `"hello this is some text"`)

			for _, network := range []string{"udp", "tcp"} {
				r, err := node.Ask(network, strings.ToUpper(apex), dns.TypeNS)
				require.NoError(t, err)
				exchange := fmt.Sprintf("node %s, %s NS over %s: %v", node.ID, apex, network, r)
				assert.True(t, r.Authoritative, exchange)
				assert.False(t, r.RecursionAvailable, exchange)
				assert.Equal(t, dns.RcodeSuccess, r.Rcode, exchange)
				assert.Len(t, r.Answer, 2, exchange)
				assert.Equal(t, strings.ToUpper(apex), r.Question[0].Name, exchange)
			}

			soa := node.Data(apex, dns.TypeSOA)
			require.Len(t, soa, 1, "node %s, %s SOA", node.ID, apex)
			assert.NotContains(t, soa[0], " 0 0 0 0", "node %s, %s SOA", node.ID, apex)
		}

		r, err := node.Ask("udp", "outside.example.", dns.TypeA)
		require.NoError(t, err)
		assert.Equal(t, dns.RcodeRefused, r.Rcode, "a name outside all zones")
	}

	// Lines and files share one canonical form, so a line can remove a record loaded from a file.
	WantLine(t, c.Nodes[2], `REMOVE: ONE.test. MX ["Elsewhere.Example", 5]`, "OK")
	WaitData(t, c.Nodes[1], "one.test.", dns.TypeMX, "20 mx2.elsewhere.example.")

	// Without --lenient, a master file with a CNAME next to other data is rejected. The node runs
	// without it.
	d := NewCluster(t, 1, nil)
	file := filepath.Join(d.Dir, "one.test.zone")
	require.NoError(t, os.WriteFile(file, []byte("$TTL 60\n@ SOA ns.a. h 1 2 3 4 5\n@ NS ns.a.\nwww A 192.0.2.1\nwww CNAME a.\n"), 0o644))
	require.NoError(t, d.Nodes[0].Start("-z", file))
	testenv.Until(t, "the file is refused", func() bool { return strings.Contains(d.Nodes[0].Log(), "zone file skipped") })
	r, err := d.Nodes[0].Ask("udp", "one.test.", dns.TypeA)
	require.NoError(t, err)
	assert.Equal(t, dns.RcodeRefused, r.Rcode, "the rejected file is served")
}
