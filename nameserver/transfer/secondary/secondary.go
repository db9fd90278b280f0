// Package secondary transfers zones from primaries outside the cluster (RFC 1034 section 4.3.5).
//
// It implements the client side of SOA queries, AXFR (RFC 5936) and IXFR (RFC 1995), limits what a
// hostile primary can cause, schedules refreshes by the timers of the SOA, and proposes the changes
// that a transfer contains. Only the leader transfers zones; its state is replicated, so that any
// node can take over.
//
// It must not depend on Raft, on who else serves the zone, or on how queries are answered.
package secondary

import (
	"context"
	"crypto/x509"
	"errors"
	"iter"
	"log/slog"
	"math/rand/v2"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/internal/due"
	"github.com/eider-dns/eider/nameserver/internal/zoneset"
	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// pollInterval is the interval at which due refreshes are started.
	pollInterval = 250 * time.Millisecond
	// proposeTimeout is long enough for an election.
	proposeTimeout = 30 * time.Second
	// minTimer and maxTimer limit the timers of an SOA (RFC 1912 section 2.2 recommends hours to
	// weeks).
	minTimer = time.Second
	maxTimer = 14 * 24 * time.Hour
	// minExpire is the lowest EXPIRE in seconds with which a zone lasts until its next refresh.
	minExpire = 3
	// firstRetry is the delay after the first failure. It doubles up to the RETRY value of the SOA,
	// or to maxRetry if no SOA is known.
	firstRetry = 2 * time.Second
	maxRetry   = 10 * time.Minute
	// The replicated expiration time is updated when it changes by this fraction of EXPIRE, at most
	// by maxExpiryError (recordCheck).
	expiryPrecision = 20
	maxExpiryError  = time.Hour
)

// View is a consistent version of the store.
type View interface {
	access.Reader
	Settings() uint64
	FindZone(apex record.Name) (record.Zone, bool)
	ZoneSetting(apex record.Name, n record.ZoneSetting) []byte
	ZoneSettings(n record.ZoneSetting) iter.Seq2[record.Zone, []byte]
	Get(zone uint32, key []byte, t record.Type) record.Set
	RRsets(zone uint32, from record.Name) iter.Seq[record.RRset]
	Close()
}

