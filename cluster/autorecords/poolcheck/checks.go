// Package poolcheck probes the addresses of pools and lets the cluster decide which of them are
// healthy.
//
// Each node probes addresses that its [TargetPolicy] allows (probe.go), when the schedule assigns
// them to it (schedule.go). The leader collects the results (report.go) and decides about state
// changes (vote.go, flap_damping.go). A subject (record.Subject) is an address with its health
// check; an observation (record.Observation) is the replicated state of a subject.
//
// No connection is made that the policy does not allow. A single node with wrong results changes
// nothing. The failure of a leader loses no decision, since each node keeps its results until the
// cluster has decided.
//
// The package reads pools through a small interface and passes changes to a function. It must not
// depend on how addresses are generated from the states, on the store, or on Raft.
package poolcheck

import (
	"context"
	"encoding/json"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// probeTick is the interval at which a node starts the probes that are due.
	probeTick = 100 * time.Millisecond
	// leaderTick is the interval at which nodes read the state of the store, and the leader makes
	// decisions.
	leaderTick = 250 * time.Millisecond
	// poolReadInterval is the interval at which all pools are read although none has changed, since
	// zones are created and deleted. If that takes long, it is done less often, for at most
	// 1/poolReadShare of the time.
	poolReadInterval = 2 * time.Second
	poolReadShare    = 100
	// fullScanInterval is the interval at which the leader checks whether the addresses of all names
	// are up to date, if any entry was applied in the meantime.
	fullScanInterval = time.Minute
	// reportInterval is the interval at which the leader requests the results of each node.
	reportInterval = 400 * time.Millisecond
	// reportTimeout limits each request of the leader, and resultsTimeout a request by a user, who
	// waits for it.
	reportTimeout  = 4 * time.Second
	resultsTimeout = time.Second
	// reportLifetime is the time for which a report is valid. It is long, since a busy node must
	// stay in the schedule: each change of the schedule starts a new order. A failed node refuses
	// the next request.
	reportLifetime = 10 * time.Second
	// pausedAfter is the time without contact to a leader after which a node reports that checks
	// are paused.
	pausedAfter = 5 * time.Second
	// proposeTimeout limits each proposal of the leader. What fails is repeated at the next
	// leaderTick.
	proposeTimeout = 5 * time.Second
)

