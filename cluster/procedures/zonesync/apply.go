package zonesync

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// Result is the outcome for one zone of a plan.
type Result struct {
	Zone   string `json:"zone"`
	Status string `json:"status"` // OK, UNCHANGED (applied before) or ERROR
	Index  uint64 `json:"index,omitempty"`
	Serial uint32 `json:"serial,omitempty"`
	Reason string `json:"reason,omitempty"` // the error, or a note

	Change uint64 `json:"change,omitempty"` // number for `eider undo`

	NeedsOverride bool `json:"-"` // a guard or a hazard has refused the change
}

// StatusError is the Status of a zone whose plan was not applied, or not completely.
const StatusError = "ERROR"

// StaleError lists the RRsets that have changed since a plan was created.
type StaleError []string

// maxListed is the maximum number of RRsets or zones in an error.
const maxListed = 50

func (e StaleError) Error() string {
	return "the plan is stale; create a new one:" + formatList(e)
}

func formatList(items []string) string {
	text := "\n  " + strings.Join(items[:min(len(items), maxListed)], "\n  ")
	return text + phrase.AndMore("\n  ", len(items)-maxListed)
}

// syncBasis is the state that an update is verified against. The deletion of its zone is final.
const syncBasis = record.BasisRecords | record.BasisZoneAbsent

// Verify returns a StaleError if the plan no longer matches the cluster. pending reports whether
// any of its changes remain to be made.
func (s *Syncer) Verify(ctx context.Context, plan *Plan) (pending bool, err error) {
	updates, err := s.prepare(ctx, plan)
	return slices.ContainsFunc(updates, func(u *update) bool { return len(u.changes) > 0 }), err
}

// prepare returns the verified updates for all zones with changes.
func (s *Syncer) prepare(ctx context.Context, plan *Plan) (updates []*update, err error) {
	options := s.Options
	options.Owner = plan.Owner
	for _, z := range plan.Zones {
		if len(z.Changes) > 0 {
			updates = append(updates, &update{plan: z, options: options, settings: s.NewZoneSettings[z.Apex.Lower()]})
		}
	}
	if err := s.refresh(ctx, updates); err != nil {
		return nil, err
	}
	var all StaleError
	for _, u := range updates {
		if stale, ok := errors.AsType[StaleError](u.err); ok {
			all = append(all, stale...)
		}
	}
	if len(all) > 0 {
		return nil, all
	}
	return updates, nil
}

// refresh verifies updates against the current zones. Stale ones get a StaleError.
func (s *Syncer) refresh(ctx context.Context, updates []*update) error {
	apexes := make([]record.Name, len(updates))
	for i, u := range updates {
		apexes[i] = u.plan.Apex
	}
	zones, _, err := s.readZones(ctx, apexes)
	for i, zone := range zones {
		u := updates[i]
		var stale []string
		u.zone = zone
		u.result = record.Result{}
		u.changes, stale = newComparison(zone, u.plan, u.options.Owner).verify()
		if len(stale) > 0 {
			u.err = StaleError(stale)
		}
	}
	return err
}

// Apply applies a plan. It first verifies and previews all zones; if it returns an error, nothing
// was changed. From then on, zones succeed or fail independently.
func (s *Syncer) Apply(ctx context.Context, plan *Plan) ([]Result, error) {
	updates, err := s.prepare(ctx, plan)
	if err == nil {
		err = s.preview(ctx, updates, false)
	}
	if err != nil {
		return nil, err
	}
	return s.applyUpdates(ctx, updates), nil
}

// ApplyWithoutPreview is like Apply, for a caller that makes its own preview.
func (s *Syncer) ApplyWithoutPreview(ctx context.Context, plan *Plan) ([]Result, error) {
	updates, err := s.prepare(ctx, plan)
	if err != nil {
		return nil, err
	}
	return s.applyUpdates(ctx, updates), nil
}

// applyUpdates proposes verified updates, again after concurrent changes, and returns their results.
func (s *Syncer) applyUpdates(ctx context.Context, updates []*update) []Result {
	unconfirmed := &unconfirmedTracker{Proposer: s.Node, ids: map[record.Name][]string{}}
	proposer := operator.ChangeOptions{Force: s.Options.Force, ForceOnly: s.Options.ForceOnly}.WrapProposer(unconfirmed)
	sender := draft.Sender{Proposer: proposer, RetryFor: max(s.RetryFor, draft.DefaultTimeout), Signing: s.Signing}
	record.RetryEach(slices.Clone(updates), func(earlier int, pending []*update) []*update {
		if earlier > 0 {
			pending = s.prepareRetry(ctx, pending)
		}
		propose(ctx, sender, pending)
		return slices.DeleteFunc(pending, func(u *update) bool { return !u.canRetry() })
	})
	results := make([]Result, len(updates))
	for i, u := range updates {
		results[i] = unconfirmed.withUnconfirmed(u, u.outcome())
	}
	return results
}

