package secondary

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"iter"
	"net"
	"net/netip"
	"slices"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

const (
	// leaderRequestInterval is the minimum interval between requests to the leader for one zone.
	// NOTIFYs in between are combined.
	leaderRequestInterval = 100 * time.Millisecond
	// maxLeaderRequests limits the zones for which this is tracked.
	maxLeaderRequests = 10000
	// leaderRequestTimeout is the timeout for a request to the leader.
	leaderRequestTimeout = 2 * time.Second
)

// Types of requests to the leader. The apex follows.
const (
	requestRefresh  = 'r'
	requestForce    = 'f'
	requestOverride = 'o'
	requestNotified = 'p' // the 16 bytes of the sender of a NOTIFY precede the apex
)

// ErrNotSecondary is wrapped by errors about zones that are not secondary.
var ErrNotSecondary = errors.New("not a secondary zone")

// Refresh makes the leader refresh a zone immediately. With force, the whole zone is transferred
// regardless of its serial. It does not wait for the result.
func (rf *Refresher) Refresh(ctx context.Context, apex record.Name, force bool) error {
	if force {
		return rf.requestWithMode(ctx, apex, refreshForced)
	}
	return rf.requestWithMode(ctx, apex, refreshNormal)
}

// RefreshIgnoringGuard is Refresh with force that also ignores the zone's guard.
func (rf *Refresher) RefreshIgnoringGuard(ctx context.Context, apex record.Name) error {
	return rf.requestWithMode(ctx, apex, refreshOverride)
}

func (rf *Refresher) requestWithMode(ctx context.Context, apex record.Name, mode refreshMode) error {
	apex = apex.Lower()
	view := rf.options.View()
	secondary := view.ZoneSetting(apex, record.ZoneSecondary) != nil
	view.Close()
	switch {
	case !secondary:
		return fmt.Errorf("%v is %w; run `%s` to make it one",
			apex, ErrNotSecondary, suggest.Command("eider zone set %v primaries=ADDR", apex))
	case rf.options.Leading():
		rf.scheduleNow(apex, mode, netip.Addr{})
		return nil
	case rf.options.SendToLeader == nil:
		return errors.New("no leader is available")
	}
	message := [...]byte{refreshNormal: requestRefresh, refreshForced: requestForce, refreshOverride: requestOverride}[mode]
	ctx, cancel := context.WithTimeout(ctx, leaderRequestTimeout)
	defer cancel()
	return rf.options.SendToLeader(ctx, append([]byte{message}, apex...))
}

// OnMessage processes a request that another node has passed to Options.SendToLeader.
func (rf *Refresher) OnMessage(message []byte) error {
	if len(message) < 2 {
		return errors.New("invalid refresh request: no zone")
	}

	kind := message[0]
	rest := message[1:]
	from := netip.Addr{}
	if kind == requestNotified && len(rest) > net.IPv6len {
		kind = requestRefresh
		from = netip.AddrFrom16([net.IPv6len]byte(rest)).Unmap()
		rest = rest[net.IPv6len:]
	}

	mode, known := map[byte]refreshMode{
		requestRefresh:  refreshNormal,
		requestForce:    refreshForced,
		requestOverride: refreshOverride,
	}[kind]
	if !known {
		return errors.New("unknown type of refresh request; upgrade this node")
	}

	apex := record.Name(rest)
	if !apex.Valid() {
		return errors.New("invalid refresh request: no zone")
	}

	if !rf.options.Leading() {
		return errors.New("this node is not the leader")
	}
	rf.scheduleNow(apex.Lower(), mode, from)
	return nil
}

// scheduleNow schedules an immediate refresh, or another one if one is running. from is the sender of
// a NOTIFY, or zero.
func (rf *Refresher) scheduleNow(apex record.Name, mode refreshMode, from netip.Addr) {
	now := rf.options.Now()
	rf.mu.Lock()
	defer rf.mu.Unlock()
	view := rf.options.View()
	defer view.Close()
	rf.syncTask(view, apex, now) // the zone or its primaries may be new
	z := rf.tasks[apex]
	if z == nil {
		return
	}
	isPrimary := slices.ContainsFunc(z.primaries, func(m Primary) bool { return m.Addr.Addr() == from })
	if isPrimary && !slices.Contains(z.notifiers, from) {
		z.notifiers = append(z.notifiers, from)
	}
	isWaiting := z.isRequested && !z.next.After(now) // it keeps its place
	z.mode = max(z.mode, mode)
	z.isRequested = true
	if z.refreshing {
		z.refreshAgain = true
	} else if !isWaiting {
		rf.schedule(z, now)
	}
}

