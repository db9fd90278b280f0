package zonefile

import (
	"bytes"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// DetectWindow is the number of bytes that Detect needs.
const DetectWindow = 64 << 10

// Detect returns the format of a file from its first bytes. The first line with one of these
// features decides:
//
//   - RFC1035: a directive, the owner @, or an SOA with plain numbers or a parenthesis
//   - Legacy: a value that starts with [
//
// Otherwise, a line that starts with # means Legacy. Failing that, a ; comment, an indented line, a
// class, a TTL, a parenthesis or a quote means RFC1035. A file with only names, types and values is
// Legacy if an owner without a final dot cannot be relative, because there is no origin or the
// owner ends with it.
func Detect(window []byte, origin record.Name) Form {
	truncated := len(window) >= DetectWindow
	hasHashComment := false
	hasMasterHint := false
	hasAbsoluteOwner := false

	for len(window) > 0 {
		line, rest, complete := bytes.Cut(window, []byte{'\n'})
		window = rest
		if !complete && truncated {
			break
		}
		line = bytes.TrimRight(line, "\r")
		if len(bytes.TrimSpace(line)) == 0 {
			continue
		}

		switch line[0] {
		case '#':
			hasHashComment = true
			continue
		case ';', ' ', '\t', '(':
			hasMasterHint = true
			if line[0] == ';' {
				continue
			}
		case '$':
			return RFC1035
		}

		c := cluesOf(line)
		switch {
		case c.legacy:
			return Legacy
		case c.master:
			return RFC1035
		}
		hasMasterHint = hasMasterHint || c.hint
		hasAbsoluteOwner = hasAbsoluteOwner || c.isUndottedAbsolute(origin)
	}

	switch {
	case hasHashComment:
		return Legacy
	case hasMasterHint:
		return RFC1035
	case hasAbsoluteOwner:
		return Legacy
	}
	return RFC1035
}

// formatClues are the features of a line that indicate its format.
type formatClues struct {
	legacy, master bool // conclusive
	hint           bool // suggests a master file, unless there is a # comment
	owner          []byte
}

// isUndottedAbsolute reports whether the owner has no final dot but cannot be relative to origin.
func (c formatClues) isUndottedAbsolute(origin record.Name) bool {
	if len(c.owner) == 0 || c.owner[len(c.owner)-1] == '.' {
		return false
	}
	if origin == "" {
		return true
	}
	name, err := record.ParseName(string(c.owner))
	return err == nil && name.In(origin)
}

// cluesOf returns the features of a line, which must not be blank.
func cluesOf(line []byte) (c formatClues) {
	words := bytes.Fields(line)
	if line[0] != ' ' && line[0] != '\t' {
		c.owner = words[0]
		if len(c.owner) == 1 && c.owner[0] == '@' {
			return formatClues{master: true}
		}
		words = words[1:]
	}

	for i, w := range words {
		if i > 2 { // only a TTL and a class may precede the type
			return c
		}
		if class, ok := parseClass(w); ok && class != 0 {
			c.hint = true
			continue
		}
		if _, ok := parseDuration(w); ok {
			c.hint = true
			continue
		}

		t, ok := lookupType(w)
		if !ok {
			return c
		}
		value := words[i+1:]
		if len(value) == 0 {
			return c
		}

		switch {
		case value[0][0] == '[':
			c.legacy = true
		case t == record.TypeSOA && (len(value) >= 7 || bytes.ContainsRune(line, '(')): // two names and five numbers
			c.master = true
		case t != record.TypeTXT && bytes.ContainsAny(line, "(\""), value[0][0] == '"':
			c.hint = true
		}
		return c
	}
	return c
}

// checkOtherFormat returns an error if the first line with content shows that a file lists records
// in a format that is often mistaken for a zone file. window is the start of the file.
func checkOtherFormat(name string, window []byte) error {
	number := 0
	for line := range bytes.Lines(window) {
		number++
		line = bytes.TrimSpace(line)
		if len(line) == 0 || line[0] == '#' || line[0] == ';' {
			continue
		}
		format := otherFormatOf(line, window)
		if format == "" {
			return nil
		}
		what := "expected a zone file, got " + format + "; convert it to one record per line, for example: www 3600 IN A 192.0.2.1"
		return &Error{File: name, Line: number, Column: 1, What: what}
	}
	return nil
}

// otherFormatOf returns the name of the format that starts with a line, or an empty string if the
// line may be a record or a directive.
func otherFormatOf(line, window []byte) string {
	isType := func(word []byte) bool { _, ok := lookupType(word); return ok }
	words := bytes.Fields(line)
	first := words[0]
	if first[0] == '$' || slices.ContainsFunc(words[:min(len(words), 4)], isType) { // after the owner, TTL and class
		return ""
	}

	opensJSON := first[0] == '{' || first[0] == '['
	if opensJSON && (len(first) == 1 || bytes.ContainsAny(first[1:2], `{"`)) {
		if bytes.Contains(window, []byte(`"ResourceRecord`)) {
			return "JSON from Route 53"
		}
		return "JSON"
	}

	_, err := netip.ParseAddr(string(words[0]))
	if err == nil && len(words) > 1 && !bytes.Equal(words[1], bytes.ToUpper(words[1])) { // otherwise a TTL, or an unknown type
		return "a hosts file"
	}

	line, _, _ = bytes.Cut(line, []byte(" ;"))
	fields := bytes.FieldsFunc(line, func(c rune) bool { return c == ',' || c == ';' })
	isTypeColumn := func(field []byte) bool {
		field = bytes.Trim(field, `" `)
		return isType(field) || bytes.HasSuffix(bytes.ToLower(field), []byte("type")) // a record, or the header
	}
	if len(fields) > 2 && slices.ContainsFunc(fields, isTypeColumn) && !bytes.Contains(line, []byte("(")) {
		return "CSV"
	}
	return ""
}
