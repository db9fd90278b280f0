package configsync

import (
	"bytes"
	"encoding/json/jsontext"
)

// jsonValue is a JSON value with its position.
type jsonValue struct {
	offset int
	kind   jsontext.Kind
	text   string      // of a string
	items  []jsonValue // of a list; for an object, its names and values in turn
}

// parseJSON parses valid JSON. It keeps repeated members.
func parseJSON(data []byte) (jsonValue, error) {
	return readValue(jsontext.NewDecoder(bytes.NewBuffer(data), jsontext.AllowDuplicateNames(true)), data)
}

func readValue(dec *jsontext.Decoder, data []byte) (v jsonValue, err error) {
	rest := bytes.TrimLeft(data[dec.InputOffset():], " \t\r\n,:")
	v.offset = len(data) - len(rest)

	token, err := dec.ReadToken()
	if err != nil {
		return v, err
	}

	v.kind = token.Kind()
	if v.kind == '"' {
		v.text = token.String()
	}
	if v.kind != '{' && v.kind != '[' {
		return v, nil
	}

	for dec.PeekKind() != '}' && dec.PeekKind() != ']' {
		item, err := readValue(dec, data)
		if err != nil {
			return v, err
		}
		v.items = append(v.items, item)
	}
	_, err = dec.ReadToken()
	return v, err
}
