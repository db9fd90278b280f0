package scheduling

import (
	"context"
	"sync/atomic"
	"testing"
	"time"
)

// leaderJob is a job of Lead that hands over each term, and returns when the test releases it.
type leaderJob struct {
	leading  atomic.Bool
	polls    atomic.Int64
	terms    chan context.Context
	release  chan struct{}
	stop     context.CancelFunc
	finished chan struct{}
}

func startLeaderJob(t *testing.T) *leaderJob {
	ctx, stop := context.WithCancel(t.Context())
	j := &leaderJob{terms: make(chan context.Context, 2), release: make(chan struct{}), stop: stop, finished: make(chan struct{})}
	leading := func() bool {
		j.polls.Add(1)
		RecordActivity()
		return j.leading.Load()
	}
	go func() {
		defer close(j.finished)
		Lead(ctx, leading, func(term context.Context) {
			j.terms <- term
			<-j.release
		})
	}()
	t.Cleanup(func() {
		close(j.release)
		<-j.finished
	})
	return j
}

// expectNoTerm fails the test if the job starts during the next two checks of leadership.
func (j *leaderJob) expectNoTerm(t *testing.T) {
	t.Helper()
	before := j.polls.Load()
	for range Ticks(t.Context(), 10*time.Millisecond) {
		if len(j.terms) > 0 {
			t.Fatal("the job has started")
		}
		if j.polls.Load() >= before+2 {
			return
		}
	}
}

func TestJobRunsOncePerTerm(t *testing.T) {
	j := startLeaderJob(t)
	j.expectNoTerm(t)
	j.leading.Store(true)
	first := <-j.terms
	j.leading.Store(false)
	<-first.Done()
	j.leading.Store(true)
	if first.Err() == nil || len(j.terms) > 0 {
		t.Fatal("the first term continues, or the second one starts before the job has returned")
	}
	j.release <- struct{}{}
	second := <-j.terms
	j.release <- struct{}{}
	j.expectNoTerm(t)
	if second.Err() != nil {
		t.Fatal("the second term has ended")
	}
	j.stop()
	<-second.Done()
	<-j.finished
}

func TestNoStepStartsAfterLeadershipEnds(t *testing.T) {
	j := startLeaderJob(t)
	j.leading.Store(true)
	term := <-j.terms
	steps := 0
	for range Ticks(term, time.Millisecond) {
		j.leading.Store(false)
		steps++
	}
	if steps != 1 {
		t.Errorf("got %d steps, want 1", steps)
	}
}
