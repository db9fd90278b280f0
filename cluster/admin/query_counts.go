package admin

import (
	"context"
	"fmt"
	"time"

	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store/record"
)

// QueryCounts counts the queries for a zone during a period, with the most frequent names and rcodes. It
// contains no client addresses.
type QueryCounts struct {
	Seconds float64  `json:"seconds"`
	Queries uint64   `json:"queries"` // a lower limit if lost is not 0
	Lost    uint64   `json:"lost"`    // queries for any zone that were not examined, since they arrived too fast
	Names   []TopOne `json:"names"`   // with type, for example "www.example.org. A"
	Rcodes  []TopOne `json:"rcodes"`
}

// MaxAsked is the maximum period of Observer.Count.
const MaxAsked = 10 * time.Second

// ErrTooManyTails: the maximum number of clients observe the queries of this node.
var ErrTooManyTails = fmt.Errorf("the maximum number of query observers on this node (%d) is reached; try again later", MaxTails)

// Count counts the queries for a zone during a period of up to MaxAsked, or until ctx is done.
func (o *Observer) Count(ctx context.Context, apex record.Name, duration time.Duration) (out QueryCounts, err error) {
	queries, err := o.open(tap.Options{Reader: "zone"})
	if err != nil {
		return out, err
	}
	defer o.close(queries)
	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, min(duration, MaxAsked))
	defer cancel()
	tick := time.NewTicker(tap.Pause)
	defer tick.Stop()
	names, rcodes := frequencyCounter{}, frequencyCounter{}
	for ctx.Err() == nil {
		out.Queries += o.countZoneQueries(ctx, queries, apex, names, rcodes)
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}
	identity := func(key string) string { return key }
	out.Seconds, out.Lost, out.Names, out.Rcodes = time.Since(start).Seconds(), queries.Lost(), append([]TopOne{}, names.top(identity)...), append([]TopOne{}, rcodes.top(identity)...)
	return out, nil
}

// countZoneQueries counts the queries for a zone that arrived since the last call.
func (o *Observer) countZoneQueries(ctx context.Context, queries *tap.Tap, apex record.Name, names, rcodes frequencyCounter) (n uint64) {
	view := o.Reader()
	if view == nil {
		return 0
	}
	defer view.Close()
	t := Tail{Zone: apex}
	var m tap.Message
	for i := 0; queries.Next(&m) && (i%tailBatch != 0 || ctx.Err() == nil); i++ {
		q, name, ok := t.match(&m)
		if !ok {
			continue
		}
		if z, ok := view.ZoneOf(name); !ok || !z.Apex.Equal(apex) { // a name in a child zone
			continue
		}
		n++
		names.add(name.Lower().String() + " " + q.Type) // resolvers randomize the case
		rcodes.add(q.Rcode)
	}
	return n
}
