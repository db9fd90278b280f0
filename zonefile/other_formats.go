package zonefile

import (
	"bytes"
	"net/netip"
	"slices"
)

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
	switch first := words[0]; {
	case first[0] == '$' || slices.ContainsFunc(words[:min(len(words), 4)], isType): // after the owner, TTL and class
		return ""
	case (first[0] == '{' || first[0] == '[') && (len(first) == 1 || bytes.ContainsAny(first[1:2], `{"`)):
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
	if len(fields) > 2 && slices.ContainsFunc(fields, func(field []byte) bool {
		field = bytes.Trim(field, `" `)
		return isType(field) || bytes.HasSuffix(bytes.ToLower(field), []byte("type")) // a record, or the header
	}) && !bytes.Contains(line, []byte("(")) {
		return "CSV"
	}
	return ""
}
