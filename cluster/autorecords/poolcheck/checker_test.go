package poolcheck

import (
	"context"
	"errors"
	"fmt"
	"net"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// testCluster simulates a cluster: a store that all nodes share, the leader, and the addresses that
// each node can reach.
type testCluster struct {
	t testing.TB

	mu       sync.Mutex
	index    uint64
	pools    map[poolName]string
	observed map[record.Subject]record.Observation
	answers  map[poolName]string // addresses in responses
	authors  []string            // author and time of each change that increased the serial
	times    []time.Time

	leader       string // empty: no quorum
	dead         map[string]bool
	down         map[netip.Addr]bool
	isolated     map[string]bool
	blocked      nodeRoute
	probes       map[netip.Addr]int
	beforeChange func(node string, changes []record.Change) error // called before a proposal is applied; an error rejects it
	afterChange  func(node string, changes []record.Change) error // called after a proposal was applied; an error hides the result
	refused      string                                           // owner whose address updates are refused
	checkers     map[string]*Checker
}

// nodeRoute is the path from a node to an address.
type nodeRoute struct {
	node string
	to   netip.Addr
}

func newTestCluster(t testing.TB, pools map[string]string) *testCluster {
	tc := &testCluster{
		t:        t,
		pools:    map[poolName]string{},
		observed: map[record.Subject]record.Observation{},
		answers:  map[poolName]string{},
		leader:   "0",
		dead:     map[string]bool{},
		down:     map[netip.Addr]bool{},
		isolated: map[string]bool{},
		probes:   map[netip.Addr]int{},
		checkers: map[string]*Checker{},
	}
	for owner, text := range pools {
		p, err := record.ParsePool(text)
		require.NoError(t, err)
		at := poolName{record.MustName("example.org."), record.MustName(owner)}
		tc.pools[at] = p.String()
		tc.answers[at] = tc.expectedAnswer(at)
	}
	return tc
}

// start starts nodes until the end of the test.
func (tc *testCluster) start(ids ...string) {
	for _, id := range ids {
		c := Open(Options{
			ID: id, Labels: func() map[string]string { return nil },
			Prober: &Prober{
				Policy: &TargetPolicy{},
				Dial:   func(_ context.Context, to netip.AddrPort) (net.Conn, error) { return tc.dial(id, to.Addr()) },
			},
			View:    func() View { return testView{tc} },
			Leading: func() bool { tc.mu.Lock(); defer tc.mu.Unlock(); return tc.leader == id },
			Nodes:   func() []string { return ids },
			Voters:  func() int { return len(ids) },
			Request: func(_ context.Context, to string, q []byte) ([]byte, error) { return tc.request(to, q) },
			Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
				return tc.propose(id, changes)
			},
		})
		tc.locked(func() { tc.checkers[id] = c })
		tc.t.Cleanup(c.Close)
	}
}

func (tc *testCluster) locked(f func()) {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	f()
}

func (tc *testCluster) dial(node string, to netip.Addr) (net.Conn, error) {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	tc.probes[to]++
	if tc.down[to] || tc.isolated[node] || tc.blocked == (nodeRoute{node, to}) {
		return nil, syscall.ECONNREFUSED
	}
	here, there := net.Pipe()
	there.Close()
	return here, nil
}

func (tc *testCluster) request(to string, q []byte) ([]byte, error) {
	tc.mu.Lock()
	dead := tc.dead[to]
	c := tc.checkers[to]
	tc.mu.Unlock()
	if dead || c == nil {
		return nil, errors.New("node unavailable")
	}
	return c.HandleRequest(q)
}

