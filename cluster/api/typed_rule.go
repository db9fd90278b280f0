package api

import (
	"context"
	"encoding/json"
	"net/http"
	"strings"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/api/endpoint"
	"github.com/eider-dns/eider/cluster/operator/parameters"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// addRuleRoute returns the route that adds an access rule. Its action reads the body, since decoding
// depends on the existing zones.
func addRuleRoute() *endpoint.Route {
	r := previewedRoute(http.MethodPost, endpoint.EiderPath+"/rules", "add an access rule", http.StatusCreated, addRule)
	r.In = access.Rule{}
	r.Query = append(r.Query, parameters.RuleConsent)
	return r
}

func addRule(ctx context.Context, c *endpoint.Call, _ noBody) (_ access.Rule, err error) {
	in := typedRule{admin: c.Admin}
	if c.R.ContentLength != 0 {
		err = c.ReadJSON(&in)
	}
	if !in.hasNarrow {
		in.rule.Narrow = in.rule.CanBeNarrow()
	}
	if err == nil {
		ctx, err = admin.WithRuleOptions(ctx, c.R.URL.Query())
	}
	if err == nil {
		in.rule.ID, _, err = c.Admin.AddRule(ctx, in.rule)
	}
	return in.rule, err
}

func replaceRuleRoute() *endpoint.Route {
	r := previewedRoute(http.MethodPut, endpoint.EiderPath+"/rules/{id}", "replace an access rule", http.StatusNoContent, replaceRule)
	r.In = access.Rule{}
	r.Query = append(r.Query, parameters.ExpectedRule, parameters.RuleConsent)
	return r
}

func replaceRule(ctx context.Context, c *endpoint.Call, _ noBody) (noBody, error) {
	in := typedRule{admin: c.Admin}
	if err := c.ReadJSON(&in); err != nil {
		return noBody{}, err
	}
	id, err := ruleID(c)
	if err != nil {
		return noBody{}, err
	}
	return noBody{}, c.Admin.ReplaceRule(ctx, id, in.rule, c.R.URL.Query())
}

// typedRule decodes an access rule as a user types it, with the conversions of `eider acl add`.
// access.Rule converts nothing, since a stored rule must keep its meaning.
type typedRule struct {
	admin      *admin.Server
	rule       access.Rule
	hasRawZone bool // see convertZone
	hasNarrow  bool // the body has a value for access.Rule.Narrow
}

func (t *typedRule) UnmarshalJSON(body []byte) error {
	var members map[string]any
	if err := json.Unmarshal(body, &members); err != nil {
		return err
	}
	for name, value := range members {
		t.hasNarrow = t.hasNarrow || (strings.EqualFold(name, "narrow") && value != nil)
	}

	for _, m := range []struct {
		name    string
		convert func(string) (string, error)
	}{
		{"zone", t.convertZone}, {"zones", t.convertZone}, {"owner", t.convertOwner}, {"prefixes", convertPrefix}, {"types", convertType},
	} {
		for name, value := range members {
			if !strings.EqualFold(name, m.name) { // as in package json
				continue
			}
			var err error
			if members[name], err = convertStrings(value, m.convert); err != nil {
				return endpoint.FieldErrorf(http.StatusBadRequest, m.name, "%v", err)
			}
		}
	}
	converted, err := json.Marshal(members)
	if err != nil {
		return err
	}
	return t.rule.UnmarshalJSON(converted)
}

// convertStrings converts a string that is not empty, or those in a list. Other values stay.
func convertStrings(value any, convert func(string) (string, error)) (_ any, err error) {
	if text, ok := value.(string); ok && text != "" {
		return convert(text)
	}
	list, _ := value.([]any)
	for i := 0; i < len(list) && err == nil; i++ {
		list[i], err = convertStrings(list[i], convert)
	}
	return value, err
}

// convertZone converts an internationalized name, unless only a zone with its raw bytes exists.
func (t *typedRule) convertZone(text string) (string, error) {
	apex, err := zonefile.ParseName(text)
	if raw, _ := record.ParseName(text); raw != apex && hasZone(t.admin, raw) && !hasZone(t.admin, apex) {
		t.hasRawZone = true
		return text, nil
	}
	if err != nil {
		return "", err
	}
	return apex.String(), nil
}

func hasZone(server *admin.Server, apex record.Name) bool {
	view, err := server.LocalView()
	if err != nil {
		return false
	}
	defer view.Close()
	if !apex.Valid() {
		return false
	}
	_, ok := record.ZoneAt(view, apex)
	return ok
}

func (t *typedRule) convertOwner(text string) (_ string, err error) {
	if t.hasRawZone {
		return text, nil
	}
	var r access.Rule
	r.Match, r.Name, err = zoneconfig.ParseRuleOwner(text)
	return r.OwnerText(), err
}

func convertPrefix(text string) (string, error) {
	p, err := zoneconfig.ParseRulePrefix(text)
	return p.String(), err
}

// convertType replaces the mnemonics that only zone files have.
func convertType(text string) (string, error) {
	if t, ok := zonefile.ParseType(text); ok {
		return t.String(), nil
	}
	return text, nil
}
