package lookup

import "github.com/eider-dns/eider/store/record"

// All names that matter to a lookup are ancestors of the current name, or wildcards below these. So this
// package identifies a name by its label count, also called its depth, and gets its key or wire form
// from Answer.name.
//
// For example, the zone example.org contains b.example.org and *.b.example.org, and the query is for
// x.y.b.example.org, which has 5 labels:
//
//  1. The apex is at depth 2. Depths 3 and 4 are read only if the zone has a zone cut or a DNAME at
//     that depth somewhere (resolveName).
//  2. The name itself does not exist. Its closest encloser, the deepest ancestor that exists, is
//     b.example.org at depth 3 (closestEncloser).
//  3. The wildcard below the closest encloser exists, and provides the records (answerMissing).
//
// A node is all RRsets of one name, and a key is a name in the order of the store (record.AppendWireKey).

// Resolve determines the answer to q and stores it in a.
func Resolve(r Reader, q *Question, a *Answer) {
	a.reset()
	a.version = q.Version
	a.name.setQuestion(q.Name, q.Key)
	for hops := 0; ; hops++ {
		target := a.resolveName(r, q, hops)
		if target == nil {
			return
		}
		if hops == MaxChain || a.hasRRset(target, record.TypeCNAME) {
			a.Outcome = Chain
			return
		}
		a.name.set(target, false)
	}
}

// hasRRset reports whether the answer section already contains an RRset.
func (a *Answer) hasRRset(owner []byte, t record.Type) bool {
	for i := range a.Answer {
		if a.Answer[i].Type == t && record.EqualFold(a.Answer[i].Name, owner) {
			return true
		}
	}
	return false
}

// resolveName applies the algorithm of RFC 1034 section 4.3.2 to the current name. It stops at the
// topmost zone cut or DNAME between the apex and the name, at the closest encloser if the name does
// not exist, or at the name itself. It returns the target of an alias to follow, or nil if the
// outcome is final. hops is the number of aliases followed so far.
func (a *Answer) resolveName(r Reader, q *Question, hops int) (target []byte) {
	n := &a.name
	ref, ok := a.zoneOf(r, q)
	if !ok {
		if hops > 0 {
			a.Outcome = Chain
		}
		return nil
	}
	if ref.Down {
		a.Outcome = Unavailable
		if hops > 0 { // the alias is valid, and the resolver can ask other servers of the target zone
			a.Outcome = Chain
		}
		return nil
	}

	a.Authoritative = true
	if a.zone != ref.ID {
		a.denial.known = false
	}
	a.zone = ref.ID
	a.apexLabels = n.labelsOfKey(ref.KeyLen)
	a.depths = ref.Depths
	if hops == 0 {
		a.questionZone = a.zone
		a.questionApexLabels = a.apexLabels
	}

	// The apex is not part of the following loop, since its NS records are no zone cut.
	if n.labels > a.apexLabels && a.depths.DNAMEs.Has(a.apexLabels) {
		if set := a.get(r, n.ancestorKey(a.apexLabels), record.TypeDNAME); set != nil {
			return a.applyDNAME(q, set, a.apexLabels)
		}
	}

	// The search goes from the top down, since a zone cut or a DNAME hides everything below it.
	encloser := a.apexLabels // label count of the deepest ancestor known to exist
	for depth := a.apexLabels + 1; depth < n.labels; depth++ {
		if !a.depths.Cuts.Has(depth) && !a.depths.DNAMEs.Has(depth) {
			continue
		}
		if !a.readNode(r, n.ancestorKey(depth)) {
			return a.answerMissing(r, q, a.closestEncloser(r, encloser, depth-1))
		}

		encloser = depth
		if ns := findSet(a.sets, record.TypeNS); ns != nil {
			a.addReferral(r, q, ns, depth, hops)
			return nil
		}
		if set := findSet(a.sets, record.TypeDNAME); set != nil {
			return a.applyDNAME(q, set, depth)
		}
	}

	exists := a.readNode(r, n.key)
	if n.labels == a.apexLabels {
		return a.answerFromNode(r, q, n.labels, false)
	}
	if !exists {
		return a.answerMissing(r, q, a.closestEncloser(r, encloser, n.labels-1))
	}

	// The DS RRset at a zone cut belongs to the parent zone (RFC 4035 section 3.1.4.1).
	if ns := findSet(a.sets, record.TypeNS); ns != nil && q.Type != record.TypeDS {
		a.addReferral(r, q, ns, n.labels, hops)
		return nil
	}
	return a.answerFromNode(r, q, n.labels, false)
}

// readNode reads the RRsets of a name into a.sets and reports whether it exists.
func (a *Answer) readNode(r Reader, key []byte) (exists bool) {
	a.sets, exists = r.Node(a.zone, key, a.sets[:0])
	return exists
}

