package node

import (
	"context"
	"math"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
)

const (
	// surveyValidity is the time for which a survey confirms an index.
	surveyValidity = 5 * time.Second
	// surveyPauseFactor keeps the surveys that confirm nothing below a tenth of the time of the signer.
	surveyPauseFactor = 10
)

// appliedSurvey tells the signer whether all nodes have applied an index. A *survey* requests the
// status of all nodes, and lasts until its timeout if one is silent. The signer needs the answer in
// its loops over all zones. So one survey answers for many zones, and while a member is
// unreachable, [appliedSurvey.run] repeats it in the background. It is safe for concurrent use.
type appliedSurvey struct {
	nodes  func(context.Context) []monitor.NodeStatus
	repeat chan struct{} // wakes run

	mu            sync.Mutex
	lowest        uint64    // the lowest applied index in the last survey
	validUntil    time.Time // time until which lowest may be used
	pausedUntil   time.Time // before this time, hasApplied starts no survey
	isUnreachable bool      // the last survey has missed a member
}

func newAppliedSurvey(nodes func(context.Context) []monitor.NodeStatus) *appliedSurvey {
	return &appliedSurvey{nodes: nodes, repeat: make(chan struct{}, 1)}
}

// hasApplied reports whether all nodes except witnesses are known to have applied index.
func (s *appliedSurvey) hasApplied(ctx context.Context, index uint64) bool {
	begin := time.Now()
	s.mu.Lock()
	isConfirmed := begin.Before(s.validUntil) && s.lowest >= index
	isPaused := begin.Before(s.pausedUntil)
	isUnreachable := s.isUnreachable
	s.mu.Unlock()

	switch {
	case isConfirmed:
		return true
	case isUnreachable:
		select {
		case s.repeat <- struct{}{}:
		default:
		}
		return false
	case isPaused:
		return false
	}

	lowest, isComplete := s.survey(ctx)
	if isComplete && lowest < index {
		s.mu.Lock()
		s.pausedUntil = time.Now().Add(surveyPauseFactor * time.Since(begin))
		s.mu.Unlock()
	}
	return isComplete && lowest >= index
}

// survey queries the nodes, and stores the result. isComplete is false if any is unreachable.
func (s *appliedSurvey) survey(ctx context.Context) (lowest uint64, isComplete bool) {
	nodes := s.nodes(ctx)
	lowest = math.MaxUint64
	isComplete = len(nodes) > 0
	for i := range nodes {
		if st := &nodes[i]; !st.Witness {
			lowest = min(lowest, st.Applied)
			isComplete = isComplete && st.Role != monitor.RoleUnreachable
		}
	}

	s.mu.Lock()
	defer s.mu.Unlock()
	s.isUnreachable = !isComplete
	if isComplete {
		s.lowest = lowest
		s.validUntil = time.Now().Add(surveyValidity)
	}
	return lowest, isComplete
}

// run makes the surveys for which hasApplied does not wait, until ctx ends.
func (s *appliedSurvey) run(ctx context.Context) {
	for {
		select {
		case <-ctx.Done():
			return
		case <-s.repeat:
			s.survey(ctx)
		}
	}
}