// Options are the dependencies of a Checker. All functions may be called from any goroutine.
type Options struct {
	ID      string                   // ID of this node
	Labels  func() map[string]string // labels of this node
	Prober  *Prober                  // performs the probes
	View    func() View              // returns the newest state
	Propose func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	Leading func() bool // reports whether this node is the leader
	// Returns the IDs of all nodes, or nil while they are unknown.
	Nodes   func() []string
	Voters  func() int                                                            // returns the number of voters
	Request func(ctx context.Context, id string, question []byte) ([]byte, error) // sends a request to HandleRequest of another node

	Now func() time.Time // time.Now if nil
	Log *slog.Logger     // may be nil

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// Checker probes addresses on this node. While the node is the leader, it also decides about their
// state from the results of all nodes. It is safe for concurrent use.
type Checker struct {
	o      Options
	local  *localProbes
	ctx    context.Context
	cancel context.CancelFunc
	done   sync.WaitGroup

	state   atomic.Pointer[poolState]
	started time.Time
	probes  [outcomeCount]atomic.Uint64

	disputed atomic.Pointer[[]record.Subject] // on the leader: subjects for which the nodes have different results
	unprobed atomic.Pointer[unprobedSubjects] // on the leader
	updates  updateTracker

	// The fields below are only used by the goroutine of update.
	lastView     View              // view from which state was read
	lastRead     time.Time         // time at which all pools were read
	readIndex    uint64            // log index of that read
	readDuration time.Duration     // duration of reading all pools
	staleNames   map[poolName]bool // names whose addresses may be outdated
	lastFullScan time.Time         // on the leader: time at which all names were checked; zero: not yet
	scanIndex    uint64            // log index of that check
	cache        poolCache
	flaps        *flapTracker
	votes        voteCounter
	budgets      map[record.Name]*changeBudget
	unusedSince  map[record.Subject]time.Time // observations without a pool, with the time at which they became unused
	lastFailure  string                       // error of the last proposal; empty: none

	reports reportCollector
}

// New returns a Checker that does no background work until Start.
func New(o Options) *Checker {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	c := &Checker{
		o:           o,
		started:     o.Now(),
		cache:       poolCache{},
		flaps:       newFlapTracker(),
		votes:       voteCounter{},
		staleNames:  map[poolName]bool{},
		budgets:     map[record.Name]*changeBudget{},
		unusedSince: map[record.Subject]time.Time{},
	}
	c.reports.reports = map[string]nodeReport{}
	c.reports.lastRequest = map[string]time.Time{}
	c.updates.zones = map[record.Name]bool{}
	c.updates.refused = map[poolName]refusedUpdate{}
	c.updates.completed.L = &c.updates.mu
	c.local = newLocalProbes(o.ID, o.Prober, o.Now, func(out Outcome) { c.probes[out].Add(1) })
	c.ctx, c.cancel = context.WithCancel(context.Background())
	return c
}

// Start starts the probes and the updates of pools. Call it at most once, before Close.
func (c *Checker) Start() {
	c.done.Go(c.runProbes)
	c.done.Go(c.runUpdates)
}

// Open starts a Checker.
func Open(o Options) *Checker {
	c := New(o)
	c.Start()
	return c
}

// Close stops all probes. A pending proposal is canceled, but may still be applied.
func (c *Checker) Close() {
	c.cancel()
	c.done.Wait()
	c.updates.workers.Wait()
	if c.lastView != nil {
		c.lastView.Close()
	}
	c.local.running.Wait()
	c.reports.requests.Wait()
}

// runProbes starts the probes that are due. Without addresses, it polls less often.
func (c *Checker) runProbes() {
	fast := time.NewTimer(probeTick)
	slow := scheduling.NewTicker(leaderTick)
	defer fast.Stop()
	defer slow.Stop()
	job := c.o.Jobs.Add("starting health checks") // works on each node
	defer job.End()
	for {
		job.Step()
		select {
		case <-fast.C:
		case <-slow.C:
		case <-c.ctx.Done():
			return
		}
		c.local.startProbes(c.ctx)
		if c.local.hasTargets() {
			fast.Reset(probeTick)
		}
	}
}

// runUpdates calls update at each leaderTick. The common ticker slows down while the store is idle,
// but a server can fail at any time, so a leader with addresses to probe keeps its own pace.
func (c *Checker) runUpdates() {
	common := scheduling.NewTicker(leaderTick)
	defer common.Stop()
	job := c.o.Jobs.Add("updating pools") // works on the leader
	defer job.End()
	for {
		job.Step()
		ticks := common.C
		if c.local.hasTargets() && c.o.Leading() {
			ticks = time.After(scheduling.UntilNextTick(leaderTick))
		}
		select {
		case <-ticks:
			c.update()
		case <-c.ctx.Done():
			return
		}
	}
}

// update follows the store and, on the leader, makes decisions.
func (c *Checker) update() {
	state := c.refreshState()
	if state == nil || !c.o.Leading() {
		c.reports.reset()
		clear(c.votes)
		clear(c.staleNames)
		c.updates.clear()
		c.lastFullScan = time.Time{}
		c.disputed.Store(nil)
		c.unprobed.Store(nil)
		return
	}
	if len(state.pools)+len(state.observed) == 0 {
		return
	}
	c.markAllNamesIfDue(state)
	if len(state.targets)+len(state.observed) > 0 {
		c.requestReports()
	}
	c.decide(state)
}

// markAllNamesIfDue makes the leader check the addresses of all names. A new leader does not know
// which names its predecessor has not updated.
func (c *Checker) markAllNamesIfDue(state *poolState) {
	now := c.o.Now()
	if now.Sub(c.lastFullScan) <= fullScanInterval {
		return
	}

	// The result depends only on the store, and outdated names stay in staleNames until they are updated.
	isUnchanged := !c.lastFullScan.IsZero() && c.scanIndex == state.applied
	c.lastFullScan = now
	c.scanIndex = state.applied
	if isUnchanged {
		return
	}

	for name := range state.pools {
		c.staleNames[name] = true
	}
}

// currentState returns the state of the newest view, or nil before the first view.
func (c *Checker) currentState() *poolState {
	v := c.o.View()
	if v == nil {
		return nil
	}
	defer v.Close()
	if state := c.state.Load(); state != nil && state.applied == v.Applied() {
		return state
	}
	return &poolState{applied: v.Applied(), poolIndex: poolCache{}.buildIndex(v), observed: readObservations(v)}
}

// refreshState reads the parts of the store that may have changed, and updates the probes of this
// node. In a busy cluster, the index changes each time, but the pools rarely do.
func (c *Checker) refreshState() *poolState {
	v := c.o.View()
	if v == nil {
		return nil
	}

	old := c.state.Load()
	now := c.o.Now()
	if old == nil {
		old = &poolState{}
	}

	// If View.Same ignores created and deleted zones, every entry is followed by a read, even if it
	// is the last one.
	isReadDue := c.readIndex != v.Applied() && now.Sub(c.lastRead) > max(poolReadInterval, poolReadShare*c.readDuration)
	if z, ok := v.(zoneComparer); ok && z.ComparesZones() {
		isReadDue = false
	}
	samePools := false
	sameObservations := false
	if c.lastView != nil {
		if old.applied == v.Applied() && !isReadDue {
			v.Close()
			return old
		}
		samePools, sameObservations = v.Same(c.lastView)
		c.lastView.Close()
	}
	c.lastView = v

	next := &poolState{applied: v.Applied(), poolIndex: old.poolIndex, observed: old.observed, observedBefore: old.observedBefore}
	if !samePools || isReadDue {
		next.poolIndex = c.cache.buildIndex(v)
		c.lastRead = now
		c.readIndex = v.Applied()
		c.readDuration = c.o.Now().Sub(now)
	}
	if !sameObservations {
		next.observedBefore = old.observed
		next.observed = readObservations(v)
		c.flaps.update(next)
		next.changedNames(old.observed, func(name poolName) { c.staleNames[name] = true })
	}
	if next.poolIndex != old.poolIndex || !sameObservations {
		c.local.setTargets(next)
	}

	c.state.Store(next)
	return next
}

// HandleRequest handles a request that a Checker sent with Options.Request.
func (c *Checker) HandleRequest(b []byte) ([]byte, error) {
	var request reportRequest
	if err := json.Unmarshal(b, &request); err != nil {
		return nil, fmt.Errorf("invalid request about health checks: %w", err)
	}
	var r report
	if request.Schedule != nil {
		c.local.setSchedule(*request.Schedule)
		r = c.local.report()
		r.Labels = c.o.Labels()
	}
	if request.AllResults {
		r.AllResults = c.local.allResults()
	}
	return json.Marshal(r)
}

// Paused reports whether health checks are paused, and since when. Without contact to a leader,
// nodes stop probing and the decided states stay as they are. It is false if there are no addresses
// to probe.
func (c *Checker) Paused() (since time.Time, paused bool) {
	state := c.state.Load()
	if state == nil || len(state.targets) == 0 {
		return time.Time{}, false
	}
	c.local.mu.Lock()
	defer c.local.mu.Unlock()
	since = c.local.scheduled
	if since.IsZero() {
		since = c.started
	}
	return since, c.o.Now().Sub(since) > pausedAfter
}
