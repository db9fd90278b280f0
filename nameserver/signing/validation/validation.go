// Package validation validates new versions of zones that other servers sign, before they are
// proposed: those of primary zones by default, and others according to [record.ZoneValidation].
package validation

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/zoneindex"
)

// The cluster cannot repair a bad signature in a zone that another server signs. If it served that
// signature, validating resolvers would reject the answer. It can only keep the last valid version.
// This file judges one version:
//
//   - A *version* is the content of a zone at one serial. Queries get the *served* version. The
//     *next* one comes from a transfer (transfers.go) or from a change (proposals.go).
//   - The [Policy] of a zone decides whether an invalid version is refused, or only reported.
//   - The [state] of a zone stores the results for its served version, and the last refusal. A
//     [Verdict] holds the new state.
//   - A validation is *incremental* if it relies on the result for the served version, and checks
//     only what the differences affect. That requires a served version that is known to be valid.
//
// For example, a secondary zone with the policy [Enforce] serves the valid serial 7:
//
//  1. Its primary sends serial 8, in which one signature is wrong. The validation finds that.
//  2. The verdict refuses serial 8. Its state records the problem, and serial 7 stays.
//  3. Serial 9 is valid. It is stored together with a state that has no refusal.

// Options are the dependencies of a Validator. All are required.
type Options struct {
	View      func() *store.View
	CatchUp   func(ctx context.Context) error // waits until this node has applied all committed changes
	Leading   func() bool                     // reports whether this node is the leader
	Resolvers func() resolver.Servers         // the resolvers that find the name servers of parent zones
	Log       *slog.Logger
	Offline   bool // parent zones on other servers count as unreachable
}

// Validator validates versions of zones according to their Policy. It is safe for concurrent use.
type Validator struct {
	options Options
	ctx     context.Context
	cancel  context.CancelFunc
	parents sync.Map // caches the DS records of parent zones: parentQuery to *parentResponse

	isDryRun bool // see DryRun

	// These count the versions by their result, the verified signatures, and the time spent.
	valid, invalid, unverifiable, signatures atomic.Uint64
	nanoseconds                              atomic.Int64

	unusedAt atomic.Uint64 // the value of View.Validations at which a search found no zone with a policy
	noSearch atomic.Bool   // the search for a zone with a policy is running, or has found one

	mu      sync.Mutex                // guards jobs and the start of goroutines
	jobs    map[record.RequestID]*job // validations of changes, which a repeated request joins (proposals.go)
	running sync.WaitGroup

	reported zoneindex.Index[failedZone] // the failed zones, and those with unverified signatures
}

// New returns a Validator. The caller must close it.
func New(o Options) *Validator {
	v := &Validator{options: o, jobs: make(map[record.RequestID]*job)}
	v.ctx, v.cancel = context.WithCancel(context.Background())
	return v
}

// Close cancels the running validations of changes, and waits until they have ended.
func (v *Validator) Close() {
	v.mu.Lock()
	v.cancel()
	v.mu.Unlock()
	v.running.Wait()
}

// isUnused reports whether it is known that no zone has a stored policy, which saves reading that
// setting for each change. It searches the zones again whenever [store.View.Validations] has
// changed. Once it has found a policy, it always returns false.
func (v *Validator) isUnused(view *store.View) bool {
	switch number := view.Validations(); {
	case number != 0 && number == v.unusedAt.Load():
		return true
	case number == 0 || v.noSearch.Swap(true):
		return false
	}
	for range view.ZoneSettings(record.ZoneValidation) {
		return false
	}
	v.unusedAt.Store(view.Validations())
	v.noSearch.Store(false)
	return true
}

// ErrRefused is wrapped by errors about a version that failed validation and must not be served.
var ErrRefused = errors.New("refused")

// Verdict is the result for a version of a zone.
type Verdict struct {
	Err error // wraps ErrRefused; nil if the version may be served

	apex   record.Name
	policy Policy
	state  state
}

// Op returns the op that stores the verdict. If the version is accepted, propose the op together
// with it or after it. Otherwise propose the op in a change that requires the serial of the served
// version.
func (v *Verdict) Op() record.Op { return v.state.op(v.apex) }

// version is a candidate for the next version of a zone.
type version struct {
	serial      uint32
	content     validator.Content
	settings    zoneSettings // the settings that the zone has once this version is served
	policy      Policy
	restored    state               // if the version restores a deleted zone, the state that this zone had; otherwise zero
	incremental bool                // the differences from the served version are known
	touched     []validator.Touched // if incremental: the RRsets that differ
	primary     string              // the primary that has sent it; empty unless it comes from a transfer
	isServed    bool                // it is the served version, which cannot be refused
}

// If the served signatures have more than longValidity left, new ones must have at least
// shortValidity. Otherwise their signer has a wrong clock or configuration, and no operator could
// react before they expire.
const (
	longValidity  = 24 * time.Hour
	shortValidity = 2 * time.Hour
)

