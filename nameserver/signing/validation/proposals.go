package validation

import (
	"bytes"
	"context"
	"crypto/rand"
	"crypto/sha256"
	"fmt"
	"hash/crc32"
	"log/slog"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// ProposeFunc proposes changes and returns their results in order.
type ProposeFunc func(ctx context.Context, changes []record.Change) ([]record.Result, error)

// Propose passes changes to next, except those that would make a validated zone invalid. All
// changes of a node pass here, so it covers loads, replacements, restored zones and single records
// on any interface.
func (v *Validator) Propose(ctx context.Context, changes []record.Change, next ProposeFunc) (results []record.Result, err error) {
	for {
		rest := changes[len(results):]
		at := v.firstValidated(rest)
		if at < 0 && len(results) == 0 {
			return next(ctx, changes)
		}

		// Propose the changes before the first one that needs validation together, and that one alone.
		var part []record.Result
		switch {
		case at < 0:
			part, err = next(ctx, rest)
		case at > 0:
			part, err = next(ctx, rest[:at])
		default:
			part, err = v.proposeValidated(ctx, rest[0], next)
		}

		results = append(results, part...)
		if err != nil || len(part) == 0 || len(results) == len(changes) {
			return results, err
		}
	}
}

// job is the validation of a change.
type job struct {
	digest   [sha256.Size]byte     // of the change, since clients choose its ID
	done     chan struct{}         // closed when the fields below are set
	pre      []record.Precondition // under which the verdicts hold
	verdicts []*Verdict
	refusal  []record.Result // regardless of the verdicts
	err      error
}

const (
	// maxWait is the time after which a client is asked to repeat a change that is still being
	// validated, so that large loads do not time out.
	maxWait = 3 * time.Second
	// jobRetention is the time for which a finished job waits for its client.
	jobRetention = time.Minute
)

// proposeValidated validates one change, proposes it unless it is refused, and stores the verdicts.
func (v *Validator) proposeValidated(ctx context.Context, c record.Change, next ProposeFunc) ([]record.Result, error) {
	if err := v.options.CatchUp(ctx); err != nil {
		return nil, fmt.Errorf("%w: cannot validate the change: %w", record.ErrNotDone, err)
	}

	j := v.startJob(c)
	var repeat <-chan time.Time
	if c.ID != (record.RequestID{}) && hasVersion(&c) { // only these clients repeat a change
		repeat = time.After(maxWait)
	}
	select {
	case <-ctx.Done():
		return nil, fmt.Errorf("%w: the change is still being validated: %w", record.ErrNotDone, ctx.Err())
	case <-repeat:
		return []record.Result{
			{Status: record.Refused, Cause: record.CauseSigning, Reason: "the signatures are still being validated"},
		}, nil
	case <-j.done:
	}
	v.removeJob(c.ID, j)

	if j.err != nil {
		return nil, fmt.Errorf("%w: cannot validate the change: %w", record.ErrNotDone, j.err)
	}
	if j.refusal != nil {
		return slices.Clone(j.refusal), nil
	}

	if at := slices.IndexFunc(j.verdicts, func(verdict *Verdict) bool { return verdict.Err != nil }); at >= 0 {
		refused := j.verdicts[at]
		reason := refused.state.describeRefusal(refused.apex, time.Now())
		if refused.policy == Default {
			reason += "; " + defaultAdvice
		} else if hasVersion(&c) { // a mistaken edit needs no alert
			storeVerdict(ctx, refused, next)
		}
		return []record.Result{{Status: record.Refused, Cause: record.CauseRule, Reason: reason}}, nil
	}

	if !c.Independent { // it cannot have these preconditions, so the state machine refuses it for a signed zone
		c.Pre = append(slices.Clip(c.Pre), j.pre...)
	}
	results, err := next(ctx, []record.Change{c})
	if len(results) == 1 && results[0].Status == record.OK {
		results = slices.Clone(results) // other goroutines may use them
		problems := storeVerdicts(ctx, j.verdicts, next)
		if results[0].Reason == "" {
			results[0].Reason = strings.Join(problems, "; ")
		}
	}
	return results, err
}

// storeVerdicts stores the verdicts on an applied change. It returns a sentence for each zone that
// failed validation.
func storeVerdicts(ctx context.Context, verdicts []*Verdict, next ProposeFunc) (problems []string) {
	for _, verdict := range verdicts {
		storeVerdict(ctx, verdict, next)
		if verdict.state.Problem != "" {
			problems = append(problems, fmt.Sprintf("%v failed DNSSEC validation: %s", verdict.apex, verdict.state.Problem))
		}
	}
	return problems
}

// hasVersion reports whether a change commits a load or adds a signature. Such a change counts as a
// version of the zone from a signer, instead of an edit.
func hasVersion(c *record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return op.Kind == record.OpLoadCommit || (op.Kind == record.OpAdd && op.Type == record.TypeRRSIG)
	})
}

