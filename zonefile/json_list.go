package zonefile

import (
	"bytes"
	"encoding/json"
	"fmt"

	"github.com/eider-dns/eider/store/record"
)

// maxListDepth is the maximum nesting depth of lists: ["a.", "b.", [1, 2, 3, 4, 5]].
const maxListDepth = 2

// parseJSONList converts the JSON list at the start of text to rdata tokens of type t, and returns
// its length in bytes. Nested lists are flattened.
func parseJSONList(text []byte, t record.Type, at token) (tokens []token, n int, parseErr *Error) {
	fail := func(format string, args ...any) ([]token, int, *Error) {
		what := fmt.Sprintf(format, args...)
		return nil, 0, at.errorf(`expected a JSON list of strings and numbers, such as ["mail.example.org.", 5]: %s`, what)
	}

	d := json.NewDecoder(bytes.NewReader(text))
	d.UseNumber()
	for depth := 0; ; {
		item, err := d.Token()
		if err != nil {
			return fail("%v at byte %d; put a text that starts with [ in quotes", err, d.InputOffset())
		}

		element := token{raw: true, line: at.line, column: at.column + int(d.InputOffset())}
		switch v := item.(type) {
		case json.Delim:
			switch {
			case v == '{' || v == '}':
				return fail("got an object")
			case v == '[' && depth == maxListDepth:
				return fail("got lists nested more than %d levels deep", maxListDepth)
			case v == '[':
				depth++
				continue
			}
			depth--
			if depth > 0 {
				continue
			}
			return preferenceFirst(tokens, t), int(d.InputOffset()), nil
		case string:
			element.text = []byte(v)
		case json.Number:
			element.text = []byte(v)
		default:
			return fail("got %v", item)
		}

		element.column -= len(element.text)
		tokens = append(tokens, element)
	}
}

// preferenceFirst swaps name and preference if the name comes first, as in the legacy format.
func preferenceFirst(tokens []token, t record.Type) []token {
	switch t {
	case record.TypeMX, record.TypeKX, 18, 21, 107: // AFSDB, RT, LP
		if len(tokens) == 2 {
			if _, ok := parseNumber(tokens[0].text, 65535); !ok {
				tokens[0], tokens[1] = tokens[1], tokens[0]
			}
		}
	}
	return tokens
}
