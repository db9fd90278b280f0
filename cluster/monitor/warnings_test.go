package monitor

import (
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
)

// Nodes that cannot decrypt keys are reported with a solution.
func TestWarningsAboutSecretFiles(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule   string
		ids    []string
		closed int // on the last node
		want   string
	}{
		{"all nodes have the same file", []string{"a", "a", "a"}, 0, ""},
		{"no node has a file", []string{"none", "none"}, 0, ""},
		{"missing on one node", []string{"a", "a", "none"}, 2, "node 2: no secret_file"},
		{"a different file on the first node", []string{"b", "a", "a"}, 0, "node 0: its secret_file differs"},
		{"different files on the leader and another node", []string{"b", "a"}, 0, "node 0: its secret_file differs"},
		{"an older release does not report it", []string{"a", ""}, 0, ""},
		{"replaced on all nodes", []string{"a", "a"}, 3, "node 1: cannot decrypt the keys of 3 signed zones"},
	} {
		st := ClusterStatus{}
		for i, id := range tt.ids {
			st.Nodes = append(st.Nodes, NodeStatus{ID: string(rune('0' + i)), SecretID: id, Leader: string(rune('0' + len(tt.ids) - 1))})
		}
		st.Nodes[len(tt.ids)-1].KeysClosed = tt.closed
		got := strings.Join(Warnings(st, time.Now()), "\n")
		if tt.want == "" && got != "" || !strings.HasPrefix(got, tt.want) || strings.Contains(got, "\n") {
			t.Errorf("%s: %q, want %q", tt.rule, got, tt.want)
		}
	}
}

// Nodes with an older release are reported while they delay the upgrade.
func TestWarningsAboutOlderReleases(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule string
		used uint16
		want string
	}{
		{
			"one node is not upgraded yet", 4,
			"feature level 4: node 1 runs an older release, which supports up to 4; " +
				"features of level 5 are unavailable until it is upgraded",
		},
		{"one node was downgraded too late", 5, ""},
	} {
		st := ClusterStatus{Nodes: []NodeStatus{{ID: "0", Level: 5, ClusterLevel: tt.used}, {ID: "1", Level: 4, ClusterLevel: tt.used}}}
		if got := strings.Join(Warnings(st, time.Now()), "\n"); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.rule, got, tt.want)
		}
	}
}

// During an upgrade, the warnings contain the deadline for a downgrade and the unavailable
// features, as reported by the node with the highest applied index.
func TestWarningsAboutUpgrades(t *testing.T) {
	t.Parallel()
	u := &cluster.Upgrade{
		From:   4,
		To:     5,
		BackTo: "f154247",
		Ends:   time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC),
		Waits:  []string{"one thing", "another"},
	}
	for _, tt := range []struct {
		rule             string
		lagging, current *cluster.Upgrade
		want             string
	}{
		{
			"the upgrade is unfinished", nil, u,
			"each node can go back to build f154247 until `eider cluster upgrade finish`, or until 2027-01-02T03:04:05Z\n" +
				"unavailable until then: one thing; another",
		},
		{"it is finished, and one node lags behind", u, nil, ""},
	} {
		st := ClusterStatus{Nodes: []NodeStatus{{ID: "0", Applied: 7, Upgrade: tt.lagging}, {ID: "1", Applied: 9, Upgrade: tt.current}}}
		if got := strings.Join(Warnings(st, time.Now()), "\n"); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.rule, got, tt.want)
		}
	}
}

// As soon as the last node runs the later release, the status reports that the upgrade can be
// finished, even before the leader has recorded the upgrade.
func TestUpgradeWarningsBeforeLeaderRecordsUpgrade(t *testing.T) {
	t.Parallel()
	upgraded := NodeStatus{ID: "0", Role: "leader", Level: 6, ClusterLevel: 5}
	for _, tt := range []struct {
		rule   string
		second NodeStatus
		want   string // first line
	}{
		{
			"all nodes run the later release",
			NodeStatus{ID: "1", Role: "follower", Level: 6, ClusterLevel: 5},
			"each node can go back to build f4d0e8bb until `eider cluster upgrade finish`",
		},
		{"one node does not answer", NodeStatus{ID: "1", Role: RoleUnreachable}, ""},
		{"the upgrade has ended", NodeStatus{ID: "1", Role: "follower", Level: 6, ClusterLevel: 6}, ""},
	} {
		got, _, _ := strings.Cut(strings.Join(UpgradeWarnings(ClusterStatus{Nodes: []NodeStatus{upgraded, tt.second}}), "\n"), "\n")
		if got != tt.want {
			t.Errorf("%s: %q, want %q", tt.rule, got, tt.want)
		}
	}
}
