package validation

import (
	"context"
	"fmt"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// The methods in this file serve package secondary. They may be called on a nil Validator, and
// return no verdict for a zone that is not validated.

// Precondition reports whether a zone is validated. If so, changes that have passed CheckChange or
// CheckContent need the precondition.
func (v *Validator) Precondition(apex record.Name) (pre record.Precondition, validated bool) {
	_, _ = v.withZone(apex, func(view *store.View, _ record.Zone) (*Verdict, error) {
		pre = record.ValidatedWith(apex, []byte(policyOf(view, apex)))
		validated = true
		return nil, nil
	})
	return pre, validated
}

// withZone calls fn with the current version of a zone if that is validated.
func (v *Validator) withZone(apex record.Name, fn func(*store.View, record.Zone) (*Verdict, error)) (*Verdict, error) {
	if v == nil {
		return nil, nil
	}
	view := v.options.View()
	defer view.Close()
	zone, ok := view.FindZone(apex)
	if !ok || policyOf(view, apex) == Off {
		return nil, nil
	}
	return fn(view, zone)
}

// CheckContent validates a whole zone from a primary. diff is its difference from the served
// version, or nil.
func (v *Validator) CheckContent(ctx context.Context, content *draft.Content, diff *draft.Diff, primary string) (*Verdict, error) {
	return v.withZone(content.Apex(), func(view *store.View, zone record.Zone) (*Verdict, error) {
		next := version{serial: content.Serial(), content: content.Indexed(), settings: view, primary: primary}
		next.policy = policyOf(view, zone.Apex)
		if diff != nil {
			next.incremental = true
			next.touched = diff.Touched()
		}
		return v.validate(ctx, view, zone, &next)
	})
}

// CheckChange validates the zone that results from a change of a primary. If the state machine
// would refuse the change, it returns only that result.
func (v *Validator) CheckChange(
	ctx context.Context, apex record.Name, c record.Change, primary string,
) (verdict *Verdict, res record.Result, err error) {
	verdict, err = v.withZone(apex, func(view *store.View, zone record.Zone) (*Verdict, error) {
		preview, err := view.Preview(time.Now().UnixNano())
		if err != nil {
			return nil, err
		}
		results, err := preview.Propose(ctx, []record.Change{c})
		if err != nil {
			return nil, err
		}
		res = results[0]
		return v.validatePreview(ctx, view, preview, zone, primary)
	})
	return verdict, res, err
}

// validatePreview validates a zone after the changes of a preview. It returns no verdict if the zone
// is unchanged.
func (v *Validator) validatePreview(
	ctx context.Context, view *store.View, preview *store.Preview, zone record.Zone, primary string,
) (*Verdict, error) {
	z, changed := preview.ChangedZone(zone.Apex)
	if !changed {
		return nil, nil
	}
	next := version{serial: z.Serial, content: z.Content, settings: preview, incremental: !z.Replaced, touched: z.Touched, primary: primary}
	next.policy = policyOfChange(view, preview, zone.Apex)
	if zone.ID == 0 {
		next.restored = stateOf(preview, z.Zone)
	}
	return v.validate(ctx, view, zone, &next)
}

// CheckServed is called when a primary has no newer version. It validates the served version if
// that has not happened yet or the DS records have changed, and forgets a refused version that the
// primary has withdrawn. It returns no verdict if nothing has to be stored.
func (v *Validator) CheckServed(ctx context.Context, apex record.Name, primary string) (*Verdict, error) {
	return v.withZone(apex, func(view *store.View, zone record.Zone) (*Verdict, error) {
		s := stateOf(view, zone)
		if s.Refused.offerOf(primary) != nil {
			s.withdraw(primary)
			return &Verdict{apex: apex, state: s}, nil
		}
		if s.Refused != nil {
			return nil, nil
		}

		if s.Validated && (s.Problem == "" || !v.hasOtherDS(ctx, view, apex, s)) {
			return nil, nil
		}

		served := version{serial: zone.Serial, content: view.Content(zone.ID), settings: view, policy: policyOf(view, apex), isServed: true}
		return v.validate(ctx, view, zone, &served)
	})
}

// Refused returns an error that wraps ErrRefused if this serial of a primary was refused, and would
// be refused again.
func (v *Validator) Refused(ctx context.Context, apex record.Name, serial uint32, primary string) error {
	_, err := v.withZone(apex, func(view *store.View, zone record.Zone) (*Verdict, error) {
		s := stateOf(view, zone)
		now := time.Now()
		offer := s.Refused.offerOf(primary)
		if offer == nil || offer.Serial != serial {
			return nil, nil
		}

		isRetryDue := offer.Retry != 0 && offer.Retry <= now.Unix()
		if isRetryDue || !policyOf(view, apex).refuses(s.Expires, now) || v.hasOtherDS(ctx, view, apex, s) {
			return nil, nil
		}

		if serial != s.Refused.Serial { // only the problem of the last one is stored
			return nil, fmt.Errorf("%w: serial %d of %v failed DNSSEC validation", ErrRefused, serial, zone.Apex)
		}
		return nil, refusalError(&s, zone.Apex, now)
	})
	return err
}

// hasOtherDS reports whether the DS records in the parent zone differ from those in s.
func (v *Validator) hasOtherDS(ctx context.Context, view *store.View, apex record.Name, s state) bool {
	current := s
	v.updateDS(ctx, view, view, apex, &current, false)
	return !current.hasSameDS(&s)
}
