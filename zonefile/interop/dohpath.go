package interop

import (
	"slices"
	"strings"
	"unicode/utf8"
)

// validDoHPath reports whether value is a relative URI template (RFC 6570 section 2) that starts
// with / and has the variable dns (RFC 9461 section 5).
func validDoHPath(value []byte) bool {
	rest := string(value)
	if !utf8.Valid(value) || !strings.HasPrefix(rest, "/") {
		return false
	}
	found := false
	for {
		literal, tail, ok := strings.Cut(rest, "{")
		if strings.Contains(literal, "}") || !validEscapes(literal) {
			return false
		}
		if !ok {
			return found
		}
		expression, after, closed := strings.Cut(tail, "}")
		names, ok := variables(expression)
		if !closed || !ok {
			return false
		}
		found = found || slices.Contains(names, "dns")
		rest = after
	}
}

// variables returns the variable names of a template expression, without the operator and
// modifiers. BIND rejects dots in names.
func variables(expression string) (names []string, ok bool) {
	if expression != "" && strings.Contains("+#./;?&", expression[:1]) {
		expression = expression[1:]
	}
	for name := range strings.SplitSeq(expression, ",") {
		name, length, prefix := strings.Cut(name, ":")
		if !prefix {
			name = strings.TrimSuffix(name, "*")
		}
		isValidLength := len(length) >= 1 && len(length) <= 4 && length[0] != '0'
		if prefix && (!isValidLength || !isDigits([]byte(length))) {
			return nil, false
		}
		if name == "" || !validEscapes(name) ||
			strings.Trim(name, "ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789_%") != "" {
			return nil, false
		}
		names = append(names, name)
	}
	return names, true
}

// validEscapes reports whether two hexadecimal digits follow each %.
func validEscapes(s string) bool {
	for i := 0; i < len(s); i++ {
		if s[i] != '%' {
			continue
		}
		if i+2 >= len(s) || !isHexDigit(s[i+1]) || !isHexDigit(s[i+2]) {
			return false
		}
	}
	return true
}

func isHexDigit(c byte) bool { return strings.IndexByte("0123456789abcdefABCDEF", c) >= 0 }
