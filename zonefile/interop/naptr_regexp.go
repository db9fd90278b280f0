package interop

import (
	"bytes"
	"slices"
	"strings"
)

// naptrRegexp matches the REGEXP field of a NAPTR, which is empty or has the form
// !regexp!replacement!flags with any delimiter (RFC 3402 section 3.2).
func naptrRegexp(b []byte) ([]byte, *Error) {
	return text("an expression such as !^.*$!sip:info@example.org!", func(s []byte) bool { return len(s) == 0 || validSubstitution(s) })(b)
}

// validSubstitution reports whether s, which must not be empty, is a valid !regexp!replacement!flags.
func validSubstitution(s []byte) bool {
	delimiter := s[0]
	switch delimiter {
	case 0, '\\', 'i':
		return false
	}
	if isDigits(s[:1]) {
		return false
	}

	regexp, rest, ok := cutUnescaped(s[1:], delimiter)
	if !ok || len(regexp) == 0 || bytes.IndexByte(s, 0) >= 0 {
		return false
	}
	replacement, flags, ok := cutUnescaped(rest, delimiter)
	if !ok || strings.Trim(string(flags), "i") != "" {
		return false
	}

	p := &regexpParser{rest: string(regexp)}
	if !p.branches() || p.rest != "" {
		return false
	}

	// Each back reference in the replacement must name a group of the expression.
	for i := 0; i < len(replacement); i++ {
		if replacement[i] != '\\' {
			continue
		}
		i++
		if i == len(replacement) {
			return false
		}
		if group := int(replacement[i]) - '0'; group == 0 || (group > p.groups && group <= 9) {
			return false
		}
	}
	return true
}

// cutUnescaped cuts s at the first unescaped delimiter.
func cutUnescaped(s []byte, delimiter byte) (before, after []byte, ok bool) {
	for i := 0; i < len(s); i++ {
		switch s[i] {
		case '\\':
			i++
		case delimiter:
			return s[:i], s[i+1:], true
		}
	}
	return nil, nil, false
}

// regexpParser validates an extended regular expression (POSIX.2 section 2.8). It rejects
// constructs that POSIX leaves undefined, since other servers may do so. Each method consumes its
// construct from the start of rest, and reports whether it is valid.
type regexpParser struct {
	rest   string // the input that has not been parsed yet
	groups int    // number of closed groups
	depth  int    // number of open groups
}

// maxDepth limits the nesting of groups. A string of 255 bytes could have 127 levels.
const maxDepth = 16

// branches parses one or more branches, separated by |.
func (p *regexpParser) branches() bool {
	for {
		if !p.branch() {
			return false
		}
		if !strings.HasPrefix(p.rest, "|") {
			return true
		}
		p.rest = p.rest[1:]
	}
}

// branch parses one or more atoms, each with at most one repetition.
func (p *regexpParser) branch() bool {
	n := 0
	for ; p.rest != "" && p.rest[0] != '|' && p.rest[0] != ')'; n++ {
		anchor := p.rest[0] == '^' || p.rest[0] == '$'
		if !p.atom() {
			return false
		}
		isRepeated := p.rest != "" && strings.IndexByte("*+?{", p.rest[0]) >= 0
		if isRepeated && (anchor || !p.repetition()) {
			return false
		}
	}
	return n > 0
}

// atom parses a character, a group, a bracket expression or an escape. rest must not be empty.
func (p *regexpParser) atom() bool {
	c := p.rest[0]
	p.rest = p.rest[1:]

	switch c {
	case '*', '+', '?', '{':
		return false
	case '(':
		p.depth++
		if p.depth > maxDepth || !p.branches() || !strings.HasPrefix(p.rest, ")") {
			return false
		}
		p.rest = p.rest[1:]
		p.depth--
		p.groups++
	case '[':
		return p.bracket()
	case '\\':
		if p.rest == "" {
			return false
		}
		escaped := p.rest[0]
		p.rest = p.rest[1:]
		if escaped < '0' || escaped > '9' {
			return true
		}
		return escaped > '0' && int(escaped-'0') <= p.groups // a back reference
	}
	return true
}

// repetition parses *, +, ?, {m}, {m,} or {m,n}, which must not be followed by another repetition.
func (p *regexpParser) repetition() bool {
	c := p.rest[0]
	p.rest = p.rest[1:]

	if c == '{' {
		bounds, after, ok := strings.Cut(p.rest, "}")
		from, to, two := strings.Cut(bounds, ",")
		lower, isNumber := parseCount(from)
		if !ok || !isNumber {
			return false
		}
		hasUpper := two && to != ""
		if upper, isNumber := parseCount(to); hasUpper && (!isNumber || upper < lower) {
			return false
		}
		p.rest = after
	}

	return p.rest == "" || strings.IndexByte("*+?{", p.rest[0]) < 0
}

// parseCount parses a number from 0 to 255 (RE_DUP_MAX).
func parseCount(s string) (n int, ok bool) {
	for _, c := range []byte(s) {
		if c < '0' || c > '9' || n > 255 {
			return 0, false
		}
		n = 10*n + int(c-'0')
	}
	return n, s != "" && n <= 255
}

var classes = []string{"alnum", "digit", "punct", "alpha", "graph", "space", "blank", "lower", "upper", "cntrl", "print", "xdigit"}

// bracket parses a bracket expression after its [.
func (p *regexpParser) bracket() bool {
	s := strings.TrimPrefix(p.rest, "^")
	for n := 0; ; n++ {
		switch {
		case s == "":
			return false
		case s[0] == ']' && n > 0: // as the first item, ] stands for itself
			p.rest = s[1:]
			return true
		case strings.HasPrefix(s, "[:"):
			name, after, ok := strings.Cut(s[2:], ":]")
			if !ok || !slices.Contains(classes, name) {
				return false
			}
			s = after
		case strings.HasPrefix(s, "[.") || strings.HasPrefix(s, "[="): // locale-dependent
			return false
		case len(s) > 2 && s[1] == '-' && s[2] != ']': // a range such as a-z
			if s[2] < s[0] || s[2] == '[' {
				return false
			}
			s = s[3:]
		default:
			s = s[1:]
		}
	}
}
