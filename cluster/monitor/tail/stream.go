package tail

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/tap"
	"github.com/eider-dns/eider/store"
)

// batchSize is the number of queries processed between checks of the time.
const batchSize = 1000

// Observer observes the queries that a node answers. Its methods are safe for concurrent use.
type Observer struct {
	Reader func() store.Reader        // returns the current view, or nil
	Tap    func(tap.Options) *tap.Tap // nil: the node answers no queries
	active atomic.Int32               // number of open taps
}

// open opens a tap, unless MaxObservers are open. The caller must pass it to close.
func (o *Observer) open(options tap.Options) (*tap.Tap, error) {
	if o.Tap == nil {
		return nil, errors.New("this node answers no queries (its query_loc is []); use another node")
	}
	if o.active.Add(1) > MaxObservers {
		o.active.Add(-1)
		return nil, ErrTooManyObservers
	}
	return o.Tap(options), nil
}

func (o *Observer) close(queries *tap.Tap) {
	o.active.Add(-1)
	queries.Close()
}

// Stream writes the matching queries to w, one JSON object per line, and calls flush when these
// should be sent. Once a second, and at the end, it writes {"summary": {...}}. It stops after
// filter.For, when ctx is done, or when authorized fails. It returns an error only if it could not
// start.
func (o *Observer) Stream(ctx context.Context, filter Filter, w io.Writer, flush, authorized func() error) error {
	queries, err := o.open(tap.Options{Reader: "tail", Sample: filter.Sample, From: filter.From})
	if err != nil {
		return err
	}
	defer o.close(queries)
	stream := &tailStream{filter: filter, reader: o.Reader, queries: queries, json: json.NewEncoder(w), flush: flush}
	stream.json.SetEscapeHTML(false)
	if filter.Top {
		stream.counters = newTopCounters()
	}
	stream.run(ctx, authorized)
	return nil
}

// tailStream is the state of a request to observe queries.
type tailStream struct {
	filter   Filter
	reader   func() store.Reader
	queries  *tap.Tap
	counters *topCounters // nil: queries are sent
	totals   Summary
	quota    int // number of queries that may still be sent in this second
	json     *json.Encoder
	flush    func() error
}

// run sends queries until the duration has passed, ctx is done or authorized fails.
func (stream *tailStream) run(ctx context.Context, authorized func() error) {
	tick := time.NewTicker(tap.PollInterval)
	defer tick.Stop()
	now := time.Now()
	end := now.Add(stream.filter.For)
	nextSummary := now
	for ; now.Before(end); now = time.Now() {
		if !now.Before(nextSummary) {
			if authorized() != nil || stream.sendSummary(false) != nil {
				return
			}
			stream.quota = MaxRate
			nextSummary = now.Add(time.Second)
		}
		if stream.sendQueries() {
			continue
		}
		select {
		case <-ctx.Done():
			return
		case <-tick.C:
		}
	}
	_ = stream.sendSummary(true) // errors mean that the client has disconnected
}

// sendQueries processes up to batchSize queries. It returns false if no more are available.
func (stream *tailStream) sendQueries() (more bool) {
	var view store.Reader
	var m tap.Message
	for n := range batchSize {
		if !stream.queries.Next(&m) {
			if n > 0 {
				_ = stream.flush() // after an error, ctx is done, too
			}
			return false
		}

		q, name, ok := stream.filter.match(&m)
		if !ok {
			continue
		}
		stream.totals.Queries++

		if stream.counters != nil {
			if view == nil {
				view = stream.reader()
				if view != nil {
					defer view.Close()
				}
			}
			stream.counters.add(&m, name, view)
			continue
		}

		if stream.quota == 0 {
			stream.totals.NotShown++
			continue
		}
		stream.quota--

		q.Time = m.Time.UTC()
		q.Client = m.From.Addr()
		q.Port = m.From.Port()
		q.Transport = m.By.String()
		q.Size = m.Size
		q.Took = m.Took.Seconds()
		if name != "" {
			q.Name = name.String()
		}
		_ = stream.json.Encode(q) // flush returns the error
	}

	_ = stream.flush()
	return true
}

// sendSummary sends the numbers so far.
func (stream *tailStream) sendSummary(end bool) error {
	stream.totals.End = end
	stream.totals.Lost = stream.queries.Lost()
	if stream.counters != nil {
		stream.counters.writeTo(&stream.totals)
	}
	_ = stream.json.Encode(summaryLine{Summary: &stream.totals})
	return stream.flush()
}

// summaryLine is a line with a summary.
type summaryLine struct {
	Summary *Summary `json:"summary"`
}

// ReadStream reads the output of Observer.Stream. It passes each query to each and returns the last
// summary. If ctx is done early, it returns no error.
func ReadStream(ctx context.Context, r io.Reader, each func(Query) error) (summary Summary, err error) {
	for in := json.NewDecoder(r); !summary.End; {
		var line struct {
			Query
			summaryLine
		}
		if err := in.Decode(&line); err != nil {
			if ctx.Err() != nil {
				return summary, nil
			}
			return summary, fmt.Errorf("the node's response was interrupted: %w", err)
		}
		if line.Summary != nil {
			summary = *line.Summary
		} else if err := each(line.Query); err != nil {
			return summary, err
		}
	}
	return summary, nil
}
