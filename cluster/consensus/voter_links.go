package consensus

import (
	"context"
	"sync"
	"time"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/clusterinfo"
)

const (
	// minLinkInterval is the minimum time between the checks that requests for the status cause.
	minLinkInterval = 400 * time.Millisecond
	// lastingLink is the time for which checks must have had the same result before it is lasting. The third
	// periodic check exceeds it.
	lastingLink = measureInterval * 3 / 2
	// maxLinkGap is the longest time between two checks of a node that has not been paused.
	maxLinkGap = measureInterval * 9 / 5
)

// Link is the state of the connection from one voter to another. It is zero before the first check.
type Link = clusterinfo.Link

// linkState describes consecutive checks with the same result, by their start times.
type linkState struct {
	works       bool
	first, last time.Time
}

// voterLinks records which nodes this one reaches. It is safe for concurrent use.
type voterLinks struct {
	requests chan struct{} // requests checkVoterLinks; has room for one

	mu          sync.Mutex
	byPeer      map[string]linkState
	requestedAt time.Time
}

func (l *voterLinks) record(id string, start time.Time, works bool) {
	l.mu.Lock()
	defer l.mu.Unlock()
	s := l.byPeer[id]
	switch {
	case start.Before(s.last): // a later check has completed first
	case s.works != works || start.Sub(s.last) > maxLinkGap:
		l.byPeer[id] = linkState{works, start, start}
	default:
		l.byPeer[id] = linkState{works, s.first, start}
	}
}

// report returns the links to peers, and requests new checks for the next report.
func (l *voterLinks) report(peers []raft.Server) map[string]Link {
	l.mu.Lock()
	defer l.mu.Unlock()

	if len(peers) > 0 && time.Since(l.requestedAt) >= minLinkInterval {
		l.requestedAt = time.Now()
		signal(l.requests)
	}

	links := map[string]Link{}
	for _, peer := range peers {
		var link Link
		if s, ok := l.byPeer[string(peer.ID)]; ok {
			age := time.Since(s.last)
			isOutdated := s.works && age > maxLinkGap
			link = Link{Works: s.works, Lasting: s.last.Sub(s.first) >= lastingLink && !isOutdated, AgeMS: age.Milliseconds()}
		}
		links[string(peer.ID)] = link
	}
	return links
}

// reportLinks returns NodeStatus.Links of this node.
func (n *Node) reportLinks() map[string]Link {
	if r := n.state.running.Load(); r != nil {
		return n.links.report(r.fellowVoters())
	}
	return nil
}

// fellowVoters returns the other voters, or nil if this node is a non-voter.
func (r *raftInstance) fellowVoters() (voters []raft.Server) {
	for _, s := range r.servers() {
		switch isSelf := string(s.ID) == r.id; {
		case isSelf && s.Suffrage != raft.Voter:
			return nil
		case !isSelf && s.Suffrage == raft.Voter:
			voters = append(voters, s)
		}
	}
	return voters
}

func (r *raftInstance) checkVoterLinks() {
	for _, s := range r.fellowVoters() {
		r.wg.Go(func() { r.checkLink(s) })
	}
}

// checkLink sends the call that precedes an election, and records the outcome.
func (r *raftInstance) checkLink(s raft.Server) {
	ctx, cancel := context.WithTimeout(r.ctx, measureTimeout)
	defer cancel()
	start := time.Now()
	_, err := r.queryLeaderSilence(ctx, string(s.ID))
	r.links.record(string(s.ID), start, err == nil)
}
