package record

import (
	"slices"
	"strings"
)

// The clients of a view see the default RRsets of a name, overridden by those of the view. The
// functions in this file take RRsets as users write them: a POOL or an ALIAS represents its
// generated addresses.

// SplitVariant splits a PowerDNS zone variant such as example.org..office into zone and variant.
// variant is empty for a plain zone.
func SplitVariant(id string) (zone, variant string) {
	i := strings.LastIndex(id, "..")
	if i < 0 || i+2 == len(id) || strings.Contains(id[i+2:], ".") {
		return id, ""
	}
	if escapes := i - len(strings.TrimRight(id[:i], `\`)); escapes%2 == 1 { // \. is part of a label
		return id, ""
	}
	return id[:i+1], id[i+2:]
}

// RRsetsInView returns the RRsets that clients of a view get at a name, given its default RRsets
// and the rdata of its VIEW records. RRsets of the view have no Name.
func RRsetsInView(view string, defaults []RRset, viewRecords [][]byte) []RRset {
	var types []Type // of the view, including Nothing
	var sets []RRset
	for _, d := range viewRecords {
		v, ok := SplitInView(d)
		if !ok || v.View != view {
			continue
		}

		if !slices.Contains(types, v.Type) {
			types = append(types, v.Type)
			if v.Type != Nothing {
				sets = append(sets, RRset{Type: v.Type, TTL: v.TTL})
			}
		}
		if v.Type != Nothing {
			last := &sets[len(sets)-1] // records are grouped by type
			last.Data = append(last.Data, v.RData)
		}
	}

	if len(types) == 0 {
		return defaults
	}

	keepsServers := indexOfType(defaults, TypeSOA) >= 0 && !slices.Contains(types, TypeNS) // see HiddenAtApex
	for i := range defaults {
		if !overridden(types, defaults[i].Type) || (keepsServers && defaults[i].Type == TypeNS) {
			sets = append(sets, defaults[i])
		}
	}
	slices.SortStableFunc(sets, func(a, b RRset) int { return int(a.Type) - int(b.Type) })
	return sets
}

// ViewOverrides returns the rdata of the fewest VIEW records that give clients of a view the RRsets
// want at a name. RRsets that equal the defaults need none. unsupported lists the RRsets that a
// view cannot have.
func ViewOverrides(view string, defaults, want []RRset) (viewRecords [][]byte, unsupported []RRset) {
	return ViewOverridesKeeping(view, defaults, want, nil)
}

// ViewOverridesKeeping is ViewOverrides, except that the view has its own RRsets of the types keep even
// if they equal the defaults. With the type Nothing, it hides all defaults.
func ViewOverridesKeeping(view string, defaults, want []RRset, keep []Type) (viewRecords [][]byte, unsupported []RRset) {
	var differing []RRset
	var types []Type // of differing
	for i := range want {
		j := indexOfType(defaults, want[i].Type)
		equalsDefault := j >= 0 && defaults[j].SameData(&want[i])
		if !equalsDefault || slices.Contains(keep, want[i].Type) {
			differing = append(differing, want[i])
			types = append(types, want[i].Type)
		}
	}

	// With only the differing RRsets in the view, a default may be hidden although it is wanted, or
	// visible although it is not.
	hasWrongVisibility := func(set RRset) bool {
		if set.Type == TypeSOA || slices.Contains(types, set.Type) {
			return false
		}
		isWanted := indexOfType(want, set.Type) >= 0
		return isWanted == overridden(types, set.Type)
	}
	if slices.Contains(keep, Nothing) || slices.ContainsFunc(defaults, hasWrongVisibility) {
		differing = want // hide all defaults and list everything
		viewRecords = append(viewRecords, (&InView{View: view, Type: Nothing}).RDataOf())
	}

	for _, set := range differing {
		switch {
		case sameInAllViews(set.Type) && !slices.Contains(types, set.Type):
			continue
		case CheckViewType(set.Type) != nil:
			unsupported = append(unsupported, set)
			continue
		}
		for _, d := range set.Data {
			viewRecords = append(viewRecords, (&InView{View: view, Type: set.Type, TTL: set.TTL, RData: d}).RDataOf())
		}
	}
	return SortRData(TypeView, viewRecords), unsupported
}

// indexOfType returns the index of the RRset of type t, or -1.
func indexOfType(sets []RRset, t Type) int {
	return slices.IndexFunc(sets, func(r RRset) bool { return r.Type == t })
}

// SameData reports whether two RRsets of one type have the same TTL and records.
func (r *RRset) SameData(other *RRset) bool {
	return r.TTL == other.TTL &&
		slices.EqualFunc(SortRData(r.Type, r.Data), SortRData(r.Type, other.Data), func(a, b []byte) bool {
			return EqualRData(r.Type, a, b)
		})
}

// overridden is like HiddenInView for types as users write them.
func overridden(viewTypes []Type, t Type) bool {
	for _, served := range servedTypes(t) {
		if !isServedTypeHidden(viewTypes, served) {
			return false
		}
	}
	return true
}

// isServedTypeHidden reports whether RRsets of a view with the types viewTypes hide the default
// records that responses contain with the type served.
func isServedTypeHidden(viewTypes []Type, served Type) bool {
	if sameInAllViews(served) {
		return false
	}

	for _, written := range viewTypes {
		if served == TypeCNAME && written != Nothing { // a CNAME cannot be served next to other data
			return true
		}
		for _, viewType := range servedTypes(written) {
			if hides(viewType, served) {
				return true
			}
		}
	}
	return false
}

// servedTypes returns the types that responses contain for records written with type t.
func servedTypes(t Type) []Type {
	if t.IsAddressSource() {
		return []Type{TypeA, TypeAAAA}
	}
	return []Type{t}
}
