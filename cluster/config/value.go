package config

import (
	"bytes"
	"encoding/json"
	"fmt"
	"reflect"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/util/usertext"
)

// value binds a JSON value to a variable.
type value struct {
	// encoded is the variable's value when the binding was created, for json.Marshal. If it is nil,
	// the key is omitted.
	encoded any
	// decode validates v, a result of parseTree, and stores it in the variable.
	decode func(d *decoder, path string, v any)
	// ifMissing is the example in the error for a missing key. It is empty for optional keys.
	ifMissing string
}

// required makes the key mandatory.
func (val value) required(example string) value {
	val.ifMissing = example
	return val
}

// omitIf omits the key from the output if omit is true.
func (val value) omitIf(omit bool) value {
	if omit {
		val.encoded = nil
	}
	return val
}

// omitEmpty omits the key from the output if its value is false, 0 or empty.
func (val value) omitEmpty() value {
	v := reflect.ValueOf(val.encoded)
	return val.omitIf(v.IsZero() || (v.Kind() == reflect.Slice && v.Len() == 0))
}

// then adds a function that runs after decoding, even if that failed.
func (val value) then(check func(d *decoder, path string)) value {
	decode := val.decode
	val.decode = func(d *decoder, path string, v any) {
		decode(d, path, v)
		check(d, path)
	}
	return val
}

// withDefaults sets *to to defaults if the key is present, before val decodes it.
func withDefaults[T any](to *T, defaults T, val value) value {
	decode := val.decode
	val.decode = func(d *decoder, path string, v any) {
		*to = defaults
		decode(d, path, v)
	}
	return val
}

// field is a key of a JSON object.
type field struct {
	name string
	value
}

// fields are the keys of a JSON object, in output order.
type fields []field

// decode decodes o and reports unknown and missing keys.
func (fs fields) decode(d *decoder, path string, o *object) {
	names := make([]string, len(fs))
	for i, f := range fs {
		names[i] = f.name
	}
	for _, key := range o.keys {
		if i := slices.Index(names, key); i >= 0 {
			fs[i].decode(d, join(path, key), o.values[key])
		} else {
			d.problem("%s: unknown key with the value %s; valid keys: %s",
				join(path, key), describe(o.values[key]), strings.Join(names, ", "))
		}
	}
	for _, f := range fs {
		if _, present := o.values[f.name]; !present && f.ifMissing != "" {
			d.problem("%s: missing; for example %s", join(path, f.name), f.ifMissing)
		}
	}
}

// MarshalJSON encodes the keys in order, which a map would not.
func (fs fields) MarshalJSON() ([]byte, error) {
	var members [][]byte
	for _, f := range fs {
		if f.encoded == nil {
			continue
		}
		member, err := json.Marshal(map[string]any{f.name: f.encoded})
		if err != nil {
			return nil, err
		}
		members = append(members, member[1:len(member)-1])
	}
	return fmt.Appendf(nil, "{%s}", bytes.Join(members, []byte(","))), nil
}

// objectValue binds a nested object.
func objectValue(example string, fs fields) value {
	return value{encoded: fs, decode: func(d *decoder, path string, v any) {
		if o, ok := v.(*object); ok {
			fs.decode(d, path, o)
		} else {
			d.problem("%s: %s is not an object; for example %s", path, describe(v), example)
		}
	}}
}

// parsedValue binds a value that parse converts. complaint completes the error "VALUE is ...".
func parsedValue[T any](to *T, complaint string, parse func(v any) (T, bool)) value {
	return value{encoded: *to, decode: func(d *decoder, path string, v any) {
		if parsed, ok := parse(v); ok {
			*to = parsed
		} else {
			d.problem("%s: %s is %s", path, describe(v), complaint)
		}
	}}
}

// stringValue binds a non-empty string. An empty variable means that the key is unset.
func stringValue(to *string, example string) value {
	return parsedValue(to, "not a non-empty string; for example "+example, func(v any) (string, bool) {
		s, _ := v.(string)
		return s, s != ""
	}).omitEmpty()
}

// enumValue binds one of the valid strings.
func enumValue(to *string, valid ...string) value {
	return parsedValue(to, "not one of "+strings.Join(quoteAll(valid), ", "), func(v any) (string, bool) {
		s, _ := v.(string)
		return s, slices.Contains(valid, s)
	}).omitEmpty()
}

func boolValue(to *bool, example string) value {
	return parsedValue(to, "neither true nor false; for example "+example, func(v any) (bool, bool) {
		b, ok := v.(bool)
		return b, ok
	})
}

func intValue(to *int, minimum, maximum, example int64) value {
	return parsedValue(to, fmt.Sprintf("not an integer from %d to %d; for example %d", minimum, maximum, example), func(v any) (int, bool) {
		number, _ := v.(json.Number)
		n, err := number.Int64()
		return int(n), err == nil && n >= minimum && n <= maximum
	})
}

// durationValue binds a positive duration.
func durationValue(to *time.Duration, example string) value {
	return durationIn(to, 1, 1<<63-1, "not a positive duration; for example "+strconv.Quote(example))
}

// durationUpTo binds a duration from 0 to maximum.
func durationUpTo(to *time.Duration, maximum time.Duration, example string) value {
	return durationIn(to, 0, maximum, fmt.Sprintf("not a duration from 0s to %s; for example %q", maximum, example))
}

func durationIn(to *time.Duration, minimum, maximum time.Duration, complaint string) value {
	val := parsedValue(to, complaint, func(v any) (time.Duration, bool) {
		s, _ := v.(string)
		t, err := usertext.ParseDuration(s)
		return t, err == nil && t >= minimum && t <= maximum
	})
	val.encoded = to.String()
	return val
}

// stringsValue binds a non-empty list of non-empty strings. A single string is a list of one.
func stringsValue(to *[]string, complaint string, valid func(string) bool) value {
	return parsedValue(to, complaint, func(v any) (out []string, ok bool) {
		list, ok := v.([]any)
		if !ok {
			list = []any{v}
		}
		for _, item := range list {
			s, _ := item.(string)
			if s == "" || (valid != nil && !valid(s)) {
				return nil, false
			}
			out = append(out, s)
		}
		return out, out != nil
	})
}

// listValue binds a list of at most limit strings, which parse converts. An empty list gives nil.
func listValue[T any](to *[]T, limit int, what, example string, parse func(string) (T, error)) value {
	return value{encoded: *to, decode: func(d *decoder, path string, v any) {
		list, ok := v.([]any)
		if !ok || len(list) > limit {
			d.problem("%s: %s is not a list of at most %d %s; for example %s", path, describe(v), limit, what, example)
			return
		}
		*to = nil
		for i, item := range list {
			text, _ := item.(string)
			if parsed, err := parse(text); err != nil {
				d.problem("%s[%d]: %v", path, i, err)
			} else {
				*to = append(*to, parsed)
			}
		}
	}}
}
