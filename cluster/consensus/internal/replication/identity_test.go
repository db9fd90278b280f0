package replication

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// receivedCandidate returns the name under which Raft would store the vote that send requests.
func receivedCandidate(t *testing.T, voter *Transport, send func() error) string {
	t.Helper()
	sent := make(chan error, 1)
	go func() { sent <- send() }()

	rpc := <-voter.Consumer()
	rpc.Respond(new(raft.RequestVoteResponse), nil)
	require.NoError(t, <-sent)
	return string(rpc.Command.(*raft.RequestVoteRequest).Addr)
}

func voteRequest(id string) *raft.RequestVoteRequest {
	return &raft.RequestVoteRequest{ID: []byte(id), Addr: []byte("192.0.2.1:4321"), Term: 2}
}

func TestCandidatesAtOneAddressDiffer(t *testing.T) {
	sender := testTransport(t, "a")
	voter := testTransport(t, "voter")
	candidates := map[string]bool{}
	for _, id := range []string{"a", "b", "a"} {
		name := receivedCandidate(t, voter, func() error { // with the address in place of a name
			return sender.NetworkTransport.RequestVote("voter", voter.LocalAddr(), voteRequest(id), new(raft.RequestVoteResponse))
		})
		candidates[name] = true
	}
	assert.Len(t, candidates, 2, "Raft would store votes for %v", candidates)
}

func TestCandidatesWithOneIDDifferByTheirDisks(t *testing.T) {
	sender := testTransport(t, "a")
	voter := testTransport(t, "voter")
	candidates := map[string]bool{}
	for _, disk := range []string{"01", "02", "01"} {
		sender.Disk = disk
		name := receivedCandidate(t, voter, func() error {
			return sender.RequestVote("voter", voter.LocalAddr(), voteRequest("a"), new(raft.RequestVoteResponse))
		})
		candidates[name] = true
	}
	assert.Len(t, candidates, 2, "Raft would store votes for %v, want one for each of two disks", candidates)
}

func TestNodeThatMayNotVoteTakesNoPartInPreVotes(t *testing.T) {
	refusal := errors.New("not caught up")
	candidate := testTransport(t, "a")
	lagging := testTransportWith(t, openGate{id: "b"}, Options{CheckMayVote: func() error { return refusal }})

	response := raft.RequestPreVoteResponse{Granted: true}
	require.NoError(t, candidate.RequestPreVote("b", lagging.LocalAddr(), &raft.RequestPreVoteRequest{Term: 2}, &response))
	assert.False(t, response.Granted, "the node has granted a pre-vote")

	err := lagging.RequestPreVote("a", candidate.LocalAddr(), &raft.RequestPreVoteRequest{Term: 2}, &response)
	assert.ErrorIs(t, err, refusal, "its own request has the result %v, want %v", err, refusal)
}
