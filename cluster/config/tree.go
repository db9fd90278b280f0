package config

import (
	"bytes"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"sort"
	"strings"
)

// maxDepth is the maximum nesting depth. A valid file needs five levels.
const maxDepth = 16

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
	dec := json.NewDecoder(bytes.NewReader(data))
	dec.UseNumber()
	v, err := parseValue(dec, "", 0, dup)
	if err == nil {
		if _, more := dec.Token(); !errors.Is(more, io.EOF) {
			err = errors.New("unexpected data after the closing brace")
		}
	}
	if err != nil {
		offset := dec.InputOffset()
		if _, ok := errors.AsType[*json.SyntaxError](err); ok {
			offset = syntaxErrorOffset(data)
			if offset == int64(len(data)) {
				err = io.ErrUnexpectedEOF
			}
		}
		line, column := position(data, offset)
		if errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) {
			err = errors.New("unexpected end of file")
		}
		return nil, fmt.Errorf("line %d, column %d: invalid JSON: %w", line, column, err)
	}
	return v, nil
}

// syntaxErrorOffset returns the offset of the first byte that cannot continue the JSON text before
// it, or len(data) if the text is only incomplete. The meaning of json.SyntaxError.Offset depends on
// the kind of token and on the version of Go.
func syntaxErrorOffset(data []byte) int64 {
	return int64(sort.Search(len(data), func(last int) bool {
		err := json.NewDecoder(bytes.NewReader(data[:last+1])).Decode(new(json.RawMessage))
		var syntax *json.SyntaxError
		return errors.As(err, &syntax)
	}))
}

func parseValue(dec *json.Decoder, path string, depth int, dup func(string)) (any, error) {
	if depth > maxDepth {
		return nil, fmt.Errorf("nested deeper than %d", maxDepth)
	}

	token, err := dec.Token()
	if err != nil {
		return nil, err
	}
	delim, ok := token.(json.Delim)
	if !ok {
		return token, nil
	}

	switch delim {
	case '[':
		return parseArray(dec, path, depth, dup)
	case '{':
		return parseObject(dec, path, depth, dup)
	}
	return nil, fmt.Errorf("unexpected %q", delim.String())
}

// parseArray parses the rest of an array after its opening bracket.
func parseArray(dec *json.Decoder, path string, depth int, dup func(string)) (any, error) {
	list := []any{}
	for dec.More() {
		v, err := parseValue(dec, fmt.Sprintf("%s[%d]", path, len(list)), depth+1, dup)
		if err != nil {
			return nil, err
		}
		list = append(list, v)
	}

	_, err := dec.Token() // the closing bracket
	return list, err
}

// parseObject parses the rest of an object after its opening brace. If a key is repeated, it keeps
// the first value and calls dup with the path.
func parseObject(dec *json.Decoder, path string, depth int, dup func(string)) (any, error) {
	o := &object{values: map[string]any{}}
	for dec.More() {
		token, err := dec.Token()
		if err != nil {
			return nil, err
		}
		key, ok := token.(string)
		if !ok {
			return nil, fmt.Errorf("expected a string as key, got %v", token)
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

	_, err := dec.Token() // the closing brace
	return o, err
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
