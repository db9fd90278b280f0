package signer

import (
	"errors"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// checkDeletions refuses to delete zones for which resolvers may have a DS. They would reject all
// unsigned responses for these names, from any server, until the DS is removed and has expired.
func (s *entrySigner) checkDeletions(deleted []store.DeletedZone, now int64) error {
	for i := range deleted {
		z := &deleted[i]
		policy, err := DecodePolicy(z.DNSSEC)
		var state State
		if err == nil {
			state, err = decodeState(z.Signing)
		}
		if errors.Is(err, errNoKeys) {
			continue
		}
		if err != nil {
			return refusalf("cannot determine whether the parent zone of %v has a DS for it: %v; use `%s` to delete it anyway",
				z.Apex, err, suggest.Command("eider zone delete --force %v", z.Apex))
		}

		if state.awaitsParentCheck() {
			return refusalf("the parent of %v may have a DS by now, since the zone requests one with CDS records, "+
				"and resolvers would reject unsigned responses for its names: run `%s` first, then follow `%s`; "+
				"use `%s` to delete it anyway",
				z.Apex, suggest.Command("eider zone set %v dnssec=off", z.Apex), suggest.Command("eider dnssec status %v", z.Apex),
				suggest.Command("eider zone delete --force %v", z.Apex))
		}

		hasDS, until := state.dsLifetime(s.clock.timeFacts(policy, now/1e9))
		switch {
		case hasDS || s.hasLocalDS(z.Apex):
			return refusalf("the parent zone of %v has a DS, so resolvers would reject unsigned responses for its names: "+
				"run `%s` first, then follow `%s`; use `%s` to delete it anyway",
				z.Apex, suggest.Command("eider zone set %v dnssec=off", z.Apex), suggest.Command("eider dnssec status %v", z.Apex),
				suggest.Command("eider zone delete --force %v", z.Apex))
		case until != 0:
			return refusalf("resolvers may have the DS of %v cached until %s, and would reject unsigned responses for its names; "+
				"use `%s` to delete it anyway",
				z.Apex, time.Unix(until, 0).UTC().Format(time.RFC3339), suggest.Command("eider zone delete --force %v", z.Apex))
		}
	}
	return nil
}

// hasLocalDS reports whether the parent zone on this cluster has a DS for a zone. The signing state
// includes a DS that a user has added only seconds later.
func (s *entrySigner) hasLocalDS(apex record.Name) bool {
	view := s.options.View()
	defer view.Close()
	d, isLocal := localDelegation(view, apex)
	return isLocal && len(dnssec.UsableDS(d.ds)) > 0
}

// awaitsParentCheck reports whether all nodes publish CDS records that request a DS (RFC 7344), and
// the DS set of the parent has not been checked since.
func (s *State) awaitsParentCheck() bool {
	r := &s.Roll
	isRequested := r.Ask != 0 && r.AskedAt != 0
	hadNoDS := len(r.DS) > 0 && s.latestDS().Keys == 0
	isUnchecked := s.Parent == nil || s.Parent.At < r.AskedAt
	return isRequested && hadNoDS && isUnchecked
}

// dsLifetime reports whether the parent zone has a DS, as far as is known. If not, until is the
// time up to which resolvers may have one cached, or 0.
func (s *State) dsLifetime(f rollover.Facts) (exists bool, until int64) {
	sets := s.withParentDS(f).Roll.DS
	for i := range sets {
		v := &sets[i]
		switch {
		case v.Keys == 0 && !v.Strange: // a period without a DS
		case v.Ended == 0: // this RRset has not been replaced
			return true, 0
		default:
			until = max(until, v.CachedUntil(f))
		}
	}
	if until < f.Now {
		until = 0
	}
	return false, until
}