// storeVerdict stores a verdict. If that fails, the next version is validated completely.
func storeVerdict(ctx context.Context, v *Verdict, next ProposeFunc) {
	c := record.Change{
		Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: v.apex, Serial: v.state.Serial}},
		Ops: []record.Op{v.Op()},
	}
	_, _ = rand.Read(c.ID[:]) // never fails
	_, _ = next(ctx, []record.Change{c})
}

// startJob returns the job of a change, which is new unless the change is repeated.
func (v *Validator) startJob(c record.Change) *job {
	if v.isDryRun { // no client would come back for the job
		j := &job{done: make(chan struct{})}
		j.err = v.runJob(j, c)
		close(j.done)
		return j
	}

	encoded, _ := c.AppendProposal(nil) // runJob handles a malformed change
	digest := sha256.Sum256(encoded)

	v.mu.Lock()
	defer v.mu.Unlock()
	if j := v.jobs[c.ID]; j != nil && j.digest == digest {
		return j
	}

	j := &job{digest: digest, done: make(chan struct{})}
	j.err = v.ctx.Err()
	if j.err != nil {
		close(j.done)
		return j
	}

	if c.ID != (record.RequestID{}) {
		v.jobs[c.ID] = j
	}
	id := c.ID // the timer must not retain the change
	v.running.Go(func() {
		j.err = v.runJob(j, c)
		close(j.done)
		time.AfterFunc(jobRetention, func() { v.removeJob(id, j) })
	})
	return j
}

func (v *Validator) removeJob(id record.RequestID, j *job) {
	v.mu.Lock()
	defer v.mu.Unlock()
	if v.jobs[id] == j {
		delete(v.jobs, id)
	}
}

// runJob applies a change to a copy of the state, and validates the resulting zones. It sets
// j.verdicts, j.pre and j.refusal.
func (v *Validator) runJob(j *job, c record.Change) error {
	view := v.options.View()
	defer view.Close()

	preview, err := view.Preview(time.Now().UnixNano())
	if err != nil {
		return err
	}
	res, err := preview.ProposeOnce(v.ctx, c)
	if err != nil {
		return v.ctx.Err() // otherwise the change is malformed, which the proposer reports
	}
	if res.Status == record.Refused { // if it were proposed, it might succeed without validation
		res.Index = view.Index()
		j.refusal = []record.Result{res}
		return nil
	}

	finder := zoneFinder{view: view}
	finder.addChange(&c)
	for _, apex := range finder.apexes {
		if c.Marked(record.OpConfirm) && wouldRefuseUndo(view, preview, apex) {
			j.refusal = []record.Result{{Status: record.Refused, Cause: record.CauseRule, Reason: fmt.Sprintf(
				"the change could not be reverted, since another server signs %v, and an undo would invalidate its signatures; "+
					"repeat it without a confirmation timeout", apex)}}
			return nil
		}

		policy := policyOfChange(view, preview, apex)
		if policy == Off {
			continue
		}

		zone, exists := view.FindZone(apex)
		if !exists {
			zone = record.Zone{Apex: apex}
		}
		verdict, err := v.validatePreview(v.ctx, view, preview, zone, "")
		if err != nil {
			return err
		}
		if verdict != nil {
			j.verdicts = append(j.verdicts, verdict)
		}

		becomesSigned := verdict != nil && verdict.Err == nil && verdict.state.Expires != 0
		declaration := record.ValidatedWith(apex, bytes.Clone(view.ZoneSetting(apex, record.ZoneValidation)))
		sameSerial := record.Precondition{Kind: record.PreSerialIs, Name: apex, Serial: zone.Serial}
		switch {
		case policy == Log: // the change is not refused for its verdict, so it needs no precondition
		case !exists:
			j.pre = append(j.pre, record.Precondition{Kind: record.PreZoneAbsent, Name: apex})
		case policy == Default: // the state machine requires no declaration, and allows no larger change for it
			if !requiresSerial(&c, zone) {
				j.pre = append(j.pre, sameSerial)
			}
		case becomesSigned || view.Get(zone.ID, apex.Key(), record.TypeDNSKEY) != nil:
			j.pre = append(j.pre, sameSerial, declaration)
		default: // edits of an unsigned zone may overtake each other, but not a signed version
			j.pre = append(j.pre, record.Precondition{Kind: record.PreRRsetAbsent, Name: apex, Type: record.TypeDNSKEY}, declaration)
		}
	}
	return nil
}