// validate judges the next version of a zone, given its served version in view. zone.ID is 0 if the
// zone does not exist yet. An invalid version yields a verdict; validate returns an error only if
// ctx is done.
func (v *Validator) validate(ctx context.Context, view *store.View, zone record.Zone, next *version) (*Verdict, error) {
	s := stateOf(view, zone)
	served := view.Content(zone.ID)
	apexKey := zone.Apex.Key()
	servedKeys := served.Get(apexKey, record.TypeDNSKEY)

	stored := s
	keysChange := !bytes.Equal(servedKeys, next.content.Get(apexKey, record.TypeDNSKEY))
	v.updateDS(ctx, view, next.settings, zone.Apex, &s, keysChange)
	if next.policy == Default {
		s.ignoreForeignDS(zone.Apex, servedKeys)
	}
	if s.Refused != nil && !s.hasSameDS(&stored) {
		s.Refused.Offers = nil // with other DS records, the refused versions may be valid
	}

	now := time.Now()
	// An incremental validation never raises Expires, so it may have passed although the signatures
	// were renewed.
	if s.Expires != 0 && s.Expires < now.Unix() {
		s.Expires = firstExpiration(view, zone, now)
	}

	check := validator.External{
		Content: next.content, Apex: zone.Apex, Now: now, DS: s.DS, Previous: served, StopAtError: true,
		Incremental: next.incremental && s.isValid(now), Touched: next.touched,
	}
	previousExpires := s.Expires
	if next.restored.isValid(now) { // this content was valid when it was deleted, and only the DS records may have changed
		check.Previous = next.content
		check.Incremental = true
		check.Touched = nil
		previousExpires = next.restored.Expires
	}
	if s.Expires > now.Add(longValidity).Unix() {
		check.MinValidity = shortValidity
	}

	report, err := check.Validate(ctx)
	if err != nil {
		return nil, err
	}
	took := time.Since(now)
	v.nanoseconds.Add(int64(took))
	v.signatures.Add(uint64(report.Signatures))

	verdict := &Verdict{
		apex:   zone.Apex,
		policy: next.policy,
		state:  state{Serial: next.serial, Validated: true, Unverified: report.Unverified, DS: s.DS, DSAt: s.DSAt},
	}
	problem := summarize(&report, &s, servedKeys != nil)
	if next.policy == Default && next.onlyRemovesKeys(zone.Apex) {
		problem = judgeRemovalOfKeys(next.settings, zone.Apex, &s)
	}
	if problem == "" {
		if report.Unverified {
			v.unverifiable.Add(1)
		} else {
			v.valid.Add(1)
		}

		if !report.Expires.IsZero() {
			verdict.state.Expires = report.Expires.Unix()
		}
		if report.Incremental {
			verdict.state.Expires = earliest(verdict.state.Expires, previousExpires)
		}

		v.options.Log.Debug("zone validated", slog.String("zone", zone.Apex.String()), slog.Uint64("serial", uint64(next.serial)),
			slog.Bool("incremental", report.Incremental), slog.Int("signatures", report.Signatures), slog.Duration("took", took))
		return verdict, nil
	}

	v.invalid.Add(1)
	if s.Refused == nil && next.policy != Log {
		s.Expires = max(s.Expires, firstExpiration(view, zone, now))
	}

	refuses := !next.isServed && next.policy.refuses(s.Expires, now)
	v.options.Log.Warn("zone failed DNSSEC validation", slog.String("zone", zone.Apex.String()), slog.Uint64("serial", uint64(next.serial)),
		slog.Bool("refused", refuses), slog.String("err", problem))
	if !refuses {
		verdict.state.Problem = problem
		return verdict, nil
	}

	s.refuse(next, problem, report.ValidFrom, now)
	verdict.state = s
	verdict.Err = refusalError(&s, zone.Apex, now)
	return verdict, nil
}

// maxProblem limits the bytes of a stored problem.
const maxProblem = 400

// summarize returns the first error of a report, or "" if the version is acceptable. An unsigned
// version is acceptable if the parent zone has no DS or, if that is unknown, the served version is
// unsigned, too.
func summarize(r *validator.Report, s *state, wasSigned bool) string {
	if r.Errors == 0 {
		return ""
	}
	first := r.Problems[0]
	text := first.String()
	text = text[:min(len(text), maxProblem)]
	switch {
	case first.Kind != validator.KindUnsigned && r.Errors > 1:
		return fmt.Sprintf("%s, and at least %d more", text, r.Errors-1)
	case first.Kind != validator.KindUnsigned:
		return text
	case len(s.DS) > 0:
		return text + ", but the parent zone has a DS"
	case s.DSAt == 0 && wasSigned:
		return text + ", and the parent zone may still have a DS"
	}
	return ""
}

func refusalError(s *state, apex record.Name, now time.Time) error {
	return fmt.Errorf("%w: %s", ErrRefused, s.describeRefusal(apex, now))
}
