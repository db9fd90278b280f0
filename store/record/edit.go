package record

import (
	"context"
	"errors"
	"fmt"
)

// editTries is the maximum number of attempts of Edit. Only a client that writes continuously
// causes that many conflicts.
const editTries = 16

// Edit changes settings with optimistic concurrency. It proposes the change that plan returns,
// which must use PreSettingIs, and calls plan again after a conflict. what names the settings in
// errors. Edit stops at any other error or refusal, and returns a refusal together with its Result.
//
// plan may fail because this node lags behind. After its first error, Edit therefore calls catchUp
// and retries. catchUp may be nil if plan always sees the latest state.
func Edit(
	ctx context.Context, what string, propose func(context.Context, []Change) ([]Result, error),
	catchUp func(context.Context), plan func() (Change, error),
) (Result, error) {
	for range editTries {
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
		switch {
		case err != nil:
			return Result{}, err
		case results[0].Status != Refused:
			return results[0], nil
		case results[0].Cause != CauseSetting:
			return results[0], errors.New(results[0].Reason)
		}
	}
	return Result{}, fmt.Errorf("cannot change %s: too many concurrent changes; try again", what)
}
