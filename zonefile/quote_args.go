package zonefile

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/lazy"
)

// QuoteArgs converts command arguments to words for ParseRR and ParseTarget. It restores the quotes
// that the shell removed and protects comment characters. The first argument is the owner.
// Arguments that contain quotes, the generic form (RFC 3597) and JSON lists are unchanged.
//
// The arguments of a TXT form a single string, unless one contains a space: then each is a separate
// string.
func QuoteArgs(args []string) []string {
	if strings.HasPrefix(args[0], "#") { // names are printed without this escape
		args = append([]string{`\` + args[0]}, args[1:]...)
	}

	at := 1 + slices.IndexFunc(args[1:], func(w string) bool { _, is := ParseType(w); return is }) // of the type; 0 if none
	if at == 0 {
		return args
	}
	t, _ := ParseType(args[at])
	return slices.Concat(args[:at+1], quoteData(t, args[at+1:]))
}

// quoteData implements QuoteArgs for the arguments after the type.
func quoteData(t record.Type, data []string) (out []string) {
	if len(data) == 0 || data[0] == `\#` || strings.HasPrefix(data[0], "[") {
		return data
	}
	if hasStrings(t) {
		return quoteTXTArgs(data)
	}

	for i, w := range data {
		switch {
		case strings.Contains(w, `"`):
		case isTextField(t, i) && isWholeRecord(t, w) && isWholeRecord(t, data[0]):
		case isTextField(t, i) && (startsComment(w) || strings.ContainsAny(w, " \t;")):
			w = quote(w)
		case w == "" && isInnerTextField(t, data, i):
			w = `""`
		case isTextField(t, i) && innerParenthesis().MatchString(w):
			w = quote(strings.ReplaceAll(w, `\\`, `\`)) // a zone file has \\1 for the back-reference \1
		case !startsComment(w):
			w = strings.ReplaceAll(strings.ReplaceAll(w, `\;`, ";"), ";", `\;`)
		}
		out = append(out, w)
	}
	return out
}

// innerParenthesis matches an unescaped parenthesis that opens within a word, as in a regular expression.
var innerParenthesis = lazy.Regexp(`[^\\(]\(`)

// isWholeRecord reports whether an argument has all fields of a type that starts with a number, such as CAA.
func isWholeRecord(t record.Type, arg string) bool {
	return !isTextField(t, 0) && !strings.Contains(arg, ";") && len(strings.Fields(arg)) == len(partsOf(t))
}

// isInnerTextField reports whether each argument is one field, and argument i is free text before the last.
// An empty last one is more probably an unset shell variable, with which a CAA record would forbid all CAs.
func isInnerTextField(t record.Type, data []string, i int) bool {
	return len(data) == len(partsOf(t)) && i < len(data)-1 && isTextField(t, i)
}

// quoteTXTArgs implements QuoteArgs for the rdata of a TXT.
func quoteTXTArgs(data []string) []string {
	isSeparate := func(w string) bool { return strings.ContainsAny(w, " \t") || hasTextSyntax([]byte(w)) }
	if !slices.ContainsFunc(data, isSeparate) {
		if slices.ContainsFunc(data, startsComment) {
			return []string{quote(strings.Join(data, " "))}
		}
		return data // ParseRR joins them
	}

	// Parentheses that are arguments of their own enclose the strings of one record.
	if last := len(data) - 1; data[0] == "(" && data[last] == ")" {
		return []string{strings.Join(quoteTXTArgs(data[1:last]), " ")}
	}

	out := make([]string, len(data))
	for i, w := range data {
		if hasTextSyntax([]byte(w)) {
			out[i] = onOneLine(w)
		} else {
			out[i] = quote(w)
		}
	}
	return out
}

// onOneLine returns strings in parentheses without these, their line breaks and their comments. It
// leaves other and invalid data to ParseRR.
func onOneLine(data string) string {
	tokens, _, err := splitData(data)
	hasWord := slices.ContainsFunc(tokens, func(t token) bool { return !t.quoted })
	if err != nil || hasWord || !strings.HasPrefix(data, "(") {
		return data
	}

	words := make([]string, len(tokens))
	for i, t := range tokens {
		words[i] = `"` + string(t.text) + `"`
	}
	return strings.Join(words, " ")
}

// startsComment reports whether w would start a comment in a line.
func startsComment(w string) bool { return strings.HasPrefix(w, ";") || strings.HasPrefix(w, "#") }

// quote returns w in quotes, with backslashes and quotes escaped.
func quote(w string) string {
	return `"` + strings.NewReplacer(`\`, `\\`, `"`, `\"`).Replace(w) + `"`
}

// isTextField reports whether field i of type t is free text.
func isTextField(t record.Type, i int) bool {
	layout := partsByType[uint16(t)]
	return i < len(layout) && layout[i].kind == textKind
}