// prepareRetry verifies refused updates again, and returns those that
// still match their plan.
func (s *Syncer) prepareRetry(ctx context.Context, refused []*update) []*update {
	for _, u := range refused {
		u.tooManySignatures = u.tooManySignatures || u.result.TooLarge()
	}
	if s.refresh(ctx, refused) != nil {
		return nil // the refusals remain the results
	}
	return slices.DeleteFunc(refused, func(u *update) bool { return u.err != nil })
}

// propose proposes updates and sets their results: first the content, then remaining adoptions.
func propose(ctx context.Context, sender draft.Sender, updates []*update) {
	var changes []record.Change
	var origins, loads []*update // origins has the update of each change
	adoptions := make([][]RRsetChange, len(updates))
	for i, u := range updates {
		change, ok, rest := u.contentChange()
		adoptions[i] = rest
		switch {
		case ok:
			changes = append(changes, change)
			origins = append(origins, u)
		case u.changesContent():
			loads = append(loads, u)
		default:
			u.result = record.Result{Status: record.Unchanged}
		}
	}
	err := proposeChanges(ctx, sender, changes, origins)

	loader := draft.Loader{Sender: sender}
	for _, u := range loads {
		if err != nil {
			break
		}
		d, invalid := u.wholeZone()
		u.err = invalid
		if invalid == nil {
			err = d.Load(ctx, &loader, func(res record.Result, err error) {
				u.result = res
				u.err = err
			})
		}
	}
	if err == nil {
		err = loader.Flush(ctx)
	}

	changes = nil
	origins = nil
	for i, u := range updates {
		switch {
		case u.result.Status == 0:
			u.err = cmp.Or(u.err, fmt.Errorf("not applied after the failure of another zone: %w", cmp.Or(err, operator.ErrNoResult)))
		case u.result.Status != record.Refused:
			// The preconditions of adoptions require the new content, so they wait for its result.
			for _, change := range u.adoptionChanges(adoptions[i]) {
				changes = append(changes, change)
				origins = append(origins, u)
			}
		}
	}
	_ = proposeChanges(ctx, sender, changes, origins) // the updates have the error
}

// proposeChanges proposes changes and passes the outcome of each to its update.
func proposeChanges(ctx context.Context, sender draft.Sender, changes []record.Change, origins []*update) error {
	if len(changes) == 0 {
		return nil
	}
	results, err := sender.Propose(ctx, changes)
	for i, u := range origins {
		switch {
		case i >= len(results):
			u.err = err
		default:
			u.addResult(results[i])
		}
	}
	return err
}

// addResult combines the result of a change with those of the preceding changes of the zone.
func (u *update) addResult(res record.Result) {
	switch previous := u.result; {
	case previous.Status == record.Refused, previous.Status == record.OK && res.Status == record.Unchanged:
	case previous.Status == record.OK && res.Status == record.OK: // adoptions have no serial
		u.result.Index = res.Index
		u.result.Reason = cmp.Or(res.Reason, previous.Reason)
		u.result.Change = 0 // no single undo reverses both
	default:
		u.result = res
	}
}

func (u *update) canRetry() bool {
	return u.err == nil && (u.result.LostRace(syncBasis) || u.result.TooLarge())
}

func (u *update) outcome() Result {
	out := Result{Zone: u.plan.Apex.String(), Status: StatusError}
	switch res := u.result; {
	case u.err != nil:
		out.Reason = u.err.Error()
	case res.LostRace(syncBasis):
		out.Reason = "the zone changes too frequently; try again, or with fewer changes: " + res.Reason
	case res.Status == record.Refused:
		out.Reason = "refused: " + res.Reason
		out.NeedsOverride = res.Cause == record.CauseGuard
	default:
		out.Status = res.Status.String()
		out.Index = res.Index
		out.Change = res.Change
		out.Serial = u.zone.Serial
		if !res.HasSerialWarning() { // the serial of the file is never used
			out.Reason = res.Reason
		}
		for _, z := range res.Zones {
			if z.Zone.Equal(u.plan.Apex) {
				out.Serial = z.Serial
			}
		}
	}
	return out
}
