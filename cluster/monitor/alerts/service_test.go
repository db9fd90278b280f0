package alerts

import (
	"context"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"maps"
	"net/http"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/monitor/alerts/webhook"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// settings is a view of the settings of a cluster.
type settings map[record.Setting][]byte

func (s settings) Setting(id record.Setting) []byte { return s[id] }
func (s settings) Close()                           {}

// with returns a copy of s after changes, whose preconditions it ignores.
func (s settings) with(changes []record.Change) settings {
	next := settings{}
	maps.Copy(next, s)
	for _, c := range changes {
		for _, op := range c.Ops {
			delete(next, op.Type)
			if len(op.Data) > 0 {
				next[op.Type] = op.Data[0]
			}
		}
	}
	return next
}

// fakeNode is a node with a Service. As its http.RoundTripper, it also stands for all targets.
type fakeNode struct {
	*Service
	t    *testing.T
	stop func()

	mu        sync.Mutex
	settings  settings
	role      Role
	term      uint64
	health    Health
	polls     int  // number of requests for the health
	proposals int  // number of log entries
	isFailing bool // the targets fail
	received  []string
}

func newFakeNode(t *testing.T) *fakeNode {
	dir := t.TempDir()
	require.NoError(t, access.Init(filepath.Join(dir, "secret.key")))

	n := &fakeNode{t: t, role: Leader}
	n.Service = New(Options{
		ClusterName: "prod", Node: "ns1", Secret: access.NewSecret(filepath.Join(dir, "secret.key")),
		StateFile: filepath.Join(dir, FileName), CheckDir: func() error { return nil }, Log: slog.New(slog.DiscardHandler),
		Cluster: settinglist.Cluster{
			View: func() (view settinglist.View) {
				n.locked(func() { view = n.settings })
				return view
			},
			Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
				n.locked(func() {
					n.settings = n.settings.with(changes)
					n.proposals++
				})
				return []record.Result{{Status: record.OK}}, nil
			},
		},
		Role: func() (role Role) {
			n.locked(func() { role = n.role })
			return role
		},
		Term: func() (term uint64) {
			n.locked(func() { term = n.term })
			return term
		},
		Health: func(context.Context) (h Health) {
			n.locked(func() {
				h = n.health
				n.polls++
			})
			return h
		},
	})
	return n
}

func (n *fakeNode) locked(f func()) {
	n.mu.Lock()
	defer n.mu.Unlock()
	f()
}

// start runs a new Service, and waits for its first poll, which would otherwise race with the next step of the test.
func (n *fakeNode) start() {
	n.Service = New(n.options)
	n.http.Transport = n

	ctx, cancel := context.WithCancel(n.t.Context())
	var running sync.WaitGroup
	running.Go(func() { n.Run(ctx) })
	n.stop = func() {
		cancel()
		running.Wait()
	}
	n.t.Cleanup(n.stop)
	synctest.Wait()
}

// restart stops the node, and starts it with a role and with some problems.
func (n *fakeNode) restart(role Role, problems []monitor.Problem) {
	n.stop()
	n.role = role
	n.health.Problems = problems
	n.start()
}

func (n *fakeNode) RoundTrip(req *http.Request) (*http.Response, error) {
	if req.URL.Host == "hangs.test" {
		<-req.Context().Done()
		return nil, req.Context().Err()
	}

	n.mu.Lock()
	defer n.mu.Unlock()
	if n.isFailing {
		return nil, errors.New("failure")
	}

	text := req.Method
	if req.Method == http.MethodPost {
		body, _ := io.ReadAll(req.Body)
		title, _, _ := strings.Cut(string(body), "\n")
		text = strings.TrimPrefix(title, "Eider cluster prod: ")
	}
	n.received = append(n.received, text)
	return &http.Response{StatusCode: http.StatusOK, Body: http.NoBody}, nil
}

