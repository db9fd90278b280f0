package monitor

import (
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
	"github.com/eider-dns/eider/cluster/operator/callers"
)

// Nodes that cannot decrypt keys are reported with a solution.
func TestWarningsAboutSecretFiles(t *testing.T) {
	t.Parallel()
	tests := []struct {
		rule   string
		ids    []string
		closed int // on the last node
		want   string
	}{
		{rule: "all nodes have the same file", ids: []string{"a", "a", "a"}, closed: 0, want: ""},
		{rule: "no node has a file", ids: []string{"none", "none"}, closed: 0, want: ""},
		{rule: "missing on one node", ids: []string{"a", "a", "none"}, closed: 2, want: "node 2: no secret_file"},
		{rule: "a different file on the first node", ids: []string{"b", "a", "a"}, closed: 0, want: "node 0: its secret_file differs"},
		{
			rule:   "different files on the leader and another node",
			ids:    []string{"b", "a"},
			closed: 0,
			want:   "node 0: its secret_file differs",
		},
		{rule: "an older release does not report it", ids: []string{"a", ""}, closed: 0, want: ""},
		{rule: "replaced on all nodes", ids: []string{"a", "a"}, closed: 3, want: "node 1: cannot decrypt the keys of 3 signed zones"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := ClusterStatus{}
			for i, id := range tt.ids {
				st.Nodes = append(st.Nodes,
					NodeStatus{ID: string(rune('0' + i)), SecretID: id, Leader: string(rune('0' + len(tt.ids) - 1))})
			}
			st.Nodes[len(tt.ids)-1].KeysClosed = tt.closed

			warnings := Warnings(st, time.Now())

			if tt.want == "" {
				assert.Empty(t, warnings)
				return
			}
			require.Len(t, warnings, 1)
			assert.Regexp(t, "^"+tt.want+".*$", warnings[0])
		})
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
			"one node is not upgraded yet", 15,
			"feature level 15: node 1 runs an older release (v1.7.0), which supports up to 15; " +
				"features of level 16 are unavailable until it is upgraded",
		},
		{"one node was downgraded too late", 16, ""},
	} {
		st := ClusterStatus{Nodes: []NodeStatus{
			{ID: "0", Level: 16, ClusterLevel: tt.used}, {ID: "1", Version: "v1.7.0", Level: 15, ClusterLevel: tt.used},
		}}
		assert.Equal(t, tt.want, strings.Join(UpgradeWarnings(st), "\n"), tt.rule)
	}
}

// During an upgrade, the warnings contain the deadline for a downgrade and the unavailable
// features, as reported by the node with the highest applied index.
func TestWarningsAboutUpgrades(t *testing.T) {
	t.Parallel()
	u := &consensus.Upgrade{
		From:   15,
		To:     16,
		BackTo: "4803a595",
		Ends:   time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC),
		Waits:  []string{"one thing", "another"},
	}
	for _, tt := range []struct {
		rule             string
		lagging, current *consensus.Upgrade
		want             string
	}{
		{
			"the upgrade is unfinished", nil, u,
			"each node can go back to release 1.7.0 until `eider cluster upgrade finish`, or until 2027-01-02T03:04:05Z\n" +
				"unavailable until then: one thing; another",
		},
		{"it is finished, and one node lags behind", u, nil, ""},
	} {
		st := ClusterStatus{Nodes: []NodeStatus{{ID: "0", Applied: 7, Upgrade: tt.lagging}, {ID: "1", Applied: 9, Upgrade: tt.current}}}
		assert.Equal(t, tt.want, strings.Join(UpgradeWarnings(st), "\n"), tt.rule)
	}
}

