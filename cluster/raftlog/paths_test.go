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
	l, err := Open(ctx, Options{Dir: t.TempDir(), Log: slog.New(slog.DiscardHandler), CheckDir: func() error { return hidden }})
	if err != nil {
		t.Fatal(err)
	}
	defer l.Close()
	if err := l.StoreLog(&raft.Log{Index: 1, Term: 1, Type: raft.LogNoop}); !errors.Is(err, hidden) {
		t.Errorf("entry: %v", err)
	}
	if err := l.SetUint64([]byte("LastVoteTerm"), 1); !errors.Is(err, hidden) {
		t.Errorf("vote: %v", err)
	}
}
