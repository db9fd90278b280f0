package zonefile

import (
	"bytes"
	"fmt"
	"strings"
	"unicode/utf8"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/store/record"
)

// textWarnings collects the texts of a file that probably differ from what their author intended,
// grouped by problem: wrong character encodings, and quotes, spaces and hyphens changed by web
// pages or word processors. The texts themselves are stored unchanged.
type textWarnings []textWarning

// textWarning is a problem found in one or more texts.
type textWarning struct {
	kind    string
	count   int
	message string // the warning for the first text
	at      token  // the position of the first text
}

// check records the problem of a text, if any.
func (w *textWarnings) check(t token) {
	if isASCII(t.text) {
		return
	}
	if problem := textProblem(t); problem != "" {
		w.add(problem, fmt.Sprintf("the text %s %s", t, problem), t)
	}
}

const (
	typographicQuotes = "“”„‟«»″"
	singleQuotes      = "‘’‚‛‹›′" // a single one may be an apostrophe
)

// invisible lists characters that are not displayed and that no script needs: zero-width spaces and
// the soft hyphen. Zero-width joiners are not included, since emojis and some languages need them.
const invisible = "\u00ad\u200b\u2060\ufeff"

// textProblem describes the problem of a text, or returns an empty string.
func textProblem(t token) string {
	if !utf8.Valid(t.text) {
		return "is not UTF-8; its bytes are stored unchanged"
	}

	text := string(t.text)
	first, _ := utf8.DecodeRuneInString(text)
	last, _ := utf8.DecodeLastRuneInString(text)
	switch {
	case strings.ContainsRune(text, '\u00a0'):
		return "has a no-break space (U+00A0) instead of a space"
	case strings.ContainsAny(text, invisible):
		return "has an invisible character, such as a zero-width space (U+200B)"
	case strings.ContainsRune(typographicQuotes, first), strings.ContainsRune(typographicQuotes, last),
		strings.ContainsRune(singleQuotes, first) && strings.ContainsRune(singleQuotes, last):
		return "has typographic quotes, which become part of the text; use \" to quote it"
	}

	if dash, ok := optionDash(text); ok {
		return fmt.Sprintf("has a dash (%U) instead of a hyphen", dash)
	}
	return ""
}

// TextWarning returns a warning about a text in rdata that was not read from a zone file or a line,
// or an empty string. For files and lines, Options.Warn reports the same problems.
func TextWarning(t record.Type, data []byte) string {
	var warnings textWarnings
	for _, text := range appendTexts(nil, t, data) {
		warnings.check(token{text: text, quoted: true})
	}
	if len(warnings) == 0 {
		return ""
	}
	return warnings[0].message
}

// appendTexts appends the strings of a TXT or similar record, or the value of a CAA record.
func appendTexts(texts [][]byte, t record.Type, data []byte) [][]byte {
	switch {
	case hasStrings(t):
		for rest := data; len(rest) > 0 && len(rest) > int(rest[0]); rest = rest[1+int(rest[0]):] {
			texts = append(texts, rest[1:1+int(rest[0])])
		}
	case uint16(t) == dns.TypeCAA && len(data) > 1 && len(data) >= 2+int(data[1]):
		texts = append(texts, data[2+int(data[1]):])
	}
	return texts
}

// policyVersions are the tags with which policies must begin.
var policyVersions = []string{"v=spf1", "v=DKIM1", "v=DMARC1", "v=STSv1", "v=TLSRPTv1"}

