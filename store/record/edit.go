package record

import (
	"context"
	"errors"
	"fmt"
)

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
		return Result{}, fmt.Errorf("cannot change %s: too many concurrent changes; try again", what)
	case res.Status == Refused:
		return res, errors.New(res.Reason)
	}
	return res, err
}
