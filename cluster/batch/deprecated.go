package batch

// Deprecated: Use StateMachine.
type Machine = StateMachine

// Deprecated: Use IndependenceChecker.
type Separator = IndependenceChecker

// Deprecated: Use ErrRetryTooLate.
var ErrForgotten = ErrRetryTooLate

// Deprecated: Use QueuedChanges.
func (b *Batcher) Waiting() int { return b.QueuedChanges() }