// As soon as the last node runs the later release, the status reports that the upgrade can be
// finished, even before the leader has recorded the upgrade.
func TestUpgradeWarningsBeforeLeaderRecordsUpgrade(t *testing.T) {
	t.Parallel()
	upgraded := NodeStatus{ID: "0", Role: "leader", Level: 16, ClusterLevel: 15}
	for _, tt := range []struct {
		rule   string
		second NodeStatus
		want   string // first line
	}{
		{
			"all nodes run the later release",
			NodeStatus{ID: "1", Role: "follower", Level: 16, ClusterLevel: 15},
			"each node can go back to release 1.7.0 until `eider cluster upgrade finish`",
		},
		{"one node does not answer", NodeStatus{ID: "1", Role: RoleUnreachable}, ""},
		{"the upgrade has ended", NodeStatus{ID: "1", Role: "follower", Level: 16, ClusterLevel: 16}, ""},
	} {
		got, _, _ := strings.Cut(strings.Join(UpgradeWarnings(ClusterStatus{Nodes: []NodeStatus{upgraded, tt.second}}), "\n"), "\n")
		assert.Equal(t, tt.want, got, tt.rule)
	}
}

var testTime = time.Date(2027, 1, 2, 3, 4, 5, 0, time.UTC)

// healthyCluster returns the nodes a, b and c, as seen by the leader a.
func healthyCluster() ClusterStatus {
	st := ClusterStatus{Responder: "a"}
	for _, id := range []string{"a", "b", "c"} {
		st.Nodes = append(st.Nodes, NodeStatus{ID: id, Role: "follower", Leader: "a", Voter: true, Voters: 3, Term: 1, Clock: testTime})
	}
	st.Nodes[0].Role = "leader"
	return st
}

