package notify

import (
	"context"
	"errors"
	"iter"
	"maps"
	"net"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/transfer/internal/sourceaddr"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

// One goroutine, [Sender.run], owns all jobs. It runs on every node. On a follower, it only records
// recent changes, fetches the [lag] from the leader, and stores proofs. When the node is elected,
// it uses the changes and the lag to continue the work of the previous leader
// ([senderState.takeOver]). Work that waits for the network runs in the background, and returns its
// result through a channel.

// senderState sends the messages of the jobs in its queue, and handles the responses. Only the
// goroutine of run accesses it, its queue, its auditor and its reporter.
type senderState struct {
	sender  *Sender
	queue   *jobQueue
	auditor *auditor

	leading        bool
	electedAt      time.Time // when this node became the leader, even if it does not send yet
	recentChanges  map[record.Name]recentChange
	bulk           bulkDetector
	pendingReplies map[replyKey]*job
	sockets        [2]*net.UDPConn // IPv4, IPv6
	replies        chan reply
	failing        map[netip.AddrPort]*addressHealth
	confirmed      confirmations
	missingKeys    map[record.Name]struct{} // TSIG keys for which jobs wait
	awaitedLookups map[record.Name]awaitedLookup

	recheckedAt map[netip.AddrPort]time.Time // last call of recheckAddress

	background    *sync.WaitGroup // background tasks
	recordedIndex uint64          // log index up to which all changes are recorded
	lastIndex     uint64          // log index at the last poll
	polledAt      time.Time       // time of the last poll
	deferred      lag             // changes that got no job since there were too many
	scan          *journalScan    // nil if none is running
	fetchingLag   bool            // a request to the leader is running
	lagFetchedAt  time.Time       // time of the last request
	lagReplies    chan *lag       // the result of that request; nil if it failed
	previousLag   *lag            // last known lag of the previous leader; nil if unknown

	fallbacks       int                 // number of running fallback queries
	fallbackResults chan fallbackResult // the results of these queries
	servedIndex     uint64              // all reachable nodes have applied this log index
	held            []*job              // jobs that wait until all nodes have applied a later index
	checkingServed  bool                // a check of the nodes is running
	servedCheckedAt time.Time           // time of the last check
	servedResults   chan uint64         // the log index that this check has waited for
}

// recentChange is a change recorded for the case that this node becomes the leader.
type recentChange struct {
	time  time.Time
	index uint64 // not later than the log index of the change
}

type reply struct {
	from netip.AddrPort
	msg  []byte
}

// replyKey identifies the job for a response.
type replyKey struct {
	from netip.AddrPort
	id   uint16
}

func newState(s *Sender) *senderState {
	st := &senderState{
		sender:          s,
		queue:           newJobQueue(&s.rate),
		recentChanges:   make(map[record.Name]recentChange),
		pendingReplies:  make(map[replyKey]*job),
		replies:         make(chan reply, 64),
		failing:         make(map[netip.AddrPort]*addressHealth),
		missingKeys:     make(map[record.Name]struct{}),
		servedResults:   make(chan uint64, 1),
		recheckedAt:     make(map[netip.AddrPort]time.Time),
		awaitedLookups:  make(map[record.Name]awaitedLookup),
		background:      new(sync.WaitGroup),
		deferred:        lag{All: noIndex},
		lagReplies:      make(chan *lag, 1),
		fallbackResults: make(chan fallbackResult, maxFallbacks),
	}
	st.auditor = &auditor{view: s.options.View, queue: st.queue, confirmed: &st.confirmed, configured: s.configured, isSilent: st.isSilent}
	return st
}

func (s *Sender) run(ctx context.Context) {
	st := newState(s)
	defer func() {
		for _, c := range st.sockets {
			if c != nil {
				_ = c.Close()
			}
		}
		st.background.Wait()
	}()
	pollTicker := scheduling.NewTicker(pollInterval)
	defer pollTicker.Stop()
	timer := time.NewTimer(time.Hour)
	defer timer.Stop()
	job := s.options.Jobs.Add("notifying secondaries") // works on the leader
	defer job.End()
	for {
		job.Step()
		timer.Reset(st.idleTime())
		select {
		case <-ctx.Done():
			return
		case <-pollTicker.C:
			st.poll(time.Now())
			if st.leading {
				st.resumeRequesters(s.takeRequesters(), time.Now())
				st.resumeAfterLookups(time.Now())
				st.auditor.auditNewTargets()
				st.auditor.auditStep(time.Now())
			}
			st.fetchLag(ctx, time.Now())
			st.storeProofs(ctx)
		case <-s.wake:
			st.takeChanges(time.Now())
		case r := <-st.replies:
			st.handleReply(r, time.Now())
		case task := <-s.tasks:
			task(st)
		case l := <-st.lagReplies:
			st.fetchingLag = false
			if l != nil && !st.leading {
				st.previousLag = l
			}
		case c := <-st.fallbackResults:
			st.handleFallback(c, time.Now())
		case index := <-st.servedResults:
			st.resumeHeld(index, time.Now())
		case <-timer.C:
			st.runDueJobs(time.Now())
			st.scanStep(time.Now())
		}
		if len(st.held) > 0 && !st.checkingServed {
			st.checkServed(ctx)
		}
		s.counters.waiting.Store(int64(st.queue.lanes[typeNotify].count + st.queue.lanes[typeRepeat].count))
	}
}

// socketFor returns the socket for the family of an address, or nil. It is opened on demand, since
// the host may get its source address after the start.
func (st *senderState) socketFor(to netip.Addr) *net.UDPConn {
	i := 0
	network := "udp4"
	if to.Is6() {
		i = 1
		network = "udp6"
	}
	if st.sockets[i] == nil && !st.sender.options.Offline {
		source := sourceaddr.Sources(st.sender.options.Sources).For(to)
		conn, err := net.ListenUDP(network, &net.UDPAddr{IP: source.AsSlice()})
		if err != nil {
			return nil // Sender.describe reports the cause
		}
		st.sockets[i] = conn
		st.background.Go(func() { st.readReplies(conn) })
	}
	return st.sockets[i]
}

func (st *senderState) readReplies(conn *net.UDPConn) {
	buf := make([]byte, 4096)
	for {
		n, from, err := conn.ReadFromUDPAddrPort(buf)
		if errors.Is(err, net.ErrClosed) {
			return
		}
		if err != nil {
			continue // error of a single packet
		}
		select {
		case st.replies <- reply{netip.AddrPortFrom(from.Addr().Unmap(), from.Port()), append([]byte(nil), buf[:n]...)}:
		case <-st.sender.ctx.Done():
			return
		}
	}
}

// idleTime returns the time until the next action.
func (st *senderState) idleTime() time.Duration {
	pause := time.Hour
	if at, found := st.queue.nextDue(); found {
		pause = time.Until(at)
	}
	if st.scan != nil {
		pause = min(pause, time.Until(st.scan.next))
	}
	return max(pause, 0)
}

// poll records new changes, detects changes of the leadership, and discards old entries.
func (st *senderState) poll(now time.Time) {
	st.takeChanges(now)
	st.followLeadership(now)
	st.resumeDeferred(now)
	st.resumeKeyless(now)
	if now.Sub(st.polledAt) < pollInterval {
		return
	}

	maps.DeleteFunc(st.recentChanges, func(_ record.Name, at recentChange) bool { return now.Sub(at.time) > recentTime })
	st.queue.dropIdleAddresses()

	view := st.sender.options.View()
	defer view.Close()

	// Changes are reported slightly later than a view shows them.
	index := view.Index()
	st.recordedIndex = min(st.lastIndex, index)
	st.lastIndex = index
	st.polledAt = now
}

// followLeadership takes over the NOTIFYs when this node is elected, and drops them when it steps down.
func (st *senderState) followLeadership(now time.Time) {
	leading := st.sender.options.Leading()
	if leading != st.leading {
		st.sender.mu.Lock()
		st.sender.leading = leading
		st.sender.mu.Unlock()
	}

	if !leading {
		st.electedAt = time.Time{}
		if st.leading {
			st.stepDown(now)
		}
		return
	}

	if st.electedAt.IsZero() {
		st.electedAt = now
	}
	if st.leading {
		return
	}

	// Wait while this node is about to apply changes that the previous leader has already notified.
	isRecentlyElected := now.Sub(st.electedAt) < lagInterval
	if isRecentlyElected && st.previousLag != nil && !st.hasApplied(st.previousLag.Unsent) {
		return
	}

	st.leading = true
	st.takeOver(now)
}

// stepDown discards the state of a leader, and keeps only the lag.
func (st *senderState) stepDown(now time.Time) {
	st.previousLag = st.currentLag(now)
	st.leading = false

	st.queue.removeAll()
	clear(st.pendingReplies)
	clear(st.failing)
	clear(st.missingKeys)
	clear(st.awaitedLookups)
	st.held = nil
	st.confirmed = confirmations{}
	st.deferred = lag{All: noIndex}
	st.scan = nil
	st.auditor.watcher = targetWatcher{}
}

// hasApplied reports whether this node has applied all log entries before an index.
func (st *senderState) hasApplied(index uint64) bool {
	view := st.sender.options.View()
	defer view.Close()
	return view.Index()+1 >= index
}

// takeOver continues the work of the previous leader, which may have failed before it sent NOTIFYs
// about the last changes, or before earlier ones arrived. If its lag is unknown, all zones are
// checked.
func (st *senderState) takeOver(now time.Time) {
	from := st.previousLag
	st.auditor.progress = resumeAudit(from, now)
	if from == nil || !st.hasApplied(from.Unsent) { // unknown, or the cluster was recovered from an earlier state
		from = &lag{Unsent: noIndex, Speculative: true}
	}
	st.scheduleZones(func(yield func(record.Name) bool) {
		for apex, at := range st.recentChanges {
			if (from.Speculative || at.index >= from.Unsent) && !yield(apex) {
				return
			}
		}
	}, now)
	st.startScan(*from, now)
}

// takeChanges records changes reported by Changed, and schedules NOTIFYs on the leader.
func (st *senderState) takeChanges(now time.Time) {
	s := st.sender
	s.mu.Lock()
	if len(s.changed) == 0 && !s.moreChanged {
		s.mu.Unlock()
		return
	}
	changed := s.changed
	more := s.moreChanged
	s.changed = make(map[record.Name]struct{})
	s.moreChanged = false
	s.mu.Unlock()
	for apex := range changed {
		if len(st.recentChanges) == maxRecent {
			break // a journalScan finds the others
		}
		st.recentChanges[apex] = recentChange{now, st.recordedIndex + 1}
	}
	if !st.leading {
		return
	}
	st.scheduleZones(maps.Keys(changed), now)
	if more {
		st.deferred.All = min(st.deferred.All, st.recordedIndex+1)
	}
}

// scheduleZones schedules NOTIFYs for some zones, starting immediately.
func (st *senderState) scheduleZones(zones iter.Seq[record.Name], now time.Time) {
	view := st.sender.options.View()
	defer view.Close()
	list := slices.Collect(zones)
	isBulk := st.bulk.classifier(view, list, now)
	for _, apex := range list {
		if zone, ok := view.FindZone(apex); ok {
			st.scheduleZone(view, zone, now, func() bool { return isBulk(apex) })
		} else {
			st.removeOtherJobs(apex, nil)
		}
	}
}

// checkServed checks in the background whether all nodes serve the current state. It waits at most
// maxServedWait for nodes that are behind.
func (st *senderState) checkServed(ctx context.Context) {
	now := time.Now()
	pause := time.NewTimer(st.servedCheckedAt.Add(servedCheckInterval).Sub(now))
	st.checkingServed = true
	st.servedCheckedAt = latest(now, st.servedCheckedAt.Add(servedCheckInterval))

	st.background.Go(func() {
		select {
		case <-ctx.Done():
		case <-pause.C:
		}

		ctx, cancel := context.WithTimeout(ctx, maxServedWait)
		defer cancel()
		view := st.sender.options.View()
		index := view.Index()
		view.Close()
		st.sender.options.Served(ctx, index)
		st.servedResults <- index // buffered: only one check runs at a time
	})
}

// resumeHeld continues with jobs that waited for all nodes.
func (st *senderState) resumeHeld(index uint64, now time.Time) {
	st.checkingServed = false
	st.servedIndex = max(st.servedIndex, index)
	held := st.held
	st.held = nil
	for _, j := range held {
		if st.queue.findJob(j.jobKey) == j {
			j.held = false
			st.queue.reschedule(j, now)
		}
	}
}