// propose applies changes like the store.
func (tc *testCluster) propose(node string, changes []record.Change) ([]record.Result, error) {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	if tc.leader == "" || tc.dead[node] {
		return nil, record.ErrNotDone
	}
	if tc.beforeChange != nil {
		if err := tc.beforeChange(node, changes); err != nil {
			return nil, err
		}
	}
	var out []record.Result
	for _, c := range changes {
		tc.index++
		if tc.refused != "" && slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Name == record.MustName(tc.refused) }) {
			out = append(out, record.Result{Status: record.Refused, Reason: "too large", Index: tc.index})
			continue
		}
		moved := false
		for _, op := range c.Ops {
			switch op.Kind {
			case record.OpObserve:
				s := record.Subject(op.Data[0])
				now, exists := tc.observed[s]
				if was := op.Data[1]; exists != (len(was) > 0) || (exists && string(now.Encode()) != string(was)) {
					continue // its precondition does not hold
				}
				delete(tc.observed, s)
				if len(op.Data[2]) > 0 {
					o, err := record.DecodeObservation(op.Data[2])
					assert.NoError(tc.t, err)
					tc.observed[s] = o
				}
			case record.OpRemake:
				at := poolName{op.Zone, op.Name}
				if want := tc.expectedAnswer(at); tc.answers[at] != want {
					tc.answers[at] = want
					moved = true
				}
			}
		}
		if moved {
			tc.authors = append(tc.authors, c.By)
			tc.times = append(tc.times, time.Now())
		}
		out = append(out, record.Result{Status: record.OK, Index: tc.index})
	}
	if tc.afterChange != nil {
		if err := tc.afterChange(node, changes); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// expectedAnswer returns the addresses of a name that follow from the decided states.
func (tc *testCluster) expectedAnswer(at poolName) string {
	p, err := record.ParsePool(tc.pools[at])
	require.NoError(tc.t, err)
	var up []string
	for _, a := range p.Groups[0] {
		if tc.observed[record.SubjectOf(a, &p.Check)].State != record.Down && tc.observed[record.SubjectOf(a, nil)].State < record.Down {
			up = append(up, a.String())
		}
	}
	return strings.Join(up, " ")
}

func (tc *testCluster) answer(owner string) string {
	tc.mu.Lock()
	defer tc.mu.Unlock()
	return tc.answers[poolName{record.MustName("example.org."), record.MustName(owner)}]
}

type testView struct{ *testCluster }

func (v testView) Applied() uint64                       { v.mu.Lock(); defer v.mu.Unlock(); return v.index + 1 }
func (v testView) Same(View) (makers, observations bool) { return true, false }
func (v testView) Close()                                {}
func (v testView) EachAddressSource(yield func(AddressSource) bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for at, text := range v.pools {
		if !yield(AddressSource{Zone: at.zone, Name: at.owner, Type: record.TypePool, RData: []byte(text)}) {
			return
		}
	}
}

func (v testView) Made(zone, owner record.Name) bool {
	v.mu.Lock()
	defer v.mu.Unlock()
	return v.answers[poolName{zone, owner}] == v.expectedAnswer(poolName{zone, owner})
}

func (v testView) Observations(yield func(record.Subject, record.Observation) bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for s, o := range v.observed {
		if !yield(s, o) {
			return
		}
	}
}

const (
	one, two = "8.8.8.1", "8.8.8.2"
	www      = "www.example.org."
)

var (
	addr1        = netip.MustParseAddr(one)
	twoAddresses = map[string]string{www: one + " " + two + " check=tcp:443"}
)

// waitForProbes waits until the nodes have found each other and probed all addresses once.
func waitForProbes() { time.Sleep(45 * time.Second) }

func TestFailedAddressIsRemoved(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newTestCluster(t, twoAddresses)
		tc.start("0", "1", "2")
		waitForProbes()
		tc.locked(func() { clear(tc.probes) })
		time.Sleep(5 * time.Minute)

		tc.locked(func() {
			for a, n := range tc.probes {
				assert.InDelta(t, 30, n, 1, "probes of %v in five minutes", a)
			}
			tc.down[addr1] = true
		})

		time.Sleep(31 * time.Second)
		assert.Equal(t, two, tc.answer(www))

		tc.locked(func() { tc.down[addr1] = false })
		time.Sleep(31 * time.Second)
		assert.Equal(t, one+" "+two, tc.answer(www))

		want := []string{"check: 8.8.8.1 down, 3 of 3 nodes", "check: 8.8.8.1 up, 3 of 3 nodes"}
		assert.Equal(t, want, tc.authors)
	})
}

// A name whose update is refused is reported until an update succeeds. The others are updated.
func TestRefusedUpdateBlocksNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pools := map[string]string{}
		for i := range 20 {
			pools[fmt.Sprintf("n%d.example.org.", i)] = twoAddresses[www]
		}
		tc := newTestCluster(t, pools)
		tc.start("0", "1", "2")
		waitForProbes()

		tc.locked(func() {
			tc.down[addr1] = true
			tc.refused = "n7.example.org."
		})
		time.Sleep(31 * time.Second)
		for owner := range pools {
			assert.Equal(t, owner != tc.refused, tc.answer(owner) == two, "whether %s is updated", owner)
		}

		first, all := tc.checkers["0"].Outdated(5)
		assert.Equal(t, 1, all)
		assert.Equal(t, "n7.example.org.", first[0].Name)
		assert.Equal(t, "too large", first[0].Reason)

		_, all = tc.checkers["1"].Outdated(5)
		assert.Zero(t, all, "on a follower")

		tc.locked(func() { tc.refused = "" })
		time.Sleep(2 * maxRetryDelay)
		_, all = tc.checkers["0"].Outdated(5)
		assert.Zero(t, all, "after an update")
		assert.Equal(t, two, tc.answer("n7.example.org."))
	})
}

func TestOnlyDifferentResultsAreDisputed(t *testing.T) {
	for _, tt := range []struct {
		rule    string
		prepare func(tc *testCluster)
		want    int
	}{
		{rule: "an address that was never reached", prepare: func(tc *testCluster) { tc.down[addr1] = true }},
		{
			rule: "the nodes notice a failure one after the other",
			prepare: func(tc *testCluster) {
				time.AfterFunc(time.Minute, func() { tc.locked(func() { tc.down[addr1] = true }) })
			},
		},
		{rule: "one node cannot reach an address", prepare: func(tc *testCluster) { tc.blocked = nodeRoute{"1", addr1} }, want: 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			tc := newTestCluster(t, twoAddresses)
			tt.prepare(tc)
			tc.start("0", "1", "2")

			most := 0
			for range 120 {
				time.Sleep(time.Second)
				most = max(most, tc.checkers["0"].Stats().Disputed)
			}

			assert.Equal(t, tt.want, most, tt.rule)
		})
	}
}

