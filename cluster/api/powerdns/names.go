package powerdns

import (
	"fmt"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// formatName formats a name as PowerDNS does, without the escapes that only zone files need.
func formatName(n record.Name) string { return unescapeChars(n.String(), `";()@$`) }

// unescapeChars removes the backslash before the given characters.
func unescapeChars(text, chars string) string {
	if strings.IndexByte(text, '\\') < 0 {
		return text
	}
	var b strings.Builder
	for i := 0; i < len(text); i++ {
		if text[i] == '\\' && i+1 < len(text) {
			i++
			if strings.IndexByte(chars, text[i]) < 0 {
				b.WriteByte('\\')
			}
		}
		b.WriteByte(text[i])
	}
	return b.String()
}

// formatZoneID returns the PowerDNS ID of a zone, which endpoint.ParseZoneID accepts.
func formatZoneID(apex record.Name) string {
	text := formatName(apex)
	if apex == record.Root {
		return "=2E" // URLs cannot end in the path segment "."
	}
	var b strings.Builder
	for i := range len(text) {
		switch c := text[i]; {
		case c >= 'a' && c <= 'z', c >= 'A' && c <= 'Z', c >= '0' && c <= '9', c == '.', c == '-':
			b.WriteByte(c)
		default:
			fmt.Fprintf(&b, "=%02X", c)
		}
	}
	return b.String()
}
