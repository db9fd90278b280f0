package narration

import (
	"context"
	"errors"
	"log/slog"
	"strconv"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
)

// phase is the status that node 0 sees for some seconds. nodes has a character for each node:
// v voter, n waits for its vote, j joining, r rejects the handshake, - down, x not a member,
// a awaits its admission, 0 has never started.
type phase struct {
	nodes, leader string
	seconds       int
}

func (p phase) statuses() (list []consensus.NodeStatus) {
	for i, kind := range p.nodes {
		s := consensus.NodeStatus{ID: strconv.Itoa(i), Reachable: !strings.ContainsRune("-ra0", kind)}
		switch kind {
		case 'x':
			continue
		case 'v', 'n':
			s.Status = consensus.Status{State: "follower", Leader: p.leader, ToVote: true, Voter: kind == 'v'}
		case 'j':
			s.Status = consensus.Status{State: "joining", Reason: "not admitted"}
		case 'a':
			s.Failure = consensus.FailureHandshake
			s.NeedsAdmission = true
		case '0':
			s.NeedsAdmission = true
		case 'r':
			s.Failure = consensus.FailureHandshake
			s.Error = "another cluster"
		}
		list = append(list, s)
	}
	return list
}

// narrate returns the sentences about phases. The zone files are loaded after importTook.
func narrate(n Narrator, phases []phase, importTook time.Duration) string {
	var out strings.Builder
	n.Out = &out
	n.WithTarget = func(text string) string { return text }

	var result Import
	result.AddLoaded("example.org.", 61)
	imported := make(chan Import, 1)
	time.AfterFunc(importTook, func() { imported <- result })

	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	start := time.Now()
	status := func(context.Context) []consensus.NodeStatus {
		end := start
		for _, p := range phases {
			end = end.Add(time.Duration(p.seconds) * time.Second)
			if time.Now().Before(end) {
				return p.statuses()
			}
		}
		cancel()
		return nil
	}

	n.Run(ctx, &Node{
		ID: "0", Config: config.Default(), QueryAddrs: []string{"127.0.0.1:10053"},
		Status: status, Imported: imported, ExampleName: func() string { return "www.example.org" },
	})
	return out.String()
}

var stories = map[string]struct {
	narrator   Narrator
	phases     []phase
	importTook time.Duration
	want       string
}{
	"elections and admissions get no sentence": {
		narrator: Narrator{HasInput: true},
		phases: []phase{
			{"j--", "", 30},
			{"jr-", "", 2},
			{"vv-", "", 2},
			{"vv-", "1", 10},
			{"vvr", "1", 2},
			{"vvx", "1", 3},
			{"vvn", "1", 3},
			{"vvv", "1", 10},
			{"v-v", "1", 2},
			{"v-v", "", 2},
			{"v-v", "0", 10},
			{"v--", "0", 2},
			{"v--", "", 60},
			{"vv-", "", 2},
			{"vv-", "0", 10},
		},
		want: `node 0 answers at 127.0.0.1:10053; waiting for one of the nodes 1 and 2
ready: 2 of 3 nodes are up, node 1 leads; loaded example.org. (61 records)
type ADD: www.example.org A 192.0.2.1, or help
node 2 is up: 3 of 3
node 1 is down: 2 of 3 are up, node 0 leads; changes still work
node 2 is down: no majority; queries still work, changes do not
node 1 is up: 2 of 3 are up, node 0 leads; changes work again
`,
	},
	"five nodes with a long import": {
		phases:     []phase{{"j----", "", 10}, {"jr---", "", 30}, {"vvv--", "1", 20}, {"vvvvv", "1", 5}, {"vvvvv", "2", 5}},
		importTook: 50 * time.Second,
		want: `node 0 answers at 127.0.0.1:10053; waiting for two of the nodes 1, 2, 3 and 4
waiting for one of the nodes 2, 3 and 4
ready: 3 of 5 nodes are up, node 1 leads; still loading the zone files
loaded example.org. (61 records)
nodes 3 and 4 are up: 5 of 5
5 of 5 are up, node 2 leads
`,
	},
	"lasting problems are reported once": {
		phases: []phase{{"jrr", "", 60}, {"vvv", "1", 10}, {"vvv", "", 60}, {"vvr", "1", 60}, {"vvx", "1", 60}},
		want: `node 0 answers at 127.0.0.1:10053
not ready: not admitted
ready: 3 of 3 nodes are up, node 1 leads; loaded example.org. (61 records)
a majority is up, but has no leader; queries still work, changes do not
node 2 is down: 2 of 3 are up, node 1 leads; changes work again
warning: cannot connect to node 2: another cluster
node 2 has left the cluster: 2 of 2
`,
	},
	"a node that starts without a leader completes no majority": {
		phases: []phase{{"v-0", "", 10}, {"vv0", "1", 10}, {"v-0", "", 10}, {"v-a", "", 60}, {"vvv", "0", 10}},
		want: `node 0 answers at 127.0.0.1:10053; waiting for node 1
ready: 2 of 3 nodes are up, node 1 leads; loaded example.org. (61 records)
node 1 is down: no majority; queries still work, changes do not
no majority; queries still work, changes do not; node 2 is running, but cannot vote until a leader has admitted it; start node 1
nodes 1 and 2 are up: 3 of 3 are up, node 0 leads; changes work again
`,
	},
	"a script gets only the complete start": {
		narrator: Narrator{OnlyStart: true},
		phases:   []phase{{"j--", "", 10}, {"vv-", "1", 10}, {"vvv", "1", 10}, {"vv-", "1", 10}},
		want:     "ready: 3 of 3 nodes are up, node 1 leads; loaded example.org. (61 records)\n",
	},
}

func TestEachChangeOfTheSituationGetsOneSentence(t *testing.T) {
	for name, tt := range stories {
		synctest.Test(t, func(t *testing.T) {
			if got := narrate(tt.narrator, tt.phases, tt.importTook); got != tt.want {
				t.Errorf("%s: got\n%swant\n%s", name, got, tt.want)
			}
		})
	}
}

func TestWarningsAndErrorsKeepTheirDetails(t *testing.T) {
	var out strings.Builder
	n := Narrator{Out: &out, WithTarget: func(text string) string { return text }}
	log := slog.New(n.LogHandler(slog.LevelWarn)).With(slog.String("node", "0"))
	log.Info("answering")
	log.Warn("leader lost")
	log.Warn("disk stalled")
	log.Error("zone file skipped", slog.String("file", "a.zone"), slog.Any("err", errors.New("x\ny")), slog.String("instead", "do this"))

	const want = "warning: disk stalled\nerror: zone file skipped (file a.zone): x\n  y; instead: do this\n"
	if out.String() != want {
		t.Errorf("got %q, want %q", out.String(), want)
	}
}