func TestAddressIsAssumedUpUntilItIsReached(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newTestCluster(t, twoAddresses)
		tc.down[addr1] = true
		tc.start("0")
		assumed := func() (list []bool) {
			for _, a := range tc.checkers["0"].Addresses(t.Context()) {
				list = append(list, a.IsAssumed)
			}
			return list
		}

		time.Sleep(15 * time.Second)
		assert.Equal(t, []bool{true, false}, assumed(), "before the decision")

		time.Sleep(time.Minute)
		assert.Equal(t, []bool{false, false}, assumed(), "after it")
	})
}

func TestIsolatedNodeChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newTestCluster(t, twoAddresses)
		tc.start("0", "1", "2")
		waitForProbes()
		for _, id := range []string{"0", "1", "2"} { // including the leader
			tc.locked(func() { clear(tc.isolated); tc.isolated[id] = true })
			time.Sleep(10 * time.Minute)
		}
		assert.Zero(t, tc.index, "%d changes: %q", tc.index, tc.authors)
	})
}

// The leader fails before or after each proposal of a state change, so the result is unknown. Another
// node completes the change, and nothing is applied twice.
func TestLeaderFailureDuringStateChange(t *testing.T) {
	for step := range 4 {
		t.Run(fmt.Sprint("at step ", step), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				tc := newTestCluster(t, twoAddresses)
				tc.start("0", "1", "2")
				waitForProbes()
				seen := 0

				failLeaderAtStep := func(node string, _ []record.Change) error {
					if node != "0" {
						return nil
					}
					seen++
					if seen-1 != step {
						return nil
					}
					tc.leader = ""
					tc.dead["0"] = true
					time.AfterFunc(2*time.Second, func() { tc.locked(func() { tc.leader = "1" }) })
					return errors.New("connection lost")
				}

				tc.locked(func() {
					tc.beforeChange = failLeaderAtStep
					tc.afterChange = failLeaderAtStep
					tc.down[addr1] = true
				})
				time.Sleep(31*time.Second + 15*time.Second) // two nodes may need an additional probe

				assert.Equal(t, two, tc.answer(www))
				require.Len(t, tc.authors, 1)
				assert.Regexp(t, `^check: 8\.8\.8\.1 down, `, tc.authors[0])
				assert.True(t, tc.dead["0"])
			})
		})
	}
}

func TestNoStateChangeWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newTestCluster(t, twoAddresses)
		tc.start("0", "1", "2")
		waitForProbes()
		_, paused := tc.checkers["1"].Paused()
		assert.False(t, paused, "although there is a leader")

		lost := time.Now()
		tc.locked(func() {
			tc.leader = ""
			tc.down[addr1] = true
		})
		time.Sleep(10 * time.Minute)
		assert.Equal(t, one+" "+two, tc.answer(www), "without a quorum")
		assert.Zero(t, tc.index)

		for id, c := range tc.checkers {
			since, paused := c.Paused()
			assert.True(t, paused, "node %s", id)
			assert.WithinDuration(t, lost, since, time.Second, "node %s", id)
		}

		tc.locked(func() { tc.leader = "2" })
		time.Sleep(32 * time.Second)
		assert.Equal(t, two, tc.answer(www), "after the quorum was restored")
	})
}

// A server that fails and recovers every 15 s for two hours. The leader changes after the first
// hour.
func TestFlappingServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newTestCluster(t, map[string]string{www: one + " " + two + " check=tcp:443 every=2s"})
		tc.start("0", "1", "2")
		waitForProbes()

		for hour := range 2 {
			before := len(tc.authors)
			for range 3600 / 15 {
				tc.locked(func() { tc.down[addr1] = !tc.down[addr1] })
				time.Sleep(15 * time.Second)
			}

			changes := len(tc.authors) - before
			assert.LessOrEqual(t, changes, 20, "in hour %d", hour)
			if hour == 0 {
				assert.NotZero(t, changes, "in the first hour")
			}
			tc.locked(func() { tc.leader = fmt.Sprint((hour + 1) % 3) })
		}
	})
}

// After an override has expired, the health check determines the state again.
func TestDrainExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		tc := newTestCluster(t, twoAddresses)
		tc.start("0", "1", "2")
		waitForProbes()
		tc.locked(func() {
			tc.observed[record.SubjectOf(addr1, nil)] = record.Observation{
				State: record.Drained, Since: time.Now().Unix(), Until: time.Now().Add(time.Hour).Unix(), By: "ann",
			}
			tc.index++
		})
		time.Sleep(time.Second)
		got := tc.answer(www)
		assert.Equal(t, two, got, "the response contains %q although %s is drained", got, one)
		time.Sleep(time.Hour)
		got = tc.answer(www)
		assert.Equal(t, one+" "+two, got, "the response contains %q after the override has expired", got)
		assert.Empty(t, tc.observed, "remaining observations")
	})
}
