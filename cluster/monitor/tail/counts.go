package tail

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// QueryCounts counts the queries for a zone during a period, with the most frequent names and rcodes. It
// contains no client addresses.
type QueryCounts struct {
	Seconds float64    `json:"seconds"`
	Queries uint64     `json:"queries"` // a lower limit if lost is not 0
	Lost    uint64     `json:"lost"`    // queries for any zone that were not examined, since they arrived too fast
	Names   []TopEntry `json:"names"`   // with type, for example "www.example.org. A"
	Rcodes  []TopEntry `json:"rcodes"`
}

// MaxCountPeriod is the maximum period of Observer.Count.
const MaxCountPeriod = 10 * time.Second

// ErrTooManyObservers: the maximum number of clients observe the queries of this node.
var ErrTooManyObservers = fmt.Errorf("the maximum number of query observers on this node (%d) is reached; try again later", MaxObservers)

// Count counts the queries for a zone for up to MaxCountPeriod, or until ctx is done.
func (o *Observer) Count(ctx context.Context, apex record.Name, duration time.Duration) (out QueryCounts, err error) {
	queries, err := o.open(tap.Options{Reader: "zone"})
	if err != nil {
		return out, err
	}
	defer o.close(queries)

	start := time.Now()
	ctx, cancel := context.WithTimeout(ctx, min(duration, MaxCountPeriod))
	defer cancel()
	tick := time.NewTicker(tap.PollInterval)
	defer tick.Stop()

	names := frequencyCounter{}
	rcodes := frequencyCounter{}
	for ctx.Err() == nil {
		out.Queries += o.countZoneQueries(ctx, queries, apex, names, rcodes)
		select {
		case <-ctx.Done():
		case <-tick.C:
		}
	}

	identity := func(key string) string { return key }
	out.Seconds = time.Since(start).Seconds()
	out.Lost = queries.Lost()
	out.Names = append([]TopEntry{}, names.top(identity)...)
	out.Rcodes = append([]TopEntry{}, rcodes.top(identity)...)
	return out, nil
}

// countZoneQueries counts the queries for a zone that arrived since the last call.
func (o *Observer) countZoneQueries(ctx context.Context, queries *tap.Tap, apex record.Name, names, rcodes frequencyCounter) (n uint64) {
	view := o.Reader()
	if view == nil {
		return 0
	}
	defer view.Close()
	filter := Filter{Zone: apex}
	var m tap.Message
	for i := 0; queries.Next(&m) && (i%batchSize != 0 || ctx.Err() == nil); i++ {
		q, name, ok := filter.match(&m)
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

const (
	// maxTopEntries is the number of entries shown per list.
	maxTopEntries = 10
	// maxTopKeys is the maximum number of keys per counter. Keys with a share below 1/maxTopKeys
	// may be missing, and counts may be too low by that share of all queries.
	maxTopKeys = 10_000
)

// TopEntry is an entry of a list of the most frequent names, clients or zones.
type TopEntry struct {
	Of      string `json:"of"`      // name or address; empty: outside all zones
	Queries uint64 `json:"queries"` // lower limit
}

// frequencyCounter counts the most frequent keys in bounded memory (Misra-Gries algorithm).
type frequencyCounter map[string]uint64

func (f frequencyCounter) add(key string) {
	if _, known := f[key]; known || len(f) < maxTopKeys {
		f[key]++
		return
	}
	for k, n := range f { // amortized: each step removes a count that was added before
		if n == 1 {
			delete(f, k)
		} else {
			f[k] = n - 1
		}
	}
}

// top returns the maxTopEntries most frequent keys, formatted by format.
func (f frequencyCounter) top(format func(key string) string) []TopEntry {
	return formatEntries(f.mostFrequent(maxTopEntries), format)
}

// mostFrequent returns up to limit keys, most frequent first.
func (f frequencyCounter) mostFrequent(limit int) (list []TopEntry) {
	order := func(a, b TopEntry) int { return cmp.Or(cmp.Compare(b.Queries, a.Queries), cmp.Compare(a.Of, b.Of)) }
	for key, n := range f {
		if i, _ := slices.BinarySearchFunc(list, TopEntry{key, n}, order); i < limit {
			list = slices.Insert(list, i, TopEntry{key, n})
			list = list[:min(len(list), limit)]
		}
	}
	return list
}

// formatEntries replaces the keys in a list by their text.
func formatEntries(list []TopEntry, format func(key string) string) []TopEntry {
	for i := range list {
		list[i].Of = format(list[i].Of)
	}
	return list
}

// formatName returns the presentation format of a name in wire format, which may be empty.
func formatName(key string) string {
	if key == "" {
		return ""
	}
	return record.Name(key).String()
}

// topCounters counts names, clients and zones.
type topCounters struct{ names, clients, zones frequencyCounter }

func newTopCounters() *topCounters {
	return &topCounters{frequencyCounter{}, frequencyCounter{}, frequencyCounter{}}
}

// add counts a query for name. Without a view, the zone is not counted.
func (t *topCounters) add(m *tap.Message, name record.Name, view store.Reader) {
	t.clients.add(m.From.Addr().String())
	if name == "" {
		return
	}
	name = name.Lower() // resolvers randomize the case
	t.names.add(string(name))
	if view != nil {
		zone, _ := view.ZoneOf(name)
		t.zones.add(string(zone.Apex))
	}
}

func (t *topCounters) writeTo(s *Summary) {
	s.Names = t.names.top(formatName)
	s.Zones = t.zones.top(formatName)
	s.Clients = t.clients.top(func(key string) string { return key })
}
