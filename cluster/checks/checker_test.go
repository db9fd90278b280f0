package checks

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
	probes       map[netip.Addr]int
	beforeChange func(node string, changes []record.Change) error // called before a proposal is applied; an error rejects it
	afterChange  func(node string, changes []record.Change) error // called after a proposal was applied; an error hides the result
	refused      string                                           // owner whose address updates are refused
	checkers     map[string]*Checker
}

func newTestCluster(t testing.TB, pools map[string]string) *testCluster {
	w := &testCluster{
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
		w.pools[at] = p.String()
		w.answers[at] = w.expectedAnswer(at)
	}
	return w
}

// start starts nodes until the end of the test.
func (w *testCluster) start(ids ...string) {
	for _, id := range ids {
		c := Open(Options{
			ID: id, Labels: func() map[string]string { return nil },
			Eyes: &Prober{
				Guard: &Guard{},
				Dial:  func(_ context.Context, to netip.AddrPort) (net.Conn, error) { return w.dial(id, to.Addr()) },
			},
			View:    func() View { return testView{w} },
			Leading: func() bool { w.mu.Lock(); defer w.mu.Unlock(); return w.leader == id },
			Nodes:   func() []string { return ids },
			Voters:  func() int { return len(ids) },
			Ask:     func(_ context.Context, to string, q []byte) ([]byte, error) { return w.request(to, q) },
			Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
				return w.propose(id, changes)
			},
		})
		w.locked(func() { w.checkers[id] = c })
		w.t.Cleanup(c.Close)
	}
}

func (w *testCluster) locked(f func()) {
	w.mu.Lock()
	defer w.mu.Unlock()
	f()
}

func (w *testCluster) dial(node string, to netip.Addr) (net.Conn, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	w.probes[to]++
	if w.down[to] || w.isolated[node] {
		return nil, syscall.ECONNREFUSED
	}
	here, there := net.Pipe()
	there.Close()
	return here, nil
}

func (w *testCluster) request(to string, q []byte) ([]byte, error) {
	w.mu.Lock()
	dead := w.dead[to]
	c := w.checkers[to]
	w.mu.Unlock()
	if dead || c == nil {
		return nil, errors.New("node unavailable")
	}
	return c.HandleRequest(q)
}

// propose applies changes like the store.
func (w *testCluster) propose(node string, changes []record.Change) ([]record.Result, error) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if w.leader == "" || w.dead[node] {
		return nil, record.ErrNotDone
	}
	if w.beforeChange != nil {
		if err := w.beforeChange(node, changes); err != nil {
			return nil, err
		}
	}
	var out []record.Result
	for _, c := range changes {
		w.index++
		if w.refused != "" && slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.Owner == record.MustName(w.refused) }) {
			out = append(out, record.Result{Status: record.Refused, Reason: "too large", Index: w.index})
			continue
		}
		moved := false
		for _, op := range c.Ops {
			switch op.Kind {
			case record.OpObserve:
				s := record.Subject(op.Data[0])
				now, exists := w.observed[s]
				if was := op.Data[1]; exists != (len(was) > 0) || (exists && string(now.Encode()) != string(was)) {
					continue // its precondition does not hold
				}
				delete(w.observed, s)
				if len(op.Data[2]) > 0 {
					o, err := record.DecodeObservation(op.Data[2])
					assert.NoError(w.t, err)
					w.observed[s] = o
				}
			case record.OpRemake:
				at := poolName{op.Zone, op.Owner}
				if want := w.expectedAnswer(at); w.answers[at] != want {
					w.answers[at] = want
					moved = true
				}
			}
		}
		if moved {
			w.authors = append(w.authors, c.By)
			w.times = append(w.times, time.Now())
		}
		out = append(out, record.Result{Status: record.OK, Index: w.index})
	}
	if w.afterChange != nil {
		if err := w.afterChange(node, changes); err != nil {
			return nil, err
		}
	}
	return out, nil
}

