package access

import (
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/store/record"
)

// maxUnindexedRules is the number of rules up to which comparing all is faster than an index.
const maxUnindexedRules = 8

// ruleSet finds the rules of a client without visiting those of others. A nil set is empty.
type ruleSet struct {
	apex     record.Name
	rules    []*Rule // in the order in which they were added
	isHidden bool    // any rule has Hidden
	index    *ruleIndex

	hasKerberos bool // any rule has a principal or a realm
}

// ruleIndex lists each rule under its identity, or else under its prefixes.
type ruleIndex struct {
	byKey                    map[record.Name][]*Rule
	byToken, byUser, byGroup map[string][]*Rule
	byKerberos               map[string][]*Rule // by principal, pattern or realm
	byPrefix                 map[netip.Prefix][]*Rule
	lengths4, lengths6       []int // of the keys of byPrefix
}

func (s *ruleSet) add(r *Rule) {
	s.rules = append(s.rules, r)
	s.isHidden = s.isHidden || r.Hidden
	s.hasKerberos = s.hasKerberos || r.UsesKerberos()
	switch {
	case s.index != nil:
		s.index.add(r)
	case len(s.rules) > maxUnindexedRules:
		s.index = new(ruleIndex)
		for _, r := range s.rules {
			s.index.add(r)
		}
	}
}

func (idx *ruleIndex) add(r *Rule) {
	switch {
	case r.Key != "":
		appendTo(&idx.byKey, r.Key, r)
	case r.Token != "":
		appendTo(&idx.byToken, r.Token, r)
	case r.User != "":
		appendTo(&idx.byUser, r.User, r)
	case r.Group != "":
		appendTo(&idx.byGroup, r.Group, r)
	case r.UsesKerberos():
		appendTo(&idx.byKerberos, string(r.Principal)+r.Realm, r)
	default:
		for _, p := range r.Prefixes {
			appendTo(&idx.byPrefix, p.Masked(), r)
			if lengths := idx.lengthsFor(p.Addr()); !slices.Contains(*lengths, p.Bits()) {
				*lengths = append(*lengths, p.Bits())
			}
		}
	}
}

func appendTo[K comparable](m *map[K][]*Rule, key K, r *Rule) {
	if *m == nil {
		*m = map[K][]*Rule{}
	}
	(*m)[key] = append((*m)[key], r)
}

func (idx *ruleIndex) lengthsFor(a netip.Addr) *[]int {
	if a.Is4() {
		return &idx.lengths4
	}
	return &idx.lengths6
}

func (s *ruleSet) usesKerberos() bool { return s != nil && s.hasKerberos }

// list returns all rules. The caller must not modify the result.
func (s *ruleSet) list() []*Rule {
	if s == nil {
		return nil
	}
	return s.rules
}

// any reports whether a rule matches. It may skip the rules for other identities, and those that
// have only prefixes, none of which contains the client. It visits the others in any order, possibly
// several times. It does not allocate, except for a principal.
func (s *ruleSet) any(client *Client, matches func(*Rule) bool) bool {
	if s == nil || s.index == nil {
		return slices.ContainsFunc(s.list(), matches)
	}

	idx := s.index
	for _, rules := range [...][]*Rule{idx.byKey[client.Key], idx.byToken[client.Token], idx.byToken[AnyToken], idx.byUser[client.User]} {
		if slices.ContainsFunc(rules, matches) {
			return true
		}
	}

	for _, group := range client.Groups {
		if slices.ContainsFunc(idx.byGroup[group], matches) {
			return true
		}
	}

	if p := client.Principal; p != "" {
		for _, name := range [...]string{string(p), string(p.pattern()), p.Realm()} {
			if slices.ContainsFunc(idx.byKerberos[name], matches) {
				return true
			}
		}
	}

	from := client.From.Unmap()
	for _, bits := range *idx.lengthsFor(from) {
		if p, err := from.Prefix(bits); err == nil && slices.ContainsFunc(idx.byPrefix[p], matches) {
			return true
		}
	}
	return false
}

