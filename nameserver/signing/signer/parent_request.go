package signer

import (
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
)

// A rollover can wait for several things at once, but Status.Waits names only what its next step needs.
// This file derives what the parent zone has to do, for the status, `dnssec ds` and the web interface.

// ParentRequest is what a zone needs from its parent zone.
type ParentRequest struct {
	// IsOpen reports that the parent zone has yet to publish the DS records of exactly the keys that
	// have IsDSRequested, or to remove all if signing is disabled.
	IsOpen bool `json:"open,omitempty"`
	// From is the earliest time of a request that is yet to come; zero if there is none, or if it is unknown.
	From time.Time `json:"from,omitzero"`
	// PollError is the reason why the leader cannot query the parent zone.
	PollError string `json:"poll_error,omitempty"`
}

// AwaitsParent reports whether the parent zone has to change its DS records now.
func (s *Status) AwaitsParent() bool {
	return s.Request.IsOpen
}

// HasLocalParent reports whether the cluster updates the DS records itself.
func (s *Status) HasLocalParent() bool { return s.LocalParent != nil && !s.LocalParent.Lacks }

// SeesParent reports whether the cluster notices a change of the DS records without `ds-seen`.
func (s *Status) SeesParent() bool {
	return s.HasLocalParent() || (s.PollsParent && s.Request.PollError == "")
}

// parentRequest returns Status.Request. verdict is Status.ParentDS.
func (cfg *signingConfig) parentRequest(view *store.View, f rollover.Facts, verdict string) (r ParentRequest) {
	state := cfg.state
	if needsParentPoll(view, cfg.zone.Apex) && state.FailedPoll.Servers == string(cfg.setting(record.ZoneParent)) {
		r.PollError = state.FailedPoll.Error
	}

	endsWithoutDS := state.requestsNextDS() && state.Parent != nil && state.Parent.EndsRollover
	switch {
	case !state.isRequestFinal():
		r.From = state.requestTime(f)
	case !endsWithoutDS:
		isRefuted := verdict == parent.DSMissing && state.Roll.Want != 0
		r.IsOpen = isRefuted || !state.isRequestAnswered(f)
	}
	return r
}

// isRequestAnswered reports whether the last observation of the parent zone fulfils the final request,
// even if it counts only after the propagation time.
func (s State) isRequestAnswered(f rollover.Facts) bool {
	if s.confirmationWaitsForNodes() {
		return true
	}

	f.Now = max(f.Now, f.Gaps.After(s.Roll.AskedAt, f.Propagation))
	s = s.withParentDS(f)
	return !s.awaitsRemovalOfDS() && s.latestDS().Keys == s.Roll.Ask && len(s.Roll.Asked) == 0
}

// maxStepsToRequest limits the changes of the state that requestTime looks ahead.
const maxStepsToRequest = 32

// requestTime returns when the final request follows if only caches delay it, or else the zero time.
func (s State) requestTime(f rollover.Facts) time.Time {
	f.Applied = true
	f.Swept = true
	for range maxStepsToRequest {
		previous := s
		s, _ = nextState(s, f)
		if s.isRequestFinal() {
			return time.Unix(f.Now, 0).UTC()
		}
		if !s.equals(previous) {
			continue
		}

		_, reason, until := s.Roll.WaitsFor(f)
		if reason != rollover.Caches {
			break
		}
		f.Now = until
	}
	return time.Time{}
}
