package record

import "errors"

// If a proposal ends without results for all its changes, the proposer wraps one of these errors.
var (
	// ErrNotDone means that the changes without a result were not applied and may be proposed
	// again.
	ErrNotDone = errors.New("not done")
	// ErrUnknown means that they may be committed now or later. If they are proposed again with the
	// same IDs, they are applied only once.
	ErrUnknown = errors.New("outcome unknown")
)

// ErrTooLarge is wrapped by the error about a change that exceeds its maximum size. Its text is the
// remedy.
var ErrTooLarge = errors.New("split it")