// closestEncloser returns the label count of the closest encloser by binary search. It is at least
// low and at most high; all ancestors of an existing name exist.
func (a *Answer) closestEncloser(r Reader, low, high int) int {
	for low < high {
		middle := (low + high + 1) / 2
		if a.readNode(r, a.name.ancestorKey(middle)) {
			low = middle
		} else {
			high = middle - 1
		}
	}
	return low
}

// zoneOf returns the zone that answers the question (record.ZoneFor). Types other than DS need a
// single lookup.
func (a *Answer) zoneOf(r Reader, q *Question) (record.ZoneRef, bool) {
	if q.Type == record.TypeDS {
		return record.ZoneForKey(r, a.name.key, q.Type)
	}
	return r.Zone(a.name.key)
}

// answerMissing answers a query for a name that does not exist. encloser is the label count of its
// closest encloser (RFC 4592 section 3.3.1).
func (a *Answer) answerMissing(r Reader, q *Question, encloser int) (target []byte) {
	// The wildcard owns data or is an empty non-terminal (RFC 4592 section 2.2.2).
	if a.depths.Wildcards.Has(encloser+1) && a.readNode(r, a.wildcardKey(encloser)) {
		a.setSynthesis(encloser)
		return a.answerFromNode(r, q, encloser, true)
	}

	a.Outcome = NXDomain
	if q.Type == record.TypeDS {
		// A local zone without a delegation in its parent, which is also local: its existence must
		// not be denied (RFC 8020).
		if ref, _ := r.Zone(a.name.key); ref.KeyLen == len(a.name.key) {
			a.Outcome = NoData
		}
	}

	a.addSOA(r, q)
	a.proveNXDomain(r, q, encloser)
	return nil
}

// wildcardKey returns the key of the wildcard below the ancestor with the given label count.
func (a *Answer) wildcardKey(encloser int) []byte {
	k := append(a.wildcardBuf[:0], a.name.ancestorKey(encloser)...)
	return append(k, '*', 0)
}

// answerFromNode answers from a.sets. Without wildcard, these are the RRsets of the current name, and
// depth is its label count. With wildcard, they are those of the wildcard below the closest
// encloser, and depth is the label count of the encloser.
//
// If a name owns a CNAME and other data (possible in lenient zones), existing types are answered
// normally, and the CNAME applies to the others.
func (a *Answer) answerFromNode(r Reader, q *Question, depth int, wildcard bool) (target []byte) {
	if q.Type == record.TypeANY || q.Type == record.TypeRRSIG || q.Type == record.TypeNSEC {
		a.answerWithoutAlias(r, q, depth, wildcard)
		return nil
	}

	labels := a.name.labels // the owner is the current name, even if the records are those of a wildcard
	if set := findSet(a.sets, q.Type); set != nil {
		if !a.hasRRset(a.name.wire, q.Type) { // a requested DNAME may already be in the answer, because it led here
			a.Answer = append(a.Answer, a.newEntry(labels, q.Type, set, q.DNSSEC))
		}
		if q.Type == record.TypeNS && labels == 0 {
			a.addRootAddresses(r, q, set)
		}
	} else if cname := findSet(a.sets, record.TypeCNAME); cname != nil {
		a.Answer = append(a.Answer, a.newEntry(labels, record.TypeCNAME, cname, q.DNSSEC))
		target = cname.First()
	} else {
		a.answerNoData(r, q, depth, wildcard)
		return nil
	}

	a.Outcome = Success
	if wildcard {
		a.proveWildcard(r, q, depth)
	}
	return target
}

// answerWithoutAlias is answerFromNode for ANY, RRSIG and NSEC. These request data that the owner of a
// CNAME may have itself, so the alias is not followed.
func (a *Answer) answerWithoutAlias(r Reader, q *Question, depth int, wildcard bool) {
	hasData := false
	switch q.Type {
	case record.TypeANY:
		hasData = a.answerANY(q, a.sets)
	case record.TypeRRSIG:
		hasData = a.answerRRSIG(r, q, a.sets, wildcard)
	case record.TypeNSEC:
		// The NSEC record of a wildcard is expanded if it is requested (RFC 4592 section 4.7).
		if set := a.get(r, a.sourceKey(depth, wildcard), q.Type); set != nil {
			a.Answer = append(a.Answer, a.newEntry(a.name.labels, q.Type, set, q.DNSSEC))
			hasData = true
		}
	}

	if !hasData {
		a.answerNoData(r, q, depth, wildcard)
		return
	}

	a.Outcome = Success
	if wildcard {
		a.proveWildcard(r, q, depth)
	}
}

// sourceKey returns the key of the node that answerFromNode uses.
func (a *Answer) sourceKey(depth int, wildcard bool) []byte {
	if wildcard {
		return a.wildcardKey(depth)
	}
	return a.name.key
}

