package zonefile

import (
	"fmt"
	"strings"
	"unicode"
)

// CheckTypedName refuses the text of a new name if it has a NameMistake. It accepts any name with a
// final dot, the form in which Eider prints names.
func CheckTypedName(text string) error {
	mistake := NameMistake(text)
	if mistake == "" || strings.HasSuffix(text, ".") {
		return nil
	}
	return fmt.Errorf("the name %s; if this name is intended, end it with a dot", mistake)
}

// strayCharacters are those that NameMistake objects to in a formatted name, which escapes the others.
const strayCharacters = ",:'/"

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
		case unicode.IsSpace(c):
			return "has a space; write one name at a time"
		case c == ':':
			return "has a colon; write only the name, without a port or other fields"
		case c == '"' || c == '\'':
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
	if name, err := ParseName(text); err == nil && name.IsReverse() {
		return true
	}

	before := text[strings.LastIndexByte(text[:slash], '.')+1 : slash]
	return before != "" && strings.Trim(before, "0123456789") == ""
}