func (n *fakeNode) add(address, format string) {
	n.t.Helper()
	_, err := n.Add(n.t.Context(), webhook.NewAlertTarget{URL: address, Format: format})
	require.NoError(n.t, err)
}

func (n *fakeNode) become(role Role) { n.locked(func() { n.role = role }) }

// pass lets time pass with some problems, and checks the titles that arrive.
func (n *fakeNode) pass(d time.Duration, problems []monitor.Problem, want ...string) {
	n.t.Helper()
	n.locked(func() { n.health.Problems = problems })
	time.Sleep(d)
	synctest.Wait()

	n.mu.Lock()
	defer n.mu.Unlock()
	require.True(n.t, slices.Equal(n.received, want), "within %v, the targets received %q, want %q", d, n.received, want)
	n.received = nil
}

func problemAt(node, code string, severity monitor.Severity) []monitor.Problem {
	return []monitor.Problem{{Code: code, Severity: severity, Node: node, Subject: "node " + node}}
}

func deadNode(id string) []monitor.Problem {
	return problemAt(id, "node_unreachable", monitor.Critical)
}

const (
	// due is the time within which a critical problem, or an end, is sent.
	due = criticalDelay + 2*pollInterval

	oneCritical = "1 critical problem"
	oneEnded    = "1 problem ended"
)

