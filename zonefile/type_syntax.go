package zonefile

import (
	"slices"
	"strings"
)

// Written describes the presentation format of a type, for clients that edit rdata field by field.
type Written struct {
	Type    string `json:"type"`
	Parts   []Part `json:"parts"`   // in order; the last one takes the remaining text
	Example string `json:"example"` // complete rdata
}

// Part describes a field of rdata.
type Part struct {
	What     string `json:"what"` // as in error messages: "a preference from 0 to 65535"
	Optional bool   `json:"optional,omitempty"`
}

// AllWritten returns the descriptions of all types with a presentation format, sorted by name.
func AllWritten() []Written {
	out := make([]Written, 0, len(examples))
	for t, text := range examples {
		w := Written{Type: TypeString(t), Example: text}
		for _, f := range layoutOf(t) {
			w.Parts = append(w.Parts, Part{What: f.what})
		}
		for _, p := range layouts[uint16(t)] {
			w.Parts = append(w.Parts, Part{What: p.what, Optional: p.optional})
		}
		if len(w.Parts) == 0 { // parsed as a whole, like POOL
			w.Parts = []Part{{What: "data such as " + text}}
		}
		out = append(out, w)
	}
	slices.SortFunc(out, func(a, b Written) int { return strings.Compare(a.Type, b.Type) })
	return out
}
