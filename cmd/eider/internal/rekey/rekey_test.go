package rekey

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

func TestFinishDoesNotLockOutRunningFirstHost(t *testing.T) {
	for _, tt := range []struct {
		rule, host, role, ca string
		isRefused            bool
	}{
		{"the first host waits for its certificate", "ns2", "leader", "old", true},
		{"the first host is lost", "ns2", monitor.RoleUnreachable, "", false},
		{"the first host has its new certificate", "ns2", "leader", "new", false},
		{"the first host was removed", "ns9", "leader", "old", false},
		{"this is the first host", "ns1", "follower", "old", false},
	} {
		r := rekeyAmong(cluster.Member{ID: "ns2"})
		r.status.Nodes[0].Role = tt.role
		r.status.Nodes[0].CertificateCA = tt.ca
		if err := r.checkFirstHost(&client.Rekey{Host: tt.host, CA: "new"}); (err != nil) != tt.isRefused {
			t.Errorf("%s: got %v, want a refusal: %t", tt.rule, err, tt.isRefused)
		}
	}
}