func TestMessagesFollowProblems(t *testing.T) {
	t.Parallel()
	noQuorum := []monitor.Problem{{Code: codeNoQuorum, Severity: monitor.Critical}}
	poolDown := []monitor.Problem{{Code: "pool_down", Severity: monitor.Critical, Subject: "www.a.test."}}
	tests := map[string]func(n *fakeNode){
		"a critical problem is sent after a minute, then daily, and so is its end": func(n *fakeNode) {
			n.pass(pollInterval+time.Minute-time.Second, deadNode("ns2"))
			n.pass(2*pollInterval, deadNode("ns2"), oneCritical)
			n.pass(23*time.Hour, deadNode("ns2"))
			n.pass(2*time.Hour, deadNode("ns2"), oneCritical+" (daily reminder)")
			n.pass(due, nil, oneEnded)
			n.pass(25*time.Hour, nil)
		},
		"a warning is sent after 15 minutes, and again if it becomes critical": func(n *fakeNode) {
			n.pass(pollInterval+15*time.Minute-time.Second, problemAt("ns1", "secret_missing", monitor.Warning))
			n.pass(due, problemAt("ns1", "secret_missing", monitor.Warning), "1 warning")
			n.pass(due, problemAt("ns1", "secret_missing", monitor.Critical), oneCritical)
		},
		"a notice is never sent": func(n *fakeNode) {
			n.pass(time.Hour, problemAt("ns1", "join_missing", monitor.Notice))
		},
		"a rolling restart sends nothing": func(n *fakeNode) {
			for _, id := range []string{"ns2", "ns3", "ns2", "ns3"} {
				n.pass(55*time.Second, deadNode(id))
			}
			n.pass(time.Hour, nil)
		},
		"a problem that keeps returning is sent once": func(n *fakeNode) {
			for _, want := range [][]string{nil, nil, nil, {oneCritical}, nil, nil} {
				n.pass(40*time.Second, deadNode("ns2"), want...)
				n.pass(20*time.Second, nil)
			}
			n.pass(due, nil, oneEnded)
		},
		"short elections do not add up": func(n *fakeNode) {
			for range 100 {
				n.pass(pollInterval, noQuorum)
				n.pass(time.Minute, nil)
			}
		},
		"a node that keeps restarting between two polls is sent": func(n *fakeNode) {
			for range crashLoopRestarts + 1 {
				n.locked(func() { n.health.Starts = map[string]time.Time{"ns2": time.Now()} })
				n.pass(30*time.Second, nil)
			}
			n.pass(due, nil, oneCritical)
			n.pass(stableUptime, nil, oneEnded)
		},
		"occasional restarts do not add up": func(n *fakeNode) {
			for range 2 * crashLoopRestarts {
				n.locked(func() { n.health.Starts = map[string]time.Time{"ns2": time.Now()} })
				n.pass(2*stableUptime, nil)
			}
		},
		"a secondary stays behind if its first zone changes": func(n *fakeNode) {
			behindOn := func(zone string) []monitor.Problem {
				return []monitor.Problem{{Code: "secondary_behind", Severity: monitor.Warning, Subject: "secondary 192.0.2.1", Zone: zone}}
			}
			n.pass(time.Hour, behindOn("b.test."), "1 warning")
			n.pass(time.Hour, behindOn("a.test."))
		},
		"a count that release 1.3.0 has reported ends with the last of its problems": func(n *fakeNode) {
			n.pass(due, slices.Concat(poolDown, []monitor.Problem{{Code: "pool_down", Severity: monitor.Critical}}), "2 critical problems")
			n.restart(Leader, poolDown)
			n.pass(time.Hour, poolDown)
			n.pass(due, nil, "2 problems ended")
		},
		"a problem that returns at once has not ended": func(n *fakeNode) {
			n.pass(due, deadNode("ns2"), oneCritical)
			n.pass(30*time.Second, nil)
			n.pass(time.Hour, deadNode("ns2"))
		},
		"later problems share the next message": func(n *fakeNode) {
			n.pass(15*time.Second, deadNode("ns2"))
			n.pass(20*time.Second, slices.Concat(deadNode("ns2"), deadNode("ns3")))
			all := slices.Concat(deadNode("ns2"), deadNode("ns3"), deadNode("ns4"))
			n.pass(80*time.Second, all, oneCritical)
			n.pass(time.Hour, all, "3 critical problems")
		},
		"a follower reports a leader that keeps crashing": func(n *fakeNode) {
			n.become(Follower)
			for range crashLoopRestarts + 2 {
				n.locked(func() {
					n.term++
					n.health.Starts = map[string]time.Time{"ns2": time.Now()}
				})
				n.pass(30*time.Second, nil)
			}

			n.pass(due, nil, oneCritical)
			n.pass(stableUptime, nil, oneEnded)
		},
		"a follower leaves problems to its leader": func(n *fakeNode) {
			n.become(Follower)
			n.pass(time.Hour, deadNode("ns2"))
		},
		"a node without a leader sends, and reports the end as a follower": func(n *fakeNode) {
			n.become(Leaderless)
			n.pass(due, noQuorum, oneCritical)
			n.become(Follower)
			n.pass(due, nil, oneEnded)
		},
		"the end is reported after a restart, and the problem is not repeated": func(n *fakeNode) {
			n.pass(due, deadNode("ns2"), oneCritical)
			n.restart(Leader, deadNode("ns2"))
			n.pass(time.Hour, deadNode("ns2"))
			n.restart(Follower, nil)
			n.pass(due, nil, oneEnded)
		},
		"nothing ends before the zones are examined": func(n *fakeNode) {
			n.pass(due, deadNode("ns2"), oneCritical)
			n.pass(time.Hour, []monitor.Problem{{Code: codeZonesNotExamined, Severity: monitor.Notice}})
			n.pass(due, nil, oneEnded)
		},
		"nothing ends without a leader": func(n *fakeNode) {
			n.pass(due, poolDown, oneCritical)
			n.pass(time.Hour, noQuorum, "2 critical problems")
			n.pass(due, poolDown, oneCritical+", "+oneEnded)
		},
		"the problem of a silent node does not end": func(n *fakeNode) {
			n.pass(due, problemAt("ns2", "disk_full", monitor.Critical), oneCritical)
			n.locked(func() { n.health.SilentNodes = []string{"ns2"} })
			n.pass(time.Hour, deadNode("ns2"), "2 critical problems")
		},
		"the problem of a zone does not end while the leader is silent": func(n *fakeNode) {
			n.pass(due, poolDown, oneCritical)
			n.locked(func() {
				n.health.Leader = "ns1"
				n.health.SilentNodes = []string{"ns1"}
			})
			n.pass(time.Hour, nil)
		},
		"a problem beyond the limit of a list does not end": func(n *fakeNode) {
			n.pass(due, poolDown, oneCritical)
			n.pass(time.Hour, []monitor.Problem{{Code: "pool_down", Severity: monitor.Critical, Omitted: 1}})
		},
		"a failed message is reported and retried, even if its problem ends": func(n *fakeNode) {
			n.locked(func() { n.isFailing = true })
			n.pass(time.Hour, deadNode("ns2"))
			n.pass(time.Hour, nil)
			n.wantFailures(1)
			n.locked(func() { n.isFailing = false })
			n.pass(due, nil, oneEnded)
			n.wantFailures(0)
		},
		"a failed test is reported and retried": func(n *fakeNode) {
			n.locked(func() { n.isFailing = true })
			results, err := n.Test(n.t.Context(), webhook.AlertSelection{})
			require.NoError(n.t, err)
			require.NotEmpty(n.t, results[0].Error)

			n.wantFailures(1)
			n.locked(func() { n.isFailing = false })
			n.pass(time.Hour, nil, "test message")
			n.wantFailures(0)
		},
		"a target that hangs delays no other": func(n *fakeNode) {
			n.add("https://hangs.test/", webhook.Text)
			n.pass(due, deadNode("ns2"), oneCritical)
			n.pass(due, nil, oneEnded)
			n.wantFailures(1)
		},
	}

	for rule, run := range tests {
		t.Run(rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFakeNode(t)
				n.add("https://chat.test/hook", webhook.Text)
				n.start()

				run(n)

				assert.Equal(t, len(n.storedTargets()), n.proposals)
			})
		})
	}
}

