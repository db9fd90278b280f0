package route

import (
	"cmp"
	"encoding"
	"encoding/json"
	"path"
	"reflect"
	"strings"
	"unicode"
)

// Side is the origin of a body. Responses contain all members; in a request, any member may be
// missing or null.
type Side int

// Origins of a body.
const (
	Answers Side = iota
	Requests
)

// Formed is implemented by types with a custom JSON encoding. Form returns their schema.
type Formed interface{ Form(by Side) Object }

// schemas contains the JSON Schemas of named structs. If two packages have a type with the same
// name, the second schema also contains the package name.
type schemas struct {
	byName  Object
	goTypes map[string]string // Go type by schema name
}

// schemaNames maps Go types to the names of their schemas, where these differ. Schema names are part
// of the API, since generators make type names of them: a schema keeps its name when its Go type is
// renamed. Keys are written like "tokens.Token", or like "TokensToken" for the name that a type
// gets if another one has the same name.
var schemaNames = map[string]string{
	"api.importResult":          "importDone",
	"api.importWarning":         "importFinding",
	"api.laggingPage":           "behindPage",
	"api.permissionRule":        "mayRule",
	"api.poolInfo":              "poolLine",
	"api.rrsetPermissions":      "mayBody",
	"api.stateOverride":         "checkWord",
	"api.userBody":              "personBody",
	"checks.NodeResult":         "Says",
	"endpoint.ChangeResult":     "changesDone",
	"endpoint.Comment":          "remark",
	"endpoint.currentRRset":     "rrsetNow",
	"endpoint.currentState":     "standing",
	"endpoint.ErrorBody":        "errorBody",
	"endpoint.RRset":            "ownRRset",
	"endpoint.SecondaryStatus":  "arrival",
	"powerdns.flushResult":      "flushed",
	"powerdns.networkList":      "networks",
	"powerdns.networkResponse":  "oneNetwork",
	"signin.factorEnrollment":   "factorOffer",
	"signin.recoveryCodes":      "factorPaper",
	"signin.signInMethods":      "waysBody",
	"monitor.IncompatibleRRset": "Unfit",
	"tail.Query":                "TailQuery",
	"tail.QueryCounts":          "Asked",
	"tokens.User":               "Person",
	"ClientKey":                 "AdminKey",
}

func (s schemas) value(v any, by Side) Object { return s.schema(reflect.TypeOf(v), by) }

var (
	marshalerType     = reflect.TypeFor[json.Marshaler]()
	textMarshalerType = reflect.TypeFor[encoding.TextMarshaler]()
)

// schema returns the schema of a type as encoding/json encodes it.
func (s schemas) schema(t reflect.Type, by Side) Object {
	if custom, ok := reflect.Zero(t).Interface().(Formed); ok {
		return custom.Form(by)
	}
	if t.Implements(marshalerType) {
		return Object{} // unknown encoding
	}
	typed := func(name string) Object {
		if by == Requests {
			return Object{"type": []string{name, "null"}}
		}
		return Object{"type": name}
	}
	if t.Implements(textMarshalerType) {
		return typed("string")
	}
	switch t.Kind() {
	case reflect.Pointer:
		return s.schema(t.Elem(), by)
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return Object{"type": []string{"string", "null"}} // in base64
		}
		return Object{"type": []string{"array", "null"}, "items": s.schema(t.Elem(), by)}
	case reflect.Map:
		out := typed("object")
		out["additionalProperties"] = s.schema(t.Elem(), by)
		return out
	case reflect.Bool:
		return typed("boolean")
	case reflect.String:
		return typed("string")
	case reflect.Float64:
		return typed("number")
	case reflect.Int, reflect.Int64, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return typed("integer")
	case reflect.Struct:
		return s.structure(t, by)
	}
	panic("no schema for " + t.String())
}

// structure returns the schema of a struct. Named structs are added to the schemas and referenced.
func (s schemas) structure(t reflect.Type, by Side) Object {
	name := cmp.Or(schemaNames[t.String()], t.Name())
	if name == "" {
		return Object{"type": "object"}
	}
	if by == Requests && !strings.HasSuffix(name, "Body") {
		name += "Request"
	}
	if known := s.goTypes[name]; known != "" && known != t.String() {
		name = title(path.Base(t.PkgPath())) + title(name)
		name = cmp.Or(schemaNames[name], name)
	}
	if _, there := s.byName[name]; !there {
		members, required := Object{}, []string{}
		out := Object{"type": "object", "properties": members}
		s.byName[name], s.goTypes[name] = out, t.String()
		s.fields(t, by, members, &required)
		if by == Answers {
			out["required"] = required
		}
	}
	return Object{"$ref": "#/components/schemas/" + name}
}

func title(word string) string { return string(unicode.ToUpper(rune(word[0]))) + word[1:] }

// fields adds the members of a struct. It appends those that are never omitted to required.
func (s schemas) fields(t reflect.Type, by Side, members Object, required *[]string) {
	for i := range t.NumField() {
		f := t.Field(i)
		name, option, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous:
			s.fields(f.Type, by, members, required)
		case name != "" && name != "-":
			members[name] = s.schema(f.Type, by)
			if option != "omitempty" && option != "omitzero" {
				*required = append(*required, name)
			}
		}
	}
}