func TestProblemsNameTheCause(t *testing.T) {
	t.Parallel()
	const day = 24 * time.Hour
	fail := func(n *NodeStatus, f consensus.Failure) { *n = NodeStatus{ID: n.ID, Role: RoleUnreachable, Failure: f} }
	isolate := func(f consensus.Failure) func(a, b, c *NodeStatus) {
		return func(a, b, c *NodeStatus) {
			a.Role = "candidate"
			a.Leader = ""
			fail(b, f)
			fail(c, f)
		}
	}

	tests := []struct {
		rule   string
		change func(a, b, c *NodeStatus)
		codes  string // in order
		text   string // part of the texts
	}{
		{rule: "a healthy cluster has none", change: func(_, _, _ *NodeStatus) {}},
		{
			rule:   "a stopped node",
			change: func(_, b, _ *NodeStatus) { fail(b, consensus.FailureNotListening) },
			codes:  "node_unreachable",
			text:   "systemctl start",
		},
		{
			rule: "a stopped node of a trial",
			change: func(_, b, _ *NodeStatus) {
				fail(b, consensus.FailureNotListening)
				b.RaftAddr = "127.0.0.1:4322"
			},
			codes: "node_unreachable",
			text:  "`eider node -n",
		},
		{
			rule:   "a node that an older release cannot reach",
			change: func(_, b, _ *NodeStatus) { fail(b, "") },
			codes:  "node_unreachable",
			text:   "does not respond",
		},
		{
			rule:   "recovery is the last resort",
			change: isolate(consensus.FailureNoResponse),
			codes:  "no_quorum node_unreachable node_unreachable",
			text:   "only if",
		},
		{
			rule:   "recovery has a price",
			change: isolate(consensus.FailureNoResponse),
			codes:  "no_quorum node_unreachable node_unreachable",
			text:   "can lose",
		},
		{
			rule:   "nodes with new disks need a recovery",
			change: isolate(consensus.FailureHandshake),
			codes:  "no_quorum node_unreachable node_unreachable",
			text:   "only if",
		},
		{
			rule:   "running nodes rule out a recovery",
			change: isolate(consensus.FailureNotYetValid),
			codes:  "no_quorum clock_wrong",
			text:   "do not recover",
		},
		{
			rule:   "expiration depends on the clock",
			change: isolate(consensus.FailureExpired),
			codes:  "no_quorum certificate_expired certificate_expired",
			text:   "clock of node a, which shows 2027-01-02T03:04:05Z",
		},
		{
			rule: "an election is no loss of the quorum",
			change: func(a, b, c *NodeStatus) {
				a.Leader = ""
				b.Leader = ""
				c.Leader = ""
			},
			codes: "no_leader",
		},
		{
			rule: "a missing leader is worse than a stopped node",
			change: func(a, b, c *NodeStatus) {
				a.Leader = ""
				c.Leader = ""
				fail(b, consensus.FailureNotListening)
			},
			codes: "no_leader node_unreachable",
		},
		{rule: "one node lacks the leader", change: func(_, b, _ *NodeStatus) { b.Leader = "" }, codes: "no_leader", text: "node b"},
		{
			rule:   "a revoked certificate",
			change: func(_, b, _ *NodeStatus) { fail(b, clusterinfo.FailureRevoked) },
			codes:  "node_unreachable",
			text:   "node b",
		},
		{
			rule:   "a peer rejects valid certificates",
			change: func(_, b, _ *NodeStatus) { fail(b, consensus.FailurePeerClock) },
			codes:  "clock_wrong",
			text:   "node b",
		},
		{
			rule:   "the majority has the right time",
			change: func(a, _, _ *NodeStatus) { a.Clock = testTime.Add(2 * time.Hour) },
			codes:  "clock_wrong",
			text:   "node a: its clock is 2h0m0s ahead",
		},
		{
			rule:   "a small offset warns",
			change: func(_, b, _ *NodeStatus) { b.Clock = testTime.Add(-time.Minute) },
			codes:  "clock_offset",
			text:   "1m0s behind",
		},
		{rule: "the duration of the request is no offset", change: func(_, b, _ *NodeStatus) { b.Clock = testTime.Add(2 * time.Second) }},
		{
			rule: "two clocks blame no node",
			change: func(_, b, c *NodeStatus) {
				b.Clock = testTime.Add(day)
				c.Clock = time.Time{}
			},
			codes: "clock_wrong",
			text:  "the clocks of the nodes differ",
		},
		{
			rule: "tokens expire by the clocks of the nodes",
			change: func(a, _, _ *NodeStatus) {
				a.Conditions.Tokens = ExpiringTokens([]tokens.Token{
					{Name: "soon", Role: callers.Rules, WaitAll: true, Expires: testTime.Add(time.Hour)},
					{Name: "late", Expires: testTime.Add(15 * day)},
					{Name: "past", Expires: testTime.Add(-day)},
					{Name: "never"},
				}, testTime)
			},
			codes: "token_expired token_expiring",
			text:  "`eider token rotate soon`",
		},
		{
			rule: "the rotation of a short-lived token ends the warning",
			change: func(a, _, _ *NodeStatus) {
				a.Conditions.Tokens = []tokens.Token{{Name: "soon", Made: testTime, Expires: testTime.Add(day)}}
			},
			codes: "token_expiring",
			text:  "`eider token rotate soon --expires 90d`",
		},
		{
			rule: "the newest certificate of an operator counts",
			change: func(a, b, _ *NodeStatus) {
				a.Conditions.Operators = map[string]time.Time{"renewed": testTime.Add(day), "due": testTime.Add(day)}
				b.Conditions.Operators = map[string]time.Time{"renewed": testTime.Add(90 * day)}
			},
			codes: "operator_certificate_expiring",
			text:  "operator due",
		},
		{
			rule:   "the warning about an operator outlasts the certificate",
			change: func(a, _, _ *NodeStatus) { a.Conditions.Operators = map[string]time.Time{"gone": testTime.Add(-day)} },
			codes:  "operator_certificate_expiring",
			text:   "operator gone expired",
		},
		{
			rule:   "a disk is reported before it is full",
			change: func(a, _, _ *NodeStatus) { a.Conditions.LowDisks = []FullDisk{{Dir: "/data", Free: 900 << 20}} },
			codes:  "disk_low",
			text:   "/data is almost full (900 MiB free)",
		},
		{
			rule:   "one node that trusts an old CA is reported",
			change: func(_, b, _ *NodeStatus) { b.TrustsOldCA = true },
			codes:  "ca_not_retired",
			text:   "retire-ca",
		},
		{rule: "several CAs of a company are not reported", change: func(_, b, _ *NodeStatus) { b.TrustedCAs = 2 }},
		{
			rule: "a rekey replaces the problems of its steps, and names the hosts that lack its files",
			change: func(a, b, c *NodeStatus) {
				rekey := &consensus.Rekey{Host: a.ID, CA: "new"}
				a.Rekey = rekey
				b.Rekey = rekey
				c.Rekey = rekey
				b.CertificateCA = "new"
				b.TrustsOldCA = true
				b.NewSecrets = []string{"3fa1"}
			},
			codes: "rekey_unfinished",
			text:  "commands on c (",
		},
		{
			rule:   "a theft without a new CA is reported after a finished rekey",
			change: func(a, _, _ *NodeStatus) { a.Rekey = &consensus.Rekey{Finished: true, NewlyStolen: []string{"d"}} },
			codes:  "rekey_unfinished",
			text:   "run `eider cluster rekey` on",
		},
		{rule: "a finished rekey is not reported", change: func(a, _, _ *NodeStatus) { a.Rekey = &consensus.Rekey{Finished: true} }},
		{
			rule: "a superseded secret is not advised",
			change: func(a, b, _ *NodeStatus) {
				a.Rekey = &consensus.Rekey{Finished: true, Superseded: []string{"3fa1"}}
				b.NewSecrets = []string{"3fa1"}
			},
			codes: "",
		},
		{
			rule:   "a new secret is reported",
			change: func(_, b, _ *NodeStatus) { b.NewSecrets = []string{"3fa1"} },
			codes:  "secret_not_switched",
			text:   "3fa1",
		},
		{
			rule: "critical problems come first",
			change: func(a, _, c *NodeStatus) {
				a.JoinRequests = []consensus.JoinRequest{{ID: "d"}}
				c.Conditions.FullDisks = []FullDisk{{Dir: "/data"}}
				a.CertificateExpires = testTime.Add(day)
				a.CAExpires = testTime.Add(100 * day)
			},
			codes: "disk_full certificate_expiring join_request",
			text:  "`eider cluster admit d`",
		},
		{
			rule: "replicated conditions are listed once",
			change: func(a, b, c *NodeStatus) {
				a.Conditions.WrongDS = 1
				b.Conditions.WrongDS = 1
				c.Conditions.WrongDS = 1
			},
			codes: "wrong_ds",
		},
		{rule: "a first transfer is no expiration", change: func(a, _, _ *NodeStatus) { a.Conditions.ExpiredZones = 1 }},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			st := healthyCluster()
			tt.change(&st.Nodes[0], &st.Nodes[1], &st.Nodes[2])

			problems := Problems(st, testTime.Add(1000*day)) // the clock of the client is wrong

			var codes []string
			for _, p := range problems {
				codes = append(codes, p.Code)
			}
			texts := strings.Join(Texts(problems), "\n")
			assert.Equal(t, tt.codes, strings.Join(codes, " "))
			assert.Contains(t, texts, tt.text)
		})
	}
}

func TestEmptyPrimariesAreNotCountedAsSecondaries(t *testing.T) {
	st := healthyCluster()
	for i := range st.Nodes {
		n := &st.Nodes[i]
		n.NotRefreshed = 1
		n.Conditions.ExpiredZones = 5
		n.Conditions.EmptyPrimaries = 4
	}
	var causes string
	for _, p := range Problems(st, testTime) {
		causes += p.Cause + "\n"
	}
	assert.Contains(t, causes, "never transferred, and return SERVFAIL: 1\n", "got %q, want one secondary zone", causes)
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
	assert.Fail(t, "no problem has the advice", "got %+v, want %q", l, want)
}