// Options are the dependencies of a Refresher. SendToLeader and the fields after Expired are optional. The
// functions are called from several goroutines; View, Leading and Expired must not block.
type Options struct {
	View         func() View
	Access       *access.Cache // TSIG keys, and access rules for NOTIFY
	Propose      func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	Leading      func() bool                                     // reports whether this node is the leader, which transfers the zones
	SendToLeader func(ctx context.Context, message []byte) error // calls Refresher.OnMessage on the leader; nil if there is no other node
	// Expired and ExpiredSet receive the content IDs of the expired zones, which must not be served.
	// The map of Expired is a new copy for each call, and may be nil or empty. ExpiredSet needs no
	// copy. Either function may be nil.
	Expired    func(zones map[uint32]struct{})
	ExpiredSet func(zones zoneset.Set)

	// SkipsFirstSearch makes Open return without reading the zones. The caller must then call
	// Refresher.FindExpired before it serves any.
	SkipsFirstSearch bool

	// HasSecondaries reports whether other servers are known to transfer a zone from the cluster.
	HasSecondaries func(view View, apex record.Name) bool

	Sources []netip.Addr // source addresses, at most one per family; by default the system selects them

	Validator *validation.Validator // nil disables DNSSEC validation

	// AgreedTime returns the time by which zones expire, which all nodes should agree on. It must
	// not wait. nil means Now.
	AgreedTime func() time.Time

	Roots  func() (*x509.CertPool, error) // returns the CAs for primaries over TLS ([Client.Roots]); nil selects those of the system
	Limits Limits
	Memory int              // limit for the memory of all transfers in bytes; 0 means DefaultMemory
	Now    func() time.Time // nil means time.Now
	Rand   func() float64   // returns values in [0, 1) for jitter; nil means math/rand
	Log    *slog.Logger     // nil disables logging

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// task is the schedule of a secondary zone on the leader.
type task struct {
	apex      record.Name
	setting   []byte
	contentID uint32 // ID of the zone's content at the last check
	primaries []Primary
	lastGood  int // index of the primary that a refresh starts with, and then of the one that has responded

	busyPrimary int  // index of the last primary that had no free slot
	awaitsBusy  bool // the next refresh repeats the last one, and starts with that primary

	// missed has the errors of the primaries with a newer version that could not be transferred. That
	// remains true if they stop responding. Only the refresh uses it.
	missed map[Primary]error

	timer       due.Item[*task] // in Refresher.timers, then in Refresher.ready, and in neither during a refresh
	isRequested bool            // by a NOTIFY or a user, so that it precedes the refreshes by timers
	notifiers   []netip.Addr    // primaries that have sent a NOTIFY, and have not been queried since
	notifier    netip.Addr      // the one of them that the current refresh queries first

	next          time.Time
	failures      int
	lastErr       error // of the last refresh
	checked       bool  // a primary has responded, so the zone has a record.ZoneRefresh while it is secondary
	refreshing    bool
	slot          *slot // of the current refresh; nil if that has yielded it
	refreshAgain  bool  // another refresh was requested during the current one
	mode          refreshMode
	forcedRetries int // of the current forced refresh
}

// Refresher transfers the secondary zones of the cluster while this node is the leader, and determines
// on all nodes which of them have expired. It is safe for concurrent use.
type Refresher struct {
	options    Options
	ctx        context.Context
	cancel     context.CancelFunc
	running    sync.WaitGroup
	stats      stats
	memory     *memoryPool
	slotFreed  chan struct{}     // see signalFreeSlot
	refusedLog access.LogLimiter // limits log entries about refused NOTIFYs
	// When (time.Time) a Primary was last unreachable. The key is the whole Primary, since a TLS
	// error may concern only one zone's configuration.
	unreachableSince sync.Map

	mu               sync.Mutex // guards the fields below
	tasks            map[record.Name]*task
	failing          map[record.Name]*task // those with an error
	keyDifferences   map[record.Name]KeyDifference
	taskWatcher      store.ZoneWatcher
	syncedSettings   uint64 // View.Settings at the last syncTasks; 0 if it has not run
	timers           *due.Queue[*task]
	ready            map[netip.Addr]*due.Queue[*task] // due tasks, by the primary to query first
	slots            transferSlots
	lifetimes        map[record.Name]*lifetime
	lifetimeWatcher  store.ZoneWatcher
	expirations      due.Queue[record.Name]
	emptyPrimaries   int
	expirySettings   uint64 // View.Settings when the lifetimes were read
	expiryStale      bool   // zones may have changed without a change of View.Settings
	fileIndex        uint64 // log index of the view that the lifetimes were read from, if it read store.db and not memory; else 0
	expired          zoneset.Set
	isUnpublished    bool // expired has changed since it was passed to the Options
	isSendingPending bool
	leaderRequests   map[notification]leaderRequest // requests sent to the leader after a NOTIFY
	invalidSettings  map[record.Name]string         // values of ZoneSecondary that could not be decoded

	expiresAt sync.Map     // Unix seconds (int64) by content ID (uint32)
	clock     atomic.Int64 // Unix seconds at the last poll
}

// New returns a Refresher that does no background work until Start.
func New(o Options) *Refresher {
	if o.Now == nil {
		o.Now = time.Now
	}
	if o.AgreedTime == nil {
		o.AgreedTime = o.Now
	}
	if o.Rand == nil {
		o.Rand = rand.Float64
	}
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	rf := &Refresher{
		options:         o,
		leaderRequests:  make(map[notification]leaderRequest),
		invalidSettings: make(map[record.Name]string),
		lifetimes:       make(map[record.Name]*lifetime),
		lifetimeWatcher: store.ZoneWatcher{Serials: true},
		expiryStale:     true,
		slots:           transferSlots{byAddress: make(map[netip.Addr]int)},
		memory:          newMemoryPool(o.Memory),
		slotFreed:       make(chan struct{}, 1),
	}
	rf.clearTasks()
	rf.ctx, rf.cancel = context.WithCancel(context.Background())
	return rf
}

// Start starts refreshing and expiring zones. Call it at most once, before Close.
func (rf *Refresher) Start() {
	if !rf.options.SkipsFirstSearch {
		rf.updateExpired()
	}
	rf.running.Go(rf.run)
}

// Open starts a Refresher, which runs until Close.
func Open(o Options) *Refresher {
	rf := New(o)
	rf.Start()
	return rf
}

// SetMemory changes Options.Memory. It may be called at any time.
func (rf *Refresher) SetMemory(octets int) { rf.memory.setLimit(octets) }

// Close stops all transfers. A proposed change may still be committed.
func (rf *Refresher) Close() {
	rf.cancel()
	rf.running.Wait()

	rf.mu.Lock()
	defer rf.mu.Unlock()
	rf.slots.closeIdle()
}

func (rf *Refresher) run() {
	t := scheduling.NewTicker(pollInterval)
	defer t.Stop()
	var leading leadership
	defer leading.stop()

	// Only the leader transfers zones, but each node determines which of them have expired.
	job := rf.options.Jobs.Add("refreshing secondary zones") // works on the leader, and partly each node
	defer job.End()
	for {
		job.Step()
		isPoll := false
		select {
		case <-rf.ctx.Done():
			return
		case <-rf.slotFreed:
		case <-t.C:
			isPoll = true
		}
		switch now := rf.options.Leading(); {
		case now && leading.ctx == nil:
			leading.ctx, leading.cancel = context.WithCancel(rf.ctx)
		case !now && leading.ctx != nil:
			leading.stop()
			rf.clearTasks()
		}
		if isPoll {
			rf.updateExpired()
			rf.removeOldUnreachable()
			if leading.ctx != nil {
				rf.syncTasks()
			}
			rf.sendPendingRequests()
		}

		rf.mu.Lock()
		if leading.ctx != nil {
			rf.startRefreshes(leading.ctx)
		}
		rf.slots.closeIdle()
		rf.mu.Unlock()
	}
}

// leadership is the period in which this node is the leader.
type leadership struct {
	ctx    context.Context
	cancel context.CancelFunc
}

func (l *leadership) stop() {
	if l.ctx != nil {
		l.cancel()
		l.ctx = nil
	}
}

// clearTasks is called when another node becomes the leader.
func (rf *Refresher) clearTasks() {
	rf.mu.Lock()
	defer rf.mu.Unlock()

	rf.tasks = make(map[record.Name]*task)
	rf.failing = make(map[record.Name]*task)
	rf.syncedSettings = 0
	rf.timers = new(due.Queue[*task])
	rf.ready = make(map[netip.Addr]*due.Queue[*task])
	rf.taskWatcher = store.ZoneWatcher{Serials: true}
	rf.keyDifferences = nil
}

// syncTasks updates the tasks after a change of settings.
func (rf *Refresher) syncTasks() {
	now := rf.options.Now()
	rf.mu.Lock()
	defer rf.mu.Unlock()
	view := rf.options.View() // opened after locking, so that it includes the results of finished refreshes
	defer view.Close()
	update := func(apex record.Name) { rf.syncTask(view, apex, now) }
	isKnown := rf.taskWatcher.Changed(view, update) || (view.Settings() == rf.syncedSettings && rf.syncedSettings != 0)
	rf.syncedSettings = view.Settings()
	if isKnown {
		return
	}
	for apex := range rf.tasks {
		update(apex)
	}
	for zone := range view.ZoneSettings(record.ZoneSecondary) {
		update(zone.Apex.Lower())
	}
}

// syncTask adds, replaces or removes the task of a zone.
func (rf *Refresher) syncTask(view View, apex record.Name, now time.Time) {
	t := rf.tasks[apex]
	value := view.ZoneSetting(apex, record.ZoneSecondary)
	zone, _ := view.FindZone(apex)
	if t != nil {
		if string(t.setting) == string(value) && !rf.wasReset(view, t, zone) {
			return
		}
		t.timer.Remove()
		delete(rf.tasks, apex)
		delete(rf.failing, apex)
		delete(rf.keyDifferences, apex)
	}

	if value == nil {
		delete(rf.invalidSettings, apex)
		return
	}
	primaries, err := DecodePrimaries(value)
	if err != nil {
		if rf.invalidSettings[apex] != string(value) {
			rf.invalidSettings[apex] = string(value)
			rf.options.Log.LogAttrs(rf.ctx, slog.LevelError, "invalid primaries of a secondary zone",
				slog.String("zone", apex.String()), slog.Any("err", err))
		}
		return
	}

	t = &task{apex: apex, contentID: zone.ID, setting: append([]byte(nil), value...), primaries: primaries}
	t.timer.Value = t
	rf.tasks[apex] = t

	// After a change of the leader, the zones are refreshed within takeOverTime, at random times to
	// spread the load.
	if r, ok := DecodeRefreshed(view.ZoneSetting(apex, record.ZoneRefresh)); ok && r.Checked > 0 {
		t.checked = true
		now = now.Add(time.Duration(rf.options.Rand() * float64(takeOverTime)))
		t.lastGood = max(0, slices.IndexFunc(primaries, func(m Primary) bool { return m.String() == r.Primary }))
	}
	rf.schedule(t, now)
}

// schedule sets the time of the next refresh of a zone whose refresh is not running.
func (rf *Refresher) schedule(z *task, next time.Time) {
	z.next = next
	rf.timers.Set(&z.timer, next)
}

// wasReset reports whether a zone has to be transferred as if it were new: because it was deleted
// and created again, or was a primary zone in between, which may have changed it. A zone that was
// never transferred keeps its retry delay.
func (rf *Refresher) wasReset(view View, z *task, zone record.Zone) bool {
	value := view.ZoneSetting(zone.Apex, record.ZoneRefresh)
	if z.contentID != zone.ID {
		z.contentID = zone.ID
		r, _ := DecodeRefreshed(value)
		return r.Checked == 0
	}
	if !z.checked || len(value) > 0 {
		return false
	}
	z.checked = false
	if z.refreshing {
		z.refreshAgain = true // the running refresh may have started before that
		return false
	}
	return true
}

// takeOverTime is the time in which a new leader refreshes all zones.
const takeOverTime = 5 * time.Second

// startRefreshes starts the refreshes that are due, as far as there are free slots. rf.mu must be held.
func (rf *Refresher) startRefreshes(ctx context.Context) {
	now := rf.options.Now()
	for first := rf.timers.Due(now); first != nil; first = rf.timers.Due(now) {
		rf.markReady(first.Value, rf.firstAddress(first.Value))
	}
	for addr, queue := range rf.ready { // an address without a free slot has a running refresh, so there are few
		for queue.First() != nil {
			s := rf.slots.acquire(addr)
			if s == nil {
				break
			}

			z := queue.First().Value
			if other := rf.firstAddress(z); other != addr { // it has become unreachable
				rf.slots.release(s)
				rf.markReady(z, other)
				continue
			}
			rf.startRefresh(ctx, z, s)
		}
		if queue.First() == nil {
			delete(rf.ready, addr)
		}
		if rf.slots.used == maxTransfers {
			return
		}
	}
}

// firstAddress selects the primary that the next refresh of a zone queries first, and returns its address.
func (rf *Refresher) firstAddress(z *task) netip.Addr {
	z.notifier = netip.Addr{}
	if len(z.notifiers) > 0 {
		z.notifier = z.notifiers[0]
	}

	// The primaries are in order of preference. A forced refresh accepts any serial, though, so it stays
	// with the last one: a preferred one may lag.
	switch {
	case z.mode != refreshNormal:
	case z.awaitsBusy:
		z.lastGood = z.busyPrimary
	default:
		z.lastGood = 0
	}
	z.lastGood = rf.primaryOrder(z)[0]
	return z.primaries[z.lastGood].Addr.Addr()
}

// requestLead is the time by which requested refreshes precede others.
const requestLead = maxTimer

// markReady makes a task that is due wait for a slot of an address.
func (rf *Refresher) markReady(z *task, addr netip.Addr) {
	if rf.ready[addr] == nil {
		rf.ready[addr] = new(due.Queue[*task])
	}
	at := z.next
	if z.isRequested {
		at = at.Add(-requestLead)
	}
	rf.ready[addr].Set(&z.timer, at)
}

// startRefresh starts a refresh that holds a slot.
func (rf *Refresher) startRefresh(ctx context.Context, z *task, s *slot) {
	z.timer.Remove()
	z.notifiers = z.notifiers[min(len(z.notifiers), 1):]
	z.refreshing = true
	z.refreshAgain = len(z.notifiers) > 0
	z.isRequested = len(z.notifiers) > 0
	z.slot = s
	mode := z.mode
	z.mode = refreshNormal
	rf.running.Go(func() {
		soa, err := rf.refreshZone(ctx, z, mode)

		var keys KeyDifference
		hasCompared := false
		if err == nil {
			keys, hasCompared = rf.compareWithPrimary(ctx, z)
		} else if zs, ok := rf.readZone(z); ok && zs.transferred && soa.Retry == 0 {
			soa, _ = record.ParseSOA(rf.currentSOA(zs)) // for its RETRY interval
		}

		rf.mu.Lock()
		defer rf.mu.Unlock()
		rf.slots.release(z.slot)
		z.slot = nil
		rf.signalFreeSlot()
		if rf.tasks[z.apex] != z {
			return
		}

		// If a primary had no free slot, the zone waits in its queue once before that counts as a failure.
		z.awaitsBusy = errors.Is(err, errNoSlot) && mode == refreshNormal && !z.awaitsBusy
		if z.awaitsBusy {
			z.refreshing = false
			rf.schedule(z, rf.options.Now())
			return
		}

		// A first or forced transfer takes any version, so another primary may have a newer one.
		tookAnyVersion := err == nil && (!z.checked || mode != refreshNormal)
		if tookAnyVersion && len(z.primaries) > 1 {
			z.refreshAgain = true
		}

		z.keepForcedMode(mode, err)
		rf.finishRefresh(z, soa, err)
		if hasCompared {
			rf.setKeyDifference(z.apex, keys)
		}
	})
}

// maxForcedRetries limits the repetitions of a forced refresh to about 15 seconds. A much later one
// could accept a version that the user has never seen.
const maxForcedRetries = 3

// keepForcedMode makes the next refresh repeat a forced one that has failed. A user can also force a
// refresh past the guards of the zone, the conditions that its records must meet ([refreshOverride]).
// The repetition does not inherit that, since the primary may have another version by then.
func (t *task) keepForcedMode(mode refreshMode, err error) {
	if err == nil || mode == refreshNormal || t.forcedRetries == maxForcedRetries {
		t.forcedRetries = 0
		return
	}

	t.failures = t.forcedRetries // earlier failures must not delay it
	t.forcedRetries++
	t.mode = max(t.mode, refreshForced)
}

// finishRefresh schedules the next refresh of a zone.
func (rf *Refresher) finishRefresh(z *task, soa record.SOA, err error) {
	z.refreshing = false
	z.lastErr = err
	jitter := 1 - rf.options.Rand()/10 // up to 10 % earlier, so that zones do not stay synchronized
	now := rf.options.Now()

	if err == nil {
		delete(rf.failing, z.apex)
		z.failures = 0
		z.checked = true
		z.next = now.Add(time.Duration(float64(clampTimer(soa.Refresh)) * jitter))
	} else {
		wait := min(firstRetry<<min(z.failures, 16), maxRetry)
		if soa.Retry > 0 {
			wait = min(wait, clampTimer(soa.Retry))
		}

		rf.failing[z.apex] = z
		z.failures++
		if z.failures == 1 || z.failures&(z.failures-1) == 0 { // 1, 2, 4, 8, ...
			rf.options.Log.LogAttrs(rf.ctx, slog.LevelWarn, "failed to refresh a secondary zone",
				slog.String("zone", z.apex.String()), slog.Int("failures", z.failures), slog.Any("err", err))
		}

		z.next = now.Add(time.Duration(float64(wait) * jitter))
		if l := rf.lifetimes[z.apex]; l != nil && errors.Is(err, errStaleSerial) {
			// The lower serial is accepted when the zone has expired.
			if left := l.end.Time().Sub(rf.options.AgreedTime()); left > 0 && left < z.next.Sub(now) {
				z.next = now.Add(left)
			}
		}
	}

	if z.refreshAgain {
		z.next = now.Add(pollInterval) // frequent requests do not cause continuous transfers
	}
	rf.schedule(z, z.next)
}

// clampTimer limits a timer of an SOA.
func clampTimer(seconds uint32) time.Duration {
	return min(max(time.Duration(seconds)*time.Second, minTimer), maxTimer)
}
