package draft

import (
	"context"
	"crypto/rand"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

const (
	// DefaultTimeout is the timeout of one proposal. It allows for an election.
	DefaultTimeout = 30 * time.Second
	// retryPause is the minimum delay before a proposal is retried.
	retryPause = 100 * time.Millisecond
	// signingPause is the delay before retrying the commit of a load that is being signed.
	signingPause = time.Second
)

// Proposer applies changes to the cluster in order; *consensus.Node implements it. On error, the
// results are those of the first changes. The error wraps record.ErrNotDone or record.ErrUnknown if
// the others may be proposed again.
type Proposer interface {
	Propose(ctx context.Context, changes []record.Change) ([]record.Result, error)
}

// Sender retries changes until each has a result.
type Sender struct {
	Proposer Proposer

	// Timeout limits one attempt; 0 means DefaultTimeout. RetryFor limits the retries while there
	// is no leader; 0 means until ctx is done.
	Timeout, RetryFor time.Duration

	Ready   func(ctx context.Context) error // waits until the cluster accepts changes; may be nil
	Signing func(progress string)           // called periodically with a progress message while the cluster signs a load; may be nil
}

// Propose proposes changes, and retries while there is no leader. Retries use the same IDs, so no
// change is applied twice. Time spent waiting for a load to be signed does not count towards
// RetryFor. If RetryFor expires, ctx is done or the error is permanent, Propose returns the results
// so far and an error.
func (s *Sender) Propose(ctx context.Context, changes []record.Change) (results []record.Result, err error) {
	for {
		part, err := s.proposeAll(ctx, changes[len(results):])
		at := slices.IndexFunc(part, BeingSigned)
		if at < 0 {
			return append(results, part...), err
		}
		results = append(results, part[:at]...) // later changes return their stored results on retry
		if s.Signing != nil {
			s.Signing(part[at].Reason)
		}
		if err := AwaitSigning(ctx); err != nil {
			return results, err
		}
	}
}

// proposeAll proposes changes until each has a result.
func (s *Sender) proposeAll(ctx context.Context, changes []record.Change) (results []record.Result, err error) {
	if s.RetryFor > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, s.RetryFor)
		defer cancel()
	}
	timeout := s.Timeout
	if timeout <= 0 {
		timeout = DefaultTimeout
	}
	for {
		tryCtx, cancel := context.WithTimeout(ctx, timeout)
		part, err := s.Proposer.Propose(tryCtx, changes[len(results):])
		cancel()
		results = append(results, part...)
		switch {
		case len(results) == len(changes):
			return results, nil
		case err == nil:
			return results, fmt.Errorf("%w: the cluster returned %d results for %d changes", record.ErrUnknown, len(results), len(changes))
		case !isRetryable(err) || ctx.Err() != nil:
			return results, err
		}
		if s.waitReady(ctx) != nil {
			return results, err
		}
	}
}

// proposeOne proposes a single change.
func (s *Sender) proposeOne(ctx context.Context, c record.Change) (res record.Result, err error) {
	results, err := s.Propose(ctx, []record.Change{c})
	if len(results) == 1 {
		return results[0], nil
	}
	return res, err
}

// isRetryable reports whether changes without a result may be proposed again after err. After a
// context error they may already be in the log, as with record.ErrUnknown.
func isRetryable(err error) bool {
	isContextError := errors.Is(err, context.DeadlineExceeded) || errors.Is(err, context.Canceled)
	return errors.Is(err, record.ErrNotDone) || errors.Is(err, record.ErrUnknown) || isContextError
}

// waitReady waits until a retry may succeed.
func (s *Sender) waitReady(ctx context.Context) error {
	if !sleep.For(ctx, retryPause) || s.Ready == nil {
		return ctx.Err()
	}
	return s.Ready(ctx)
}

// BeingSigned reports whether the commit of a load was refused because the cluster is still signing
// it. Retry it after AwaitSigning.
func BeingSigned(res record.Result) bool {
	return res.Status == record.Refused && res.Cause == record.CauseSigning
}

// AwaitSigning waits briefly. It returns an error if ctx is done.
func AwaitSigning(ctx context.Context) error {
	sleep.For(ctx, signingPause)
	return ctx.Err()
}

func newID() (id record.RequestID) {
	_, _ = rand.Read(id[:]) // never fails
	return id
}
