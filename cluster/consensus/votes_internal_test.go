package consensus

import (
	"errors"
	"io"
	"strings"
	"testing"
	"testing/synctest"
	"time"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/consensus/raftlog"
)

// crashingStore fails all writes after some.
type crashingStore struct {
	*raft.InmemStore
	writesLeft int
}

func (s *crashingStore) write(write func() error) error {
	if s.writesLeft == 0 {
		return errors.New("crashed")
	}
	s.writesLeft--
	return write()
}

func (s *crashingStore) Set(key, value []byte) error {
	return s.write(func() error { return s.InmemStore.Set(key, value) })
}

func (s *crashingStore) SetUint64(key []byte, value uint64) error {
	return s.write(func() error { return s.InmemStore.SetUint64(key, value) })
}

func TestNewTermIsNeverPairedWithThePreviousCandidate(t *testing.T) {
	t.Parallel()
	type vote struct {
		term      uint64
		candidate string
	}

	tests := []struct {
		name        string
		currentTerm uint64
		refusal     error
		writes      int
		want        vote
	}{
		{name: "a refusal", currentTerm: 3, refusal: errBeforeAdmission, writes: 2, want: vote{term: 2, candidate: "previous"}},
		{name: "a current term that was not stored", currentTerm: 2, refusal: nil, writes: 2, want: vote{term: 2, candidate: "previous"}},
		{name: "a crash before the first write", currentTerm: 3, refusal: nil, writes: 0, want: vote{term: 2, candidate: "previous"}},
		{name: "a crash between the writes", currentTerm: 3, refusal: nil, writes: 1, want: vote{term: 2, candidate: "next"}},
		{name: "no crash", currentTerm: 3, refusal: nil, writes: 2, want: vote{term: 3, candidate: "next"}},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			disk := raft.NewInmemStore()
			require.NoError(t, disk.SetUint64([]byte(raftlog.KeyCurrentTerm), tt.currentTerm))
			require.NoError(t, disk.SetUint64([]byte(keyVoteTerm), 2))
			require.NoError(t, disk.Set([]byte(keyVotedFor), []byte("previous")))

			store := &voteStore{
				stable:    &crashingStore{InmemStore: disk, writesLeft: tt.writes},
				checkVote: func([]byte) error { return tt.refusal },
			}
			require.NoError(t, store.SetUint64([]byte(keyVoteTerm), 3))
			isGranted := store.Set([]byte(keyVotedFor), []byte("next")) == nil

			term, err := disk.GetUint64([]byte(keyVoteTerm))
			require.NoError(t, err)
			candidate, err := disk.Get([]byte(keyVotedFor))
			require.NoError(t, err)
			assert.Equal(t, tt.want, vote{term: term, candidate: string(candidate)})
			assert.Equal(t, tt.want.term == 3, isGranted, "a vote is granted only if it is stored completely")
		})
	}
}

// scriptedVoters grants all pre-votes once they are released, and the votes of some nodes.
type scriptedVoters struct {
	*raft.InmemTransport
	release       chan struct{}
	grantsVote    func(id raft.ServerID, term uint64) bool
	checkElection func(term uint64) error
}

func (s *scriptedVoters) RequestPreVote(
	_ raft.ServerID, _ raft.ServerAddress, request *raft.RequestPreVoteRequest, response *raft.RequestPreVoteResponse,
) error {
	<-s.release
	response.Term = request.Term
	response.Granted = true
	return nil
}

func (s *scriptedVoters) RequestVote(
	id raft.ServerID, _ raft.ServerAddress, request *raft.RequestVoteRequest, response *raft.RequestVoteResponse,
) error {
	response.Term = request.Term
	response.Granted = s.grantsVote(id, request.Term)
	return s.checkElection(request.Term)
}

// statelessFSM accepts any snapshot.
type statelessFSM struct{ raft.FSM }

func (statelessFSM) Restore(io.ReadCloser) error { return nil }

// Node a is one of three voters, and installs a snapshot with five during its pre-vote.
func TestCandidateNeedsAMajorityOfItsLatestConfiguration(t *testing.T) {
	t.Parallel()
	votersOf := func(ids ...string) (c raft.Configuration) {
		for _, id := range ids {
			c.Servers = append(c.Servers, newServer(id, id, true))
		}
		return c
	}

	synctest.Test(t, func(t *testing.T) {
		const firstTerm = 2
		_, local := raft.NewInmemTransport("a")
		voters := &scriptedVoters{InmemTransport: local, release: make(chan struct{})}
		voters.grantsVote = func(id raft.ServerID, term uint64) bool { return id == "b" || term > firstTerm }

		config := raft.DefaultConfig()
		store := raft.NewInmemStore()
		snapshots := raft.NewInmemSnapshotStore()
		config.LocalID = "a"
		config.LogOutput = io.Discard
		require.NoError(t, raft.BootstrapCluster(config, store, store, snapshots, voters, votersOf("a", "b", "c")))
		node, err := raft.NewRaft(config, statelessFSM{}, store, store, snapshots, voters)
		require.NoError(t, err)
		defer func() { require.NoError(t, node.Shutdown().Error()) }()

		var guard candidacy
		guard.watch(node)
		voters.checkElection = func(term uint64) error { return guard.check(node, term) }
		for node.State() != raft.Candidate {
			time.Sleep(time.Millisecond)
		}

		_, leader := raft.NewInmemTransport("c")
		leader.Connect("a", local)
		require.NoError(t, leader.InstallSnapshot("a", "a", &raft.InstallSnapshotRequest{
			ProtocolVersion: raft.ProtocolVersionMax, ID: []byte("c"), Addr: []byte("c"),
			SnapshotVersion: raft.SnapshotVersionMax, Term: 1, LastLogIndex: 10, LastLogTerm: 1,
			Configuration: raft.EncodeConfiguration(votersOf("a", "b", "c", "d", "e")), ConfigurationIndex: 9,
		}, new(raft.InstallSnapshotResponse), strings.NewReader("")))

		close(voters.release)

		select {
		case <-node.LeaderCh():
		case <-time.After(time.Minute):
			require.FailNow(t, "the node wins no later election")
		}
		assert.Greater(t, node.CurrentTerm(), uint64(firstTerm), "the node leads with two of five votes")
	})
}
