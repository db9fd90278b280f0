package replication

import (
	"testing"

	"github.com/hashicorp/raft"
)

func TestLargeEntriesAreSentInSeveralMessages(t *testing.T) {
	for size, want := range map[int]int{0: 8, maxMessageBytes / 8: 8, maxMessageBytes / 3: 3, maxMessageBytes + 1: 1} {
		entries := make([]*raft.Log, 8)
		data := make([]byte, size)
		for i := range entries {
			entries[i] = &raft.Log{Data: data}
		}
		if got := len(fittingEntries(entries)); got != want {
			t.Errorf("%d entries of %d bytes in a message, want %d", got, size, want)
		}
	}
}
