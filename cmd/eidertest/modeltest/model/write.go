package model

import (
	"cmp"
	"slices"
)

// Writer holds the rights and options with which a change is made.
type Writer struct {
	Owner    string
	Force    bool
	LeaseEnd int // of the records that the change adds; 0 if they are permanent

	Limited bool // the access rule has --own
	Shared  bool // and --shared
	Imposed bool // and --expires, from which LeaseEnd follows

	IsToken  bool // it cannot act as another identity
	IsUpdate bool // RFC 2136 ignores additions next to a CNAME
}

// isForeign reports whether a record belongs to another owner. For a limited writer, so do all
// records without an owner.
func (w Writer) isForeign(v Value) bool { return v.Owner != w.Owner && (v.Owner != "" || w.Limited) }

// Violates reports whether a change alters a record of another owner without an override.
func (w Writer) Violates(before, after Zone) bool {
	return !w.Force && before.Has(func(r Record, v Value) bool { return w.isForeign(v) && differs(before, after, r) })
}

// differs reports whether a record was changed. A disabled record follows the TTL of the served ones.
func differs(before, after Zone, r Record) bool {
	was := before.Records[r]
	is := after.Records[r]
	if was.Disabled && (before.serves(r.Set) || after.serves(r.Set)) {
		was.TTL = is.TTL
	}
	return was != is
}

// Outcome is the part of a response that the model predicts.
type Outcome struct {
	Refused bool
	Partial bool // some names or RRsets were left alone because of a conflict
}

var refused = Outcome{Refused: true}

// Kind is the kind of an operation.
type Kind string

// The kinds of operations.
const (
	Add     Kind = "add" // also enables records
	Replace Kind = "replace"
	Remove  Kind = "remove"
	Delete  Kind = "delete"
	SetTTL  Kind = "ttl"
	Comment Kind = "comment"
	Disable Kind = "disable"
)

// Op is an operation on an RRset.
type Op struct {
	Kind Kind
	Set
	TTL  int
	Data []string // records, or the comment

	// WithDisabled makes Replace, Remove and Delete include disabled records.
	WithDisabled bool

	// RemovesAutomatic is set if the operation removes an automatic PTR record, which then returns.
	RemovesAutomatic bool
}

// Write applies the operations of one request.
func (z Zone) Write(w Writer, ops []Op) (Zone, Outcome) {
	var out Outcome
	next := z.Clone()
	skipped := map[string]bool{}
	for _, op := range ops {
		op = z.withoutRepetitions(w, op)
		if skipped[op.Name] || (op.Kind == Add && len(op.Data) == 0) {
			continue
		}
		ok := next.apply(w, op)
		switch {
		case w.Limited && z.conflicts(w, op):
			skipped[op.Name] = true
			out.Partial = true
			next.copyName(z, op.Set)
		case !ok || len(next.invalidSets()) > 0:
			return z, refused
		}
	}

	next.keepAttributes(z)
	if w.Violates(z, next) {
		return z, refused
	}

	if w.Imposed {
		for r, v := range next.Records {
			isCovered := r.Type != "POOL" // only by a rule that names the type
			isWritten := !skipped[r.Name] && slices.ContainsFunc(ops, func(op Op) bool { return op.Name == r.Name })
			if isCovered && !w.isForeign(v) && isWritten {
				v.Lease = &Lease{w.LeaseEnd}
				next.Records[r] = v
			}
		}
	}

	removesAutomatic := slices.ContainsFunc(ops, func(op Op) bool { return op.RemovesAutomatic && !skipped[op.Name] })
	if out.Partial && next.tidy().Equal(z) && !removesAutomatic {
		return z, refused
	}
	return next.commit(z), out
}

// withoutRepetitions omits the served records of others from those that a sharing writer adds.
func (z Zone) withoutRepetitions(w Writer, op Op) Op {
	if w.Shared && (op.Kind == Add || op.Kind == Replace) {
		op.Data = slices.DeleteFunc(slices.Clone(op.Data), func(data string) bool {
			v, exists := z.Records[Record{op.Set, data}]
			return exists && w.isForeign(v) && !v.Disabled
		})
	}
	return op
}

// keepAttributes gives the records that a request has removed and added again their previous owner,
// if they have no new one.
func (z Zone) keepAttributes(before Zone) {
	for r, v := range z.Records {
		if old := before.Records[r]; v.Owner == "" && old.Owner != "" {
			v.Owner = old.Owner
			v.Lease = cmp.Or(v.Lease, old.Lease)
			z.Records[r] = v
		}
	}
}

