package admin

import (
	"testing"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
)

func TestWaitForAllIncludesNodeThatReplacesItsDisk(t *testing.T) {
	status := monitor.ClusterStatus{Nodes: []monitor.NodeStatus{{ID: "ns1"}, {ID: "ns2"}}}
	for _, tt := range []struct {
		rule      string
		member    consensus.Member
		isAwaited bool
	}{
		{"the status has the node", consensus.Member{ID: "ns2", In: true}, false},
		{"an invited node may start much later", consensus.Member{ID: "ns3"}, false},
		{"the old disk is removed", consensus.Member{ID: "ns3", Rejoining: true}, true},
		{"the new disk was added after the status", consensus.Member{ID: "ns3", In: true}, true},
	} {
		err := checkNoneMissing(status, MemberList{Nodes: []consensus.Member{tt.member}})
		if (err != nil) != tt.isAwaited {
			t.Errorf("%s: got %v, want an error: %t", tt.rule, err, tt.isAwaited)
		}
	}
}
