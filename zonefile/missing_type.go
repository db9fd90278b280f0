package zonefile

import (
	"net/netip"
	"slices"
	"strings"
	"unicode"
)

// explainMissingType returns an error with a suggestion if the line would be a valid record with a
// type before t, and otherwise nil.
func (p *lineParser) explainMissingType(t token) *Error {
	if p.legacy || p.isSuggestion {
		return nil
	}

	start := t.column - 1
	before := strings.Fields(string(p.text[:start]))
	data := strings.TrimSpace(string(p.text[start:]))
	if len(before) == 0 { // the owner is a white space character outside ASCII
		return nil
	}

	typ := likelyType(before[0], t)
	if typ == "" {
		return nil
	}

	// A suggestion must work when pasted, but responses replace tabs and have a limited length.
	const maxSuggestion = 300
	if len(p.text) > maxSuggestion || strings.Contains(data, "\t") {
		return t.errorf("expected a type such as %s, got %s", typ, t)
	}

	candidates := [][]string{slices.Concat(before, []string{typ, data})}
	if last := len(before) - 1; last > 0 && typ == "CNAME" { // what looks like a TTL may be a preference
		candidates = append(candidates, slices.Concat(before[:last], []string{"MX", before[last], data}))
	}

	var suggestions []string
	for _, words := range candidates {
		line := strings.Join(words, " ")
		trial := lineParser{text: []byte(line), isSuggestion: true}
		trial.rdata.origin = p.rdata.origin
		trial.rdata.absolute = p.rdata.absolute

		if _, err := trial.parseRR(LineOptions{}); err == nil {
			suggestions = append(suggestions, "`"+line+"`")
		}
	}
	if len(suggestions) == 0 {
		return nil
	}
	return t.errorf("the type is missing; did you mean %s?", strings.Join(suggestions, " or "))
}

// likelyType returns the type whose data looks like t, or "". A single label is probably a misspelled type.
func likelyType(owner string, t token) string {
	text := string(t.text)
	addr, err := netip.ParseAddr(text)
	lastLabel := text[strings.LastIndexByte(strings.TrimSuffix(text, "."), '.')+1:]
	isHostName := lastLabel != text && strings.ContainsFunc(lastLabel, unicode.IsLetter)

	switch {
	case t.quoted || strings.HasPrefix(text, "v="):
		return "TXT"
	case err == nil && addr.Is4():
		return "A"
	case err == nil:
		return "AAAA"
	case isHostName && strings.HasSuffix(strings.ToLower(strings.TrimSuffix(owner, ".")), ".arpa"):
		return "PTR"
	case isHostName:
		return "CNAME"
	}
	return ""
}
