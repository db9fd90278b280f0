package notify

import (
	"context"
	"encoding/json"
	"math"
	"net/netip"
	"time"
)

const (
	// lagInterval is the interval at which other nodes fetch the lag from the leader, so that each
	// of them can take over.
	lagInterval = 5 * time.Second
	// maxLagAddresses limits the addresses in a lag.
	maxLagAddresses = 1000
)

// noIndex is later than all log indexes.
const noIndex = math.MaxUint64

// lag records from which Raft log index on changes may be missing at secondaries. A new leader uses
// it to continue the work of the previous one.
type lag struct {
	All         uint64                    `json:"all"`             // changes from this index on may be missing at any secondary
	ByAddress   map[netip.AddrPort]uint64 `json:"of,omitempty"`    // the same for single addresses, if earlier than All
	Unsent      uint64                    `json:"told"`            // changes from this index on may not have been notified
	Speculative bool                      `json:"doubt,omitempty"` // All is unknown: most changes have arrived

	Audit *audit `json:"audit,omitempty"`
}

// indexFor returns the index for an address.
func (l *lag) indexFor(a netip.AddrPort) uint64 {
	if f, ok := l.ByAddress[a]; ok {
		return min(f, l.All)
	}
	return l.All
}

// lowestIndex returns the lowest index for any address.
func (l *lag) lowestIndex() uint64 {
	out := l.All
	for _, f := range l.ByAddress {
		out = min(out, f)
	}
	return out
}

// markMissingFrom records that changes from an index on may be missing at an address.
func (l *lag) markMissingFrom(a netip.AddrPort, index uint64) {
	if index >= l.indexFor(a) {
		return
	}
	if l.ByAddress == nil {
		l.ByAddress = make(map[netip.AddrPort]uint64)
	}
	l.ByAddress[a] = index
	if len(l.ByAddress) > maxLagAddresses {
		l.All = l.lowestIndex()
		l.ByAddress = nil
	}
}

// merge combines two lags.
func (l *lag) merge(o *lag) {
	l.All = min(l.All, o.All)
	l.Speculative = l.Speculative || o.Speculative
	for a, f := range o.ByAddress {
		l.markMissingFrom(a, f)
	}
}

// currentLag returns the lag from which the next leader would continue.
func (st *senderState) currentLag(now time.Time) *lag {
	out := &lag{All: st.recordedIndex + 1, Unsent: st.recordedIndex + 1, Audit: st.auditor.progress.snapshot(now)}
	if st.scan != nil {
		out.merge(&st.scan.lag)
	}
	out.merge(&st.deferred)
	for j := range st.queue.allJobs() {
		out.markMissingFrom(j.to.Addr, j.changeIndex)
	}
	return out
}

// fetchLag fetches the lag from the leader in the background, and reports recent transfer requests.
func (st *senderState) fetchLag(ctx context.Context, now time.Time) {
	followsLeader := !st.leading && st.sender.options.Leader != nil
	if !followsLeader || st.fetchingLag || now.Sub(st.lagFetchedAt) < requestersInterval {
		return
	}

	requesters := st.sender.takeRequesters()
	if len(requesters) == 0 && now.Sub(st.lagFetchedAt) < lagInterval {
		return
	}

	st.fetchingLag = true
	st.lagFetchedAt = now
	st.background.Go(func() {
		ctx, cancel := context.WithTimeout(ctx, lagInterval)
		defer cancel()
		l, err := queryLeader[*lag](ctx, st.sender, leaderQuery{Lag: true, Requesters: requesters})
		if err != nil {
			l = nil // during an election: keep the previous lag
		}
		st.lagReplies <- l // buffered: only one request runs at a time
	})
}

// queryLeader sends a query to the leader and decodes the response.
func queryLeader[T any](ctx context.Context, s *Sender, q leaderQuery) (out T, err error) {
	b, err := json.Marshal(q)
	if err != nil {
		return out, err
	}
	to := s.options.Leader
	if to == nil {
		to = func(_ context.Context, b []byte) ([]byte, error) { return s.HandleLeaderQuery(b) }
	}
	if b, err = to(ctx, b); err != nil {
		return out, err
	}
	return out, json.Unmarshal(b, &out)
}
