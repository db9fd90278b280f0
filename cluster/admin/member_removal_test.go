package admin

import (
	"fmt"
	"strconv"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor"
)

func TestDryRunPredictsTheRefusalOfARemoval(t *testing.T) {
	// Each letter is a voter: f is a full node, w a witness, and x an unreachable full node.
	for _, tt := range []struct{ voters, id, want string }{
		{"xff", "0", ""},
		{"ffw", "0", ""},
		{"fff", "9", "there is no node"},
		{"f", "0", "the only voter"},
		{"ffx", "0", "majority of the 2 other voters"},
		{"xf", "0", "no quorum"},
		{"fww", "0", "the last full node"},
		{"fxww", "0", "the last reachable full node"},
	} {
		var members []consensus.Member
		var nodes []monitor.NodeStatus
		for i, letter := range tt.voters {
			node := monitor.NodeStatus{ID: strconv.Itoa(i), Witness: letter == 'w'}
			if letter == 'x' {
				node.Role = monitor.RoleUnreachable
			}
			nodes = append(nodes, node)
			members = append(members, consensus.Member{ID: node.ID, In: true, Voter: true})
		}

		err := predictRemoval(members, nodes, tt.id)
		if (err == nil) != (tt.want == "") || !strings.Contains(fmt.Sprint(err), tt.want) {
			t.Errorf("%+v: got %v", tt, err)
		}
	}
}
