package nsd

import (
	"bytes"
	"fmt"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/util/lazy"
)

// attribute is a word that ends with a colon, and the values after it.
type attribute struct {
	at     plan.Location
	name   string // without the colon
	values []string
}

// value returns value i, or "".
func (a *attribute) value(i int) string {
	if i < len(a.values) {
		return a.values[i]
	}
	return ""
}

// parse returns the attributes of a file. White space separates words, and # starts a comment.
func parse(file string, text []byte) (all []attribute, err error) {
	line := 1
	for i := 0; i < len(text); {
		at := plan.Location{File: file, Line: line}
		switch c := text[i]; {
		case c == '\n':
			line++
			i++
		case c <= ' ':
			i++
		case c == '#':
			for i < len(text) && text[i] != '\n' {
				i++
			}
		case c == '"':
			end := i + 1
			for end < len(text) && text[end] != '"' && text[end] != '\n' {
				end++
			}
			if end == len(text) || text[end] == '\n' {
				return nil, fmt.Errorf("%s: unterminated quoted string", at)
			}
			if len(all) == 0 {
				return nil, fmt.Errorf("%s: unexpected value; expected a section such as \"server:\" or \"zone:\"", at)
			}
			last := &all[len(all)-1]
			last.values = append(last.values, string(text[i+1:end]))
			i = end + 1
		default:
			from := i
			for i < len(text) && !endsWord(text[i]) {
				i++
			}

			word := string(text[from:i])
			if isAttribute(word) {
				all = append(all, attribute{at: at, name: strings.TrimSuffix(word, ":")})
				continue
			}

			if isDamagedAttribute(word) && startsLine(text, from) {
				return nil, plan.InvalidName(at, strings.TrimSuffix(word, ":"))
			}
			if len(all) == 0 {
				return nil, fmt.Errorf("%s: unexpected %q; expected a section such as \"server:\" or \"zone:\"", at, plan.Truncate(word))
			}
			last := &all[len(all)-1]
			last.values = append(last.values, word)
		}
	}
	return all, nil
}

func endsWord(c byte) bool { return c <= ' ' || c == '#' || c == '"' }

// isAttribute distinguishes an attribute from a value that ends with a colon, such as 2001:db8::.
func isAttribute(word string) bool {
	name, ok := strings.CutSuffix(word, ":")
	if !ok || name == "" {
		return false
	}
	return name[0] >= 'a' && strings.Trim(name, "abcdefghijklmnopqrstuvwxyz0123456789-") == ""
}

// isDamagedAttribute reports whether a word that is no attribute ends like one, and not like an IPv6 address.
func isDamagedAttribute(word string) bool {
	return strings.HasSuffix(word, ":") && !strings.HasSuffix(word, "::")
}

// startsLine reports whether only spaces precede an offset in its line.
func startsLine(text []byte, offset int) bool {
	before := bytes.TrimRight(text[:offset], " \t")
	return len(before) == 0 || before[len(before)-1] == '\n'
}

// alternatives matches a pattern with one list in braces, as in *.{conf,cfg}.
var alternatives = lazy.Regexp(`^([^{}]*)\{([^{}]*)\}([^{}]*)$`)

// includePatterns returns the patterns of an include, with one for each alternative in braces.
func (a *attribute) includePatterns() (patterns []string, err error) {
	for _, value := range a.values {
		if !strings.Contains(value, "{") {
			patterns = append(patterns, value)
			continue
		}

		m := alternatives().FindStringSubmatch(value)
		if m == nil {
			return nil, fmt.Errorf("%s: unsupported braces in %q; write one include for each alternative", a.at, plan.Truncate(value))
		}
		for word := range strings.SplitSeq(m[2], ",") {
			patterns = append(patterns, m[1]+word+m[3])
		}
	}
	return patterns, nil
}
