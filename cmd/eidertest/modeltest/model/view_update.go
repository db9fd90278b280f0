package model

import "slices"

// Prerequisite is a condition of a DNS UPDATE. Without a type, it concerns the whole name.
type Prerequisite struct {
	Set
	Exists bool
}

// seen returns the types that the clients of a view get at a name, each with whether the view inherits it.
func (z Zone) seen(name, view string) (isInherited map[string]bool) {
	isInherited = map[string]bool{}
	hasOwn := z.Has(func(r Record, v Value) bool { return r.Name == name && r.View == view && !v.Disabled })

	for r, v := range z.Records {
		served := r.Type
		if served == "POOL" {
			served = "A"
		}

		switch {
		case r.Name != name || v.Disabled:
		case r.View == view:
			isInherited[served] = false
		case r.View != "", z.serves(Set{name, view, served}), r.Type == "CNAME" && hasOwn:
		default:
			isInherited[served] = true
		}
	}
	return isInherited
}

// UpdateView applies a DNS UPDATE to the view of its operations in the zone at apex, and returns its
// response code. A Delete without a type deletes the name.
func (z Zone) UpdateView(apex string, prerequisites []Prerequisite, ops []Op) (Zone, string) {
	for _, p := range prerequisites {
		if code := z.checkPrerequisite(apex, p); code != "" {
			return z, code
		}
	}

	next := z.Clone()
	for _, op := range ops {
		isInherited := z.seen(op.Name, op.View)
		hasDefaults := op.Name == apex || z.Has(func(r Record, v Value) bool { return r.Name == op.Name && r.View == "" && !v.Disabled })
		hidesDefaults := isInherited[op.Type] || isInherited["CNAME"] || (op.Type == "" && hasDefaults)
		if hidesDefaults || z.serves(Set{op.Name, "", "POOL"}) {
			return z, "REFUSED"
		}

		if op.Kind == Add {
			next.add(Writer{}, op)
			continue
		}
		next.remove(func(r Record, _ Value) bool {
			isSelected := op.Type == "" || (r.Type == op.Type && (op.Kind == Delete || slices.Contains(op.Data, r.Data)))
			return r.Name == op.Name && r.View == op.View && isSelected
		})
	}
	return next.commit(z), "NOERROR"
}

// checkPrerequisite returns the response code for a prerequisite that fails, or "".
func (z Zone) checkPrerequisite(apex string, p Prerequisite) string {
	seen := z.seen(p.Name, p.View)
	_, exists := seen[p.Type]
	subject := "RRSET"
	if p.Type == "" {
		exists = len(seen) > 0 || p.Name == apex
		subject = "DOMAIN"
	}

	switch {
	case exists == p.Exists:
		return ""
	case exists:
		return "YX" + subject
	}
	return "NX" + subject
}

// isHost reports whether a record is a host for a file or an earlier version. All views have a rule
// for updates of all names. The apex always has records, although the model omits them.
func (z Zone) isHost(apex string, r Record) bool {
	hasRecords := r.Name == apex || z.Has(func(other Record, _ Value) bool { return other.Name == r.Name })
	return r.View != "" && r.Type != "POOL" && !hasRecords
}