func (n *fakeNode) wantFailures(want int) {
	n.t.Helper()
	got := n.Status().Failures
	require.Len(n.t, got, want, "the status has the failures %v, want %d", got, want)
}

func TestOnlyHealthyLeaderCallsHeartbeat(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule     string
		role     Role
		problems []monitor.Problem
		calls    int
	}{
		{"a leader calls each minute", Leader, nil, 10},
		{"a warning does not stop it", Leader, problemAt("ns1", "backup_failed", monitor.Warning), 10},
		{"a critical problem stops it", Leader, deadNode("ns2"), 0},
		{"a follower does not call", Follower, nil, 0},
		{"a node without a leader does not call", Leaderless, nil, 0},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFakeNode(t)
				n.role = tt.role
				n.health.Problems = tt.problems
				n.add("https://monitor.test/ping", webhook.Heartbeat)
				n.start()
				n.pass(9*time.Minute+30*time.Second, tt.problems, slices.Repeat([]string{http.MethodGet}, tt.calls)...)
			})
		})
	}
}

func TestProblemsOfZonesStopHeartbeatOnlyWithoutWebhook(t *testing.T) {
	t.Parallel()
	for _, code := range codesOfZones {
		assert.Equal(t, monitor.Critical, monitor.Codes()[code], code)
	}

	expired := []monitor.Problem{{Code: "zone_expired", Severity: monitor.Critical, Zone: "a.test.", Subject: "a.test."}}
	counted := []monitor.Problem{{Code: "pool_down", Severity: monitor.Critical, Omitted: 3}}
	for _, tt := range []struct {
		rule, webhook string
		problems      []monitor.Problem
		beats         bool
	}{
		{"a webhook reports a zone", "https://chat.test/", expired, true},
		{"problems that health only counts", "https://chat.test/", counted, true},
		{"no webhook", "", expired, false},
		{"the webhook fails", "https://hangs.test/", expired, false},
		{"a problem of the cluster", "https://chat.test/", slices.Concat(expired, deadNode("ns2")), false},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := newFakeNode(t)
				n.health.Problems = tt.problems
				n.add("https://monitor.test/ping", webhook.Heartbeat)
				if tt.webhook != "" {
					n.add(tt.webhook, webhook.Text)
				}
				n.start()

				time.Sleep(5 * time.Minute)
				n.locked(func() { n.received = nil })
				time.Sleep(5 * time.Minute)
				n.locked(func() { assert.Equal(t, tt.beats, slices.Contains(n.received, http.MethodGet)) })
			})
		})
	}
}

