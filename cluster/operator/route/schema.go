package route

import (
	"cmp"
	"encoding"
	"encoding/json/v2"
	"path"
	"reflect"
	"strings"
	"time"
	"unicode"
)

// Direction is the origin of a body. Responses contain all members; in a request, any member may be
// missing or null.
type Direction int

// Origins of a body.
const (
	Responses Direction = iota
	Requests
)

// SchemaProvider is implemented by types with a custom JSON encoding. Form returns their schema.
type SchemaProvider interface {
	Form(direction Direction) Object
}

// encodedAsOther is implemented by types whose method MarshalJSONTo encodes a value of another type.
type encodedAsOther interface {
	JSONType() reflect.Type
}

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
	"access.ruleJSON":              "AccessRule",
	"alias.UnresolvedTarget":       "Missing",
	"notify.LaggingSecondary":      "Late",
	"notify.SecondaryStatus":       "Place",
	"signer.LocalParent":           "Above",
	"signer.MultiSignerStatus":     "Elsewhere",
	"api.lookupResult":             "LookupResult",
	"accounts.NewUser":             "NewPerson",
	"admin.SigningActions":         "SigningNeeds",
	"admin.ZoneActions":            "ZoneNeeds",
	"api.opBody":                   "stepBody",
	"api.permissionRule":           "mayRule",
	"api.poolInfo":                 "poolLine",
	"api.preconditionBody":         "expectBody",
	"api.rrsetPermissions":         "mayBody",
	"api.userBody":                 "personBody",
	"clusterinfo.JoinRequest":      "Asking",
	"clusterinfo.Quarantined":      "Aside",
	"client.CertificateSelection":  "revocationBody",
	"client.ChangeReport":          "changesDone",
	"client.ChangeResult":          "ChangeDone",
	"client.LaggingPage":           "behindPage",
	"client.MemberResult":          "Done",
	"client.NodeZoneStatus":        "NodePlace",
	"client.RoleChange":            "roleBody",
	"client.UnconfirmedChange":     "Trial",
	"client.SearchPage":            "foundPage",
	"client.SecondaryStatus":       "arrival",
	"client.SecondaryZoneStatus":   "SecondaryPlace",
	"client.StateOverride":         "checkWord",
	"client.Step":                  "TransactionStep",
	"client.ZonePropagation":       "ZoneWhere",
	"client.ZoneRRset":             "foundRRset",
	"client.ZoneSerial":            "zoneSerial",
	"operator.Comment":             "remark",
	"endpoint.currentRRset":        "rrsetNow",
	"endpoint.currentState":        "standing",
	"endpoint.ErrorBody":           "errorBody",
	"operator.Ownership":           "Claim",
	"operator.RRset":               "ownRRset",
	"nodestatus.IncompatibleRRset": "Unfit",
	"poolcheck.NodeResult":         "Says",
	"powerdns.flushResult":         "flushed",
	"powerdns.networkList":         "networks",
	"powerdns.networkResponse":     "oneNetwork",
	"powerdns.recordContent":       "dnsData",
	"signin.factorEnrollment":      "factorOffer",
	"signin.recoveryCodes":         "factorPaper",
	"signin.signInMethods":         "waysBody",
	"tail.Query":                   "TailQuery",
	"tail.QueryCounts":             "Asked",
	"tail.TopEntry":                "TopOne",
	"tokens.User":                  "Person",
	"zoneconfig.ClientViewRecords": "ViewRecords",
	"zoneconfig.CountedClientView": "CountedView",
	"zoneimport.Result":            "importDone",
	"zoneimport.importWarning":     "importFinding",
	"ClientKey":                    "AdminKey",
}

func (s schemas) value(v any, direction Direction) Object {
	return s.schema(reflect.TypeOf(v), direction)
}

var (
	marshalerType     = reflect.TypeFor[json.Marshaler]()
	marshalerToType   = reflect.TypeFor[json.MarshalerTo]()
	textMarshalerType = reflect.TypeFor[encoding.TextMarshaler]()
)

// schema returns the schema of a type as encoding/json encodes it.
func (s schemas) schema(t reflect.Type, direction Direction) Object {
	if t.Kind() == reflect.Pointer {
		return s.schema(t.Elem(), direction)
	}

	if custom, ok := reflect.Zero(t).Interface().(SchemaProvider); ok {
		return custom.Form(direction)
	}
	if t == reflect.TypeFor[time.Time]() && direction == Responses {
		return Object{"type": "string", "format": "date-time"}
	}
	if custom, ok := reflect.Zero(t).Interface().(encodedAsOther); ok && direction == Responses {
		return s.schema(custom.JSONType(), direction)
	}
	if t.Implements(marshalerType) || t.Implements(marshalerToType) {
		return Object{} // unknown encoding
	}
	typed := func(name string) Object {
		if direction == Requests {
			return Object{"type": []string{name, "null"}}
		}
		return Object{"type": name}
	}
	if t.Implements(textMarshalerType) {
		return typed("string")
	}
	switch t.Kind() {
	case reflect.Slice:
		if t.Elem().Kind() == reflect.Uint8 {
			return Object{"type": []string{"string", "null"}} // in base64
		}
		return Object{"type": []string{"array", "null"}, "items": s.schema(t.Elem(), direction)}
	case reflect.Map:
		out := typed("object")
		out["additionalProperties"] = s.schema(t.Elem(), direction)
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
		return s.structure(t, direction)
	}
	panic("no schema for " + t.String())
}

// structure returns the schema of a struct. Named structs are added to the schemas and referenced.
func (s schemas) structure(t reflect.Type, direction Direction) Object {
	name := cmp.Or(schemaNames[t.String()], t.Name())
	if name == "" {
		return Object{"type": "object"}
	}
	if direction == Requests && !strings.HasSuffix(name, "Body") {
		name += "Request"
	}
	if known := s.goTypes[name]; known != "" && known != t.String() {
		name = title(path.Base(t.PkgPath())) + title(name)
		name = cmp.Or(schemaNames[name], name)
	}

	if _, exists := s.byName[name]; !exists {
		members := Object{}
		required := []string{}
		out := Object{"type": "object", "properties": members}

		// The schema is registered before its fields, so that a recursive type ends at a reference.
		s.byName[name] = out
		s.goTypes[name] = t.String()
		s.fields(t, direction, members, &required)
		if direction == Responses {
			out["required"] = required
		}
	}
	return Object{"$ref": "#/components/schemas/" + name}
}

func title(word string) string { return string(unicode.ToUpper(rune(word[0]))) + word[1:] }

// fields adds the members of a struct. It appends those that are never omitted to required.
func (s schemas) fields(t reflect.Type, direction Direction, members Object, required *[]string) {
	for f := range t.Fields() {
		name, option, _ := strings.Cut(f.Tag.Get("json"), ",")
		switch {
		case f.Anonymous:
			s.fields(f.Type, direction, members, required)
		case name != "" && name != "-":
			members[name] = s.schema(f.Type, direction)
			if option != "omitempty" && option != "omitzero" {
				*required = append(*required, name)
			}
		}
	}
}
