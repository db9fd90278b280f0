package config

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	"errors"
	"fmt"
	"io"
	"strings"
)

// maxDepth is the maximum nesting depth. A valid file needs five levels.
const maxDepth = 16

// whiteSpace contains the characters that JSON allows between tokens.
const whiteSpace = " \t\r\n"

// object is a JSON object with ordered keys. Unlike encoding/json, the parser detects duplicates.
type object struct {
	keys   []string
	values map[string]any // string, json.Number, bool, nil, []any, *object
}

// has reports whether a path of keys leads to a value. o may be nil.
func (o *object) has(path ...string) bool {
	if o == nil {
		return false
	}
	v, ok := o.values[path[0]]
	inner, _ := v.(*object)
	return ok && (len(path) == 1 || inner.has(path[1:]...))
}

// put adds a value at a path of keys, and the objects that lead to it.
func (o *object) put(v any, path ...string) {
	if o.values == nil {
		o.values = map[string]any{}
	}
	if !o.has(path[0]) {
		o.keys = append(o.keys, path[0])
		o.values[path[0]] = &object{}
	}
	if inner, ok := o.values[path[0]].(*object); ok && len(path) > 1 {
		inner.put(v, path[1:]...)
	} else {
		o.values[path[0]] = v
	}
}

// parseTree parses one JSON value and calls dup with the path of each duplicate key. Syntax errors
// include the line and column.
func parseTree(data []byte, dup func(path string)) (any, error) {
	// Invalid UTF-8 in a file is reported earlier, with advice on its encoding.
	dec := jsontext.NewDecoder(bytes.NewReader(data), jsontext.AllowDuplicateNames(true), jsontext.AllowInvalidUTF8(true))
	v, err := parseValue(dec, "", 0, dup)
	if err != nil {
		return nil, invalidJSON(data, dec.InputOffset(), err)
	}

	if _, err := dec.ReadToken(); !errors.Is(err, io.EOF) {
		return nil, invalidJSON(data, dec.InputOffset(), errors.New("unexpected data after the closing brace"))
	}
	return v, nil
}

// invalidJSON returns err with its line and column. offset is the end of the last valid token, and
// applies unless err has a position of its own.
func invalidJSON(data []byte, offset int64, err error) error {
	if syntax, ok := errors.AsType[*jsontext.SyntacticError](err); ok {
		offset = syntax.ByteOffset
		err = syntax.Err
	}
	if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
		offset = int64(len(bytes.TrimRight(data, whiteSpace)))
		err = errors.New("unexpected end of file")
	}

	line, column := position(data, offset)
	return fmt.Errorf("line %d, column %d: invalid JSON: %w", line, column, err)
}

func parseValue(dec *jsontext.Decoder, path string, depth int, dup func(string)) (any, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("nested deeper than %d", maxDepth)
	}

	token, err := dec.ReadToken()
	if err != nil {
		return nil, err
	}

	switch token.Kind() {
	case '[':
		return parseArray(dec, path, depth, dup)
	case '{':
		return parseObject(dec, path, depth, dup)
	case '"':
		return token.String(), nil
	case '0':
		return json.Number(token.String()), nil
	case 't', 'f':
		return token.Bool(), nil
	}
	return nil, nil // null; the decoder refuses a closing bracket or brace in place of a value
}

// parseArray parses the rest of an array after its opening bracket.
func parseArray(dec *jsontext.Decoder, path string, depth int, dup func(string)) (any, error) {
	list := []any{}
	for dec.PeekKind() != ']' {
		v, err := parseValue(dec, fmt.Sprintf("%s[%d]", path, len(list)), depth+1, dup)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}

	_, err := dec.ReadToken() // the closing bracket
	return list, err
}

// parseObject parses the rest of an object after its opening brace. If a key is repeated, it keeps
// the first value and calls dup with the path.
func parseObject(dec *jsontext.Decoder, path string, depth int, dup func(string)) (any, error) {
	o := &object{values: map[string]any{}}
	for dec.PeekKind() != '}' {
		key, err := parseKey(dec)
		if err != nil {
			return nil, err
		}

		v, err := parseValue(dec, join(path, key), depth+1, dup)
		if err != nil {
			return nil, err
		}

		if _, exists := o.values[key]; exists {
			dup(join(path, key))
			continue
		}
		o.keys = append(o.keys, key)
		o.values[key] = v
	}

	_, err := dec.ReadToken() // the closing brace
	return o, err
}

// parseKey parses the key of a member. The error about a key without quotes points at its first
// letter; the decoder would take `nodes` for a misspelled null, and point at the second.
func parseKey(dec *jsontext.Decoder) (string, error) {
	if kind := dec.PeekKind(); kind != '"' && kind != jsontext.KindInvalid {
		rest := dec.UnreadBuffer()
		skipped := len(rest) - len(bytes.TrimLeft(rest, whiteSpace+","))
		return "", &jsontext.SyntacticError{ByteOffset: dec.InputOffset() + int64(skipped), Err: jsontext.ErrNonStringName}
	}

	token, err := dec.ReadToken()
	return token.String(), err
}

func join(path, key string) string {
	if path == "" {
		return key
	}
	return path + "." + key
}

func position(data []byte, offset int64) (line, column int) {
	head := string(data[:min(max(offset, 0), int64(len(data)))])
	line = 1 + strings.Count(head, "\n")
	return line, len(head) - strings.LastIndexByte(head, '\n')
}

// describe formats a value for a message, truncated if necessary.
func describe(v any) string {
	var b []byte
	switch v := v.(type) {
	case *object:
		return "an object"
	case []any:
		return "a list"
	default:
		b, _ = json.Marshal(v)
	}
	const maxLength = 80
	if len(b) > maxLength {
		return string(b[:maxLength]) + "..."
	}
	return string(b)
}