func TestNodeWithoutTargetsCollectsNoStatus(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t)
		n.start()
		n.pass(time.Hour, deadNode("ns2"))
		assert.Zero(t, n.polls, "the node has collected the status %d times, want never", n.polls)
	})
}

func TestPausedTargetsGetNothingUntilResumed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := newFakeNode(t)
		n.add("https://monitor.test/ping", webhook.Heartbeat)
		_, err := targetList.Update(t.Context(), n.options.Cluster, func(edit *settinglist.Edit) error {
			paused := targetList.Sorted(edit)[0]
			paused.Paused = true
			targetList.Put(edit, paused)
			return nil
		})
		require.NoError(t, err)

		n.start()
		results, err := n.Test(t.Context(), webhook.AlertSelection{})
		require.NoError(t, err)
		assert.Contains(t, results[0].Error, "paused")
		n.pass(time.Hour+time.Second, nil)

		_, err = n.Resume(t.Context(), webhook.AlertSelection{})
		require.NoError(t, err)
		n.pass(2*pollInterval, nil, http.MethodGet)
	})
}

func TestNumberOfTargetsIsLimited(t *testing.T) {
	t.Parallel()
	n := newFakeNode(t)
	longest := "https://" + strings.Repeat("a", maxHost) + "/"
	longest += strings.Repeat("x", MaxURL-len(longest))
	n.add(longest, "")
	n.add(longest, webhook.Text) // the same target
	for i := range record.MaxAlertTargets - 1 {
		n.add(fmt.Sprintf("https://chat.test/%d", i), "")
	}

	_, err := n.Add(t.Context(), webhook.NewAlertTarget{URL: "https://chat.test/more"})
	assert.ErrorContains(t, err, "limit of 16", "got %v, want an error about the limit", err)
}

func TestCodesOfIncompleteHealthExist(t *testing.T) {
	t.Parallel()
	for _, code := range []string{codeNoQuorum, codeNoLeader, codeZonesNotExamined, codeNodeUnreachable} {
		_, exists := monitor.Codes()[code]
		assert.True(t, exists, "package monitor has no code %s, so alerts would end problems that health merely lacks", code)
	}
}

// The status passes through package monitor, so that its codes cannot drift from those of the tracker.
func TestNoProblemEndsUntilTheLeaderHasExaminedTheZones(t *testing.T) {
	t.Parallel()
	healthOfLeader := func(isIncomplete bool) Health {
		leader := monitor.NodeStatus{}
		leader.ID = "ns1"
		leader.Role = "leader"
		leader.Leader = "ns1"
		leader.Voter = true
		leader.Voters = 1
		leader.Findings.IsIncomplete = isIncomplete
		return HealthOf(monitor.ClusterStatus{Responder: "ns1", Nodes: []monitor.NodeStatus{leader}}, "conditions", nil)
	}
	expired := monitor.Problem{Code: "signatures_expiring", Severity: monitor.Critical, Zone: "a.test.", Subject: "a.test."}
	isExpired := func(p monitor.Problem) bool { return p.Code == expired.Code }

	var tracked tracker
	start := time.Now()
	tracked.restore(expired)

	tracked.observe(healthOfLeader(true), start)
	tracked.observe(healthOfLeader(true), start.Add(2*endDelay))
	require.True(t, slices.ContainsFunc(tracked.open(), isExpired), "the problem has ended before the zones were examined")

	tracked.observe(healthOfLeader(false), start.Add(3*endDelay))
	assert.False(t, slices.ContainsFunc(tracked.open(), isExpired), "the problem is still open, although the examined zones lack it")
}
