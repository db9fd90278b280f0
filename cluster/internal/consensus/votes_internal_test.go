package consensus

import (
	"errors"
	"testing"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/raftlog"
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
	for _, tt := range []struct {
		name        string
		currentTerm uint64
		refusal     error
		writes      int
		want        vote
	}{
		{"a refusal", 3, errBeforeAdmission, 2, vote{2, "previous"}},
		{"a current term that was not stored", 2, nil, 2, vote{2, "previous"}},
		{"a crash before the first write", 3, nil, 0, vote{2, "previous"}},
		{"a crash between the writes", 3, nil, 1, vote{2, "next"}},
		{"no crash", 3, nil, 2, vote{3, "next"}},
	} {
		disk := raft.NewInmemStore()
		must(t, disk.SetUint64([]byte(raftlog.KeyCurrentTerm), tt.currentTerm))
		must(t, disk.SetUint64([]byte(keyVoteTerm), 2))
		must(t, disk.Set([]byte(keyVotedFor), []byte("previous")))

		store := &voteStore{stable: &crashingStore{disk, tt.writes}, checkVote: func([]byte) error { return tt.refusal }}
		must(t, store.SetUint64([]byte(keyVoteTerm), 3))
		isGranted := store.Set([]byte(keyVotedFor), []byte("next")) == nil

		term, termErr := disk.GetUint64([]byte(keyVoteTerm))
		candidate, candidateErr := disk.Get([]byte(keyVotedFor))
		must(t, errors.Join(termErr, candidateErr))
		if got := (vote{term, string(candidate)}); got != tt.want || isGranted != (tt.want.term == 3) {
			t.Errorf("%s: stored %+v, want %+v; granted: %v", tt.name, got, tt.want, isGranted)
		}
	}
}
