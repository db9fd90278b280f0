// Package sleep has the pauses that end early when their context does. Every package may import it.
package sleep

import (
	"context"
	"time"
)

// For waits for d, and returns false if ctx ends first.
func For(ctx context.Context, d time.Duration) bool {
	select {
	case <-time.After(d):
		return true
	case <-ctx.Done():
		return false
	}
}

// Retry calls do until it succeeds, fails with an error that is not temporary, or patience or ctx has
// ended. It pauses between the attempts, and returns the error of the last one.
func Retry(ctx context.Context, pause, patience time.Duration, isTemporary func(error) bool, do func() error) error {
	for end := time.Now().Add(patience); ; {
		err := do()
		if err == nil || !isTemporary(err) {
			return err
		}
		if !time.Now().Before(end) || !For(ctx, pause) {
			return err
		}
	}
}
