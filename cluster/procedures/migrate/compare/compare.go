// Package compare sends the same questions to two nameservers, and reports differences between
// their replies with the cause.
//
// It handles batches, timeouts, TCP and rate limits, and decides which causes count as differences.
// Package questions provides the questions; this package does not depend on their source or on the
// content of zones.
package compare

import (
	"context"
	"errors"
	"fmt"
	"net/netip"
	"sync"
	"sync/atomic"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
	"github.com/eider-dns/eider/store/record"
)

const (
	// workers is the number of concurrent batches. More would not fit into the default buffer of a
	// server's socket: 212,992 bytes, of which each packet uses 768.
	workers = 6
	// maxUnanswered is the number of consecutive unanswered questions after which a server is
	// considered unavailable.
	maxUnanswered = 8 * batchSize
	// maxPostponed is the maximum number of differences that are checked again at the end because
	// their zones have different serials.
	maxPostponed = 10_000
)

// Options configures a comparison.
type Options struct {
	Old, New string        // addresses of the two servers (host:port)
	From     netip.Addr    // source address for queries; the zero Addr: chosen by the system
	Rate     int           // maximum number of questions per second and server; 0: unlimited
	Timeout  time.Duration // for connecting, and for a reply over UDP
	// Settle is the maximum time to wait at the end for zones with different serials.
	Settle time.Duration
	// Each is called for each difference that counts, never concurrently. It may be nil.
	Each func(Difference) error
}

// Difference is a question with different replies.
type Difference struct {
	Question Question
	Cause    Cause
	Detail   string       // of the cause, such as the two rcodes
	Old, New *reply.Reply // nil: no reply
}

// Source passes questions to put until there are no more, or put returns an error.
type Source func(ctx context.Context, put func(Question) error) error

// ServerStats counts retries and unanswered questions of a server.
type ServerStats struct{ repeated, tcp, silent atomic.Uint64 }

// Comparison is a single comparison of two servers.
type Comparison struct {
	options     Options
	limiter     rateLimiter
	questions   atomic.Uint64
	old, new    ServerStats
	differences differenceCounter
	unanswered  [2]atomic.Int64 // number of consecutive unanswered questions, by server
	postponed   []Difference    // differences in zones with different serials, to be checked again
	postponedMu sync.Mutex
	resolved    atomic.Uint64
	duplicates  uint64
}

// New returns a comparison. Run may be called once.
func New(o Options) *Comparison {
	return &Comparison{options: o, limiter: rateLimiter{rate: o.Rate}, differences: differenceCounter{each: o.Each}}
}

// Counts returns the current number of answered questions and of differences.
func (c *Comparison) Counts() (questions, differences uint64) {
	return c.questions.Load(), c.differences.counted.Load()
}

// Run compares the replies to all questions from source. If ctx is canceled, it returns the results
// so far. An error means that not all questions could be sent.
func (c *Comparison) Run(ctx context.Context, source Source) (Summary, error) {
	ctx, cancel := context.WithCancelCause(ctx)
	defer cancel(nil)

	pool := make([]*worker, workers)
	for i := range pool {
		w, err := c.newWorker()
		if err != nil {
			return Summary{}, err
		}
		defer w.close()
		pool[i] = w
	}
	if err := pool[0].probe(); err != nil {
		return Summary{}, err
	}

	// After a cancellation, the workers stop waiting for replies immediately.
	stopWatching := context.AfterFunc(ctx, func() {
		for _, w := range pool {
			_ = w.old.udp.Close()
			_ = w.new.udp.Close()
		}
	})
	defer stopWatching()

	questions := make(chan Question, workers*batchSize)
	var running sync.WaitGroup
	for _, w := range pool {
		running.Go(func() {
			if err := w.run(ctx, questions); err != nil {
				cancel(err)
			}
		})
	}

	cache := newQuestionCache()
	err := source(ctx, func(q Question) error {
		if cache.contains(&q) {
			c.duplicates++
			return nil
		}
		select {
		case questions <- q:
			return nil
		case <-ctx.Done():
			return context.Cause(ctx)
		}
	})
	close(questions)
	running.Wait()

	if err == nil {
		err = context.Cause(ctx)
	}
	if err == nil {
		err = pool[0].retryPostponed(ctx)
	}
	for _, d := range c.postponed { // the comparison ended before they could be checked again
		err = errors.Join(err, c.differences.add(d))
	}

	if errors.Is(err, context.Canceled) {
		err = nil // requested by the caller
	}
	return c.summary(), err
}