// expectedAnswer returns the addresses of a name that follow from the decided states.
func (w *testCluster) expectedAnswer(at poolName) string {
	p, err := record.ParsePool(w.pools[at])
	require.NoError(w.t, err)
	var up []string
	for _, a := range p.Groups[0] {
		if w.observed[record.SubjectOf(a, &p.Check)].State != record.Down && w.observed[record.SubjectOf(a, nil)].State < record.Down {
			up = append(up, a.String())
		}
	}
	return strings.Join(up, " ")
}

func (w *testCluster) answer(owner string) string {
	w.mu.Lock()
	defer w.mu.Unlock()
	return w.answers[poolName{record.MustName("example.org."), record.MustName(owner)}]
}

type testView struct{ *testCluster }

func (v testView) Applied() uint64                       { v.mu.Lock(); defer v.mu.Unlock(); return v.index + 1 }
func (v testView) Same(View) (makers, observations bool) { return true, false }
func (v testView) Close()                                {}
func (v testView) Makers(yield func(AddressSource) bool) {
	v.mu.Lock()
	defer v.mu.Unlock()
	for at, text := range v.pools {
		if !yield(AddressSource{Zone: at.zone, Owner: at.owner, Type: record.TypePool, RData: []byte(text)}) {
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
		w := newTestCluster(t, twoAddresses)
		w.start("0", "1", "2")
		waitForProbes()
		w.locked(func() { clear(w.probes) })
		time.Sleep(5 * time.Minute)

		w.locked(func() {
			for a, n := range w.probes {
				assert.InDelta(t, 30, n, 1, "probes of %v in five minutes", a)
			}
			w.down[addr1] = true
		})

		time.Sleep(31 * time.Second)
		assert.Equal(t, two, w.answer(www))

		w.locked(func() { w.down[addr1] = false })
		time.Sleep(31 * time.Second)
		assert.Equal(t, one+" "+two, w.answer(www))

		want := []string{"check: 8.8.8.1 down, 3 of 3 nodes", "check: 8.8.8.1 up, 3 of 3 nodes"}
		assert.Equal(t, want, w.authors)
	})
}

// A name whose update is refused is reported until an update succeeds. The others are updated.
func TestRefusedUpdateBlocksNoOther(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		pools := map[string]string{}
		for i := range 20 {
			pools[fmt.Sprintf("n%d.example.org.", i)] = twoAddresses[www]
		}
		w := newTestCluster(t, pools)
		w.start("0", "1", "2")
		waitForProbes()

		w.locked(func() {
			w.down[addr1] = true
			w.refused = "n7.example.org."
		})
		time.Sleep(31 * time.Second)
		for owner := range pools {
			assert.Equal(t, owner != w.refused, w.answer(owner) == two, "whether %s is updated", owner)
		}

		first, all := w.checkers["0"].Outdated(5)
		assert.Equal(t, 1, all)
		assert.Equal(t, "n7.example.org.", first[0].Name)
		assert.Equal(t, "too large", first[0].Reason)

		_, all = w.checkers["1"].Outdated(5)
		assert.Zero(t, all, "on a follower")

		w.locked(func() { w.refused = "" })
		time.Sleep(2 * maxRetryDelay)
		_, all = w.checkers["0"].Outdated(5)
		assert.Zero(t, all, "after an update")
		assert.Equal(t, two, w.answer("n7.example.org."))
	})
}

func TestOnlyDifferentResultsAreDisputed(t *testing.T) {
	for _, tt := range []struct {
		nodes []string
		want  int
	}{{[]string{"0"}, 0}, {[]string{"0", "1", "2"}, 1}} { // several nodes notice a failure one after the other
		synctest.Test(t, func(t *testing.T) {
			w := newTestCluster(t, twoAddresses)
			w.start(tt.nodes...)
			waitForProbes()
			w.locked(func() { w.down[addr1] = true })
			most := 0
			for range 45 {
				time.Sleep(time.Second)
				most = max(most, w.checkers["0"].Stats().Disputed)
			}
			got := w.answer(www)
			assert.Equal(t, tt.want, most, "%d nodes", len(tt.nodes))
			assert.Equal(t, two, got, "%d nodes", len(tt.nodes))
		})
	}
}

