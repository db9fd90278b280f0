package knot

import (
	"fmt"
	"path"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
)

// line is one "key: value" pair. The format is a subset of YAML: sections start in the first
// column, items start with a dash, and keys may be repeated.
type line struct {
	at        plan.Location
	isSection bool // starts a section
	isItem    bool // starts an item
	key       string
	values    []string
}

// parse returns the lines of a file.
func parse(file string, text []byte) (all []line, err error) {
	n := 0
	for s := range strings.SplitSeq(string(text), "\n") {
		n++
		rest := strings.TrimLeft(s, " \t\r")
		isDocumentMarker := strings.TrimSpace(s) == "---" || strings.TrimSpace(s) == "..."
		if rest == "" || rest[0] == '#' || isDocumentMarker {
			continue
		}

		l := line{at: plan.Location{File: file, Line: n}, isSection: s[0] != ' ' && s[0] != '\t' && s[0] != '-'}
		if after, ok := strings.CutPrefix(rest, "-"); ok {
			l.isItem = true
			rest = strings.TrimLeft(after, " \t")
		}

		key, value, ok := strings.Cut(rest, ":")
		l.key = strings.TrimSpace(key)
		if !ok || l.key == "" || strings.ContainsAny(l.key, " \"#[]") {
			return nil, fmt.Errorf("%s: expected \"key: value\", got %q", l.at, plan.Truncate(rest))
		}
		if l.values, err = parseValues(value); err != nil {
			return nil, fmt.Errorf("%s: %s: %w", l.at, l.key, err)
		}
		all = append(all, l)
	}
	return all, nil
}

// parseValues parses a value or a bracketed list, up to a comment.
func parseValues(s string) (out []string, err error) {
	list := false
	closed := false
	for i := 0; i < len(s); {
		switch c := s[i]; {
		case c == ' ', c == '\t', c == '\r', c == ',' && list:
			i++
		case c == '#':
			i = len(s)
		case closed:
			return nil, fmt.Errorf("unexpected %q after the value", plan.Truncate(s[i:]))
		case c == '[' && !list && len(out) == 0:
			list = true
			i++
		case c == ']' && list:
			closed = true
			i++
		case len(out) > 0 && !list:
			return nil, fmt.Errorf("unexpected %q after the value; write lists as [a, b]", plan.Truncate(s[i:]))
		default:
			value, n, err := parseValue(s[i:], list)
			if err != nil {
				return nil, err
			}
			out = append(out, value)
			i += n
		}
	}
	if list && !closed {
		return nil, fmt.Errorf("missing \"]\"")
	}
	return out, nil
}

// parseValue parses one value and returns its length in s. A backslash escapes the next byte.
func parseValue(s string, list bool) (value string, n int, err error) {
	quoted := s[0] == '"'
	if quoted {
		n = 1
	}

	terminators := " \t\r#" // of a value without quotes
	if list {
		terminators = " \t\r#,]"
	}

	var b []byte
	for ; n < len(s); n++ {
		switch c := s[n]; {
		case c == '\\' && n+1 < len(s):
			n++
			b = append(b, s[n])
		case quoted && c == '"':
			return string(b), n + 1, nil
		case !quoted && strings.IndexByte(terminators, c) >= 0:
			return string(b), n, nil
		default:
			b = append(b, c)
		}
	}
	if quoted {
		return "", n, fmt.Errorf("unterminated quoted string")
	}
	return string(b), n, nil
}

// clearSections removes the sections read so far whose names match one of the patterns, like
// `clear` in Knot 3.5.
func (r *reader) clearSections(patterns []string) {
	for kind := range r.items {
		for _, pattern := range patterns {
			if matchesPattern(pattern, kind) {
				delete(r.items, kind)
				delete(r.named, kind)
			}
		}
	}
}

// matchesPattern reports whether a name matches a pattern of fnmatch(3) with FNM_EXTMATCH. It
// supports the forms that Knot's manual uses: `mod-*`, `[!z]*`, `!(zone|template)`,
// `@(zone|template)`.
func matchesPattern(pattern, name string) bool {
	if list, ok := strings.CutSuffix(pattern, ")"); ok && len(list) > 1 && list[1] == '(' {
		found := false
		for alternative := range strings.SplitSeq(list[2:], "|") {
			found = found || matchesPattern(alternative, name)
		}
		return found != (list[0] == '!')
	}
	ok, err := path.Match(strings.ReplaceAll(pattern, "[!", "[^"), name)
	return ok && err == nil
}
