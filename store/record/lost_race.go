package record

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
