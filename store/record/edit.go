package record

import (
	"context"
	"errors"
	"fmt"
	"sync"
)

// ErrContended means that a change was not applied because others kept coming first. It may be repeated.
var ErrContended = errors.New("too many concurrent changes; try again")

// Edit changes settings with optimistic concurrency. It proposes the change that plan returns,
// which must use PreSettingIs, and calls plan again after a lost race. what names the settings in
// errors. Edit stops at any other error or refusal, and returns a refusal together with its Result.
//
// plan may fail because this node lags behind. After its first error, Edit therefore calls catchUp
// and retries. catchUp may be nil if plan always sees the latest state.
func Edit(
	ctx context.Context, what string, propose func(context.Context, []Change) ([]Result, error),
	catchUp func(context.Context), plan func() (Change, error),
) (Result, error) {
	res, err := Retry(BasisSettings, func() (Result, error) {
		change, err := plan()
		if err != nil && catchUp != nil {
			catchUp(ctx)
			catchUp = nil
			change, err = plan()
		}
		if err != nil {
			return Result{}, err
		}

		results, err := propose(ctx, []Change{change})
		if err != nil {
			return Result{}, err
		}
		return results[0], nil
	})

	switch {
	case res.LostRace(BasisSettings):
		return Result{}, fmt.Errorf("cannot change %s: %w", what, ErrContended)
	case res.Status == Refused:
		return res, errors.New(res.Reason)
	}
	return res, err
}

// EditQueue lets the edits of one node that have lost a race continue one at a time, in order.
// Otherwise only one of them would succeed in each round. The zero value is ready for use.
type EditQueue struct {
	once sync.Once
	turn chan struct{}
}

// Edit is like the function Edit. If q is nil, it does not wait for other edits.
func (q *EditQueue) Edit(
	ctx context.Context, what string, propose func(context.Context, []Change) ([]Result, error),
	catchUp func(context.Context), plan func() (Change, error),
) (Result, error) {
	hasTurn := false
	defer func() {
		if hasTurn {
			<-q.turn
		}
	}()

	proposeThenQueue := func(ctx context.Context, changes []Change) ([]Result, error) {
		results, err := propose(ctx, changes)
		hasLostRace := err == nil && results[0].LostRace(BasisSettings)
		if !hasLostRace || hasTurn || q == nil {
			return results, err
		}

		// Edit builds the change again as soon as this function returns. The edit keeps its turn until
		// it is finished.
		q.once.Do(func() { q.turn = make(chan struct{}, 1) })
		select {
		case q.turn <- struct{}{}:
			hasTurn = true
			return results, nil
		case <-ctx.Done():
			return nil, fmt.Errorf("cannot change %s: %w", what, ErrContended)
		}
	}
	return Edit(ctx, what, proposeThenQueue, catchUp, plan)
}