func TestIsolatedNodeChangesNothing(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t, twoAddresses)
		w.start("0", "1", "2")
		waitForProbes()
		for _, id := range []string{"0", "1", "2"} { // including the leader
			w.locked(func() { clear(w.isolated); w.isolated[id] = true })
			time.Sleep(10 * time.Minute)
		}
		assert.Zero(t, w.index, "%d changes: %q", w.index, w.authors)
	})
}

// The leader fails before or after each proposal of a state change, so the result is unknown. Another
// node completes the change, and nothing is applied twice.
func TestLeaderFailureDuringStateChange(t *testing.T) {
	for step := range 4 {
		t.Run(fmt.Sprint("at step ", step), func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				w := newTestCluster(t, twoAddresses)
				w.start("0", "1", "2")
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
					w.leader = ""
					w.dead["0"] = true
					time.AfterFunc(2*time.Second, func() { w.locked(func() { w.leader = "1" }) })
					return errors.New("connection lost")
				}

				w.locked(func() {
					w.beforeChange = failLeaderAtStep
					w.afterChange = failLeaderAtStep
					w.down[addr1] = true
				})
				time.Sleep(31*time.Second + 15*time.Second) // two nodes may need an additional probe

				assert.Equal(t, two, w.answer(www))
				require.Len(t, w.authors, 1)
				assert.Regexp(t, `^check: 8\.8\.8\.1 down, `, w.authors[0])
				assert.True(t, w.dead["0"])
			})
		})
	}
}

func TestNoStateChangeWithoutQuorum(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t, twoAddresses)
		w.start("0", "1", "2")
		waitForProbes()
		_, paused := w.checkers["1"].Paused()
		assert.False(t, paused, "although there is a leader")

		lost := time.Now()
		w.locked(func() {
			w.leader = ""
			w.down[addr1] = true
		})
		time.Sleep(10 * time.Minute)
		assert.Equal(t, one+" "+two, w.answer(www), "without a quorum")
		assert.Zero(t, w.index)

		for id, c := range w.checkers {
			since, paused := c.Paused()
			assert.True(t, paused, "node %s", id)
			assert.WithinDuration(t, lost, since, time.Second, "node %s", id)
		}

		w.locked(func() { w.leader = "2" })
		time.Sleep(32 * time.Second)
		assert.Equal(t, two, w.answer(www), "after the quorum was restored")
	})
}

// A server that fails and recovers every 15 s for two hours. The leader changes after the first
// hour.
func TestFlappingServer(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t, map[string]string{www: one + " " + two + " check=tcp:443 every=2s"})
		w.start("0", "1", "2")
		waitForProbes()

		for hour := range 2 {
			before := len(w.authors)
			for range 3600 / 15 {
				w.locked(func() { w.down[addr1] = !w.down[addr1] })
				time.Sleep(15 * time.Second)
			}

			changes := len(w.authors) - before
			assert.LessOrEqual(t, changes, 20, "in hour %d", hour)
			if hour == 0 {
				assert.NotZero(t, changes, "in the first hour")
			}
			w.locked(func() { w.leader = fmt.Sprint((hour + 1) % 3) })
		}
	})
}

// After an override has expired, the health check determines the state again.
func TestDrainExpires(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		w := newTestCluster(t, twoAddresses)
		w.start("0", "1", "2")
		waitForProbes()
		w.locked(func() {
			w.observed[record.SubjectOf(addr1, nil)] = record.Observation{
				State: record.Drained, Since: time.Now().Unix(), Until: time.Now().Add(time.Hour).Unix(), By: "ann",
			}
			w.index++
		})
		time.Sleep(time.Second)
		got := w.answer(www)
		assert.Equal(t, two, got, "the response contains %q although %s is drained", got, one)
		time.Sleep(time.Hour)
		got = w.answer(www)
		assert.Equal(t, one+" "+two, got, "the response contains %q after the override has expired", got)
		assert.Empty(t, w.observed, "remaining observations")
	})
}