// notification is a NOTIFY that a follower passes to the leader.
type notification struct {
	apex record.Name // lower case
	from netip.Addr
}

// leaderRequest tracks the requests to the leader for a notification.
type leaderRequest struct {
	at      time.Time // time of the last request
	pending bool      // another NOTIFY arrived since
}

func (r leaderRequest) isRecent(now time.Time) bool {
	return now.Sub(r.at) < leaderRequestInterval && !now.Before(r.at)
}

// refreshOnNotify requests a refresh after a NOTIFY. Frequent NOTIFYs are combined. It fails if the
// leader cannot be reached.
func (rf *Refresher) refreshOnNotify(apex record.Name, from netip.Addr) error {
	n := notification{apex.Lower(), from}
	if rf.options.Leading() {
		return rf.passToLeader(n)
	}
	now := rf.options.Now()
	rf.mu.Lock()
	last, known := rf.leaderRequests[n]
	if known && last.isRecent(now) {
		rf.leaderRequests[n] = leaderRequest{last.at, true}
		rf.mu.Unlock()
		return nil
	}
	if len(rf.leaderRequests) < maxLeaderRequests {
		rf.leaderRequests[n] = leaderRequest{at: now}
	}
	rf.mu.Unlock()
	return rf.passToLeader(n)
}

func (rf *Refresher) passToLeader(n notification) error {
	switch {
	case rf.options.Leading():
		rf.scheduleNow(n.apex, refreshNormal, n.from)
		return nil
	case rf.options.SendToLeader == nil:
		return rf.Refresh(rf.ctx, n.apex, false)
	}
	ctx, cancel := context.WithTimeout(rf.ctx, leaderRequestTimeout)
	defer cancel()
	from := n.from.As16()
	return rf.options.SendToLeader(ctx, slices.Concat([]byte{requestNotified}, from[:], []byte(n.apex)))
}

// sendPendingRequests sends requests for NOTIFYs that arrived soon after a previous one: the leader
// may have queried the SOA before. These NOTIFYs are acknowledged, so a failed request is repeated.
func (rf *Refresher) sendPendingRequests() {
	now := rf.options.Now()
	var list []notification
	rf.mu.Lock()
	defer rf.mu.Unlock()
	for n, request := range rf.leaderRequests {
		switch {
		case request.isRecent(now):
		case !request.pending:
			delete(rf.leaderRequests, n)
		case !rf.isSendingPending:
			list = append(list, n)
			rf.leaderRequests[n] = leaderRequest{at: now}
		}
	}
	if len(list) == 0 {
		return
	}
	rf.isSendingPending = true
	rf.running.Go(func() {
		for ; len(list) > 0; list = list[1:] {
			if err := rf.passToLeader(list[0]); err != nil && !errors.Is(err, ErrNotSecondary) {
				break
			}
		}
		rf.mu.Lock()
		defer rf.mu.Unlock()
		rf.isSendingPending = false
		for _, n := range list {
			rf.leaderRequests[n] = leaderRequest{now, true}
		}
	})
}

// Status is the status of a secondary zone.
type Status struct {
	Refreshed
	Expired    bool      `json:"expired"`            // it is not served
	Leading    bool      `json:"pulled_here"`        // this node is the leader, so the following fields are known
	Next       time.Time `json:"next,omitzero"`      // time of the next refresh
	Refreshing bool      `json:"pulling,omitempty"`  // a refresh is running
	Failures   int       `json:"failures,omitempty"` // in a row
	Error      string    `json:"error,omitempty"`    // of the last refresh
	// Unproved are the primaries that use TLS without authentication.
	Unproved []string `json:"unproved,omitempty"`
	// Serial is the serial of the primary, if the zone has its own because the cluster signs it.
	Serial *uint32 `json:"primary_serial,omitempty"`
}