// answerANY adds all RRsets for QTYPE ANY, or only the first one (RFC 8482 section 4.1). It reports
// whether the name has any.
func (a *Answer) answerANY(q *Question, sets []record.TypeSet) (hasData bool) {
	for i := range sets {
		if sets[i].Set.Count() == 0 {
			continue // signatures that were added before the covered records
		}
		a.Answer = append(a.Answer, a.newEntry(a.name.labels, sets[i].Type, sets[i].Set, q.DNSSEC))
		hasData = true
		if !q.All {
			break
		}
	}
	return hasData
}

// answerRRSIG adds signatures for QTYPE RRSIG, in the same way as answerANY.
func (a *Answer) answerRRSIG(r Reader, q *Question, sets []record.TypeSet, wildcard bool) (hasData bool) {
	for i := range sets {
		if sets[i].Set.SigCount() == 0 || sets[i].Set.Count() == 0 {
			continue
		}
		a.addSignatures(q, sets[i].Type, sets[i].Set)
		hasData = true
		if !q.All {
			return true
		}
	}

	if wildcard {
		return hasData // the signature of a wildcard's NSEC record is omitted, since the answer need not be complete
	}

	// Reader.Node does not return the NSEC RRset, so it is not among sets.
	if set := r.Get(a.zone, a.name.key, record.TypeNSEC); set != nil && set.SigCount() > 0 {
		a.addSignatures(q, record.TypeNSEC, set)
		return true
	}
	return hasData
}

// addSignatures adds the signatures of an RRset of the current name to the answer section.
func (a *Answer) addSignatures(q *Question, t record.Type, set record.Set) {
	if q.DNSSEC && a.hasRRset(a.name.wire, t) {
		return // a DNAME has led to its own name, and was added with its signatures
	}
	e := a.newEntry(a.name.labels, t, set, true)
	e.OnlySigs = true
	a.Answer = append(a.Answer, e)
}

// answerNoData answers a query for an existing name without the type.
func (a *Answer) answerNoData(r Reader, q *Question, depth int, wildcard bool) {
	a.Outcome = NoData
	a.addSOA(r, q)
	if wildcard {
		a.proveWildcardNoData(r, q, depth)
	} else {
		a.proveNoData(r, q, depth)
	}
}

// addSOA adds the SOA record with the TTL of a negative answer to the authority section (RFC 2308
// section 3).
func (a *Answer) addSOA(r Reader, q *Question) {
	set := a.get(r, a.name.ancestorKey(a.apexLabels), record.TypeSOA)
	if set == nil {
		return
	}
	e := a.newEntry(a.apexLabels, record.TypeSOA, set, q.DNSSEC)
	if soa, ok := record.ParseSOA(set.First()); ok {
		e.TTL = min(e.TTL, soa.Minimum)
	}
	a.Authority = append(a.Authority, e)
}

// get returns an RRset, or nil if it contains only signatures without records.
func (a *Answer) get(r Reader, key []byte, t record.Type) record.Set {
	if set := r.Get(a.zone, key, t); set != nil && set.Count() > 0 {
		return set
	}
	return nil
}

// findSet returns the RRset of a type, or nil if there is none or it contains only signatures.
func findSet(sets []record.TypeSet, t record.Type) record.Set {
	for i := range sets {
		if sets[i].Type == t && sets[i].Set.Count() > 0 {
			return sets[i].Set
		}
	}
	return nil
}

// applyDNAME answers a query for a name below a DNAME with the DNAME and a synthesized CNAME (RFC
// 6672 section 3.1).
func (a *Answer) applyDNAME(q *Question, set record.Set, depth int) (target []byte) {
	n := &a.name
	a.setSynthesis(depth)
	prefixLen := n.ancestorOffset(depth)
	if !a.hasRRset(n.wire[prefixLen:], record.TypeDNAME) {
		a.Answer = append(a.Answer, a.newEntry(depth, record.TypeDNAME, set, q.DNSSEC))
	}

	// The target is the current name with its suffix, the owner of the DNAME, replaced.
	newSuffix := set.First()
	target = a.allocName(prefixLen + len(newSuffix))
	if target == nil {
		a.Outcome = YXDomain
		return nil
	}
	target = append(append(target, n.wire[:prefixLen]...), newSuffix...)

	cname := a.newEntry(n.labels, record.TypeCNAME, set, false) // with the TTL of the DNAME
	cname.Set = nil
	cname.Target = target
	a.Answer = append(a.Answer, cname)

	a.Outcome = Success
	if q.Type == record.TypeCNAME || q.Type == record.TypeANY {
		return nil // the alias was requested
	}
	if isSubdomain(newSuffix, cname.Name[prefixLen:]) {
		a.Outcome = Chain // a DNAME that points to itself or below would be followed forever
		return nil
	}
	return target
}

// isSubdomain reports whether a name is at or below ancestor, both in wire form.
func isSubdomain(wire, ancestor []byte) bool {
	at := 0
	for len(wire)-at > len(ancestor) {
		at += int(wire[at]) + 1
	}
	return record.EqualFold(wire[at:], ancestor)
}
