package checkpoint

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"time"

	"github.com/eider-dns/eider/store"
)

// rewriteRetryDelay is the time after which a damaged file that could not be rewritten is verified again.
const rewriteRetryDelay = 30 * time.Second

// runVerifier periodically verifies the store's file until Close is called. Otherwise, damage would
// only be found at the next start, when the data is no longer in memory. ReportDamage reports damage
// found elsewhere.
func (f *FSM) runVerifier() {
	defer f.goroutines.Done()

	// Close interrupts a running scan.
	ctx, cancel := context.WithCancel(context.Background())
	defer cancel()
	go func() {
		select {
		case <-f.done:
			cancel()
		case <-ctx.Done():
		}
	}()

	tick := time.NewTicker(f.options.VerifyEvery)
	defer tick.Stop()
	var retry <-chan time.Time                       // fires after a failed rewrite
	job := f.options.Jobs.Add("verifying the store") // works on each node

	for {
		wasReported := false
		select {
		case <-tick.C:
		case <-retry:
		case <-f.damaged:
			wasReported = true
		case <-f.done:
			return
		}

		job.StepIO(f.store.Durable().Entries)
		// Scrub reads the file in place. After a report, the stricter check of a whole copy decides.
		var err error
		if wasReported {
			err = f.verifyFile()
		} else {
			err = f.store.Scrub(ctx)
		}

		if errors.Is(err, store.ErrDamaged) {
			if !f.rewrite(err) {
				job.Finish(err)
				retry = time.After(rewriteRetryDelay)
				continue
			}
			err = nil
		}

		job.End()
		job.RecordIncident(err) // its cause may end long before the next verification
	}
}

// ReportDamage reports the result of reading the store's file. If it is store.ErrDamaged, the file is
// verified again and rewritten in the background. It does not block and is safe for concurrent use.
func (f *FSM) ReportDamage(err error) {
	if errors.Is(err, store.ErrDamaged) {
		signal(f.damaged)
	}
}

// verifyFile verifies the store's current file, since the reported damage may concern the previous
// one.
func (f *FSM) verifyFile() error {
	c, err := f.verifiedCopy()
	if err != nil {
		return err
	}
	return c.Close()
}

// verifiedCopy returns a copy of the store's file after verifying it. It returns store.ErrDamaged
// if the file is damaged.
func (f *FSM) verifiedCopy() (*store.Copy, error) {
	c, err := f.store.Snapshot()
	if err != nil {
		return nil, err
	}
	if _, err := f.store.Verify(c.Name()); err != nil {
		return nil, errors.Join(err, c.Close())
	}
	return c, nil
}

// rewrite replaces a damaged file by one written from memory, and reports whether it succeeded.
func (f *FSM) rewrite(reason error) bool {
	f.writeMu.Lock()
	defer f.writeMu.Unlock()

	job := f.options.Jobs.Add("rewriting the store") // works on each node
	job.StepIO(f.store.KeyCount())
	defer job.End()

	start := time.Now()
	err := f.store.Rewrite(func(path string) {
		if f.store.IsMemoryDamaged() {
			f.recordDoubt()
			reason = fmt.Errorf("the data in memory has changed without a log entry: %w", reason)
		}
		if f.options.Keep != nil {
			f.options.Keep(path, reason)
		}
	})
	if err != nil {
		f.reportFailure(err) // may free space by removing quarantined files
		f.log.Error("failed to rewrite the damaged file of the store; the node keeps answering queries from memory",
			slog.Any("err", errors.Join(reason, err)))
		return false
	}

	f.notifyWritten(nil)
	f.stats.rewrites.Add(1)
	f.log.Error("rewrote the damaged file of the store from memory",
		slog.Any("err", reason), slog.Uint64("index", f.store.Durable().Index), slog.Duration("took", time.Since(start)))
	return true
}
