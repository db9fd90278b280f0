package secondary

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store/record"
)

// commitValidatedSteps commits the steps of an IXFR to a zone with record.ZoneValidation. It merges
// them into one change, since signers may publish broken versions in between. If they exceed
// record.MaxValidatedChange, each half is committed in this way.
func (rf *Refresher) commitValidatedSteps(
	ctx context.Context, zs *zoneState, steps []Step, now Refreshed, pre record.Precondition, isLast bool,
) error {
	step := mergeSteps(steps)
	largestVerdict := record.SetZoneSettingOp(zs.zone.Apex, record.ZoneValidated, make([]byte, record.MaxSetting))
	c, err := step.change(zs, now.author(), []record.Precondition{pre}, append(zs.refreshOps(now, step.To), largestVerdict)...)
	if half := len(steps) / 2; err != nil && half > 0 {
		err := rf.commitValidatedSteps(ctx, zs, steps[:half], now, pre, false)
		if errors.Is(err, errGuard) {
			return fmt.Errorf("%w: the steps exceed one change, and a version in between violates a guard", ErrIncrement)
		}
		if err != nil {
			return err
		}
		return rf.commitValidatedSteps(ctx, zs, steps[half:], now, pre, isLast)
	}
	if err != nil {
		return err
	}
	c.Ops = c.Ops[:len(c.Ops)-1]
	verdict, res, err := rf.options.Validator.CheckChange(ctx, zs.zone.Apex, c, now.Primary)
	if err = errors.Join(err, refusalError(res)); err != nil {
		return err
	}
	switch {
	case verdict == nil:
	case verdict.Err == nil:
		c.Ops = append(c.Ops, verdict.Op())
	case isLast:
		return rf.storeVerdict(ctx, zs, step.From, verdict)
	default:
		return fmt.Errorf("%w: the steps exceed one change, and serial %d in between is invalid", ErrIncrement, step.To)
	}
	return rf.proposeOne(ctx, c)
}

// mergeSteps returns one step with the effect of consecutive ones. A record that is removed and
// added again remains in both lists, since its TTL may have changed.
func mergeSteps(steps []Step) Step {
	last := steps[len(steps)-1]
	if len(steps) == 1 {
		return last
	}

	// An addition that a later step cancels is zeroed in place, so that the positions stay valid.
	merged := Step{From: steps[0].From, To: last.To, SOA: last.SOA}
	added := make(map[recordKey]int) // positions in merged.Added
	for i := range steps {
		for _, r := range steps[i].Removed {
			key := keyOf(&r)
			if at, ok := added[key]; ok {
				merged.Added[at] = rr{}
				delete(added, key)
			} else {
				merged.Removed = append(merged.Removed, r)
			}
		}

		for _, r := range steps[i].Added {
			key := keyOf(&r)
			if at, ok := added[key]; ok {
				merged.Added[at] = rr{}
			}
			added[key] = len(merged.Added)
			merged.Added = append(merged.Added, r)
		}
	}

	merged.Added = slices.DeleteFunc(merged.Added, func(r rr) bool { return r.owner == "" })
	return merged
}

// storeVerdict stores a verdict without a new version while the zone has this serial of the primary.
// It returns the error of the verdict.
func (rf *Refresher) storeVerdict(ctx context.Context, zs *zoneState, serial uint32, verdict *validation.Verdict) error {
	return errors.Join(verdict.Err,
		rf.proposeOne(ctx, record.Change{ID: newID(), Pre: zs.preconditions(serial), Ops: []record.Op{verdict.Op()}}))
}

// validateServed validates the served version if necessary, after a primary has confirmed it.
func (rf *Refresher) validateServed(ctx context.Context, zs *zoneState, primary string) error {
	if zs.ownSerials {
		return nil
	}
	verdict, err := rf.options.Validator.CheckServed(ctx, zs.zone.Apex, primary)
	if verdict == nil {
		return err
	}
	return rf.storeVerdict(ctx, zs, zs.primarySerial, verdict)
}
