package clustercmd

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
)

// rekeyAmong returns a rekey on the host of ns1, whose other members respond without its files.
func rekeyAmong(others ...cluster.Member) *rekey {
	r := &rekey{self: monitor.NodeStatus{ID: "ns1"}, members: append(others, cluster.Member{ID: "ns1", Voter: true})}
	for _, m := range r.members {
		r.status.Nodes = append(r.status.Nodes, monitor.NodeStatus{ID: m.ID, Witness: m.ID == "witness"})
	}
	return r
}

func TestNewHostWithStolenIDIsInvited(t *testing.T) {
	r := rekeyAmong(cluster.Member{ID: "reused"}, cluster.Member{ID: "stolen"})
	state := &client.Rekey{CA: "new", Stolen: []string{"reused", "stolen"}}
	if got := strings.Join(r.guests(state, []string{"stolen"}), " "); got != "reused" {
		t.Errorf("got %q", got)
	}
}

func TestHostsWithCAKeyAreInvitedFirst(t *testing.T) {
	r := rekeyAmong(cluster.Member{ID: "witness", Voter: true}, cluster.Member{ID: "non-voter"},
		cluster.Member{ID: "keyless", Voter: true, NoCAKey: true}, cluster.Member{ID: "voter", Voter: true})
	if got := strings.Join(r.guests(&client.Rekey{CA: "new"}, nil), " "); got != "voter witness non-voter keyless" {
		t.Errorf("got %q", got)
	}
}