// worker sends batches of questions to both servers.
type worker struct {
	comparison *Comparison
	old, new   *client
	maxBatch   int // maximum number of questions per batch
}

func (c *Comparison) newWorker() (*worker, error) {
	old, err := newClient(c.options.Old, c.options.From, c.options.Timeout, &c.old)
	if err != nil {
		return nil, fmt.Errorf("OLD: %w", err)
	}
	l := &worker{comparison: c, old: old, maxBatch: batchSize}
	if c.options.Rate > 0 {
		l.maxBatch = max(1, min(batchSize, c.options.Rate/20))
	}
	if l.new, err = newClient(c.options.New, c.options.From, c.options.Timeout, &c.new); err != nil {
		old.close()
		return nil, fmt.Errorf("NEW: %w", err)
	}
	return l, nil
}

func (w *worker) close() {
	w.old.close()
	w.new.close()
}

// probe returns an error if one of the servers does not reply.
func (w *worker) probe() error {
	w.query([]Question{DNSSECQuestion(record.Root, dns.TypeSOA)})
	for _, s := range []struct {
		name   string
		client *client
	}{{"OLD", w.old}, {"NEW", w.new}} {
		if s.client.replies[0] == nil {
			return fmt.Errorf("%s (%s) replies neither over UDP nor over TCP", s.name, s.client.addr)
		}
	}
	return nil
}

// run compares questions until there are no more.
func (w *worker) run(ctx context.Context, questions <-chan Question) error {
	list := make([]Question, 0, batchSize)
	for {
		select {
		case <-ctx.Done():
			return nil
		case q, ok := <-questions:
			if !ok {
				return nil
			}
			list = append(list[:0], q)
		}
		for more := true; more && len(list) < w.maxBatch; {
			select {
			case q, ok := <-questions:
				more = ok
				if ok {
					list = append(list, q)
				}
			default:
				more = false
			}
		}
		if err := w.comparison.limiter.wait(ctx, len(list)); err != nil {
			return nil
		}
		if err := w.compare(ctx, list); err != nil {
			return err
		}
	}
}

// query sends up to batchSize questions to both servers. If a reply is truncated, the question is
// repeated over TCP on both.
func (w *worker) query(list []Question) {
	w.old.sendBatch(list)
	w.new.sendBatch(list)
	w.old.awaitReplies(len(list))
	w.new.awaitReplies(len(list))
	isTruncated := func(i int) bool { return truncated(w.old.replies[i]) || truncated(w.new.replies[i]) }
	if incomplete := indexes(len(list), isTruncated); len(incomplete) > 0 {
		w.queryTCP(len(list), incomplete)
	}
}

// queryTCP repeats some of n questions over TCP on both servers.
func (w *worker) queryTCP(n int, selected map[int]bool) {
	for _, a := range []*client{w.old, w.new} {
		for i := range selected {
			a.replies[i] = nil
		}
		a.queryTCP(n, func(i int) bool { return selected[i] })
	}
}

func truncated(p []byte) bool { return len(p) > 2 && p[2]&(reply.TC>>8) != 0 }

func indexes(n int, match func(i int) bool) map[int]bool {
	var out map[int]bool
	for i := range n {
		if match(i) {
			if out == nil {
				out = make(map[int]bool)
			}
			out[i] = true
		}
	}
	return out
}
