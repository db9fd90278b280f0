package monitor

import (
	"strings"
	"testing"
	"time"

	"github.com/eider-dns/eider/cluster"
	"github.com/eider-dns/eider/cluster/internal/clusterinfo"
	"github.com/eider-dns/eider/cluster/tokens"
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
		if (tt.want == "" && got != "") || !strings.HasPrefix(got, tt.want) || strings.Contains(got, "\n") {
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
			"feature level 4: node 1 runs an older release (v0.2.0), which supports up to 4; " +
				"features of level 5 are unavailable until it is upgraded",
		},
		{"one node was downgraded too late", 5, ""},
	} {
		st := ClusterStatus{Nodes: []NodeStatus{{ID: "0", Level: 5, ClusterLevel: tt.used}, {ID: "1", Level: 4, ClusterLevel: tt.used}}}
		if got := strings.Join(UpgradeWarnings(st), "\n"); got != tt.want {
			t.Errorf("%s: %q, want %q", tt.rule, got, tt.want)
		}
	}
}

func TestOlderNodesAreNamedByTheirLevel(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule, reported string
		level          uint16
		want           string
	}{
		{"a commit", "28f9352", 3, "v0.1.0"},
		{"a build without git", "unknown", 4, "v0.2.0"},
		{"a pseudo-version", "v0.0.0-20261201100000-f4d0e8bb0123", 5, "v0.3.0"},
		{"a development version", "v1.0.0-dev", 6, "v0.4.0"},
		{"a development version with its commit", "v1.0.0-dev+d73e73e", 7, "v0.5.0"},
		{"a tag is kept", "v0.5.1", 7, "v0.5.1"},
		{"later builds know their version", "v1.1.0-dev+0123456", 8, "v1.1.0-dev+0123456"},
		{"an unreachable node has none", "", 0, ""},
	} {
		if got := cluster.ReleaseName(tt.reported, tt.level); got != tt.want {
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
			"each node can go back to release 0.2.0 until `eider cluster upgrade finish`, or until 2027-01-02T03:04:05Z\n" +
				"unavailable until then: one thing; another",
		},
		{"it is finished, and one node lags behind", u, nil, ""},
	} {
		st := ClusterStatus{Nodes: []NodeStatus{{ID: "0", Applied: 7, Upgrade: tt.lagging}, {ID: "1", Applied: 9, Upgrade: tt.current}}}
		if got := strings.Join(UpgradeWarnings(st), "\n"); got != tt.want {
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
			"each node can go back to release 0.3.0 until `eider cluster upgrade finish`",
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

var testTime = time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)

// healthyCluster returns the nodes a, b and c, as seen by the leader a.
func healthyCluster() ClusterStatus {
	st := ClusterStatus{Asked: "a"}
	for _, id := range []string{"a", "b", "c"} {
		st.Nodes = append(st.Nodes, NodeStatus{ID: id, Role: "follower", Leader: "a", Voter: true, Voters: 3, Term: 1, Clock: testTime})
	}
	st.Nodes[0].Role = "leader"
	return st
}

func TestProblemsNameTheCause(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	fail := func(n *NodeStatus, f cluster.Failure) { *n = NodeStatus{ID: n.ID, Role: RoleUnreachable, Failure: f} }
	isolate := func(f cluster.Failure) func(a, b, c *NodeStatus) {
		return func(a, b, c *NodeStatus) {
			a.Role = "candidate"
			a.Leader = ""
			fail(b, f)
			fail(c, f)
		}
	}
	for _, tt := range []struct {
		rule   string
		change func(a, b, c *NodeStatus)
		codes  string // in order
		text   string // part of the texts
	}{
		{"a healthy cluster has none", func(_, _, _ *NodeStatus) {}, "", ""},
		{"a stopped node", func(_, b, _ *NodeStatus) { fail(b, cluster.FailureNotListening) }, "node_unreachable", "systemctl start"},
		{"a stopped node of a trial", func(_, b, _ *NodeStatus) {
			fail(b, cluster.FailureNotListening)
			b.RaftAddr = "127.0.0.1:4322"
		}, "node_unreachable", "`eider node -n"},
		{"a node that an older release cannot reach", func(_, b, _ *NodeStatus) { fail(b, "") }, "node_unreachable", "does not respond"},
		{"recovery is the last resort", isolate(cluster.FailureNoResponse), "no_quorum node_unreachable node_unreachable", "only if"},
		{"recovery has a price", isolate(cluster.FailureNoResponse), "no_quorum node_unreachable node_unreachable", "can lose"},
		{
			"nodes with new disks need a recovery", isolate(cluster.FailureHandshake),
			"no_quorum node_unreachable node_unreachable", "only if",
		},
		{"running nodes rule out a recovery", isolate(cluster.FailureNotYetValid), "no_quorum clock_wrong", "do not recover"},
		{
			"expiration depends on the clock", isolate(cluster.FailureExpired),
			"no_quorum certificate_expired certificate_expired", "clock of node a, which shows 2027-01-02T03:04:05Z",
		},
		{"an election is no loss of the quorum", func(a, b, c *NodeStatus) { a.Leader, b.Leader, c.Leader = "", "", "" }, "no_leader", ""},
		{
			"a missing leader is worse than a stopped node",
			func(a, b, c *NodeStatus) { a.Leader, c.Leader = "", ""; fail(b, cluster.FailureNotListening) },
			"no_leader node_unreachable", "",
		},
		{"one node lacks the leader", func(_, b, _ *NodeStatus) { b.Leader = "" }, "no_leader", "node b"},
		{"a revoked certificate", func(_, b, _ *NodeStatus) { fail(b, clusterinfo.FailureRevoked) }, "node_unreachable", "node b"},
		{"a peer rejects valid certificates", func(_, b, _ *NodeStatus) { fail(b, cluster.FailurePeerClock) }, "clock_wrong", "node b"},
		{
			"the majority has the right time", func(a, _, _ *NodeStatus) { a.Clock = testTime.Add(2 * time.Hour) },
			"clock_wrong", "node a: its clock is 2h0m0s ahead",
		},
		{"a small offset warns", func(_, b, _ *NodeStatus) { b.Clock = testTime.Add(-time.Minute) }, "clock_offset", "1m0s behind"},
		{"the duration of the request is no offset", func(_, b, _ *NodeStatus) { b.Clock = testTime.Add(2 * time.Second) }, "", ""},
		{
			"two clocks blame no node", func(_, b, c *NodeStatus) { b.Clock, c.Clock = testTime.Add(day), time.Time{} },
			"clock_wrong", "the clocks of the nodes differ",
		},
		{
			"tokens expire by the clocks of the nodes",
			func(a, _, _ *NodeStatus) {
				a.Conditions.Tokens = ExpiringTokens([]tokens.Token{
					{Name: "soon", Role: tokens.Rules, WaitAll: true, Expires: testTime.Add(time.Hour)},
					{Name: "late", Expires: testTime.Add(15 * day)},
					{Name: "past", Expires: testTime.Add(-day)},
					{Name: "never"},
				}, testTime)
			},
			"token_expired token_expiring", "`eider token rotate soon`",
		},
		{
			"the rotation of a short-lived token ends the warning",
			func(a, _, _ *NodeStatus) {
				a.Conditions.Tokens = []tokens.Token{{Name: "soon", Made: testTime, Expires: testTime.Add(day)}}
			},
			"token_expiring", "`eider token rotate soon --expires 90d`",
		},
		{
			"the newest certificate of an operator counts",
			func(a, b, _ *NodeStatus) {
				a.Conditions.Operators = map[string]time.Time{"renewed": testTime.Add(day), "due": testTime.Add(day)}
				b.Conditions.Operators = map[string]time.Time{"renewed": testTime.Add(90 * day), "gone": testTime.Add(-day)}
			},
			"operator_certificate_expiring", "operator due",
		},
		{"one node that trusts an old CA is reported", func(_, b, _ *NodeStatus) { b.TrustsOldCA = true }, "ca_not_retired", "retire-ca"},
		{"several CAs of a company are not reported", func(_, b, _ *NodeStatus) { b.TrustedCAs = 2 }, "", ""},
		{
			"a rekey replaces the problems of its steps, and names the hosts that lack its files",
			func(a, b, c *NodeStatus) {
				rekey := &cluster.Rekey{Host: a.ID, CA: "new"}
				a.Rekey, b.Rekey, c.Rekey = rekey, rekey, rekey
				b.CertificateCA = "new"
				b.TrustsOldCA = true
				b.NewSecrets = []string{"3fa1"}
			},
			"rekey_unfinished", "commands on c (",
		},
		{
			"a theft without a new CA is reported after a finished rekey",
			func(a, _, _ *NodeStatus) { a.Rekey = &cluster.Rekey{Finished: true, NewlyStolen: []string{"d"}} },
			"rekey_unfinished", "run `eider cluster rekey` on",
		},
		{"a finished rekey is not reported", func(a, _, _ *NodeStatus) { a.Rekey = &cluster.Rekey{Finished: true} }, "", ""},
		{
			"a superseded secret is not advised",
			func(a, b, _ *NodeStatus) {
				a.Rekey = &cluster.Rekey{Finished: true, Superseded: []string{"3fa1"}}
				b.NewSecrets = []string{"3fa1"}
			},
			"", "",
		},
		{"a new secret is reported", func(_, b, _ *NodeStatus) { b.NewSecrets = []string{"3fa1"} }, "secret_not_switched", "3fa1"},
		{
			"critical problems come first",
			func(a, _, c *NodeStatus) {
				a.Asking = []cluster.Asking{{ID: "d"}}
				c.Conditions.FullDisks = []FullDisk{{Dir: "/data"}}
				a.CertificateExpires = testTime.Add(day)
				a.CAExpires = testTime.Add(100 * day)
			},
			"disk_full certificate_expiring join_request", "`eider cluster admit d`",
		},
		{
			"replicated conditions are listed once",
			func(a, b, c *NodeStatus) { a.Conditions.WrongDS, b.Conditions.WrongDS, c.Conditions.WrongDS = 1, 1, 1 }, "wrong_ds", "",
		},
		{"a first transfer is no expiration", func(a, _, _ *NodeStatus) { a.Conditions.ExpiredZones = 1 }, "", ""},
	} {
		st := healthyCluster()
		tt.change(&st.Nodes[0], &st.Nodes[1], &st.Nodes[2])
		problems := Problems(st, testTime.Add(1000*day)) // the clock of the client is wrong
		var codes []string
		for _, p := range problems {
			codes = append(codes, p.Code)
		}
		texts := strings.Join(Texts(problems), "\n")
		if strings.Join(codes, " ") != tt.codes || !strings.Contains(texts, tt.text) {
			t.Errorf("%s: got %v, want %s with %q:\n%s", tt.rule, codes, tt.codes, tt.text, texts)
		}
	}
}

func TestEmptyPrimariesAreNotCountedAsSecondaries(t *testing.T) {
	st := healthyCluster()
	for i := range st.Nodes {
		n := &st.Nodes[i]
		n.NotPulled = 1
		n.Conditions.ExpiredZones = 5
		n.Conditions.EmptyPrimaries = 4
	}
	var causes string
	for _, p := range Problems(st, testTime) {
		causes += p.Cause + "\n"
	}
	if !strings.Contains(causes, "never transferred, and return SERVFAIL: 1\n") {
		t.Errorf("got %q, want one secondary zone", causes)
	}
}

// The cluster refuses the old copy of a moved node for good, so a mere restart cannot keep its host.
func TestHostOfDuplicateIsKeptWithEmptyDataDirectory(t *testing.T) {
	t.Parallel()
	const want = "start the second one with an empty data directory"

	node := NodeStatus{ID: "ns1", Role: "leader"}
	node.Duplicates = []string{"a second process"}

	var l problemList
	l.addNode(&node)

	for _, problem := range l {
		if strings.Contains(problem.Next, want) {
			return
		}
	}
	t.Errorf("got %+v, want a problem with the advice %q", l, want)
}
