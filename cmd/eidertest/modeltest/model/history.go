package model

import (
	"cmp"
	"slices"
	"strings"
)

// Change is an entry of the history.
type Change struct {
	Before, After Zone
	Owner         string          // as which it was made
	Expired       map[Record]bool // whether the first later change of a leased record was the end of its lease
	Uncommented   map[Set]bool    // whether the first later change of a comment was the end of a lease
	Undone        []Change        // the earlier changes that were completely undone since, newest first
	Later         []Change        // the later changes that are in effect, except for undos
}

// isAddedLater reports whether a later change has added or enabled a record.
func (c Change) isAddedLater(r Record) bool {
	return slices.ContainsFunc(c.Later, func(l Change) bool {
		return slices.Contains(l.After.Served(r.Set), r.Data) && !slices.Contains(l.Before.Served(r.Set), r.Data)
	})
}

// earlierTTL returns the TTL that an RRset would have had before c without the undone changes, or 0.
func (c Change) earlierTTL(set Set) int {
	ttl := c.Before.ttl(set)
	followed := ttl
	for _, u := range c.Undone {
		if u.After.ttl(set) == followed {
			followed = u.Before.ttl(set)
		}
		ttl = cmp.Or(followed, ttl)
	}
	return ttl
}

// shortens reports whether c has shortened the lease of a record, and no renewal has made up for it.
func (c Change) shortens(r Record) bool {
	before := c.Before.Records[r].Lease
	after := c.After.Records[r].Lease
	return before != nil && after != nil && after.End < before.End
}

// terms is the state of a record without its TTL and the end of its lease.
type terms struct {
	exists, isDisabled, isLeased bool
	owner                        string
}

func (z Zone) terms(r Record) terms {
	v, exists := z.Records[r]
	return terms{exists, v.Disabled, v.Lease != nil, v.Owner}
}

// restore gives a record the value that it had in an earlier version, but revives no record whose
// lease has ended and shortens no lease.
func (z Zone) restore(earlier Zone, r Record, now int) {
	v, existed := earlier.Records[r]
	if current := z.Records[r].Lease; current != nil && v.Lease != nil && current.End >= v.Lease.End {
		v.Lease = current
	}
	delete(z.Records, r)
	if existed && !v.Lease.hasEnded(now) {
		z.Records[r] = v
	}
}

// Undo reverses a change record by record.
func (z Zone) Undo(w Writer, c Change, now int) (Zone, Outcome) {
	var out Outcome
	next := z.Clone()
	for _, set := range allSets(c.Before, c.After) {
		records, ttl, ok := z.undoPlan(c, set, now)
		if !ok {
			out.Partial = true
			continue
		}

		for _, r := range records {
			next.restore(c.Before, r, now)
		}
		next.setTTL(set, ttl)

		before := c.Before.Comments[set]
		after := c.After.Comments[set]
		current := z.Comments[set]
		switch {
		case current == after || (before == after && !z.exists(set)), current == "" && c.Uncommented[set] && len(records) > 0:
			next.Comments[set] = before
		case before != after && current != before && next.exists(set):
			out.Partial = true
		}
	}

	out.Partial = out.Partial || z.Has(func(r Record, _ Value) bool { // a removed record is back with other attributes
		before := c.Before.terms(r)
		wasRemoved := before.exists && !c.After.terms(r).exists
		return wasRemoved && z.terms(r) != before && !c.Before.Records[r].Lease.hasEnded(now)
	})

	if w.Limited {
		out.Partial = next.confine(w, z, c) || out.Partial
	}
	out.Partial = next.keepValid(z) || out.Partial

	needsForce := next.Has(func(r Record, v Value) bool {
		isNew := !z.terms(r).exists && w.Limited && z.conflicts(w, Op{Kind: Add, Set: r.Set, Data: []string{r.Data}})
		return isNew || (w.isForeign(v) && differs(z, next, r))
	})
	if w.Violates(c.Protected(w, z, next), next) || (needsForce && !w.Force) {
		return z, refused
	}
	if out.Partial && next.tidy().Equal(z) {
		return z, refused
	}
	return next.commitRestored(z), out
}

// Protected returns z without the records that the undo of c, which leads to next, removes without an
// override: those that c has added for another owner than its own.
func (c Change) Protected(w Writer, z, next Zone) Zone {
	z = z.Clone()
	z.remove(func(r Record, v Value) bool {
		isAddedForOther := !c.Before.terms(r).exists && v.Owner != c.Owner
		mayActAsOwner := !w.Limited && (!w.IsToken || !strings.Contains(v.Owner, ":"))
		return isAddedForOther && mayActAsOwner && !next.terms(r).exists
	})
	return z
}

