package batch

import (
	"errors"
	"slices"
	"sync"

	"github.com/eider-dns/eider/store/record"
)

// proposal contains the changes of one caller.
type proposal struct {
	changes  [][]byte      // encoded changes
	firstTry uint64        // result of FirstTry if the changes may have been appended earlier, otherwise 0 (pending_entries.go)
	done     chan struct{} // closed when err is valid

	queued bool // in the queue; protected by the Batcher's lock

	mu            sync.Mutex
	proposed      int             // number of changes added to entries
	results       []record.Result // results of the first changes
	index         uint64          // index of the last entry with results
	err           error           // nil if all changes have results
	inFlight      bool            // an entry with some of the changes is pending
	abandoned     bool            // the caller no longer waits
	maybeAppended int             // number of changes that may have been made although earlier ones have no results; valid with err
}

// finish ends a proposal. The caller holds p.mu.
func (p *proposal) finish(err error) {
	select {
	case <-p.done:
	default:
		p.err = err
		close(p.done)
	}
}

// Outcome is the result of one attempt at a leader: the results of the first changes and, if some
// are missing, the reason and the number of changes that may still be made.
type Outcome struct {
	Results []record.Result
	Index   uint64 // the called node must apply this index before it returns the results
	Err     error
	Unsure  int // number of changes, including those with results, that were or may have been appended
}

// abandon is called when the caller no longer waits.
func (p *proposal) abandon(reason error) Outcome {
	p.mu.Lock()
	defer p.mu.Unlock()
	p.abandoned = true
	p.finish(reason)
	o := Outcome{Results: slices.Clone(p.results), Index: p.index, Err: reason}
	if p.inFlight || errors.Is(p.err, ErrUnknown) { // the entry may have failed without results in the meantime
		o.Unsure = p.proposed
	}
	return o
}

// outcome returns the result of a completed proposal.
func (p *proposal) outcome() Outcome {
	p.mu.Lock()
	defer p.mu.Unlock()
	o := Outcome{Results: p.results, Index: p.index, Err: p.err, Unsure: p.maybeAppended}
	if errors.Is(p.err, ErrUnknown) {
		o.Unsure = p.proposed
	}
	return o
}
