// Package notify notifies secondaries of zone changes (RFC 1996) and tracks which of them are
// behind.
//
// All nodes record recent changes, but only the leader sends NOTIFYs. A new leader continues where
// the previous one stopped. Changes in quick succession share a NOTIFY, which is sent when all
// nodes serve them, and repeated until the secondary has transferred the zone.
//
// It must not depend on how the cluster reaches consensus, or on how NOTIFYs are received.
package notify

import (
	"context"
	"log/slog"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/internal/sourceaddr"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// minNotifyInterval is the minimum interval between two NOTIFYs for a zone to one address, so
	// that a hundred changes per second do not cause a hundred messages.
	minNotifyInterval = 500 * time.Millisecond
	// minRetryInterval is the same for an address that does not respond.
	minRetryInterval = 5 * time.Second
	// firstRetry is the timeout for the first NOTIFY. It doubles with each retry (RFC 1996 section
	// 3.6), up to maxRetryDelay.
	firstRetry    = time.Second
	maxRetryDelay = 10 * time.Minute
	// maxProbeDelay is the longest interval between messages to an address that gets only one at a
	// time, which limits the time until its recovery is detected.
	maxProbeDelay = time.Minute
	// logAfterTries is the number of unanswered NOTIFYs, within a minute, before a failure is
	// logged.
	logAfterTries = 7
	// transferTime is how long a secondary that responded may take for the transfer before it gets
	// another NOTIFY; it doubles each time, up to maxRetryDelay. With at most fewJobs jobs, the
	// first SOA query is sent after minQueryDelay, since a user may be waiting for the result.
	transferTime  = 2 * time.Second
	minQueryDelay = 200 * time.Millisecond
	fewJobs       = 100
	// queryTimeout is the timeout for SOA queries.
	queryTimeout = 2 * time.Second
	// maxInconclusiveRounds is the number of NOTIFYs to a secondary that refuses them or does not
	// disclose its serial.
	maxInconclusiveRounds = 8
	// minNotifyTime and maxNotifyTime limit for how long NOTIFYs about a change are sent. Within
	// these limits it is the REFRESH time of the SOA, after which the secondary checks the zone
	// itself. Then only SOA queries follow, at least every maxRetryDelay.
	minNotifyTime = time.Minute
	maxNotifyTime = 24 * time.Hour
	// maxServedWait is how long a NOTIFY waits for reachable nodes that are behind.
	maxServedWait = 5 * time.Second
	// servedCheckInterval is the minimum interval between checks whether all nodes serve a change.
	servedCheckInterval = 50 * time.Millisecond
	// repeatFactor is the interval between repeated NOTIFYs to an address, as a multiple of that for
	// new changes. queryInterval is the interval for SOA queries, which cost little.
	repeatFactor  = 4
	queryInterval = time.Millisecond
	// totalFactor is the rate for all addresses together, as a multiple of that for one.
	totalFactor = 16
	// maxCatchUp is the delay that may be made up for by sending messages without a pause, since
	// timers fire only about a thousand times per second.
	maxCatchUp = 10 * time.Millisecond
	// recheckInterval is the minimum interval between two calls of recheckAddress for an address,
	// and between two pauses that its transfer requests end.
	recheckInterval = 10 * time.Second
	// maxRepeats limits the repeated NOTIFYs that wait for an address. Further zones get an SOA query
	// instead, which is faster.
	maxRepeats = 500
	// logAfterRounds is the number of unsuccessful NOTIFYs, about a minute, before a failure is
	// logged.
	logAfterRounds = 5
	// maxUnanswered is the number of consecutive messages, for all zones, that an address may
	// ignore or refuse before it gets only one at a time.
	maxUnanswered = 100
	// recentTime is how long a change is recorded for the case that this node becomes the leader.
	recentTime = time.Minute
	// maxRecent limits the recorded changes and the tracked addresses.
	maxRecent = 10_000
	// maxJobs is the number of jobs from which an address gets only few more (jobLimit).
	maxJobs = 100_000
	// pollInterval is the interval at which the leadership is checked, the same as for other tasks
	// of a node.
	pollInterval = 250 * time.Millisecond
)

// DefaultRate is the default number of NOTIFYs per second to one address. Each causes a transfer, so
// a change of 10,000 zones must not cause a flood.
const DefaultRate = 200

