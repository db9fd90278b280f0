package output

import (
	"bytes"
	"encoding"
	"encoding/json"
	"io"
	"reflect"
	"strings"
)

// EncodeJSON writes a value as one line of JSON. An empty list is [] and an empty map is {} at any
// depth, never null. All JSON output of commands passes through it.
func EncodeJSON(w io.Writer, v any) error {
	var line bytes.Buffer
	enc := json.NewEncoder(&line)
	enc.SetEscapeHTML(false)
	err := enc.Encode(v)
	if err == nil && v != nil && bytes.Contains(line.Bytes(), []byte("null")) { // most lines need no copy
		line.Reset()
		err = enc.Encode(withoutNilLists(reflect.ValueOf(v)).Interface())
	}
	if err == nil {
		_, err = w.Write(line.Bytes())
	}
	return err
}

// withoutNilLists returns a copy of v in which nil slices and maps are empty.
func withoutNilLists(v reflect.Value) reflect.Value {
	out := reflect.New(v.Type()).Elem()
	out.Set(v)
	replaceNilLists(out)
	return out
}

// replaceNilLists makes the nil slices and maps of an addressable value empty. It copies all that the
// value refers to, which other goroutines may be reading.
func replaceNilLists(v reflect.Value) {
	t := v.Type()
	switch {
	case encodesItself(t): // its method decides about null
	case t.Kind() == reflect.Struct:
		for i := range t.NumField() {
			field := t.Field(i)
			isOmitted := (strings.Contains(field.Tag.Get("json"), ",omitzero") && v.Field(i).IsZero()) || field.Tag.Get("json") == "-"
			if !isOmitted && (field.IsExported() || field.Anonymous) {
				replaceNilLists(v.Field(i))
			}
		}
	case !v.CanSet(): // embedded and not exported, so it stays as it is
	case t.Kind() == reflect.Slice && t.Elem().Kind() != reflect.Uint8: // bytes are encoded as a string
		v.Set(reflect.AppendSlice(reflect.MakeSlice(t, 0, v.Len()), v))
		fallthrough // continue with the elements of the copy
	case t.Kind() == reflect.Array:
		for i := range v.Len() {
			replaceNilLists(v.Index(i))
		}
	case t.Kind() == reflect.Map:
		entries := reflect.MakeMapWithSize(t, v.Len())
		for key, value := range v.Seq2() {
			entries.SetMapIndex(key, withoutNilLists(value))
		}
		v.Set(entries)
	case t.Kind() == reflect.Pointer && !v.IsNil():
		v.Set(withoutNilLists(v.Elem()).Addr())
	case t.Kind() == reflect.Interface && !v.IsNil():
		v.Set(withoutNilLists(v.Elem()))
	}
}

func encodesItself(t reflect.Type) bool {
	pointer := reflect.PointerTo(t)
	return pointer.Implements(reflect.TypeFor[json.Marshaler]()) || pointer.Implements(reflect.TypeFor[encoding.TextMarshaler]())
}
