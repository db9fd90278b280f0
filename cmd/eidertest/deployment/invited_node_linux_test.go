package deployment_test

import (
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The commands of docs/access.md also cover a node that was invited in the directory of `cluster init`.
func TestManualNewCAReachesInvitedNode(t *testing.T) {
	t.Parallel()
	h := installCluster(t)
	if h == nil {
		return
	}
	h.run("cp cluster-config.json shared.json", "(cd ..", installPackage(t, "ns4"), ")", inviteFourth,
		"ssh ns4 cat /etc/eider/cluster-config.json > own.json", "test $(stat -c %a tls/invited/node-ns4.key) = 600")

	h.run("cp -a . ../copy", "cd ../copy", "eider certificate rotate-ca", "eider certificate operator admin --force",
		"eider certificate node ns1 ns2 ns3 --force")
	h.wantRefusal("eider certificate retire-ca", "node ns4")

	blocks := strings.ReplaceAll(strings.Join(ManualBlocks(t, "certificates:"), "\n"), "ns1 ns2 ns3", "ns1 ns2 ns3 ns4")
	if out := h.run("cd ../prod", blocks); !strings.Contains(out, "among ns1, ns2, ns3, ns4") {
		t.Errorf("the invited node is not named:\n%s", out)
	}
	h.run("cmp cluster-config.json shared.json", "ssh ns4 cat /etc/eider/cluster-config.json | cmp - own.json",
		"ssh ns4 cat /etc/eider/tls/ca.pem | cmp - tls/ca.pem", "ssh ns4 systemctl restart eider", "eider cluster wait --all")
}

func TestManualNewCAAfterMissedNode(t *testing.T) {
	t.Parallel()
	h := installCluster(t)
	if h == nil {
		return
	}
	send := func(nodes string) string {
		return "for node in " + nodes + "; do eider cluster files $node | ssh $node sudo eider setup --files -; done"
	}
	h.run("eider certificate rotate-ca", send("ns1 ns2 ns3"), "eider certificate operator admin --force",
		"eider certificate node --all --force", send("ns1 ns2"))
	WantTexts(t, h.run("eider certificate retire-ca 2>&1"), "previous step: ", "ns3; the new files")
	h.run(send("ns1 ns2"))
	h.waitOutput("eider zone list -n ns3", "cannot use the connection to node ns3")
	h.run(send("ns3"), "eider cluster wait --all")
}
