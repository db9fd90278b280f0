package record

import (
	"bytes"
	"slices"
)

// Records keep the case they were written in, but are compared in canonical form (RFC 4034 section
// 6.2): two records are equal if their type, case-folded owner and canonical rdata are.

// foldedTypes has a bit for each type whose rdata has names that are lower case in canonical form.
// All of these types are below 64.
var foldedTypes = func() (bits uint64) {
	for t, layout := range layouts {
		if slices.Contains(layout, fieldName) {
			bits |= 1 << t
		}
	}
	return bits
}()

func (t Type) foldsCase() bool { return t < 64 && foldedTypes>>t&1 != 0 }

// CompareRData compares rdata of type t in canonical order (RFC 4034 section 6.3), and returns a
// negative number, 0 or a positive number. It does not allocate and accepts any input.
func CompareRData(t Type, a, b []byte) int {
	if !t.foldsCase() {
		return bytes.Compare(a, b)
	}

	n := min(len(a), len(b))
	i := 0
	for i < n && a[i] == b[i] {
		i++
	}
	if i == n {
		return len(a) - len(b)
	}

	if lowerOctet(a[i]) == a[i] && lowerOctet(b[i]) == b[i] {
		return int(a[i]) - int(b[i]) // neither is upper case, so the field does not matter
	}
	return compareFolded(t.layout(), a, b)
}

// compareFolded compares rdata field by field. Up to the first difference, a and b have the same
// fields at the same offsets.
func compareFolded(layout []field, a, b []byte) int {
	at := 0
	for _, f := range layout {
		n := min(len(a), len(b)) - at // for fieldRest and truncated fields
		switch f {
		case fieldName, fieldNameCase:
			n = min(n, nameExtent(a[at:]))
		case fieldString:
			if n > 0 {
				n = min(n, 1+int(a[at]))
			}
		case fieldRest:
		default:
			n = min(n, int(f-fieldOctets))
		}

		for i := at; i < at+n; i++ {
			x := a[i]
			y := b[i]
			if f == fieldName {
				x = lowerOctet(x)
				y = lowerOctet(y)
			}
			if x != y {
				return int(x) - int(y)
			}
		}
		at += n
	}
	return bytes.Compare(a[at:], b[at:])
}

// nameExtent returns the length of the name at the start of b, or len(b) if it is truncated.
func nameExtent(b []byte) int {
	for i := 0; i < len(b); i += int(b[i]) + 1 {
		if b[i] == 0 {
			return i + 1
		}
	}
	return len(b)
}

// EqualRData reports whether a and b have the same canonical form. It does not allocate.
func EqualRData(t Type, a, b []byte) bool { return len(a) == len(b) && CompareRData(t, a, b) == 0 }

// Canonical returns the canonical form of rdata, which must have passed CheckRData. It only copies
// rdata if that may be necessary.
func Canonical(t Type, rdata []byte) []byte {
	if !t.foldsCase() || !slices.ContainsFunc(rdata, func(c byte) bool { return lowerOctet(c) != c }) {
		return rdata
	}
	out := bytes.Clone(rdata)
	_ = CanonicalRData(t, out) // already checked
	return out
}

// SortRData returns the list in canonical order without duplicates. Of records that differ only in
// case, the first remains. It never modifies list, and returns it if it is already in that form.
func SortRData(t Type, list [][]byte) [][]byte {
	for i := 1; i < len(list); i++ {
		if CompareRData(t, list[i-1], list[i]) >= 0 {
			compare := func(a, b []byte) int { return CompareRData(t, a, b) }
			list = slices.Clone(list)
			slices.SortStableFunc(list, compare)
			return slices.CompactFunc(list, func(a, b []byte) bool { return compare(a, b) == 0 })
		}
	}
	return list
}

// SearchRData is a binary search for rdata in a list in canonical order. It ignores the case of
// names.
func SearchRData(t Type, sorted [][]byte, rdata []byte) (at int, found bool) {
	return slices.BinarySearchFunc(sorted, rdata, func(a, b []byte) int { return CompareRData(t, a, b) })
}

// WithoutRData returns the elements of a that are not in b. Both must be in canonical order.
// Records that differ in case count as different.
func WithoutRData(t Type, a, b [][]byte) (out [][]byte) {
	for _, d := range a {
		if i, found := SearchRData(t, b, d); !found || !bytes.Equal(b[i], d) {
			out = append(out, d)
		}
	}
	return out
}

// HasRData reports whether a list in canonical order contains rdata. It ignores the case of names.
func HasRData(t Type, sorted [][]byte, rdata []byte) bool {
	_, found := SearchRData(t, sorted, rdata)
	return found
}

// WithoutRDataFold is like WithoutRData, but ignores the case of names.
func WithoutRDataFold(t Type, a, b [][]byte) (out [][]byte) {
	for _, d := range a {
		if !HasRData(t, b, d) {
			out = append(out, d)
		}
	}
	return out
}

// PatchRData returns list without removed and with added, in canonical order. Removal ignores the
// case of names.
func PatchRData(t Type, list, removed, added [][]byte) (out [][]byte) {
	for _, d := range list {
		if !slices.ContainsFunc(removed, func(g []byte) bool { return EqualRData(t, g, d) }) {
			out = append(out, d)
		}
	}
	return SortRData(t, append(out, added...))
}
