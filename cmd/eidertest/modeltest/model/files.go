package model

import "slices"

// File returns the content of a dump. The owners and leases of its records are their marks.
func (z Zone) File() Zone {
	file := Zone{z.Frozen().Records, map[Set]string{}}
	file.remove(func(_ Record, v Value) bool { return v.Disabled })
	return file
}

// Load replaces the served records by those of a file. New records get the owners and leases
// of their marks, and otherwise go to w.
func (z Zone) Load(apex string, w Writer, file Zone) (Zone, Outcome) {
	next := z.Clone()
	next.remove(func(r Record, v Value) bool { return !v.Disabled && file.Records[r].TTL == 0 })

	for r, line := range file.Records {
		v := z.Records[r]
		if v.TTL == 0 {
			v.Owner = line.Owner
			v.Lease = line.Lease.clone()
		}
		isServed := v.TTL != 0 && !v.Disabled
		if !isServed && v.Owner == "" && r.View == "" {
			v.Owner = w.Owner
		}
		v.Disabled = false
		next.Records[r] = v
		next.setPartTTL(r.Set, line.TTL, false)
	}

	removesHosts := z.Has(func(r Record, _ Value) bool { return file.isHost(apex, r) })
	if w.Violates(z, next) || (removesHosts && !w.Force) {
		return z, refused
	}
	return next.commit(z), Outcome{}
}

// Sync makes the records that an owner manages match a file.
func (z Zone) Sync(apex, owner string, file Zone) (Zone, Outcome) {
	w := Writer{Owner: owner}
	next := z.Clone()
	isSkipped := func(line Value) bool { return w.isForeign(line) || line.Lease != nil }
	isManaged := func(v Value) bool { return v.Owner == owner && v.Lease == nil && !v.Disabled }

	next.remove(func(r Record, v Value) bool {
		if _, isKept := file.Records[r]; isKept {
			return false
		}
		if r.View != "" {
			return !file.isHost(apex, r)
		}
		return isManaged(v)
	})

	written := NewZone()
	for r, line := range file.Records {
		v := next.Records[r]
		if isSkipped(line) || w.isForeign(v) || v.Disabled {
			continue
		}
		written.Records[r] = Value{TTL: line.TTL}
		if r.View == "" {
			written.Records[r] = Value{TTL: line.TTL, Owner: owner}
		}
	}

	for r, v := range written.Records {
		isShared := next.Has(func(other Record, v Value) bool {
			isServedInSet := other.Set == r.Set && !v.Disabled
			return isServedInSet && !isManaged(v) && written.Records[other].TTL == 0
		})
		if isShared {
			v.TTL = z.ttl(r.Set)
		}
		next.Records[r] = v
		next.setPartTTL(r.Set, v.TTL, false) // also of managed records whose lines are skipped
	}

	conflicts := next.invalidSets()
	for _, set := range allSets(z, next) { // a conflict skips the name in all views
		if slices.ContainsFunc(conflicts, func(s Set) bool { return s.Name == set.Name }) {
			next.copyName(z, set)
		}
	}
	return next.commit(z), Outcome{Partial: len(conflicts) > 0}
}

// Restore returns the version of a backup. No lease is shortened. If the zone exists, hosts and the
// records that have an owner and a lease in either version stay as they are.
func (z Zone) Restore(apex string, backup Zone) Zone {
	next := backup.Clone()
	if z.Records == nil {
		return next
	}

	isKept := func(r Record, _ Value) bool {
		return z.Records[r].isLeaseOfOwner() || backup.Records[r].isLeaseOfOwner() || backup.isHost(apex, r)
	}
	next.remove(isKept)
	for r, v := range next.Records {
		if current := z.Records[r].Lease; v.Lease != nil && current != nil && current.End > v.Lease.End {
			v.Lease = current
			next.Records[r] = v
		}
	}

	for r, v := range z.Records {
		if isKept(r, v) {
			next.keep(r, v)
		}
	}

	for set := range backup.Comments {
		if !next.exists(set) {
			delete(next.Comments, set)
		}
	}
	for set, comment := range z.Comments {
		servesKept := z.Has(func(r Record, v Value) bool { return r.Set == set && !v.Disabled && isKept(r, v) })
		if servesKept && backup.Comments[set] == "" {
			next.Comments[set] = comment
		}
	}
	return next
}

func (v Value) isLeaseOfOwner() bool { return v.Owner != "" && v.Lease != nil }

// keep adds a record to a restored version. A served one displaces those that cannot exist next to it,
// and gives its RRset its TTL.
func (z Zone) keep(kept Record, value Value) {
	isAddress := func(r Record) bool { return r.Type == "A" || r.Type == "AAAA" }
	isSource := func(r Record) bool { return r.Type == "POOL" || r.Type == "ALIAS" }

	for r, v := range z.Records {
		if value.Disabled || r.Name != kept.Name || r.View != kept.View {
			continue
		}

		isCNAME := r.Type == "CNAME" || kept.Type == "CNAME"
		mixesAddresses := (isAddress(r) && isSource(kept)) || (isSource(r) && (isAddress(kept) || (isSource(kept) && r.Type != kept.Type)))
		if !v.Disabled && (isCNAME || mixesAddresses) {
			delete(z.Records, r)
		} else if r.Set == kept.Set {
			v.TTL = value.TTL
			z.Records[r] = v
		}
	}
	z.Records[kept] = value
}

// Frozen returns a copy of z that later renewals do not change.
func (z Zone) Frozen() Zone {
	z = z.Clone()
	for r, v := range z.Records {
		v.Lease = v.Lease.clone()
		z.Records[r] = v
	}
	return z
}

func (l *Lease) clone() *Lease {
	if l == nil {
		return nil
	}
	return &Lease{l.End}
}
