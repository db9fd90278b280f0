package access

import (
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// AnyToken is the token of a rule with MatchSelf that applies to each token whose name is in one of
// its zones, including future tokens. For other tokens, the rule does not exist.
const AnyToken = "*"

// TokenHost returns the domain name that MatchSelf means for a token: its name, read as an absolute
// one. The result is empty unless that has at least two labels, so that a token such as "internal"
// is not mistaken for a zone.
func TokenHost(token string) record.Name {
	if !strings.Contains(strings.TrimSuffix(token, "."), ".") {
		return ""
	}
	host, err := record.ParseName(token)
	if err != nil {
		return ""
	}
	return host
}

func (r *Rule) isTokenSelf() bool { return r.Match == MatchSelf && r.Token != "" }

// hasZoneOf reports whether a name, which may be empty, is at or below a zone of the rule.
func (r *Rule) hasZoneOf(name record.Name) bool {
	return name != "" && (r.Zone == EveryZone || slices.ContainsFunc(r.Apexes(), name.In))
}

// NamesToken reports whether the rule is for the token with this name, if that has the role rules.
func (r *Rule) NamesToken(name string) bool {
	return r.Token != "" && r.matchesPrincipal(Client{Token: name})
}

// checkName returns an error if the name to which the rule is limited is outside of one of its zones.
func (r *Rule) checkName() error {
	name := r.Owner
	switch {
	case r.isTokenSelf() && r.Token != AnyToken:
		name = TokenHost(r.Token)
		if name == "" {
			return fmt.Errorf("owner self means the name of the token, but %.80q is not a full host name; "+
				"use a token such as home.example.com, or give the name instead of self", r.Token)
		}
	case r.Match == MatchAny, r.Match == MatchSelf:
		return nil
	}
	for _, zone := range r.Apexes() {
		if zone != EveryZone && !name.In(zone) {
			return fmt.Errorf("the owner %v is not in the zone %v", name, zone)
		}
	}
	return nil
}