// requiresSerial reports whether a change has a precondition on the current serial of a zone.
func requiresSerial(c *record.Change, zone record.Zone) bool {
	return slices.ContainsFunc(c.Pre, func(p record.Precondition) bool {
		return p.Kind == record.PreSerialIs && p.Name.Equal(zone.Apex) && p.Serial == zone.Serial
	})
}

// wouldRefuseUndo reports whether the change of a preview could not be undone in a zone. An undo needs
// a new serial, so it can neither bring back a version of another signer nor follow one.
func wouldRefuseUndo(view *store.View, preview *store.Preview, apex record.Name) bool {
	before, existed := view.FindZone(apex)
	after, isChanged := preview.ChangedZone(apex)
	if !existed || !isChanged { // the undo deletes or undeletes the zone, or leaves its serial
		return false
	}

	if RefusesEdits(view, before) {
		return true
	}
	hasKeys := after.Content.Get(apex.Key(), record.TypeDNSKEY) != nil
	becomesSigned := hasKeys && after.Content.Get(apex.Key(), record.TypeSOA).SigCount() > 0

	// The undo is planned with the new settings, and restores the former ones.
	return becomesSigned && (protectsSignatures(preview, apex) || protectsSignatures(view, apex))
}

// DryRun returns a Validator for the changes of one request on the state of a preview. It has only
// the method Propose, does not affect the log and the statistics, and need not be closed.
func (v *Validator) DryRun(ctx context.Context, state func() *store.View) *Validator {
	out := &Validator{options: v.options, ctx: ctx, isDryRun: true}
	out.options.View = state
	out.options.Log = slog.New(slog.DiscardHandler)
	out.options.CatchUp = func(context.Context) error { return nil }
	out.noSearch.Store(true)
	return out
}

// refusal describes the last refused version, and the refused version of each primary.
type refusal struct {
	Serial  uint32         `json:"serial"`
	Problem string         `json:"problem"`
	Since   int64          `json:"since"` // of the first refusal after the served version
	Offers  []refusedOffer `json:"offers,omitempty"`
}

// refusedOffer is the latest version of a primary, which need not be transferred again.
type refusedOffer struct {
	Primary uint32 `json:"primary"` // checksum of its address
	Serial  uint32 `json:"serial"`
	Retry   int64  `json:"retry,omitempty"` // when its signatures become valid; 0: they are valid
}

// maxOffers is the maximum number of primaries of a zone. Offers of former primaries are dropped
// first.
const maxOffers = 16

func primaryID(primary string) uint32 { return crc32.ChecksumIEEE([]byte(primary)) }

// offerOf returns the refused version of a primary, or nil. r may be nil.
func (r *refusal) offerOf(primary string) *refusedOffer {
	if r == nil {
		return nil
	}
	if at := slices.IndexFunc(r.Offers, func(o refusedOffer) bool { return o.Primary == primaryID(primary) }); at >= 0 {
		return &r.Offers[at]
	}
	return nil
}

func (r *refusal) removeOffer(primary string) {
	r.Offers = slices.DeleteFunc(r.Offers, func(o refusedOffer) bool { return o.Primary == primaryID(primary) })
}

// refuse records the refusal of a version. validFrom is the time at which its signatures become
// valid, or zero if there is none to wait for.
func (s *state) refuse(next *version, problem string, validFrom, now time.Time) {
	if s.Refused == nil {
		s.Refused = &refusal{Since: now.Unix()}
	}

	r := s.Refused
	r.Serial = next.serial
	r.Problem = problem

	if next.primary == "" {
		return
	}

	offer := refusedOffer{Primary: primaryID(next.primary), Serial: next.serial}
	if !validFrom.IsZero() {
		offer.Retry = validFrom.Unix()
	}
	r.removeOffer(next.primary)
	r.Offers = append(r.Offers[max(0, len(r.Offers)+1-maxOffers):], offer)
}

// withdraw forgets the refused version of a primary. If no other primary offers the version that
// the refusal describes, it forgets all of them, so that the remaining ones are reported again.
func (s *state) withdraw(primary string) {
	r := s.Refused
	r.removeOffer(primary)
	if !slices.ContainsFunc(r.Offers, func(o refusedOffer) bool { return o.Serial == r.Serial }) {
		s.Refused = nil
	}
}
