package zonefile

import (
	"fmt"
	"strings"
	"unicode"

	"github.com/eider-dns/eider/store/record"
)

// CheckTypedName refuses the text of a new name if it has a NameMistake. It accepts any name with an
// escape or a final dot, the form in which Eider prints names.
func CheckTypedName(text string) error {
	mistake := NameMistake(text)
	if mistake == "" || strings.HasSuffix(text, ".") || strings.Contains(text, `\`) {
		return nil
	}
	return fmt.Errorf("the name %s; if this name is intended, end it with a dot", mistake)
}

// strayCharacters are those that storedNameMistake objects to.
const strayCharacters = ",;:'/"

// NameMistake says why the text of a name was probably meant as something else, such as a list or a
// path, or returns "". The result continues the words "the name". Escaped characters are intended.
func NameMistake(text string) string {
	if text == "-" || text == "-." {
		return "is a hyphen, which does not stand for standard input here; write one name"
	}
	if isServiceInstance(text) {
		return ""
	}

	isEscaped := false
	for i, c := range text {
		switch {
		case isEscaped:
		case c == ',':
			return "has a comma; write one name at a time"
		case c == ';':
			return "has a semicolon; write one name at a time"
		case unicode.IsSpace(c):
			return "has a space; write one name at a time"
		case c == ':' && !isReverseText(text): // some write 0:25 for 0/25
			return "has a colon; write only the name, without a port or other fields"
		case strings.ContainsRune(`"'`+typographicQuotes+singleQuotes, c):
			return "has quotes; remove them"
		case c == '/' && !isClasslessDelegation(text, i):
			return "has a slash, like a path; write only the name"
		}
		isEscaped = !isEscaped && c == '\\'
	}
	return ""
}

// isClasslessDelegation reports whether the slash at an index of a name marks a part of a network, as
// in 0/25 (RFC 2317).
func isClasslessDelegation(text string, slash int) bool {
	if isReverseText(text) {
		return true
	}

	before := text[strings.LastIndexByte(text[:slash], '.')+1 : slash]
	return before != "" && strings.Trim(before, "0123456789") == ""
}

func isReverseText(text string) bool {
	name, err := ParseName(text)
	return err == nil && name.IsReverse()
}

// storedNameMistake is NameMistake for a name whose text is unknown. QuoteArgs escapes semicolons, so
// these may not be intended.
func storedNameMistake(name record.Name) string {
	return NameMistake(strings.ReplaceAll(name.String(), `\;`, ";"))
}
