package zonefile

import (
	"bytes"

	"github.com/eider-dns/eider/store/record"
)

// Outside master files, users may write the text of a TXT record itself: v=spf1 mx -all. They also
// paste the syntax of master files: ( "v=DKIM1; " "p=..." ). This file tells the two apart for forms,
// lines, arguments and the legacy format, which differ only in where a plain text ends.

// isPlainText reports whether data is the text of a TXT record itself, not its zone file syntax.
func isPlainText(t record.Type, data []byte) bool {
	return hasStrings(t) && len(data) > 0 && !hasTextSyntax(data)
}

// hasTextSyntax reports whether data has quoted strings, possibly in parentheses, or the generic form.
func hasTextSyntax(data []byte) bool {
	if bytes.HasPrefix(data, []byte(`"`)) || isGeneric(data) {
		return true
	}

	inner := bytes.TrimLeft(data, "( \t\r\n")
	if !bytes.HasPrefix(data, []byte("(")) || !bytes.HasPrefix(inner, []byte(`"`)) {
		return false
	}

	// A word after the parentheses makes it prose: ("old") is gone.
	rest := bytes.TrimLeft(afterParenthesis(inner), "() \t\r\n")
	return len(rest) == 0 || bytes.ContainsAny(rest[:1], `";#`)
}

// afterParenthesis returns the text after the first closing parenthesis outside quotes and comments.
// After a word, a semicolon on the last line is prose, and it returns what follows: ("old" one; unused).
func afterParenthesis(text []byte) []byte {
	hasWord := false
	for len(text) > 0 {
		first := text[0]
		text = text[1:]

		switch first {
		case ')':
			return text
		case ' ', '\t', '\r', '\n', '(':
		case ';':
			if hasWord && !bytes.Contains(text, []byte("\n")) {
				return text
			}
			_, text, _ = bytes.Cut(text, []byte("\n"))
		case '"':
			n, problem := scanQuoted(text)
			if problem != "" {
				return nil
			}
			text = text[n+1:]
		default:
			hasWord = true
		}
	}
	return nil
}

// isGeneric reports whether rdata is in the generic form of RFC 3597.
func isGeneric(rest []byte) bool {
	return len(rest) > 2 && string(rest[:2]) == `\#` && isBlank(rest[2])
}
