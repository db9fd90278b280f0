package checkpoint

import (
	"errors"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/store"
)

// A checkpoint writes the applied changes to the store's file, after which Raft may trim its log.
// One goroutine, the writer (runWriter), decides when:
//   - After a batch of entries, it is woken (wake), and waits for writeDelay to collect more changes.
//   - If CheckpointChanges changes are waiting, it writes at once (urgent).
//   - If more than maxUnwritten are waiting, applying entries pauses until it has written them.
//
// Raft's snapshots, repairs and Close also write checkpoints. writeMu serializes all of them.

// scheduleCheckpoint tells the writer that changes are waiting for a checkpoint. If there are more
// than maxUnwritten, it waits for one, which limits the memory and slows down writers. The caller
// must not hold f.applying.
func (f *FSM) scheduleCheckpoint() {
	signal(f.wake)
	if f.store.Dirty() < f.options.CheckpointChanges {
		return
	}

	signal(f.urgent)
	for f.store.Dirty() > maxUnwritten && f.halted.Load() == nil {
		// Get the channel before checking again. Otherwise a checkpoint that ends in between would be
		// missed, and no other one may follow.
		written := f.nextWrite()
		isFailing := f.lastWriteError() != nil
		if f.store.Dirty() <= maxUnwritten {
			return
		}
		if isFailing {
			return // the disk is full: the log contains all changes that are in memory
		}

		select {
		case <-written:
		case <-f.done:
			return
		}
	}
}

// signal wakes the receiver of c, which has a buffer of one. It never blocks.
func signal(c chan struct{}) {
	select {
	case c <- struct{}{}:
	default:
	}
}

// runWriter writes checkpoints after enough changes or enough time, until Close is called.
func (f *FSM) runWriter() {
	defer f.goroutines.Done()

	for {
		select {
		case <-f.wake:
		case <-f.done:
			return
		}

		delay := f.writeDelay()
		for f.store.Dirty() > 0 {
			if !f.waitUntilDue(delay) {
				return
			}
			if err := f.Checkpoint(); err == nil {
				break
			}
			delay = writeRetryDelay
		}
	}
}

// waitUntilDue waits until a checkpoint is due, and returns false if Close is called first. The
// wait restarts after any other checkpoint, such as that for a Raft snapshot. Otherwise the two
// would write the same pages shortly after each other.
func (f *FSM) waitUntilDue(wait time.Duration) bool {
	timer := time.NewTimer(wait)
	defer timer.Stop()
	for {
		select {
		case <-f.nextWrite():
			if f.lastWriteError() == nil {
				timer.Reset(f.writeDelay())
			}
		case <-timer.C:
			return true
		case <-f.urgent:
			return true
		case <-f.done:
			return false
		}
	}
}

// nextWrite returns a channel that is closed after the next attempt to write a checkpoint.
func (f *FSM) nextWrite() <-chan struct{} {
	f.writtenMu.Lock()
	defer f.writtenMu.Unlock()
	return f.written
}

// writeDelay returns the time between a change and the next checkpoint: CheckpointAge, or longer if
// checkpoints take long.
func (f *FSM) writeDelay() time.Duration {
	return max(f.options.CheckpointAge, min(maxWriteDelay, writeDelayFactor*time.Duration(f.lastDuration.Load())))
}

// writeCheckpoint durably writes all applied changes to the store's file. reached is the position of a Raft
// snapshot, which may be after the last applied entry. If it is zero, the checkpoint ends at that entry.
func (f *FSM) writeCheckpoint(reached store.LogPosition) error {
	f.writeMu.Lock()
	defer f.writeMu.Unlock()

	job := f.options.Jobs.Add("writing a checkpoint") // works on each node
	// StepIO marks the job as busy, with a time limit that grows with the number of keys.
	job.StepIO(max(f.store.KeyCount(), f.store.Durable().Entries))
	defer job.End() // Stats reports errors

	start := time.Now()
	changes := f.store.Dirty()
	err := f.store.Checkpoint(reached)
	took := time.Since(start)

	f.lastDuration.Store(int64(took))
	f.notifyWritten(err)
	f.stats.writeNanos.Add(int64(took))
	if err != nil {
		f.stats.writeErrors.Add(1)
		f.log.Error("failed to write a checkpoint; changes remain in memory and in the log", slog.Any("err", err))
		f.reportFailure(err)
		return err
	}

	f.stats.writes.Add(1)
	f.log.Debug("checkpoint written",
		slog.Uint64("index", f.store.Durable().Index), slog.Int("changes", changes), slog.Duration("took", took))
	return nil
}

// lastWriteError returns the error of the last attempt to write the store's file, or nil.
func (f *FSM) lastWriteError() error {
	if err := f.writeErr.Load(); err != nil {
		return *err
	}
	return nil
}

// notifyWritten stores the result of a write and wakes all goroutines that wait for it.
func (f *FSM) notifyWritten(err error) {
	f.writeErr.Store(&err)
	f.writtenMu.Lock()
	defer f.writtenMu.Unlock()
	close(f.written)
	f.written = make(chan struct{})
}

// Checkpoint writes a checkpoint that includes all entries applied before the call. If the file is
// damaged or lost, it writes a new one.
func (f *FSM) Checkpoint() error {
	err := f.writeCheckpoint(store.LogPosition{})
	if errors.Is(err, store.ErrDamaged) && f.rewrite(err) {
		return nil
	}
	return err
}

// Close writes a last checkpoint and stops all goroutines. The store remains open.
func (f *FSM) Close() error {
	f.closing.Do(func() { close(f.done) })
	f.goroutines.Wait()

	if err := f.Checkpoint(); err != nil {
		return err
	}
	if !f.store.IsMemoryDamaged() {
		return nil
	}

	// A change of a damaged RRset leaves a wrong sum in the file, with which the node could not start.
	damage := f.verifyFile()
	if errors.Is(damage, store.ErrDamaged) && !f.rewrite(damage) {
		return damage
	}
	return nil
}

// reportFailure passes an error to Options.Failed. It ignores nil.
func (f *FSM) reportFailure(err error) {
	if err != nil && f.options.Failed != nil {
		f.options.Failed(err)
	}
}