// Options are the dependencies of a Sender. Served, Own, IsOwn, Leader and Log are optional.
type Options struct {
	View    func() store.Reader
	Access  func() *access.Snapshot
	Leading func() bool
	// Served returns when all reachable nodes have applied the entry with this index, or ctx is
	// done. A secondary may contact any of them. It is nil if there is no other node.
	Served func(ctx context.Context, index uint64)
	Own    []netip.AddrPort // addresses of the cluster's nodes, which get no NOTIFYs
	// IsOwn is like Own, for nodes that join and leave.
	IsOwn func(netip.AddrPort) bool
	// Leader passes a query to Sender.HandleLeaderQuery on the leader. It is nil if this node is
	// always the leader.
	Leader func(ctx context.Context, question []byte) ([]byte, error)
	Log    *slog.Logger

	// HeldCatalogs returns the catalogs that the cluster refuses to transfer, by apex in lower case,
	// with the secondaries that do not get them. Tally omits the lag that this causes. It may be nil.
	HeldCatalogs func() map[record.Name][]netip.AddrPort

	// LookUp returns the addresses of an absolute name. Without it, only the zones of the cluster have any.
	LookUp func(ctx context.Context, name string) ([]netip.Addr, error)
	// IsPublic reports whether an address is on the Internet. Without it, none is.
	IsPublic func(netip.Addr) bool
	// Propose stores which name servers have proved to be secondaries. It may be nil.
	Propose func(ctx context.Context, changes []record.Change) ([]record.Result, error)

	Sources []netip.Addr // source addresses, at most one per family; by default the system selects them

	Offline bool // no sockets are opened; Leading must return false

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// Sender notifies secondaries. It is safe for concurrent use.
type Sender struct {
	options     Options
	cancel      context.CancelFunc
	running     sync.WaitGroup
	wake        chan struct{}
	tasks       chan func(*senderState) // executed by the goroutine of run, which owns the senderState
	ctx         context.Context         // canceled by Close
	statusSlots chan struct{}           // semaphore of size maxStatusQueries
	counters    counters
	rate        atomic.Int64 // see SetRate
	routes      routeCache
	addresses   addressCache
	tally       atomic.Pointer[LagSummary] // cached result of Tally

	isStoringProofs atomic.Bool

	mu          sync.Mutex // guards the fields below
	changed     map[record.Name]struct{}
	moreChanged bool
	leading     bool                    // Changed wakes run; otherwise run polls
	requesters  map[netip.Addr]struct{} // addresses of recent transfer requests (replies.go)
	proofs      map[proof]time.Time     // not stored yet, with the time of the observation
}

// NewSender returns a Sender that does no background work until Start.
func NewSender(o Options) *Sender {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	s := &Sender{
		options:     o,
		wake:        make(chan struct{}, 1),
		tasks:       make(chan func(*senderState)),
		statusSlots: make(chan struct{}, maxStatusQueries),
		changed:     make(map[record.Name]struct{}),
	}
	if !o.Offline {
		s.routes.find = sourceaddr.Sources(o.Sources).Route
	}
	ctx, cancel := context.WithCancel(context.Background())
	s.cancel = cancel
	s.ctx = ctx

	if o.LookUp != nil && !o.Offline {
		s.addresses.lookUp = func(name record.Name) ([]netip.Addr, error) { return o.LookUp(ctx, name.String()) }
	}
	return s
}

// Start starts sending; reports wait for it. Call it at most once, before Close.
func (s *Sender) Start() {
	s.running.Go(func() { s.run(s.ctx) })
}

// New starts a Sender.
func New(o Options) *Sender {
	s := NewSender(o)
	s.Start()
	return s
}

// SetRate sets the number of NOTIFYs per second to one address; 0 selects DefaultRate.
func (s *Sender) SetRate(perSecond int) { s.rate.Store(int64(max(perSecond, 0))) }

// Close stops the Sender.
func (s *Sender) Close() {
	s.cancel()
	s.running.Wait()
}

// Changed reports zones that have changed in the current view. more means that there are others. It
// never blocks.
func (s *Sender) Changed(zones []record.ZoneSerial, more bool) {
	if len(zones) == 0 && !more {
		return
	}
	s.mu.Lock()
	for _, z := range zones {
		if len(s.changed) < maxRecent {
			s.changed[z.Zone.Lower()] = struct{}{}
		} else {
			s.moreChanged = true
		}
	}
	s.moreChanged = s.moreChanged || more
	leading := s.leading
	s.mu.Unlock()
	if !leading {
		return // this node sends nothing: poll records the changes soon enough
	}
	select {
	case s.wake <- struct{}{}:
	default:
	}
}

// Stats are statistics since the start of a Sender.
type Stats struct {
	Sent     uint64 // NOTIFYs, including repeated ones
	Answered uint64 // with NOERROR
	Refused  uint64 // answered with an error
	Failed   uint64 // not answered for a minute
	Dropped  uint64 // postponed since there were too many jobs
	Waiting  int64  // to be sent or answered
}

type counters struct {
	sent, answered, refused, failed, dropped atomic.Uint64
	waiting                                  atomic.Int64
}

// Stats returns the current statistics.
func (s *Sender) Stats() Stats {
	c := &s.counters
	return Stats{c.sent.Load(), c.answered.Load(), c.refused.Load(), c.failed.Load(), c.dropped.Load(), c.waiting.Load()}
}
