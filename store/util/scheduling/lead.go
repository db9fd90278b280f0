package scheduling

import (
	"context"
	"time"
)

// leadInterval is the interval at which Lead checks whether this node is the leader.
const leadInterval = 250 * time.Millisecond

// Lead runs job once for each term in which this node is the leader, until ctx is done. It cancels
// term when leadership ends, and waits for the job to return. A job keeps its state in local
// variables, or resets it before it returns. leading is called concurrently, and must not block.
//
// A node learns late that it is no longer the leader, and Lead may miss a short interruption. So the
// changes of a job still need preconditions.
func Lead(ctx context.Context, leading func() bool, job func(term context.Context)) {
	ticker := NewTicker(leadInterval)
	defer ticker.Stop()
	for ticker.Wait(ctx) {
		if !leading() {
			continue
		}
		term := &leaderTerm{leading: leading}
		term.Context, term.cancel = context.WithCancel(ctx)
		returned := make(chan struct{})
		go func() {
			defer close(returned)
			job(term)
		}()
		for ticker.Wait(term) {
		}
		<-returned
	}
}

// leaderTerm is the context of a job of Lead.
type leaderTerm struct {
	context.Context
	cancel  context.CancelFunc
	leading func() bool
}

// Err checks leadership itself, so that a job starts no step between its end and the next tick.
func (t *leaderTerm) Err() error {
	if !t.leading() {
		t.cancel()
	}
	return t.Context.Err()
}
