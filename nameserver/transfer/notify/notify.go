// Package notify notifies secondaries of zone changes (RFC 1996) and tracks which of them are
// behind.
//
// All nodes record recent changes, but only the leader sends NOTIFYs. A new leader continues where
// the previous one stopped. Changes in quick succession share a NOTIFY, which is sent when all
// nodes serve them, and repeated until the secondary has transferred the zone.
//
// The package uses these terms:
//
//   - A *target* is an address that gets the NOTIFYs of a zone, with its TSIG key (targets.go).
//   - A *job* tracks one zone at one target that may lack its current version. It sends NOTIFYs and
//     SOA queries until the target shows the current serial (job.go).
//   - A target is *unproven* while it is not known to be a secondary. It gets NOTIFYs, but is not
//     reported as behind. A transfer of the zone is the *proof* (name_servers.go).
//   - An address is *paused* after [maxUnanswered] messages without a response. It then gets one
//     message at a time, at growing intervals (replies.go).
//   - The *audit* queries the serials of zones that have not changed (audit.go).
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
	// maxProbeDelay is the longest interval between messages to a paused address. It limits the
	// time until the recovery of that address is detected.
	maxProbeDelay = time.Minute
	// logAfterTries is the number of NOTIFYs without any response after which a failure is logged.
	// They take about a minute.
	logAfterTries = 7
	// transferTime is the time that a secondary gets for the transfer after it has responded to a
	// NOTIFY. Then it gets another NOTIFY, and the time doubles, up to [maxRetryDelay]. While the
	// Sender has at most fewJobs jobs, the first SOA query follows after only minQueryDelay, since
	// a user may be waiting for the result.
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
	// repeatFactor slows down repeated NOTIFYs: an address gets them at its rate for new changes
	// ([Sender.SetRate]) divided by this factor. queryInterval is the minimum interval between SOA
	// queries to one address, for all zones together, unless NOTIFYs have a shorter one.
	repeatFactor  = 4
	queryInterval = time.Millisecond
	// totalFactor is the rate for all addresses together, as a multiple of that for one.
	totalFactor = 16
	// maxCatchUp is the delay that may be made up for by sending messages without a pause, since
	// timers fire only about a thousand times per second.
	maxCatchUp = 10 * time.Millisecond
	// recheckInterval is the minimum interval, for one address, between two runs of either action
	// that makes its waiting jobs due at once: [senderState.recheckAddress] after a missing zone
	// has arrived, and [senderState.resumeRequesters] after a transfer request.
	recheckInterval = 10 * time.Second
	// maxRepeats limits the repeated NOTIFYs that wait for an address. Further zones get an SOA query
	// instead, which is faster.
	maxRepeats = 500
	// logAfterRounds is the number of NOTIFYs that a secondary answers without transferring the
	// zone before a failure is logged. They take about a minute.
	logAfterRounds = 5
	// maxUnanswered is the number of consecutive messages without a response, for all zones
	// together, after which an address is paused.
	maxUnanswered = 100
	// recentTime is how long a change is recorded for the case that this node becomes the leader.
	recentTime = time.Minute
	// maxRecent limits the recorded changes and the tracked addresses.
	maxRecent = 10_000
	// maxJobs is the number of jobs of all addresses together from which the limit for each address
	// drops to [reservedJobs]. At twice as many, no address gets more ([jobQueue.jobLimit]).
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

	// HeldCatalogs returns the catalogs that the cluster refuses to transfer because a secondary
	// would then delete zones. It maps each apex, in lower case, to the secondaries that do not get
	// the catalog. [Sender.Tally] omits the lag that this causes. It may be nil.
	HeldCatalogs func() map[record.Name][]netip.AddrPort

	// LookUp returns the addresses of an absolute name. Without it, only the zones of the cluster have any.
	LookUp func(ctx context.Context, name string) ([]netip.Addr, error)
	// IsPublic reports whether an address is on the Internet. Without it, none is.
	IsPublic func(netip.Addr) bool
	// Propose commits the changes that record that a name server has transferred a zone, and thus
	// is its secondary (proofs.go). It may be nil.
	Propose func(ctx context.Context, changes []record.Change) ([]record.Result, error)

	Sources []netip.Addr // source addresses, at most one per family; by default the system selects them

	Offline bool // no sockets are opened; Leading must return false

	Jobs *scheduling.Jobs // monitors the goroutine of the Sender, not its single jobs; may be nil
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

	mu          sync.Mutex               // guards the fields below
	changed     map[record.Name]struct{} // apexes in lower case that run has not processed yet
	moreChanged bool                     // further zones have changed, which changed does not list
	leading     bool                     // Changed wakes run; otherwise run polls
	requesters  map[netip.Addr]struct{}  // addresses of recent transfer requests (replies.go)
	proofs      map[proof]time.Time      // transfers that may prove a server, with their time (proofs.go)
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

// Start starts sending. Calls that need the state of the jobs, such as [Sender.Tally], block until
// then. Call it at most once, before [Sender.Close].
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

// Changed reports zones that have changed in the current view. If more is set, other zones have
// changed, too. It never blocks.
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
	Answered uint64 // NOTIFYs that were answered with NOERROR
	Refused  uint64 // NOTIFYs that were answered with an error
	Failed   uint64 // jobs that got no response for a minute, or lack their TSIG key
	Dropped  uint64 // NOTIFYs that were postponed since there were too many jobs
	Waiting  int64  // NOTIFYs that wait to be sent or answered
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
