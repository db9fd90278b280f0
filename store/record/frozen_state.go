package record

import (
	"context"
	"io"
)

// FrozenState is the whole replicated state of a node at one log index. It never changes.
type FrozenState interface {
	// Chain returns the hash chain of the entries that led to the state.
	Chain() Chain
	// Checksum reads the state in memory, with pauses for other work. Equal states have equal sums.
	// isDamaged reports whether it contradicts the node's checkpoint or index of names.
	Checksum(ctx context.Context) (sum uint64, isDamaged bool, err error)
	// Export returns the state as the file of a store.
	Export() (io.ReadSeekCloser, error)
}
