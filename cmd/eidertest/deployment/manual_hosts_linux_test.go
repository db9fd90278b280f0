package deployment_test

import (
	"strings"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The commands of docs/members.md change the members of an installed cluster, and no change that is
// acknowledged in the meantime is lost.
func TestManualMembers(t *testing.T) {
	t.Parallel()
	h := installCluster(t)
	if h == nil {
		return
	}
	blocks := ManualBlocks(t, "members:")
	if len(blocks) != 3 {
		t.Fatalf("docs/members.md has %d blocks, want 3", len(blocks))
	}
	list := blocks[0]
	roles := blocks[1]
	remove := blocks[2]
	h.waitVoters(3)
	for _, addr := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"} {
		WaitData(t, h.node(addr), "www.example.org.", dns.TypeA, "192.0.2.10")
	}
	CheckShownOutput(t, "init", h.run("cat ../said"))
	CheckShownOutput(t, "status", h.run(ManualBlock(t, "status:")))
	out := h.run(list, "eider zone create zone.test")
	ns1 := h.node("192.0.2.1")
	ns2 := h.node("192.0.2.2")
	load := StartWorkloadAt(t, WorkloadRates{Changes: 20}, ns1, ns2)

	const wipe = "ssh ns4 'systemctl disable --now eider; rm -r /var/lib/eider /etc/eider/*'"
	out += h.run("(cd ..", installPackage(t, "ns4"), ")", inviteFourth, "ssh ns4 test ! -e /var/lib/eider-ca/ca.key",
		roles, "eider cluster leave -n ns4", wipe)
	out += h.run(inviteFourth, wipe, remove)
	h.editConfig(`"join": ["192.0.2.1:4321", "192.0.2.2:4321"], "nodes": {
		"ns4": {"raft_loc": "192.0.2.4:4321", "query_loc": "192.0.2.4:53", "operator_loc": "192.0.2.4:8053"},`)
	out += h.run("ssh ns3 systemctl disable --now eider", "eider certificate node ns4",
		"eider cluster files ns4 | ssh ns4 'tar -C /etc/eider -xpf - && chown -R eider: /etc/eider && systemctl enable --now eider'",
		"eider cluster replace ns3 ns4")
	h.waitVoters(3)
	load.WaitAckedBy(ns1, ns2)
	load.StopAndVerify(ns1, ns2, h.node("192.0.2.4"))
	CheckShownOutput(t, "members", out)
	if list := h.run("eider context list"); strings.Contains(list, "192.0.2.3:") || !strings.Contains(list, "192.0.2.4:") {
		t.Errorf("the context after the replacement:\n%s\n%s", list, out)
	}
}

// After the commands of docs/recovery.md, the new nodes vote without further steps.
func TestManualQuorumLoss(t *testing.T) {
	t.Parallel()
	h := installCluster(t)
	if h == nil {
		return
	}
	h.run("ssh ns1 eider record add before.example.org A 192.0.2.7",
		"for host in ns2 ns3; do ssh $host 'systemctl disable --now eider; rm -r /var/lib/eider /etc/eider/*'; done")
	h.waitRecoveryAdvised("ns1")
	out := h.run(append(ManualBlocks(t, "recover:"), ManualBlock(t, "rejoin:"))...)
	h.waitVoters(3)
	h.run("ssh ns2 eider record add after.example.org A 192.0.2.8")
	WaitData(t, h.node("192.0.2.3"), "before.example.org.", dns.TypeA, "192.0.2.7")
	WaitData(t, h.node("192.0.2.3"), "after.example.org.", dns.TypeA, "192.0.2.8")
	CheckShownOutput(t, "recover", out)
}

// The commands of docs/access.md renew all certificates and replace the CA. Afterwards the
// cluster accepts the update of docs/dynamic-update.md, and Prometheus can monitor it.
func TestManualCertificatesAndUpdate(t *testing.T) {
	t.Parallel()
	RequireTools(t, "nsupdate")
	h := installCluster(t)
	if h == nil {
		return
	}
	out := h.run(append([]string{"cp tls/ca.pem old-ca.pem"}, ManualBlocks(t, "certificates:")...)...)
	CheckShownOutput(t, "certificates", out)
	h.run("if cmp -s tls/ca.pem old-ca.pem; then exit 1; fi", "ssh ns3 cat /etc/eider/tls/ca.pem | cmp - tls/ca.pem",
		"ssh ns3 systemctl restart eider", "eider cluster wait --all")
	CheckShownOutput(t, "update", h.run(ManualBlocks(t, "update:")...))
	h.checkSingleNodeCommands()
	h.monitorWithPrometheus()
}

// The blocks named "administration" run on an installed cluster, in the order of their pages, and
// print the output that the manual shows.
func TestManualAdministration(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it shows unsigned zones")
	h := installCluster(t)
	if h == nil {
		return
	}
	h.waitVoters(3)
	out := h.run("eider cluster wait --all",
		"eider zone create example.com --ns ns1.example.com=192.0.2.1 --ns ns2.example.com=192.0.2.2")
	for _, addr := range []string{"192.0.2.1", "192.0.2.2", "192.0.2.3"} { // any node may write the backup
		WaitData(t, h.node(addr), "ns1.example.com.", dns.TypeA, "192.0.2.1")
	}
	out += h.run("eider zone list", "eider backup eider.backup")
	out += h.run(ManualBlocks(t, "administration:")...)
	CheckShownOutput(t, "administration", out)
}

// checkSingleNodeCommands checks that the examples of `config reload` and `web` reach their node.
func (h *installedHosts) checkSingleNodeCommands() {
	h.t.Helper()
	for _, tt := range []struct{ host, reload string }{
		{"ns1", ManualBlock(h.t, "reload:")},
		{"ns2", "eider config reload --socket 192.0.2.2:8053 --ca tls/ca.pem --cert tls/operator-admin.pem"},
		{"ns3", "ssh ns3 sudo eider config reload"},
	} {
		edit := "ssh " + tt.host + ` "sed -i 's/^{/{ \"auto_zone\": true,/' /etc/eider/cluster-config.json"`
		if out := h.run(edit, tt.reload); !strings.Contains(out, "1 change applied") {
			h.t.Errorf("%s did not reload its configuration:\n%s", tt.host, out)
		}
	}
	printLink, _, _ := strings.Cut(ManualBlock(h.t, "web link:"), "\n")
	if out := h.run(printLink); !strings.Contains(out, "http://127.0.0.1:8080/") {
		h.t.Errorf("the link does not lead to the tunnel:\n%s", out)
	}
}