// textMistake describes syntax that has become part of a text, or returns "". It reads the stored data,
// so that it does not matter how the text was written. It does not allocate for an ordinary record.
func textMistake(t record.Type, data []byte) string {
	texts := appendTexts(make([][]byte, 0, 8), t, data)
	if len(texts) == 0 {
		return ""
	}

	first := texts[0]
	if len(first) > 1 && first[0] == '\'' && bytes.HasSuffix(texts[len(texts)-1], []byte("'")) {
		return `has single quotes, which are part of the text; use " to quote it`
	}
	if len(texts) > 2 && string(texts[1]) == "," {
		return "has a comma between its strings, which is part of the text; separate strings by spaces"
	}
	if bytes.HasPrefix(first, []byte("v=")) {
		return ""
	}

	for _, version := range policyVersions {
		before, _, found := bytes.Cut(first, []byte(version))
		if found && isASCII(before) { // textProblem names other characters
			return fmt.Sprintf("has %q before %s, so receivers ignore it; the text must begin with %[2]s", string(before), version)
		}
	}
	return ""
}

// optionDash returns the dash with which a word of text starts, like -all in an SPF policy after a
// word processor has replaced the hyphen.
func optionDash(text string) (dash rune, ok bool) {
	before := ' '
	for i, c := range text {
		isDash := (c >= '\u2010' && c <= '\u2015') || c == '\u2212'
		if before == ' ' && isDash {
			rest := text[i+utf8.RuneLen(c):]
			if rest != "" && isLetter(rest[0]) {
				return c, true
			}
		}
		before = c
	}
	return 0, false
}

// checkTexts records the problems of all strings of a text.
func (w *textWarnings) checkTexts(texts []token) {
	for i, t := range texts {
		w.check(t)
		isWord := !t.quoted && !t.raw
		if i > 0 && isWord && bytes.HasPrefix(t.text, []byte("#")) {
			w.add("hash", "the # and the words after it are part of the text; in a zone file, comments start with a semicolon", t)
		}
	}

	if note := misplacedTTLNote(texts); note != "" {
		w.add("ttl", note, texts[0])
	}

	startsWithWord := !texts[0].quoted && !texts[0].raw
	if len(texts) > 1 && startsWithWord && bytes.HasPrefix(texts[0].text, []byte("v=")) {
		w.add("words",
			fmt.Sprintf("the text starting with %s has no quotes, so each word is a separate string; "+
				"clients join the strings without spaces",
				texts[0]),
			texts[0])
	}
}

// misplacedTTLNote returns a note if the first or the last word of a text is probably a TTL, or "".
func misplacedTTLNote(texts []token) string {
	const note = "%s is part of the text; write a TTL before the type, or put the text in double quotes"
	first := texts[0]
	last := texts[len(texts)-1]
	if first.quoted && last.quoted {
		return ""
	}

	word := first.text
	if end := bytes.IndexAny(word, " \t"); end >= 0 {
		word = word[:end]
	} else if len(texts) == 1 {
		return ""
	}
	if _, isTTL := parseDuration(word); isTTL && !first.quoted {
		return fmt.Sprintf(note, word)
	}

	// Many texts end with a number, such as "rack 7".
	word = last.text[bytes.LastIndexAny(last.text, " \t")+1:]
	_, isTTL := parseDuration(word)
	followsQuotes := isTTL && first.quoted
	if !last.quoted && (followsQuotes || isUsualTTL(string(word))) {
		return fmt.Sprintf(note, word)
	}
	return ""
}

// isUsualTTL reports whether a word is a multiple of half a minute, up to a week.
func isUsualTTL(word string) bool {
	const step, week = 30, 7 * 24 * 60 * 60
	seconds, _ := ParseSeconds(strings.TrimPrefix(word, "ttl="))
	return seconds > 0 && seconds <= week && seconds%step == 0
}

// add records a problem at the position of t.
func (w *textWarnings) add(kind, message string, t token) {
	for i := range *w {
		if (*w)[i].kind == kind {
			(*w)[i].count++
			return
		}
	}
	*w = append(*w, textWarning{kind: kind, count: 1, message: message, at: token{line: t.line, column: t.column}})
}

// String returns the warning and the number of other texts with the same problem.
func (w *textWarning) String() string {
	if w.count == 1 {
		return w.message
	}
	return fmt.Sprintf("%s; similar warnings omitted: %d", w.message, w.count-1)
}
