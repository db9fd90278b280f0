package raftlog

import (
	"context"
	"errors"
	"log/slog"
	"testing"

	"github.com/hashicorp/raft"
)

func TestNoEntryOrVoteIsStoredInAHiddenDirectory(t *testing.T) {
	hidden := errors.New("hidden")
	ctx, cancel := context.WithCancel(t.Context())
	cancel() // ends the retries of the vote
	st, err := Open(ctx, Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), CheckDir: func() error { return hidden }})
	if err != nil {
		t.Fatal(err)
	}
	defer st.Close()
	if err := st.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}); !errors.Is(err, hidden) {
		t.Errorf("entry: %v", err)
	}
	if err := st.SetUint64([]byte("LastVoteTerm"), 1); !errors.Is(err, hidden) {
		t.Errorf("vote: %v", err)
	}
}