// conflicts reports whether an operation of a limited writer conflicts with records of others.
func (z Zone) conflicts(w Writer, op Op) bool {
	has := func(foreign bool, match func(Record) bool) bool {
		return z.Has(func(r Record, v Value) bool { return w.isForeign(v) == foreign && match(r) })
	}
	atName := func(r Record) bool { return r.Name == op.Name }
	inSet := func(r Record) bool { return r.Set == op.Set }
	nameIsTaken := has(true, atName) && !has(false, atName)
	isNamed := func(r Record) bool { return inSet(r) && slices.Contains(op.Data, r.Data) }
	serves := func(match func(Record) bool) bool {
		return z.Has(func(r Record, v Value) bool { return w.isForeign(v) && !v.Disabled && match(r) })
	}
	switch {
	case op.Kind == Remove:
		return serves(isNamed)
	case op.Kind == Delete || len(op.Data) == 0:
		return nameIsTaken && serves(inSet) && !w.Shared
	case has(true, isNamed) || serves(func(r Record) bool { return excludes(r, Record{op.Set, op.Data[0]}) }):
		return true
	case w.Shared && op.Type != "CNAME" && op.Type != "POOL":
		return false
	}
	return nameIsTaken || (has(true, inSet) && !has(false, inSet))
}

// apply applies an operation to z, and reports whether it is valid.
func (z Zone) apply(w Writer, op Op) bool {
	removeIf := func(match func(Record) bool) {
		z.remove(func(r Record, v Value) bool {
			hiddenAsDisabled := v.Disabled && !op.WithDisabled
			hiddenAsForeign := w.Limited && w.isForeign(v)
			isVisible := !hiddenAsDisabled && !hiddenAsForeign
			return isVisible && match(r)
		})
	}

	aliasMeetsPool := op.Type == "CNAME" && len(op.Data) > 0 && z.serves(poolOf(op.Set))
	isExcluded := z.isGenerated(op.Set) || aliasMeetsPool
	isHidden := w.Limited && z.Has(func(r Record, v Value) bool { // a limited writer does not see the POOL of others
		return r.Set == poolOf(op.Set) && w.isForeign(v)
	})
	mayTargetDisabled := (op.Kind == Remove || op.Kind == Disable) && op.WithDisabled
	onlyDisabled := mayTargetDisabled && !w.IsUpdate && // an update always addresses the served records, too
		!slices.ContainsFunc(op.Data, func(data string) bool { return !z.Records[Record{op.Set, data}].Disabled })
	removesHidden := isHidden && (op.Kind == Remove || op.Kind == Delete)
	isExempt := op.Kind == Comment || onlyDisabled || removesHidden
	if isExcluded && !isExempt {
		return isHidden
	}

	switch op.Kind {
	case Remove:
		removeIf(func(r Record) bool { return r.Set == op.Set && slices.Contains(op.Data, r.Data) })
	case Delete:
		removeIf(func(r Record) bool { return r.Set == op.Set })
	case SetTTL:
		z.setPartTTL(op.Set, op.TTL, false)
	case Comment:
		z.Comments[op.Set] = op.Data[0]
		return z.exists(op.Set) || op.Data[0] == ""
	case Replace:
		removeIf(func(r Record) bool { return r.Set == op.Set && !slices.Contains(op.Data, r.Data) })
		fallthrough
	case Add, Disable:
		if w.IsUpdate && len(z.Served(Set{op.Name, "", "CNAME"})) > 0 {
			break
		}
		if op.Type == "POOL" {
			z.remove(func(r Record, v Value) bool { return r.Set == Set{op.Name, op.View, "A"} && !v.Disabled })
		}
		z.add(w, op)
	}
	return true
}

// add writes the records of an operation.
func (z Zone) add(w Writer, op Op) {
	ttl := op.TTL
	isShared := z.Has(func(r Record, v Value) bool {
		isForeignInSet := r.Set == op.Set && w.isForeign(v)
		return isForeignInSet && (!v.Disabled || w.Limited)
	})
	if isShared && (op.Kind == Add || w.Limited) {
		ttl = z.ttl(op.Set)
	}

	for _, data := range op.Data {
		r := Record{op.Set, data}
		v, exists := z.Records[r]
		togglesOnly := exists && v.Disabled != (op.Kind == Disable)
		v.Disabled = op.Kind == Disable
		if op.View == "" && (!exists || !w.isForeign(v)) {
			v.Owner = w.Owner
			if op.Kind == Add && !togglesOnly {
				v.Lease = nil
			}
		}
		if w.LeaseEnd != 0 {
			v.Lease = &Lease{w.LeaseEnd}
		}
		z.Records[r] = v
	}
	z.setPartTTL(op.Set, ttl, op.Kind == Disable)
}

// SetOwner gives the records of a name to an owner. If from is not empty, only its records change.
func (z Zone) SetOwner(name, from, to string, force bool) (Zone, Outcome) {
	next := z.Clone()
	for r, v := range z.Records {
		hasOtherOwner := from != "" && v.Owner != from
		if r.Name != name || r.View != "" || hasOtherOwner {
			continue
		}
		if v.Owner != from && v.Owner != to && !force {
			return z, refused
		}
		v.Owner = to
		next.Records[r] = v
	}
	return next.commit(z), Outcome{}
}