// confine takes back the parts of a limited writer's undo that concern others: the TTL and comments
// of a shared RRset, and names that others have taken since c. It reports whether there were any.
func (z Zone) confine(w Writer, current Zone, c Change) bool {
	wanted := z.Clone()
	isTaken := func(match func(Record) bool) bool {
		return current.Has(func(r Record, v Value) bool { return match(r) && w.isForeign(v) && !c.After.terms(r).exists }) &&
			!current.Has(func(r Record, v Value) bool { return match(r) && !w.isForeign(v) })
	}
	for r := range wanted.Records {
		if w.isForeign(current.Records[r]) && current.terms(r).exists {
			z.setTTL(r.Set, current.ttl(r.Set))
			z.Comments[r.Set] = current.Comments[r.Set]
		}
		atName := func(o Record) bool { return o.Name == r.Name }
		inSet := func(o Record) bool { return o.Set == r.Set }
		if !current.terms(r).exists && (isTaken(atName) || isTaken(inSet)) {
			z.copyName(current, r.Set)
		}
	}
	return !z.tidy().Equal(wanted.tidy())
}

// undoPlan returns the records of an RRset that the undo of c restores, and its TTL afterwards. ok is
// false if a later change conflicts with c.
func (z Zone) undoPlan(c Change, set Set, now int) (records []Record, ttl int, ok bool) {
	isReverted := false
	for _, r := range allRecords(c.Before, c.After) {
		before := c.Before.terms(r)
		after := c.After.terms(r)
		current := z.terms(r)
		isServedAfter := after.exists && !after.isDisabled

		switch {
		case r.Set != set || (before == after && !c.shortens(r)):
		case !current.exists && !after.exists && c.Before.Records[r].Lease.hasEnded(now): // nothing to restore
		case current == after && isServedAfter && c.isAddedLater(r):
			return nil, 0, false
		case current == after:
			records = append(records, r)
		case after.isLeased && !current.exists && c.Expired[r]:
			if before.exists && !c.Before.Records[r].Lease.hasEnded(now) {
				records = append(records, r)
			}
		case !after.exists: // a later change has added it again
		case current == before:
			isReverted = true
		default:
			return nil, 0, false
		}
	}

	ttl, ok = z.undoTTL(c, set)
	return records, ttl, ok && (!isReverted || len(records) == 0)
}

// undoTTL returns the TTL of an RRset after the undo of c. A later TTL stays. It is a conflict if c
// wrote the TTL or a record that has it, unless it came with another record.
func (z Zone) undoTTL(c Change, set Set) (ttl int, ok bool) {
	before := c.Before.ttl(set)
	after := c.After.ttl(set)
	current := z.ttl(set)

	if current == 0 || (current == after && before != after) {
		return cmp.Or(c.earlierTTL(set), current), true
	}

	servesNew := func(since, until Zone) bool {
		return slices.ContainsFunc(z.Served(set), func(data string) bool {
			return !slices.Contains(since.Served(set), data) && slices.Contains(until.Served(set), data)
		})
	}
	changedTTL := before != 0 && before != after
	wrote := after != 0 && (changedTTL || servesNew(c.Before, c.After))
	hasLater := servesNew(c.After, z) || z.Has(func(r Record, _ Value) bool { return r.Set == set && !c.After.terms(r).exists })
	isKnownTTL := current == after || current == before || current == c.earlierTTL(set)
	return current, !wrote || isKnownTTL || hasLater
}

// Rollback returns the records that w may change to an earlier version.
func (z Zone) Rollback(apex string, w Writer, earlier Zone, now int) (Zone, Outcome) {
	next := z.Clone()
	stays := func(r Record) bool { return !w.Force && (w.isForeign(z.Records[r]) || w.isForeign(earlier.Records[r])) }

	for _, r := range allRecords(z, earlier) {
		if !stays(r) && !earlier.isHost(apex, r) {
			next.restore(earlier, r, now)
		}
	}

	for _, set := range allSets(z, earlier) {
		if earlier.isHost(apex, Record{Set: set}) {
			continue
		}

		inSet := func(r Record, _ Value) bool { return r.Set == set }
		existsInBoth := earlier.Has(inSet) && next.Has(inSet)
		if existsInBoth || (earlier.isGenerated(set) && next.isGenerated(set)) { // comments go with their records
			next.Comments[set] = earlier.Comments[set]
		}

		ttl := cmp.Or(earlier.ttl(set), z.ttl(set))
		onlyDisabled := !z.serves(set) && !next.serves(set)
		keepsForeignTTL := z.Has(func(r Record, v Value) bool {
			hasRelevantTTL := r.Set == set && (!v.Disabled || onlyDisabled)
			return hasRelevantTTL && stays(r) && w.isForeign(v)
		})
		if keepsForeignTTL {
			ttl = z.ttl(set)
		}
		next.setTTL(set, ttl)
	}

	isPartial := next.keepValid(z)
	return next.commitRestored(z), Outcome{Partial: isPartial}
}
