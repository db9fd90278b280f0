package tail

import (
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store"
)

const (
	// A TopRecorder stores the last hour in short windows, and the retention time in long ones.
	shortWindow = 5 * time.Minute
	longWindow  = time.Hour
	// maxWindowKeys is the number of keys that each list of a window retains.
	maxWindowKeys = 100
	// topPollInterval is the time between reads of the tap, whose buffer holds 16,384 queries.
	topPollInterval = 50 * time.Millisecond
)

// TopLists contains the most frequent names, clients and zones. The numbers are estimated from a
// sample.
type TopLists struct {
	Since   time.Time  `json:"since,omitzero"` // start of the counted time
	Queries uint64     `json:"queries"`        // all queries, also those of unlisted names and clients
	Names   []TopEntry `json:"names"`
	Clients []TopEntry `json:"clients"`
	Zones   []TopEntry `json:"zones"`
}

// CombineTopLists returns the sum of the lists of several nodes, with up to limit entries each.
func CombineTopLists(all []TopLists, limit int) TopLists {
	sum := newTopWindow(time.Time{})
	for i := range all {
		lists := &all[i]
		if i == 0 || lists.Since.Before(sum.start) {
			sum.start = lists.Since
		}
		sum.queries += lists.Queries
		sum.names.addEntries(lists.Names, 1)
		sum.clients.addEntries(lists.Clients, 1)
		sum.zones.addEntries(lists.Zones, 1)
	}
	return sum.lists(limit)
}

// addEntries adds the counts of a list, multiplied by weight. It ignores maxTopKeys.
func (f frequencyCounter) addEntries(list []TopEntry, weight uint64) {
	for _, e := range list {
		f[e.Of] += e.Queries * weight
	}
}

// topWindow counts the queries from a start time on. Its keys are in presentation format.
type topWindow struct {
	start   time.Time
	queries uint64
	*topCounters
}

func newTopWindow(start time.Time) *topWindow {
	return &topWindow{start: start, topCounters: newTopCounters()}
}

func (w *topWindow) lists(limit int) TopLists {
	list := func(f frequencyCounter) []TopEntry { return append([]TopEntry{}, f.mostFrequent(limit)...) }
	return TopLists{Since: w.start, Queries: w.queries, Names: list(w.names), Clients: list(w.clients), Zones: list(w.zones)}
}

// topHistory contains the lists of past windows, oldest first.
type topHistory struct {
	keep        time.Duration
	short, long []TopLists
}

// add adds the lists of a short window that has ended.
func (h *topHistory) add(lists TopLists) {
	h.short = append(h.short, lists)
	if last := len(h.long) - 1; last >= 0 && lists.Since.Sub(h.long[last].Since) < longWindow {
		h.long[last] = CombineTopLists([]TopLists{h.long[last], lists}, maxWindowKeys)
		return
	}
	h.long = append(h.long, lists)
}

// expire removes the windows that may contain queries older than the retention time.
func (h *topHistory) expire(now time.Time) {
	h.short = removeBefore(h.short, now.Add(-min(longWindow, h.keep)))
	h.long = removeBefore(h.long, now.Add(-h.keep))
}

// windows returns a copy of the windows that started during the span before now.
func (h *topHistory) windows(span time.Duration, now time.Time) []TopLists {
	span = min(span, h.keep)
	if span <= longWindow {
		return removeBefore(slices.Clone(h.short), now.Add(-span))
	}
	return removeBefore(slices.Clone(h.long), now.Add(-span))
}

func removeBefore(windows []TopLists, t time.Time) []TopLists {
	return slices.DeleteFunc(windows, func(l TopLists) bool { return l.Since.Before(t) })
}

// TopRecorder counts the most frequent names, clients and zones in a sample of the queries. It
// stores them only in memory. Its methods are safe for concurrent use.
type TopRecorder struct {
	reader  func() store.Reader
	sample  uint64
	queries *tap.Tap
	stop    chan struct{}
	stopped chan struct{}

	mu      sync.Mutex // also held while queries is read
	start   time.Time  // of the current window
	sampled uint64     // number of queries in current
	current *topCounters
	history topHistory
}

// RecordTop starts counting one in sample queries, and retains the counts for the time keep.
// reader returns the current view, or nil.
func RecordTop(open func(tap.Options) *tap.Tap, reader func() store.Reader, sample int, keep time.Duration) *TopRecorder {
	r := &TopRecorder{
		reader: reader, sample: uint64(max(sample, 1)), queries: open(tap.Options{Reader: "top", Sample: sample}),
		stop: make(chan struct{}), stopped: make(chan struct{}),
		start: time.Now(), current: newTopCounters(), history: topHistory{keep: keep},
	}
	go r.run()
	return r
}

// Close stops counting.
func (r *TopRecorder) Close() {
	close(r.stop)
	<-r.stopped
	r.queries.Close()
}

// Lists returns the lists for the given time before now, or for the retention time if that is
// shorter.
func (r *TopRecorder) Lists(span time.Duration) TopLists {
	r.mu.Lock()
	defer r.mu.Unlock()
	return CombineTopLists(append(r.history.windows(span, time.Now()), r.currentLists()), maxWindowKeys)
}

func (r *TopRecorder) run() {
	defer close(r.stopped)
	tick := time.NewTicker(topPollInterval)
	defer tick.Stop()
	for {
		if r.countBatch(time.Now()) {
			select {
			case <-r.stop:
				return
			default:
				continue
			}
		}
		select {
		case <-r.stop:
			return
		case <-tick.C:
		}
	}
}

// countBatch counts up to batchSize queries, and reports whether more may be waiting.
func (r *TopRecorder) countBatch(now time.Time) (more bool) {
	r.mu.Lock()
	defer r.mu.Unlock()

	if now.Sub(r.start) >= shortWindow {
		r.history.add(r.currentLists())
		r.start = now
		r.sampled = 0
		r.current = newTopCounters()
	}
	r.history.expire(now)

	var m tap.Message
	if !r.queries.Next(&m) {
		return false
	}
	view := r.reader()
	if view != nil {
		defer view.Close()
	}

	for i := 1; ; i++ {
		if name, _, _, ok := m.Question(); ok && m.Opcode() == message.OpcodeQuery {
			r.sampled++
			r.current.add(&m, name, view)
		}
		if i == batchSize || !r.queries.Next(&m) {
			return i == batchSize
		}
	}
}

// currentLists returns the lists of the current window, scaled by the sampling rate.
func (r *TopRecorder) currentLists() TopLists {
	w := newTopWindow(r.start)
	w.queries = r.sampled * r.sample
	w.names.addEntries(formatEntries(r.current.names.mostFrequent(maxWindowKeys), formatName), r.sample)
	w.zones.addEntries(formatEntries(r.current.zones.mostFrequent(maxWindowKeys), formatName), r.sample)
	w.clients.addEntries(r.current.clients.mostFrequent(maxWindowKeys), r.sample)
	return w.lists(maxWindowKeys)
}
