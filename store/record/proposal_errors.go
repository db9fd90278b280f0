package record

import "errors"

// If a proposal ends without results for all its changes, the proposer wraps one of these errors.
var (
	// ErrNotDone means that the changes without a result were not applied and may be proposed
	// again.
	ErrNotDone = errors.New("not done")
	// ErrUnknown means that they may be committed now or later. If they are proposed again with the
	// same IDs, they are applied only once.
	ErrUnknown = errors.New("outcome unknown")
)

// ErrTooLarge is wrapped by the error about a change that exceeds its maximum size. Its text is the
// remedy.
var ErrTooLarge = errors.New("split it")

// Work that is too large for one change is applied as a load, or split. The proposer can measure
// the encoded change, but only the leader can count the signatures that it needs.

// TooLarge reports whether c exceeds a limit of Fits, or leaves less than room bytes for the
// preconditions and markers that are added on its way to the log.
func (c *Change) TooLarge(room int) bool {
	p := c.proposal()
	return p.checkLimits() != nil || p.Size()+room > p.maxSize()
}

// TooLarge reports whether a change was refused only because of its size. Nothing was applied. A load
// in its place must be sent in parts, since only open loads are signed incrementally.
func (r Result) TooLarge() bool { return r.Cause == CauseSignatures }

// MaxAttempts is the number of times that a change is built and proposed before a lost race is final.
// Each lost race means that another write succeeded, so only continuous writes exhaust it.
const MaxAttempts = 20

// Basis is the state from which a change was built, and which its preconditions require to be
// unchanged. It excludes whatever the user requires: the failure of such a precondition is the answer
// to the request.
type Basis uint8

// The parts of a Basis.
const (
	BasisRecords     Basis = 1 << iota // RRsets, names and serials
	BasisSettings                      // of the cluster or a zone, including credentials and access rules
	BasisZoneAbsent                    // a zone does not exist
	BasisZonePresent                   // a zone exists
)

// LostRace reports whether a change was refused because another one changed its basis first. Nothing
// was applied, so the change may be built again. It then needs a new ID, since the refusal is stored.
func (r Result) LostRace(basis Basis) bool {
	var changed Basis
	switch r.Cause {
	case CauseSerial, CauseNXRRset, CauseYXRRset, CauseNXDomain, CauseYXDomain:
		changed = BasisRecords
	case CauseSetting:
		changed = BasisSettings
	case CauseExists:
		changed = BasisZoneAbsent
	case CauseNoZone:
		changed = BasisZonePresent
	}
	return r.Status == Refused && basis&changed != 0
}

// Retry calls attempt, which builds a change from the current state and proposes it, again after each
// lost race. It returns the last outcome, which is a lost race only after MaxAttempts. It stops at an
// error, since the change may have been applied.
func Retry(basis Basis, attempt func() (Result, error)) (Result, error) {
	for n := 1; ; n++ {
		res, err := attempt()
		if err != nil || !res.LostRace(basis) || n == MaxAttempts {
			return res, err
		}
	}
}

// RetryEach is Retry for requests that are proposed together. attempt gets the number of earlier
// attempts and the pending requests, and returns those that were refused and must be built again.
// RetryEach returns the requests that remain after MaxAttempts.
func RetryEach[T any](pending []T, attempt func(earlier int, pending []T) []T) []T {
	for n := 0; len(pending) > 0 && n < MaxAttempts; n++ {
		pending = attempt(n, pending)
	}
	return pending
}
