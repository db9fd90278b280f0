package config

import (
	"bytes"
	"encoding/json"
	"slices"

	"github.com/eider-dns/eider/store/util/usertext"
)

// StandardJSON returns the content of a file of JSON with comments as valid JSON in UTF-8, in which each
// value has its line and column. An error names the position.
func StandardJSON(data []byte) ([]byte, error) {
	data, err := usertext.Decode(data)
	if err != nil {
		return nil, err
	}

	data = strictJSON(data)
	if err := usertext.CheckUTF8(data); err != nil || json.Valid(data) {
		return data, err
	}

	_, err = parseTree(data, func(string) {})
	return nil, err
}

// strictJSON replaces comments (//, # and /* */) and trailing commas with spaces. All other bytes
// keep their position, so that errors point to the right line and column.
func strictJSON(data []byte) []byte {
	data = slices.Clone(data)
	blank := func(from, to int) {
		for i := from; i < to; i++ {
			if data[i] != '\n' {
				data[i] = ' '
			}
		}
	}

	comma := -1       // offset of a comma that may be trailing, or -1
	before := byte(0) // last byte that is neither white space nor comment
	for i := 0; i < len(data); i++ {
		end := commentEnd(data[i:])
		if end > 0 {
			blank(i, i+end)
			i += end - 1
			continue
		}

		c := data[i]
		switch c {
		case ' ', '\t', '\r', '\n':
			continue
		case ',':
			comma = -1
			followsValue := !slices.Contains([]byte{'[', '{', ',', 0}, before)
			if followsValue {
				comma = i
			}
		case ']', '}':
			if comma >= 0 {
				data[comma] = ' '
			}
			comma = -1
		case '"':
			for i++; i < len(data) && data[i] != '"'; i++ {
				if data[i] == '\\' {
					i++
				}
			}
			comma = -1
		default:
			comma = -1
		}
		before = c
	}
	return data
}

// commentEnd returns the length of the comment at the start of text, without the newline, or 0.
func commentEnd(text []byte) int {
	if text[0] == '#' || bytes.HasPrefix(text, []byte("//")) {
		if i := bytes.IndexByte(text, '\n'); i >= 0 {
			return i
		}
		return len(text)
	}
	if bytes.HasPrefix(text, []byte("/*")) {
		if i := bytes.Index(text[2:], []byte("*/")); i >= 0 {
			return i + 4
		}
	}
	return 0
}
