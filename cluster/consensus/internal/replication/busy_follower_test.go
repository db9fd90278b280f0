package replication

import (
	"testing"
	"testing/synctest"

	"github.com/hashicorp/raft"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestWritingFollowerAnswersHeartbeatsOfItsTerm(t *testing.T) {
	tests := []struct {
		rule             string
		writingTerm      uint64
		stalled, answers bool
	}{
		{rule: "slow write", writingTerm: 7, answers: true},
		{rule: "stalled write", writingTerm: 7, stalled: true},
		{rule: "former leader", writingTerm: 8},
		{rule: "term not stored yet", writingTerm: 6},
		{rule: "blocked without a write", writingTerm: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				follower := offlineTransport(t, Options{
					Health:      &fixedHealth{tt.stalled},
					WritingTerm: func() uint64 { return tt.writingTerm },
				})
				follower.IsFollowing = func(uint64) bool { return true }
				leader := follower.localTransport(follower.config.LeaderLeaseTimeout)
				defer leader.Close()

				var resp raft.AppendEntriesResponse
				err := leader.AppendEntries("a", "a", &raft.AppendEntriesRequest{Addr: []byte("b"), Term: 7},
					&resp)

				if !tt.answers {
					assert.Error(t, err)
					return
				}
				require.NoError(t, err)
				assert.EqualValues(t, 7, resp.Term)
				assert.True(t, resp.Success)
			})
		})
	}
}
