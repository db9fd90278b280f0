package rollover

import "slices"

// Reason is the condition that the next move waits for.
type Reason uint8

// Reasons for waiting.
const (
	Nothing      Reason = iota // the goal is reached
	Leader                     // the move is possible now
	Caches                     // earlier versions must expire from caches
	Nodes                      // all nodes must apply the last step
	Signatures                 // the zone must be re-signed completely
	Parent                     // the parent zone must publish the requested DS RRset
	OtherSigners               // the cluster and other signers must publish each other's keys
)

var reasonNames = [...]string{"", "leader", "caches", "nodes", "signatures", "parent", "others"}

func (r Reason) String() string { return reasonNames[r] }

// Reasons returns all reasons except Nothing.
func Reasons() []Reason { return []Reason{Leader, Caches, Nodes, Signatures, Parent, OtherSigners} }

// Pending reports whether further moves are needed. Waiting for the first DS does not count.
func (s *State) Pending() bool {
	isSignedAsWanted := s.Published() == s.Want && s.Signers() == s.ZSKs(s.Want) && !s.Resigning()
	return !isSignedAsWanted || s.Ask != s.KSKs(s.Want)
}

// Since returns the time of the last progress in Unix seconds: a step, or the expiration of a
// version from caches.
func (s *State) Since(f Facts) (at int64) {
	at = s.AskedAt
	for _, k := range s.Keys {
		at = max(at, k.Made)
	}
	for _, list := range [][]Version{s.DNSKEY, s.Signing, s.DS} {
		for i := range list {
			v := &list[i]
			at = max(at, v.Since, v.Stopped, v.Ended)
			if v.Ended != 0 && !v.mayBeCached(f) {
				at = max(at, v.CachedUntil(f)+1)
			}
		}
	}
	return at
}

// Stuck reports whether the state has waited more than timeout seconds for an event within the
// cluster: for all nodes to apply the last step, or for re-signing to finish.
func (s *State) Stuck(now, timeout int64) bool {
	waits := func(list []Version) bool {
		return slices.ContainsFunc(list, func(v Version) bool { return v.Stopped != 0 && v.Ended == 0 && now-v.Stopped > timeout })
	}
	if waits(s.DNSKEY) || waits(s.Signing) {
		return true
	}
	return s.Resigning() && now-last(s.Signing).Since > timeout
}

// WaitsFor returns the next move and its condition. For Caches, until is the earliest time of the
// move in Unix seconds.
func (s State) WaitsFor(f Facts) (next Move, reason Reason, until int64) {
	s = s.withFacts(f)
	_, next = s.move(f)
	if next != None {
		return next, Leader, f.Now
	}
	for _, t := range s.expirations(f) {
		later := f
		later.Now = t
		later.Swept = false
		later.Applied = false
		_, next = s.withFacts(later).move(later)
		if next != None {
			return next, Caches, t
		}
	}
	for _, list := range [][]Version{s.DNSKEY, s.Signing} {
		if slices.ContainsFunc(list, func(v Version) bool { return v.Stopped != 0 && v.Ended == 0 }) {
			return None, Nodes, 0
		}
	}
	ours, theirs := s.MissingKeys()
	switch {
	case s.Resigning():
		return None, Signatures, 0
	case ours != 0 || theirs:
		return None, OtherSigners, 0
	case last(s.DS).Keys != s.Ask || len(s.Asked) > 0:
		return None, Parent, 0
	}
	return None, Nothing, 0
}

// expirations returns the sorted times at which ended versions expire from caches, in Unix seconds.
func (s *State) expirations(f Facts) (times []int64) {
	for _, list := range [][]Version{s.DNSKEY, s.Signing, s.DS, s.Others} {
		for i := range list {
			if v := &list[i]; v.Ended != 0 && v.mayBeCached(f) {
				times = append(times, v.CachedUntil(f)+1)
			}
		}
	}
	slices.Sort(times)
	return times
}

// Done reports whether the goal is reached, including the DS in the parent zone.
func (s *State) Done() bool {
	return !s.Pending() && last(s.DS).Keys == s.Ask && len(s.Asked) == 0
}
