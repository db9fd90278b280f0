package consensus

import (
	"errors"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/raftlog"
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
	if _, end := r.logs.Ends(); end.Index < admittedAt && r.durable() < admittedAt {
		return errBeforeAdmission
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