// matching returns the rules that any would find, in the order of their IDs.
func (s *ruleSet) matching(client *Client, matches func(*Rule) bool) (out []*Rule) {
	s.any(client, func(r *Rule) bool {
		if matches(r) {
			out = append(out, r)
		}
		return false
	})
	slices.SortFunc(out, func(a, b *Rule) int { return a.ID - b.ID })
	return slices.Compact(out)
}

// newRuleSet returns the set of the rules that match.
func newRuleSet(rules []*Rule, matches func(*Rule) bool) *ruleSet {
	s := new(ruleSet)
	for _, r := range rules {
		if matches(r) {
			s.add(r)
		}
	}
	return s
}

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
	name := r.Name
	switch {
	case r.isTokenSelf() && r.Token != AnyToken:
		name = TokenHost(r.Token)
		if name == "" {
			return fmt.Errorf("owner self means the name of the token, but %.80q is not a full host name; "+
				"use a token such as home.example.com, or give the name instead of self", r.Token)
		}
	case r.Match == MatchAny, r.Match == MatchSelf, r.Match == MatchLabel:
		return nil
	}
	for _, zone := range r.Apexes() {
		if zone != EveryZone && !name.In(zone) {
			return fmt.Errorf("the owner %v is not in the zone %v", name, zone)
		}
	}
	return nil
}

// AcceptsDNSUpdates reports whether any rule allows a DNS UPDATE of a zone.
func (s *Snapshot) AcceptsDNSUpdates(zone record.Name) bool {
	return s.hasUpdateRule(zone, func(*Rule) bool { return true })
}

// NeedsMNAME is like AcceptsDNSUpdates, but ignores the rules that `eider connect` creates for ACME
// clients, which have the address of their server.
func (s *Snapshot) NeedsMNAME(zone record.Name) bool {
	return s.hasUpdateRule(zone, func(r *Rule) bool { return !r.Shared || !strings.HasPrefix(string(r.Name), "\x0f_acme-challenge") })
}

func (s *Snapshot) hasUpdateRule(zone record.Name, counts func(*Rule) bool) bool {
	allows := func(r *Rule) bool {
		allowsDNSUpdate := r.Allow&Update != 0 && !r.OverHTTP()
		return allowsDNSUpdate && r.appliesToZone(zone) && counts(r)
	}
	return slices.ContainsFunc(s.rules[zone.Lower()].list(), allows) || slices.ContainsFunc(s.rules[EveryZone].list(), allows)
}

// CanBeNarrow reports whether the rule is for a token and a single name. It is the default of Narrow where
// a user enters a new rule. Decoders must not apply it: a stored rule has to keep its meaning.
func (r *Rule) CanBeNarrow() bool {
	return r.Token != "" && (r.Match == MatchExact || r.Match == MatchSelf)
}

func (r *Rule) checkNarrow() error {
	if r.Narrow && !r.CanBeNarrow() {
		return errors.New("--narrow needs a rule for a token and a single name; for example --token home --name home.example.com")
	}
	return nil
}

// NarrowNames returns the only names of a zone that a client may read. It returns none unless all rules
// that apply to the client there have Narrow: each other rule lets it read the zone.
func (s *Snapshot) NarrowNames(client Client, zone record.Name) (names []record.Name) {
	readsZone := client.Token == "" || s.anyRule(&client, zone, func(r *Rule) bool {
		if !r.allowsClient(client, Update) || !r.appliesTo(client, zone) {
			return false
		}
		if r.Match == MatchSelf {
			names = append(names, TokenHost(client.Token))
		} else {
			names = append(names, r.Name)
		}
		return !r.Narrow
	})
	if readsZone {
		return nil
	}
	return names
}

// IsNarrow reports whether a token has no rule without Narrow, in any zone and from any address.
func (s *Snapshot) IsNarrow(token string) bool {
	return token != "" && !s.all().any(&Client{Token: token}, func(r *Rule) bool { return r.NamesToken(token) && !r.Narrow })
}
