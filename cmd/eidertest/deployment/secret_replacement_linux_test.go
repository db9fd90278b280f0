package deployment_test

import (
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestInvitationsDistributeNewSecret(t *testing.T) {
	t.Parallel()
	h := setUpCluster(t)
	if h == nil {
		return
	}
	h.run("ssh ns1 eider zone create zone.test dnssec=on notify=off",
		"ssh ns1 eider key add ddns --secret "+UpdateSecret,
		"ssh ns1 eider acl add --zone zone.test --key ddns --allow update", "ssh ns1 eider cluster wait --all")
	nodes := []*eidertest.Node{h.node("192.0.2.1"), h.node("192.0.2.2"), h.node("192.0.2.3")}
	probe, err := nodes[1].Probe(50, "zone.test.", dns.TypeSOA, func(r *dns.Msg) bool { return len(r.Answer) > 0 })
	require.NoError(t, err)
	stopUpdates := UpdateContinuously(t, nodes)

	h.run("ssh ns1 sudo eider key new-secret")
	h.invite("ns1", "ns2", "ns2")
	h.waitOutput("ssh ns1 eider key switch-secret", "is missing on node ns3;")
	h.invite("ns1", "ns3", "ns3")
	h.waitOutput("ssh ns2 eider key switch-secret", "OK index=")
	h.waitOutput("ssh ns1 eider cluster transfer-leader", "OK")
	h.waitOutput("ssh ns3 eider key retire-secret", "OK index=")
	names := stopUpdates()
	require.NoError(t, probe.Stop())
	t.Logf("%d updates and %d queries", len(names), probe.Sent)

	h.run("ssh ns1 rm /etc/eider/secret.key") // so the replacement of ns3 gets only the new secret
	h.destroy("ns3")
	h.invite("ns1", "ns3", "ns3=192.0.2.3 --replace ns3")
	h.run("ssh ns3 test ! -e /etc/eider/secret.key", "ssh ns3 eider dnssec export zone.test /root/keys")
	h.wantOutput("ssh ns3 eider key export ddns", UpdateSecret)
	for _, name := range names {
		WaitData(t, nodes[2], name, dns.TypeA, "192.0.2.1")
	}
}
