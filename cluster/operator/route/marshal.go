package route

import (
	"cmp"
	"encoding"
	"encoding/json"
	"fmt"
	"reflect"
	"strings"
	"unicode/utf8"

	"github.com/eider-dns/eider/store/record"
)

// MarshalValidUTF8 returns v as JSON, or an error if it contains invalid UTF-8, which encoding/json
// would replace by U+FFFD. Of a struct with a method MarshalJSON, it checks the exported fields.
func MarshalValidUTF8(v any) ([]byte, error) {
	b, err := json.Marshal(v) // first, because it refuses cycles
	if err != nil {
		return nil, err
	}

	if err := checkStrings(reflect.ValueOf(v), false); err != nil {
		return nil, err
	}
	return b, nil
}

// checkStrings returns an error if a string in v is not UTF-8. inMarshaler means that v is part of
// a json.Marshaler, such as an access rule, which converts its names from wire format to text.
func checkStrings(v reflect.Value, inMarshaler bool) error {
	if text, ok := marshaledText(v); ok {
		return checkUTF8(text)
	}

	switch v.Kind() {
	case reflect.String:
		if inMarshaler && v.Type() == reflect.TypeFor[record.Name]() {
			return nil
		}
		return checkUTF8(v.String())
	case reflect.Pointer, reflect.Interface:
		return checkStrings(v.Elem(), inMarshaler)
	case reflect.Struct:
		return checkFields(v, inMarshaler || reflect.PointerTo(v.Type()).Implements(reflect.TypeFor[json.Marshaler]()))
	case reflect.Slice, reflect.Array, reflect.Map:
		if v.Type() == reflect.TypeFor[[]byte]() {
			return nil
		}
		for key, element := range v.Seq2() {
			if err := cmp.Or(checkStrings(key, inMarshaler), checkStrings(element, inMarshaler)); err != nil {
				return err
			}
		}
	}
	return nil
}

// marshaledText returns the text of a value that encoding/json encodes with its method MarshalText.
// For a pointer or an interface, which may be nil, call it with the element.
func marshaledText(v reflect.Value) (string, bool) {
	isIndirect := v.Kind() == reflect.Pointer || v.Kind() == reflect.Interface
	if isIndirect || !v.IsValid() || !v.CanInterface() {
		return "", false
	}
	if v.CanAddr() {
		v = v.Addr()
	}

	marshaler, ok := reflect.TypeAssert[encoding.TextMarshaler](v)
	if !ok {
		return "", false
	}
	text, err := marshaler.MarshalText()
	return string(text), err == nil
}

// checkFields calls checkStrings for the fields of a struct that encoding/json encodes.
func checkFields(v reflect.Value, inMarshaler bool) error {
	for field, value := range v.Fields() {
		isEncoded := (field.IsExported() || field.Anonymous) && field.Tag.Get("json") != "-"
		if !isEncoded {
			continue
		}
		if err := checkStrings(value, inMarshaler); err != nil {
			return err
		}
	}
	return nil
}

// checkUTF8 returns a *BodyError that quotes the text before the first invalid byte of s, if any.
func checkUTF8(s string) error {
	const maxQuoted = 20 // bytes
	for i, r := range s {
		if r == utf8.RuneError && !strings.HasPrefix(s[i:], string(utf8.RuneError)) {
			before := s[max(0, i-maxQuoted):i]
			return &BodyError{fmt.Sprintf("cannot send invalid UTF-8 after %q; save or enter the text as UTF-8", before)}
		}
	}
	return nil
}
