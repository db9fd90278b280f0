package zonefile

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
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
	Label    string `json:"label"` // for a form: "Preference"
	Kind     string `json:"kind"`  // "number", "text" or "word"
}

// Values of Part.Kind.
const (
	numberKind = "number" // a number or a duration
	textKind   = "text"   // free text, which needs quotes if it contains white space
	wordKind   = "word"   // anything else, such as a name, a mnemonic or a key
)

// AllWritten returns the descriptions of all types with a presentation format, sorted by name.
func AllWritten() []Written {
	out := make([]Written, 0, len(examples))
	for t, text := range examples {
		w := Written{Type: TypeString(t), Parts: partsOf(t), Example: text}
		if len(w.Parts) == 0 { // parsed as a whole, like POOL
			w.Parts = []Part{{What: "data such as " + text, Label: "Data", Kind: wordKind}}
		}
		out = append(out, w)
	}
	slices.SortFunc(out, func(a, b Written) int { return strings.Compare(a.Type, b.Type) })
	return out
}

func partsOf(t record.Type) (parts []Part) {
	for _, f := range fieldsOf(t) {
		parts = append(parts, Part{What: f.what, Label: f.label, Kind: f.kind.partKind()})
	}
	for _, p := range partsByType[uint16(t)] {
		parts = append(parts, Part{What: p.what, Optional: p.optional, Label: p.label, Kind: p.kind})
	}
	return parts
}

// SplitParts returns the value of each Part in rdata, texts without their quotes. It returns nil if
// the type has only one, or if the rdata is in the generic form.
func SplitParts(t record.Type, rdata string) []string {
	count := len(partsOf(t))
	tokens, _, err := splitData(rdata)
	if count < 2 || err != nil || isGeneric([]byte(rdata)) {
		return nil
	}
	values := make([]string, count)
	for i, word := range tokens[:min(len(tokens), count)] {
		values[i] = string(word.text)
		if i == count-1 && (len(tokens) > count || !isTextField(t, i)) {
			values[i] = rdata[word.column-1:]
		}
	}
	return values
}

// joinParts is the inverse of SplitParts. missing is the index of the first value that is empty but
// required, or -1; rdata then ends before it.
func joinParts(t record.Type, values []string) (rdata string, missing int) {
	parts := partsOf(t)
	words := make([]string, len(values))
	for i, value := range values {
		words[i] = strings.TrimSpace(value)
		isOmittedLast := value == "" && i >= len(parts)-1
		switch {
		case isTextField(t, i) && !isOmittedLast && !strings.HasPrefix(value, `"`):
			words[i] = `"` + strings.NewReplacer(`\\`, `\\`, `\"`, `\"`, `"`, `\"`).Replace(value) + `"` // escapes stay
		case words[i] == "" && i < len(parts) && !parts[i].Optional:
			return strings.Join(words[:i], " "), i
		}
	}
	return strings.Join(words, " "), -1
}
