package access

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// UpdateScope is the part of a zone that a rule lets its clients update. It does not identify these clients.
type UpdateScope struct {
	View  string        // empty: the records outside all views
	Match Match         // never MatchSelf
	Name  record.Name   // as in Rule
	Types []record.Type // as in Rule
}

// UpdateScopes are the scopes of all rules for updates of one zone.
type UpdateScopes []UpdateScope

// UpdateScopesIn returns the scopes of the rules that are in effect, by apex in lower case. Those of rules for
// all zones are at EveryZone.
func UpdateScopesIn(view Reader) map[record.Name]UpdateScopes {
	scopes := map[record.Name]UpdateScopes{}
	for _, r := range ruleList.All(view) {
		if r.Allow&Update == 0 {
			continue
		}
		for _, apex := range r.Apexes() {
			if !r.IsDormantIn(apex) {
				scopes[apex.Lower()] = append(scopes[apex.Lower()], r.updateScope())
			}
		}
	}
	return scopes
}

func (r *Rule) updateScope() UpdateScope {
	scope := UpdateScope{View: r.View, Match: r.Match, Name: r.Name, Types: r.Types}
	if r.Match != MatchSelf {
		return scope
	}

	// The clients of a rule for all tokens, or for machines, may have any name.
	if r.Token == AnyToken || r.UsesKerberos() {
		scope.Match = MatchAny
		return scope
	}

	scope.Match = MatchExact
	scope.Name = r.Key
	if r.Token != "" {
		scope.Name = TokenHost(r.Token)
	}
	return scope
}

// Covers reports whether an update may write an RRset of a view, or outside all views if view is empty.
func (scopes UpdateScopes) Covers(name record.Name, view string, t record.Type) bool {
	return slices.ContainsFunc(scopes, func(s UpdateScope) bool {
		r := Rule{Match: s.Match, Name: s.Name, Types: s.Types}
		return s.View == view && r.coversRRset(Client{}, name, t)
	})
}
