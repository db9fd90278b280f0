package protocol_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// An ALIAS returns the addresses that clients get when they query its target directly: those of
// their view, and none if any client of the ALIAS may not query the zone of the target.
func TestAliasRespectsViewsAndAccessRules(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunEider(t, c, "view", "set", "office", "127.0.0.2/32")
	for _, zone := range []string{"closed.test", "also-closed.test"} {
		RunEider(t, c, "zone", "create", zone)
		RunEider(t, c, "acl", "add", "--zone", zone, "--prefix", "127.0.0.2/32", "--allow", "query")
	}
	for _, line := range []string{
		"ADD: target.zone.test. 60 A 192.0.2.1", "ADD: target.zone.test.@office 60 A 10.0.0.1",
		"ADD: both.zone.test. 60 ALIAS target.zone.test.", "ADD: both.zone.test.@office 60 ALIAS target.zone.test.",
		"ADD: host.closed.test. 60 A 10.0.0.2", "ADD: leak.zone.test. 60 ALIAS host.closed.test.",
		"ADD: closed.test. 60 ALIAS host.closed.test.", "ADD: also-closed.test. 60 ALIAS host.closed.test.",
		"ADD: inside.zone.test. 60 A 192.0.2.3", "ADD: inside.zone.test.@office 60 ALIAS host.closed.test.",
	} {
		WantLine(t, c.Nodes[0], line, "OK")
	}
	for _, tt := range []struct{ rule, name, from, want string }{
		{"clients outside of any view", "both.zone.test.", "127.0.0.1", "192.0.2.1"},
		{"clients of a view", "both.zone.test.", "127.0.0.2", "10.0.0.1"},
		{"a target in the same restricted zone", "closed.test.", "127.0.0.2", "10.0.0.2"},
		{"a target in a zone that is open to the same clients", "also-closed.test.", "127.0.0.2", "10.0.0.2"},
		{"a target in a zone that is open to all clients of the view", "inside.zone.test.", "127.0.0.2", "10.0.0.2"},
		{"a target in a restricted zone", "leak.zone.test.", "127.0.0.1", ""},
		{"a target in a restricted zone, for a client that may query it", "leak.zone.test.", "127.0.0.2", ""},
	} {
		var got []string
		err := eidertest.Until("the expected response", func() bool {
			_, got = QueryFromClient(t, c.Nodes[0], tt.from, tt.name, dns.TypeA)
			return slices.Equal(got, slices.DeleteFunc([]string{tt.want}, func(s string) bool { return s == "" }))
		})
		assert.NoError(t, err, "%s: %s from %s has %q, want %q", tt.rule, tt.name, tt.from, got, tt.want)
	}

	// Secondaries are clients, too.
	RunEider(t, c, "acl", "add", "--zone", "also-closed.test", "--prefix", "127.0.0.3/32", "--allow", "transfer")
	waitClosed := func(what string, addresses int) {
		testenv.Until(t, what, func() bool {
			_, got := QueryFromClient(t, c.Nodes[0], "127.0.0.2", "also-closed.test.", dns.TypeA)
			return len(got) == addresses
		})
	}
	waitClosed("no address for a secondary without access to the target", 0)
	RunEider(t, c, "acl", "remove", "3")
	waitClosed("the address returns", 1)

	// When access to a zone is restricted, ALIAS records stop returning its addresses.
	WantLine(t, c.Nodes[0], "ADD: late.zone.test. 60 ALIAS www.late.test.", "OK")
	RunEider(t, c, "zone", "create", "late.test")
	WantLine(t, c.Nodes[0], "ADD: www.late.test. 60 A 10.0.0.4", "OK")
	WaitData(t, c.Nodes[0], "late.zone.test.", dns.TypeA, "10.0.0.4")
	RunEider(t, c, "acl", "add", "--zone", "late.test", "--prefix", "127.0.0.2/32", "--allow", "query")
	WaitData(t, c.Nodes[0], "late.zone.test.", dns.TypeA)
	testenv.Until(t, "cluster status reports the ALIAS", func() bool {
		out, _ := c.Run("cluster", "status")
		return strings.Contains(out, "ALIAS target www.late.test. cannot be resolved")
	})

	// When the restriction is removed, the ALIAS follows its target again.
	RunEider(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.0/8", "--allow", "query")
	WantLine(t, c.Nodes[0], "SET: target.zone.test. 60 A 192.0.2.5", "OK")
	WaitData(t, c.Nodes[0], "both.zone.test.", dns.TypeA, "192.0.2.5")
	RunEider(t, c, "acl", "remove", "4", "--force")
	WantLine(t, c.Nodes[0], "SET: target.zone.test. 60 A 192.0.2.6", "OK")
	WaitData(t, c.Nodes[0], "both.zone.test.", dns.TypeA, "192.0.2.6")
}
