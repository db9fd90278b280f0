package consensus

import (
	"errors"
	"slices"
	"sync"

	"github.com/hashicorp/raft"
	raftboltdb "github.com/hashicorp/raft-boltdb/v2"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// The keys under which Raft stores its latest vote. It writes the term first, and the candidate next.
const (
	keyVoteTerm = "LastVoteTerm"
	keyVotedFor = "LastVoteCand"
)

var errBeforeAdmission = errors.New("this node has not caught up since its admission")

// checkMayVote returns an error until the log includes the admission of this disk. Before that, a
// candidate with an outdated configuration could count this disk in place of its predecessor, whose
// entries it lacks. This node would also act on the old configurations that it receives, in one of
// which it may be the only voter.
func (r *raftInstance) checkMayVote() error {
	admittedAt := r.identity.Get().AdmittedAt
	if _, end := r.logs.Ends(); end.Index < admittedAt && r.snapshotIndex() < admittedAt {
		return errBeforeAdmission
	}
	return nil
}

// enterAdmissionTerm raises the stored term to that of the leader that admitted this disk. Raft must
// not be running. In an earlier term, this disk would follow a deposed leader that has never met
// its ID, and would complete that leader's majority.
//
// The identity has the term, so that one write stores it with the admission, even without a log.
func (r *raftInstance) enterAdmissionTerm() error {
	key := []byte(raftlog.KeyCurrentTerm)
	current, err := r.logs.GetUint64(key)
	if err != nil && !errors.Is(err, raftboltdb.ErrKeyNotFound) {
		return err
	}

	if term := r.identity.Get().AdmissionTerm; term > current {
		return r.logs.SetUint64(key, term)
	}
	return nil
}

// checkVote returns an error if this node must not vote for a candidate. Raft names the node itself by its
// address, and the transport gives all others another name.
func (r *raftInstance) checkVote(candidate []byte) error {
	if string(candidate) == r.self.RaftLoc {
		if err := r.checkOwnDisk(); err != nil {
			return err
		}
	}
	return r.checkMayVote()
}

// standInFor returns the ID under which the library gets the request of a candidate whose log ends
// at last: the candidate's, or that of a known voter. It implements replication.Options.StandInFor.
//
// The library refuses a candidate that is no voter in the local configuration. A voter that has
// missed the candidate's promotion could thus keep a majority from electing a leader. Raft's safety
// does not depend on that refusal, since the candidate counts by its own configuration.
func (r *raftInstance) standInFor(candidate raft.ServerID, last raftlog.End) raft.ServerID {
	if !r.isRunning() {
		return candidate
	}

	servers := r.servers()
	voter := slices.IndexFunc(servers, func(s raft.Server) bool { return s.Suffrage == raft.Voter })
	if voter < 0 || hasVoter(servers, string(candidate)) {
		return candidate
	}

	// Only a longer log can have a later configuration. So a removed server still disturbs nobody.
	own := r.lastEntry()
	isAhead := last.Term > own.Term || (last.Term == own.Term && last.Index > own.Index)

	// With unbound servers, the candidate may count the wrong disks, and the refusal is a protection.
	countsDisks := slices.ContainsFunc(servers, isBound) || r.peers.boundPeers.hasNode(string(candidate))
	if !isAhead || !countsDisks {
		return candidate
	}
	return servers[voter].ID
}

var errOutdatedQuorum = errors.New("voters were added since this node became a candidate")

// candidacy prevents an election with too few votes. The library computes the size of a majority before
// its pre-vote, and a candidate remains one when it installs a snapshot of the current term. It would then
// ask the voters of the snapshot's configuration, but need only as many votes as before. It is safe for
// concurrent use.
type candidacy struct {
	mu          sync.Mutex
	quorum      int    // when this node became a candidate; 0: unknown
	refusedTerm uint64 // of the latest election that must not be won
}

// watch records the start of each candidacy. The library calls the filter on its main loop.
func (c *candidacy) watch(r *raft.Raft) {
	r.RegisterObserver(raft.NewObserver(nil, false, func(o *raft.Observation) bool {
		if state, ok := o.Data.(raft.RaftState); ok && state == raft.Candidate {
			c.mu.Lock()
			defer c.mu.Unlock()
			c.quorum = quorumSize(r)
		}
		return false
	}))
}

// check returns an error if this node must not ask for votes in a term.
func (c *candidacy) check(r *raft.Raft, term uint64) error {
	c.mu.Lock()
	defer c.mu.Unlock()

	// After the timeout of this election, the library computes the size again without a change of its state.
	if quorum := quorumSize(r); c.quorum != 0 && quorum > c.quorum {
		c.quorum = quorum
		c.refusedTerm = max(c.refusedTerm, r.CurrentTerm())
	}

	if term <= c.refusedTerm {
		return errOutdatedQuorum
	}
	return nil
}

func quorumSize(r *raft.Raft) int {
	return countVoters(r.GetConfiguration().Configuration().Servers)/2 + 1
}

// checkElection implements replication.Options.CheckElection.
func (r *raftInstance) checkElection(term uint64) error {
	if !r.isRunning() {
		return ErrStopped
	}
	return r.candidacy.check(r.raft, term)
}

// voteStore is the raft.StableStore of an instance. It refuses a vote before either of its two writes,
// and reverses their order. Only the main loop of Raft uses it.
//
// Raft repeats a stored vote without comparing logs. In its own order, a crash or a refusal between
// the writes would pair the new term with the previous candidate, which would then get a vote that
// nothing has checked. The reverse order can only pair the new candidate with the previous term. That
// has no effect, since Raft has already stored a later current term, and rejects requests of earlier ones.
type voteStore struct {
	stable    raft.StableStore
	checkVote func(candidate []byte) error

	pendingTerm uint64 // of the vote whose candidate Raft writes next
}

func (s *voteStore) Get(key []byte) ([]byte, error) { return s.stable.Get(key) }

func (s *voteStore) GetUint64(key []byte) (uint64, error) { return s.stable.GetUint64(key) }

func (s *voteStore) SetUint64(key []byte, value uint64) error {
	if string(key) == keyVoteTerm {
		s.pendingTerm = value
		return nil
	}
	return s.stable.SetUint64(key, value)
}

func (s *voteStore) Set(key, value []byte) error {
	if string(key) != keyVotedFor {
		return s.stable.Set(key, value)
	}
	if err := s.checkVote(value); err != nil {
		return err
	}

	// While it closes, the log reports a term as stored although its write has failed.
	current, err := s.stable.GetUint64([]byte(raftlog.KeyCurrentTerm))
	if err != nil {
		return err
	}
	if current < s.pendingTerm {
		return errors.New("the term of the vote is not stored")
	}

	if err := s.stable.Set(key, value); err != nil {
		return err
	}
	return s.stable.SetUint64([]byte(keyVoteTerm), s.pendingTerm)
}
