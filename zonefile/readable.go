package zonefile

import (
	"bytes"
	"strings"
	"unicode"
	"unicode/utf8"

	"github.com/eider-dns/eider/store/record"
)

// ReadableName returns the text of a name with internationalized labels in Unicode, if ParseName
// converts that back to the same name.
func ReadableName(name record.Name) string {
	text := name.String()
	readable := unicodeLabels(unescapeUTF8(text))
	if readable == text {
		return text
	}
	if parsed, err := ParseName(readable); err != nil || !parsed.Equal(name) {
		return text
	}
	return readable
}

// ReadableRData is like FormatRData, but has UTF-8 instead of escapes and internationalized names
// in Unicode, as far as ParseRData converts them back to the same data.
func ReadableRData(t record.Type, data []byte) string {
	text := FormatRData(t, data)
	if !strings.Contains(text, `\`) && !strings.Contains(text, acePrefix) {
		return text
	}

	unescaped := unescapeUTF8(text)
	words := strings.Split(unescaped, " ")
	for i, word := range words {
		if strings.HasSuffix(word, ".") {
			words[i] = unicodeLabels(word)
		}
	}

	// If the names in Unicode do not parse back, try without converting them.
	for _, readable := range [...]string{strings.Join(words, " "), unescaped} {
		if parsed, err := ParseRData(t, readable); err == nil && bytes.Equal(parsed, data) {
			return readable
		}
	}
	return text
}

// acePrefix starts the ASCII form of an internationalized label (RFC 5890 section 2.3.2.5).
const acePrefix = "xn--"

// unicodeLabels converts the xn-- labels of a name to Unicode.
func unicodeLabels(name string) string {
	if !strings.Contains(name, acePrefix) {
		return name
	}
	labels := splitLabels(name)
	for i, label := range labels {
		if converted, err := idnProfile.ToUnicode(label); err == nil && strings.HasPrefix(label, acePrefix) {
			labels[i] = converted
		}
	}
	return strings.Join(labels, ".")
}

// unescapeUTF8 replaces the \DDD escapes of visible characters outside ASCII with these characters.
func unescapeUTF8(text string) string {
	if !strings.Contains(text, `\`) {
		return text
	}

	const escapeLength = len(`\000`)
	var out []byte
	for rest := []byte(text); len(rest) > 0; {
		var encoded []byte // the values of the next escapes, enough for one character
		for next := rest; len(encoded) < utf8.UTFMax && len(next) >= escapeLength && next[0] == '\\'; next = next[escapeLength:] {
			b, n, ok := unescape(next[1:])
			if !ok || n != escapeLength-1 {
				break
			}
			encoded = append(encoded, b)
		}

		c, size := utf8.DecodeRune(encoded)
		switch {
		case size > 1 && unicode.IsPrint(c):
			out = utf8.AppendRune(out, c)
			rest = rest[size*escapeLength:]
		case rest[0] == '\\' && len(rest) > 1:
			out = append(out, rest[:2]...)
			rest = rest[2:]
		default:
			out = append(out, rest[0])
			rest = rest[1:]
		}
	}
	return string(out)
}
