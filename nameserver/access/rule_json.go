package access

import (
	"bytes"
	"encoding/json"
	"encoding/json/jsontext"
	jsonv2 "encoding/json/v2"
	"errors"
	"fmt"
	"net/netip"
	"reflect"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// ruleJSON is the format of a rule in the settings and in APIs.
type ruleJSON struct {
	ID       int            `json:"id,omitempty"`
	Zone     string         `json:"zone,omitempty"`
	Zones    []string       `json:"zones,omitempty"` // instead of Zone
	Key      string         `json:"key,omitempty"`
	Token    string         `json:"token,omitempty"`
	User     string         `json:"person,omitempty"`
	Group    string         `json:"group,omitempty"`
	Prefixes []netip.Prefix `json:"prefixes,omitempty"`
	TLS      bool           `json:"tls,omitempty"`
	Hidden   bool           `json:"hidden,omitempty"`
	View     string         `json:"view,omitempty"`
	Own      bool           `json:"own,omitempty"`
	Shared   bool           `json:"shared,omitempty"`
	Expires  uint32         `json:"expires,omitempty"` // seconds
	Allow    []string       `json:"allow"`
	Owner    string         `json:"owner"`
	Types    []string       `json:"types,omitempty"`

	Principal  string `json:"principal,omitempty"`
	Realm      string `json:"realm,omitempty"`
	ReplacePTR bool   `json:"replace_ptr,omitempty"`

	Narrow  bool `json:"narrow,omitempty"`
	Members bool `json:"members,omitempty"`

	ExceptKeys []string `json:"except_keys,omitempty"`

	Dormant []string `json:"dormant,omitempty"` // needs record.DormantGrantsLevel; the state machine writes it last
}

// JSONType returns the type that MarshalJSONTo encodes, for the OpenAPI document.
func (Rule) JSONType() reflect.Type { return reflect.TypeFor[ruleJSON]() }

// MarshalJSONTo writes the format that UnmarshalJSON parses. The encoder only decides about errors,
// such as invalid UTF-8. Its other options have no effect, so that a rule always has its stored bytes.
func (r Rule) MarshalJSONTo(enc *jsontext.Encoder) error {
	for _, name := range slices.Concat([]record.Name{r.Zone, r.Key, r.Name}, r.Zones, r.ExceptKeys) {
		if name != "" && !name.Valid() { // its text would be empty, and the rule would allow more
			return fmt.Errorf("the name %q is not in wire format; use record.ParseName", string(name))
		}
	}
	j := ruleJSON{
		ID:       r.ID,
		Token:    r.Token,
		User:     r.User,
		Group:    r.Group,
		Prefixes: r.Prefixes,
		TLS:      r.TLS,
		Hidden:   r.Hidden,
		View:     r.View,
		Own:      r.Own,
		Members:  r.Members,
		Allow:    r.Allow.Names(),
		Owner:    r.OwnerText(),
	}
	j.Shared = r.Shared
	j.Expires = uint32(r.Expires / time.Second)
	j.Narrow = r.Narrow
	j.Principal = string(r.Principal)
	j.Realm = r.Realm
	j.ReplacePTR = r.ReplacePTR
	for _, zone := range r.Zones {
		j.Zones = append(j.Zones, zone.String())
	}
	for _, zone := range r.Dormant {
		j.Dormant = append(j.Dormant, zone.String())
	}
	if len(r.Zones) == 0 {
		j.Zone = r.Zone.String()
	}
	if r.Key != "" {
		j.Key = r.Key.String()
	}
	for _, key := range r.ExceptKeys {
		j.ExceptKeys = append(j.ExceptKeys, key.String())
	}
	for _, t := range r.Types {
		j.Types = append(j.Types, t.String())
	}

	allowsInvalidUTF8, _ := jsonv2.GetOption(enc.Options(), jsontext.AllowInvalidUTF8)
	hasLegacyErrors, _ := jsonv2.GetOption(enc.Options(), json.ReportErrorsWithLegacySemantics)
	return jsonv2.MarshalEncode(enc, j,
		json.DefaultOptionsV1(), jsontext.AllowInvalidUTF8(allowsInvalidUTF8), json.ReportErrorsWithLegacySemantics(hasLegacyErrors))
}

// UnmarshalJSON refuses unknown fields, because a rule that is not fully understood must not allow
// anything.
func (r *Rule) UnmarshalJSON(b []byte) error {
	dec := json.NewDecoder(bytes.NewReader(b))
	dec.DisallowUnknownFields()
	var j ruleJSON
	if err := dec.Decode(&j); err != nil {
		return err
	}

	*r = Rule{
		ID:         j.ID,
		Token:      j.Token,
		User:       j.User,
		Group:      j.Group,
		Prefixes:   j.Prefixes,
		TLS:        j.TLS,
		Hidden:     j.Hidden,
		View:       j.View,
		Own:        j.Own,
		Members:    j.Members,
		Shared:     j.Shared,
		Expires:    time.Duration(j.Expires) * time.Second,
		Narrow:     j.Narrow,
		Principal:  Principal(j.Principal).Canonical(),
		Realm:      j.Realm,
		ReplacePTR: j.ReplacePTR,
	}

	if j.Zone != "" && len(j.Zones) > 0 {
		return errors.New("a rule has either zone or zones; list all its zones in zones")
	}
	zones, err := parseZones(j.Zone, j.Zones)
	if err != nil {
		return inMember("zone", fmt.Errorf("zone: %w", err))
	}
	if len(j.Dormant) > 0 {
		if r.Dormant, err = parseZones("", j.Dormant); err != nil {
			return inMember("dormant", fmt.Errorf("dormant: %w", err))
		}
	}
	*r = r.WithZones(zones...)

	if j.Key != "" {
		if r.Key, err = record.ParseName(j.Key); err != nil {
			return inMember("key", fmt.Errorf("key: %w", err))
		}
		r.Key = r.Key.Lower()
	}

	for _, s := range j.ExceptKeys {
		key, err := record.ParseName(s)
		if err != nil {
			return inMember("except_keys", fmt.Errorf("except_keys: %w", err))
		}
		r.ExceptKeys = append(r.ExceptKeys, key.Lower())
	}

	for _, s := range j.Allow {
		op, err := ParseOperation(s)
		if err != nil {
			return inMember("allow", err)
		}
		r.Allow |= op
	}

	if r.Match, r.Name, err = ParseOwner(j.Owner); err != nil {
		return inMember("owner", err)
	}

	for _, s := range j.Types {
		t, ok := record.ParseType(s)
		if !ok {
			return inMember("types", fmt.Errorf("unknown record type %q", s))
		}
		r.Types = append(r.Types, t)
	}

	for _, p := range r.Prefixes {
		if !p.IsValid() {
			return inMember("prefixes", fmt.Errorf("invalid prefix"))
		}
	}
	return r.Check()
}

// denyQueriesRule returns a replacement for a rule that cannot be parsed, for example because a
// newer release wrote it. If that rule may concern queries, the replacement denies them for its
// zones.
func denyQueriesRule(value []byte) (Rule, bool) {
	var j struct {
		Zone  string
		Zones []string
		Allow []string
	}
	if json.Unmarshal(value, &j) != nil {
		return Rule{}, false
	}
	zones, err := parseZones(j.Zone, j.Zones)
	restrictsQueries := slices.ContainsFunc(j.Allow, func(s string) bool {
		op, err := ParseOperation(s)
		return err != nil || op == Query
	})
	return Rule{Allow: Query}.WithZones(zones...), err == nil && restrictsQueries
}

// memberError is an error about one member of a rule in JSON. Forms show it at that field.
type memberError struct {
	error
	member string
}

func (e memberError) Unwrap() error { return e.error }

// Member returns the name of the member.
func (e memberError) Member() string { return e.member }

// inMember returns err as a memberError, or nil if it is nil.
func inMember(member string, err error) error {
	if err == nil {
		return nil
	}
	return memberError{err, member}
}
