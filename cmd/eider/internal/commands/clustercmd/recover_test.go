package clustercmd

import (
	"testing"

	"github.com/eider-dns/eider/cluster/consensus"
)

func TestReportedLeader(t *testing.T) {
	follower := func(id, leader string) consensus.Disk { return consensus.Disk{ID: id, Leader: leader} }
	for _, tt := range []struct {
		name      string
		disks     []consensus.Disk
		leader    string
		confirmed bool
	}{
		{"the leader confirms", []consensus.Disk{follower("0", "1"), follower("1", "1"), {ID: "2", Error: "away"}}, "1", true},
		{
			"the leader was just killed",
			[]consensus.Disk{follower("0", "1"), {ID: "1", Error: "connection refused"}, follower("2", "1")},
			"1", false,
		},
		{"the leader stepped down", []consensus.Disk{follower("0", "1"), follower("1", "")}, "1", false},
		{"only the new leader knows of its election", []consensus.Disk{follower("0", "1"), follower("2", "2")}, "2", true},
		{"the followers have lost the leader", []consensus.Disk{follower("0", ""), {ID: "1", Error: "connection refused"}}, "", false},
	} {
		if leader, confirmed := reportedLeader(tt.disks); leader != tt.leader || confirmed != tt.confirmed {
			t.Errorf("%s: got %q, %t", tt.name, leader, confirmed)
		}
	}
}
