// Package logqueue writes the log of a node in the background, so that a blocked reader cannot stop
// the node.
package logqueue

import (
	"bytes"
	"io"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// queueSize is the number of queued bytes from which on lines are dropped.
	queueSize = 1 << 20
	// chunkSize limits the lines that are written together. Up to this size, a write to a pipe
	// is atomic, so nodes can share one.
	chunkSize = 4096
	// waitBudget is the time per second that all callers together may wait for their lines.
	waitBudget = 10 * time.Millisecond
	// batchDelay is the time for which lines are collected once that budget is spent. A goroutine
	// and a write for each audit line would slow down changes.
	batchDelay = 5 * time.Millisecond
	// FlushTimeout is the time that a node waits for its log before it exits.
	FlushTimeout = time.Second
)

// Queue decouples a node from the reader of its log, who could otherwise stop Raft by not
// reading. Each Write is one line. It is safe for concurrent use.
type Queue struct {
	Out io.Writer
	Job *scheduling.Job // reports writes that fail or hang; may be nil
	// Resumed is called when Out has caught up after lines were dropped. It may call Write.
	Resumed func(dropped uint64)

	mu       sync.Mutex
	chunks   [][]byte      // whole lines
	size     int           // of chunks, in bytes
	drained  chan struct{} // closed when drain returns; nil unless it is running or scheduled
	dropped  uint64
	reported uint64        // the part of dropped that was passed to Resumed
	period   time.Time     // start of the current second of waitBudget
	waited   time.Duration // since period
}

// Write queues or drops a line. If Out is idle, Write waits for it within waitBudget, so that a
// crash does not lose the lines that explain it.
func (q *Queue) Write(line []byte) (int, error) {
	if budget := q.enqueue(line); budget > 0 { //chaos:enqueue
		start := time.Now()
		q.Flush(budget)
		q.mu.Lock()
		q.waited += time.Since(start)
		q.mu.Unlock()
	}
	return len(line), nil
}

// enqueue returns the time that the caller may wait for the line.
func (q *Queue) enqueue(line []byte) time.Duration {
	q.mu.Lock()
	defer q.mu.Unlock()

	if q.size >= queueSize {
		q.dropped++
		return 0
	}

	q.size += len(line)
	if last := len(q.chunks) - 1; last >= 0 && len(q.chunks[last])+len(line) <= chunkSize {
		q.chunks[last] = append(q.chunks[last], line...)
	} else {
		q.chunks = append(q.chunks, bytes.Clone(line))
	}

	if q.drained != nil {
		return 0
	}
	q.drained = make(chan struct{})

	if time.Since(q.period) > time.Second {
		q.period = time.Now()
		q.waited = 0
	}
	if q.waited >= waitBudget {
		time.AfterFunc(batchDelay, q.drain)
		return 0
	}
	go q.drain()
	return waitBudget - q.waited
}

// drain writes until the queue is empty.
func (q *Queue) drain() {
	for {
		switch chunk, dropped := q.dequeue(); {
		case chunk != nil:
			q.Job.StepIO(0)
			_, err := q.Out.Write(chunk)
			q.Job.End()
			q.Job.RecordIncident(err) // its cause may end long before the next line
		case dropped > 0:
			q.Resumed(dropped)
		default:
			return
		}
	}
}

// dequeue returns the oldest lines or, without any, the number of newly dropped ones. If there are
// neither, drain must return.
func (q *Queue) dequeue() (chunk []byte, dropped uint64) {
	q.mu.Lock()
	defer q.mu.Unlock()
	switch {
	case len(q.chunks) > 0:
		chunk = q.chunks[0]
		q.chunks = q.chunks[1:]
		q.size -= len(chunk)
	case q.dropped > q.reported:
		dropped = q.dropped - q.reported
		q.reported = q.dropped
	default:
		close(q.drained)
		q.chunks = nil
		q.drained = nil
	}
	return chunk, dropped
}

// Flush reports whether all lines were written within the timeout.
func (q *Queue) Flush(timeout time.Duration) bool {
	q.mu.Lock()
	drained := q.drained
	q.mu.Unlock()
	if drained == nil {
		return true
	}
	select {
	case <-drained:
		return true
	case <-time.After(timeout):
		return false
	}
}

// DroppedLines returns the number of lines that did not fit into the queue.
func (q *Queue) DroppedLines() uint64 {
	q.mu.Lock()
	defer q.mu.Unlock()
	return q.dropped
}
