package api_test

import (
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A leader that alone cannot do its work hands over, and the data is current again. The fourth host
// is the primary and the resolver of the other three.
func TestLongLeaderWithoutUplinkHandsOver(t *testing.T) {
	eidertest.Long(t)
	SkipIfSigned(t, "signatures do not affect the hand-over")
	t.Parallel()

	const cutOff = "ip route add blackhole 192.0.2.4"
	for name, tt := range map[string]struct {
		setUp []string
		name  string // gets the address of www.a.test
		fault func(leader, primary *Host)
	}{
		"the primary refuses transfers": {
			[]string{"zone create a.test primaries=192.0.2.4"},
			"www.a.test.",
			func(leader, primary *Host) {
				rules := map[string]string{"ns1": "1", "ns2": "2", "ns3": "3"}
				primary.Eider("acl", "remove", rules[leader.ID])
			},
		},
		"the resolver is unreachable": {
			[]string{"zone create b.test --ns ns.example.net", "record add b.test ALIAS www.a.test."},
			"b.test.",
			func(leader, _ *Host) { leader.Shell(cutOff) },
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			if !RunInNamespaces(t) {
				return
			}
			all := NewHosts(t, 4)
			hosts := all[:3]
			primary := all[3]
			InitHosts(t, all[3:], "192.0.2.4")
			InitHosts(t, hosts, "192.0.2.1", "192.0.2.2", "192.0.2.3")
			for _, h := range hosts {
				h.Shell("echo nameserver 192.0.2.4 > resolv.conf")
			}
			StartHosts(t, all...)

			primary.Eider("zone", "create", "a.test", "--ns", "ns.example.net")
			primary.Eider("record", "set", "a.test", "SOA", "ns.example.net. admin.example.net. 100 2 2 3600 1")
			primary.Eider("record", "add", "www.a.test", "1", "A", "203.0.113.1")
			for _, address := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"} {
				primary.Eider("acl", "add", "--zone", "a.test", "--prefix", address, "--allow", "transfer")
			}
			for _, line := range tt.setUp {
				hosts[0].Eider(strings.Fields(line)...)
			}
			WaitData(t, hosts[0].Node, tt.name, dns.TypeA, "203.0.113.1")

			leader := -1
			testenv.Until(t, "a leader", func() bool {
				var status NodeStatus
				err := hosts[0].Get("/v1/status", &status)
				leader = slices.IndexFunc(hosts, func(h *Host) bool { return h.ID == status.Leader })
				return err == nil && leader >= 0
			})
			tt.fault(hosts[leader], primary)
			primary.Eider("record", "set", "www.a.test", "1", "A", "203.0.113.2")
			WaitData(t, hosts[leader].Node, tt.name, dns.TypeA, "203.0.113.2")
		})
	}
}