// Status returns the status of a zone. If it is not secondary, ok is false and only Expired is set.
func (rf *Refresher) Status(apex record.Name) (s Status, ok bool) {
	apex = apex.Lower()
	view := rf.options.View()
	defer view.Close()

	zone, found := view.FindZone(apex)
	setting := view.ZoneSetting(apex, record.ZoneSecondary)
	if !found || setting == nil {
		return Status{Expired: found && draft.IsPlaceholder(view, zone)}, false
	}

	primaries, _ := DecodePrimaries(setting) // unreadable entries are left out
	for _, m := range primaries {
		if m.TLS && m.Server == "" {
			s.Unproved = append(s.Unproved, m.String())
		}
	}

	s.Refreshed, _ = DecodeRefreshed(view.ZoneSetting(apex, record.ZoneRefresh))
	s.Serial = primarySerial(view, apex)

	rf.mu.Lock()
	defer rf.mu.Unlock()
	s.Expired = rf.expired.Has(zone.ID)
	if z := rf.tasks[apex]; z != nil {
		s.Leading = true
		s.Next = z.next
		s.Refreshing = z.refreshing
		if z.isFailing(view) {
			s.Failures = z.failures
			s.Error = z.lastErr.Error()
		}
	}
	return s, true
}

// isFailing reports whether the last refresh from the current primaries of a zone has failed. A task
// outlives its setting until the next poll.
func (t *task) isFailing(view View) bool {
	return t.lastErr != nil && string(t.setting) == string(view.ZoneSetting(t.apex, record.ZoneSecondary))
}

// Failure is a secondary zone whose last refresh failed.
type Failure struct {
	Zone     string `json:"zone"`
	Failures int    `json:"failures"` // in a row
	Error    string `json:"error"`    // of the last refresh
}

// Failing returns the total number of zones that could not be refreshed from any primary, and the
// first of them in a stable order, up to limit.
func (rf *Refresher) Failing(limit int) (first []Failure, total int) {
	rf.mu.Lock()
	defer rf.mu.Unlock()
	view := rf.options.View()
	defer view.Close()
	var failing []*task
	for _, z := range rf.failing {
		if z.isFailing(view) && !errors.Is(z.lastErr, validation.ErrRefused) { // package validation reports these
			failing = append(failing, z)
		}
	}
	if limit > 0 {
		slices.SortFunc(failing, func(a, b *task) int { return cmp.Compare(a.apex, b.apex) })
	}
	for _, z := range failing[:min(limit, len(failing))] {
		first = append(first, Failure{z.apex.String(), z.failures, z.lastErr.Error()})
	}
	return first, len(failing)
}

// stats are counters since the start.
type stats struct {
	current, axfr, ixfr, fallback, failed, notifies, refused atomic.Uint64
}

func (rf *Refresher) count(n *atomic.Uint64) { n.Add(1) }

// Stats are statistics since the start of this node.
type Stats struct {
	Current           uint64 // refreshes without a newer version
	AXFR              uint64 // whole zones transferred
	IXFR              uint64 // incremental transfers
	Fallback          uint64 // incremental transfers that failed and were replaced by AXFR
	Failed            uint64 // failed attempts with a primary
	Notifies          uint64 // accepted NOTIFYs
	Refused           uint64 // refused NOTIFYs
	Zones             int    // secondary zones, on the leader
	Failing           int    // those whose last refresh failed
	Expired           int    // expired secondary zones
	Refreshing        int    // running refreshes
	Memory            int    // bytes reserved by all transfers
	CanceledForMemory uint64 // transfers canceled to free memory for others
}

// Stats returns the current statistics.
func (rf *Refresher) Stats() Stats {
	_, failing := rf.Failing(0)
	rf.mu.Lock()
	defer rf.mu.Unlock()
	s := &rf.stats
	used, crowded := rf.memory.stats()
	return Stats{
		Refreshing: rf.slots.used + rf.slots.yielded, Memory: used, CanceledForMemory: crowded,
		Current: s.current.Load(), AXFR: s.axfr.Load(), IXFR: s.ixfr.Load(), Fallback: s.fallback.Load(), Failed: s.failed.Load(),
		Notifies: s.notifies.Load(), Refused: s.refused.Load(), Zones: len(rf.tasks), Failing: failing, Expired: rf.expired.Len(),
	}
}

// ReadZone transfers a zone from any server, with the keys, limits and source addresses of this node.
// It stores nothing.
func (rf *Refresher) ReadZone(ctx context.Context, apex record.Name, from Primary) (iter.Seq[record.RRset], error) {
	c, err := rf.newClient(from)
	if err != nil {
		return nil, err
	}

	content, err := c.AXFR(ctx, apex)
	if err != nil {
		return nil, err
	}
	return content.RRsets(), nil
}
