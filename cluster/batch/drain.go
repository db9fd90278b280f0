package batch

import "context"

// Drain waits until no entry is pending. mayAppend of Run must return an error from before the call
// until the caller no longer depends on this. Queued changes fail in the meantime and may be
// proposed again.
func (b *Batcher) Drain(ctx context.Context) error {
	drained := make(chan struct{})
	b.mu.Lock()
	b.drainWaiters = append(b.drainWaiters, drained)
	b.mu.Unlock()
	select {
	case b.wake <- struct{}{}:
	default:
	}
	select {
	case <-drained:
		return nil
	case <-ctx.Done():
		return ctx.Err()
	case <-b.ctx.Done():
		return context.Cause(b.ctx)
	}
}
