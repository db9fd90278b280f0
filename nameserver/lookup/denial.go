package lookup

import (
	"bytes"

	"github.com/eider-dns/eider/store/record"
)

// The prove methods add the records of a denial of existence to the authority section. They add
// nothing without Question.DNSSEC or in an unsigned zone. Their parameter encloser is the label
// count of the closest encloser of the current name.

// denial describes how a zone denies the existence of names and types.
type denial struct {
	known bool // the other fields are set for Answer.zone
	kind  denialKind
	nsec3 nsec3Params

	hasRecords bool // a proof has found a record of the chain
}

type denialKind uint8

const (
	denialNone              denialKind = iota // unsigned
	denialNSEC                                // RFC 4034 section 4
	denialNSEC3                               // RFC 5155
	denialTooManyIterations                   // NSEC3 with more than MaxIterations iterations, or otherwise unsupported parameters
)

// denialKind determines how the current zone denies existence. The result is cached until an alias
// leads to another zone.
func (a *Answer) denialKind(r Reader, q *Question) denialKind {
	if !q.DNSSEC {
		return denialNone
	}
	if a.denial.known {
		return a.denial.kind
	}

	a.denial = denial{known: true}
	apexKey := a.name.ancestorKey(a.apexLabels)
	params := a.get(r, apexKey, record.TypeNSEC3PARAM)
	switch {
	case params != nil && a.selectNSEC3(r, params):
		a.denial.kind = denialNSEC3
	case a.get(r, apexKey, record.TypeNSEC) != nil:
		a.denial.kind = denialNSEC
	case params != nil:
		a.denial.kind = denialTooManyIterations
	}
	return a.denial.kind
}

// fallBackToNSEC selects NSEC after a proof has found no NSEC3 record, and reports whether to repeat
// the proof. Searching for the chain beforehand would slow down the zones that have it.
func (a *Answer) fallBackToNSEC(r Reader) bool {
	if a.denial.hasRecords || a.get(r, a.name.ancestorKey(a.apexLabels), record.TypeNSEC) == nil {
		return false
	}
	a.denial.kind = denialNSEC
	return true
}

// proveNXDomain proves that neither the name nor a matching wildcard exists (RFC 4035 section
// 3.1.3.2, RFC 5155 section 7.2.2).
func (a *Answer) proveNXDomain(r Reader, q *Question, encloser int) {
	switch a.denialKind(r, q) {
	case denialNSEC:
		a.addNSEC(r, a.name.key)
		a.addNSEC(r, a.wildcardKey(encloser))
	case denialNSEC3:
		if provable := a.proveEncloser(r, encloser, false); provable >= 0 {
			a.addWildcardNSEC3(r, provable)
		}
		if a.fallBackToNSEC(r) {
			a.proveNXDomain(r, q, encloser)
		}
	case denialTooManyIterations:
		a.addAnyNSEC3(r)
	}
}

// proveNoData proves that an ancestor, which is the name itself or a zone cut above it, does not
// have the type (RFC 4035 section 3.1.3.1, RFC 5155 sections 7.2.3, 7.2.4 and 7.2.7). labels is its
// label count. If it has no NSEC3 record, it is in an opt-out span.
func (a *Answer) proveNoData(r Reader, q *Question, labels int) {
	switch a.denialKind(r, q) {
	case denialNSEC:
		a.addNSEC(r, a.name.ancestorKey(labels))
	case denialNSEC3:
		owner, set, match := a.findAncestorNSEC3(r, labels)
		switch {
		case match:
			a.addDenial(record.TypeNSEC3, owner, set)
		case labels > a.apexLabels:
			a.nextCloser.store(owner, set, false)
			a.proveEncloser(r, labels-1, true)
		}
		if a.fallBackToNSEC(r) {
			a.proveNoData(r, q, labels)
		}
	case denialTooManyIterations:
		a.addAnyNSEC3(r)
	}
}

// proveWildcard proves that the name which was synthesized from a wildcard does not exist itself
// (RFC 4035 section 3.1.3.3, RFC 5155 section 7.2.6).
func (a *Answer) proveWildcard(r Reader, q *Question, encloser int) {
	switch a.denialKind(r, q) {
	case denialNSEC:
		a.addNSEC(r, a.name.key)
	case denialNSEC3:
		a.addCoveringNSEC3(r, encloser+1)
		if a.fallBackToNSEC(r) {
			a.proveWildcard(r, q, encloser)
		}
	case denialTooManyIterations:
		a.addAnyNSEC3(r)
	}
}

// proveWildcardNoData proves that the matching wildcard does not have the type (RFC 4035 section
// 3.1.3.4, RFC 5155 section 7.2.5).
func (a *Answer) proveWildcardNoData(r Reader, q *Question, encloser int) {
	switch a.denialKind(r, q) {
	case denialNSEC:
		a.addNSEC(r, a.name.key)
		a.addNSEC(r, a.wildcardKey(encloser))
	case denialNSEC3:
		if a.proveEncloser(r, encloser, false) >= 0 {
			a.addWildcardNSEC3(r, encloser)
		}
		if a.fallBackToNSEC(r) {
			a.proveWildcardNoData(r, q, encloser)
		}
	case denialTooManyIterations:
		a.addAnyNSEC3(r)
	}
}

// addNSEC adds the last NSEC record at or before key, which matches or covers the name.
func (a *Answer) addNSEC(r Reader, key []byte) {
	owner, set := r.Before(a.zone, key, record.TypeNSEC, a.ownerBuf[:0])
	a.addDenial(record.TypeNSEC, owner, set)
}

// addDenial adds an NSEC or NSEC3 RRset to the authority section, unless it is already there.
func (a *Answer) addDenial(t record.Type, owner []byte, set record.Set) {
	if len(set) == 0 || set.Count() == 0 {
		return
	}
	a.denial.hasRecords = true

	// The Reader returns the same memory for the same RRset, so comparing addresses is enough.
	for i := range a.Authority {
		if e := &a.Authority[i]; e.Type == t && len(e.Set) == len(set) && &e.Set[0] == &set[0] {
			return
		}
	}

	// owner is in a temporary buffer. If it is an ancestor, its wire form exists already.
	if depth := a.name.labelsOfKey(len(owner)); bytes.Equal(a.name.ancestorKey(depth), owner) {
		a.Authority = append(a.Authority, a.newEntry(depth, t, set, true))
		return
	}

	wire := a.allocName(wireLenOfKey(owner))
	if wire == nil {
		return
	}
	a.Authority = append(a.Authority, Entry{Name: wireFromKey(wire, owner), Tail: -1, Type: t, TTL: set.TTL(), Set: set, Sigs: true})
}
