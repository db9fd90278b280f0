package lookup

import "github.com/eider-dns/eider/store/record"

// addReferral answers a query for a name at or below a zone cut: the NS records, the DS records or
// a proof that there are none, and the addresses of the name servers. cut is the label count of the
// zone cut. a.sets must hold the RRsets of the zone cut; adding the glue overwrites them.
func (a *Answer) addReferral(r Reader, q *Question, ns record.Set, cut, hops int) {
	a.Outcome = Referral
	a.Authoritative = hops > 0 // AA refers to the first owner in the answer section, which is then an alias
	a.Authority = append(a.Authority, a.newEntry(cut, record.TypeNS, ns, false))
	if q.DNSSEC {
		if ds := findSet(a.sets, record.TypeDS); ds != nil && ds.SigCount() > 0 { // an unsigned DS proves nothing
			a.Authority = append(a.Authority, a.newEntry(cut, record.TypeDS, ds, true))
		} else if ds == nil {
			a.proveNoData(r, q, cut)
		}
	}

	it := ns.Data()
	for it.Next() {
		a.addGlue(r, q, it.RData(), cut)
	}
}

// addGlue adds the addresses of a name server if its name is in the delegating zone, since
// resolvers ignore others. Addresses at or below the cut are required (RFC 9471 section 2.1).
func (a *Answer) addGlue(r Reader, q *Question, target []byte, cut int) {
	server := &a.nsName
	server.set(target, false)
	if !isAtOrBelow(server.key, a.name.ancestorKey(a.apexLabels)) {
		return
	}

	if isAtOrBelow(server.key, a.name.ancestorKey(cut)) {
		a.addAddresses(r, q, a.zone, true)
		return
	}
	a.addOptionalGlue(r, q)
}

// addRootAddresses adds the addresses of the root name servers to their NS records, so that a
// priming query is sufficient for resolvers (RFC 9609 section 4.2).
func (a *Answer) addRootAddresses(r Reader, q *Question, ns record.Set) {
	it := ns.Data()
	for it.Next() {
		a.nsName.set(it.RData(), false)
		a.addOptionalGlue(r, q)
	}
}

// addOptionalGlue adds the addresses of a.nsName.
func (a *Answer) addOptionalGlue(r Reader, q *Question) {
	server := &a.nsName

	// The zone that contains the name is authoritative, unlike the glue in this zone.
	ref, ok := r.Zone(server.key)
	if ok && ref.ID != a.zone && a.addAddresses(r, q, ref.ID, false) {
		return
	}
	a.addAddresses(r, q, a.zone, false)
}

// addAddresses adds the A and AAAA RRsets of a.nsName in a zone, up to the limits for glue. It reports
// whether there are any.
func (a *Answer) addAddresses(r Reader, q *Question, zone uint32, required bool) (found bool) {
	a.sets, _ = r.Node(zone, a.nsName.key, a.sets[:0])
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
		set := findSet(a.sets, t)
		if set == nil {
			continue
		}

		found = true
		if n := len(a.Additional); n >= MaxRequired || (n >= MaxGlue && !required) {
			return true
		}
		a.Additional = append(a.Additional, Entry{
			Name: a.nsName.wire, Tail: -1, Type: t,
			TTL: set.TTL(), Set: set, Sigs: q.DNSSEC, Required: required,
		})
	}
	return found
}

// isAtOrBelow reports whether the name of key is at or below that of the key ancestor.
func isAtOrBelow(key, ancestor []byte) bool {
	return len(key) >= len(ancestor) && string(key[:len(ancestor)]) == string(ancestor)
}
