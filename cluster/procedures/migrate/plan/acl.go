package plan

import (
	"bytes"
	"encoding/base64"
	"errors"
	"net/netip"
	"slices"
	"strings"

	"go4.org/netipx"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/views"
	"github.com/eider-dns/eider/store/record"
)

// Match is an element of an access list. As in BIND's address match lists, the first element that
// matches a client decides. A reader limits the nesting of its lists, and reports an excess.
type Match struct {
	Not  bool          // matching clients are denied
	Set  *netipx.IPSet // client addresses; nil matches any
	Key  record.Name   // TSIG key, in lower case; empty matches signed and unsigned requests
	List []Match       // replaces Set and Key: matches the clients that this list allows
	// Possibly has further addresses that the old server matches. The element allows them nothing, but
	// denies them if it is negated. It may be nil.
	Possibly *netipx.IPSet
	// Unknown marks an element that cannot be converted. It allows no client; if it is negated,
	// neither do the elements after it.
	Unknown bool
}

// MatchBoth returns a list that allows the clients that both a and b allow.
func MatchBoth(a, b []Match) []Match {
	return append([]Match{{Not: true, List: []Match{{Not: true, List: a}, {}}}}, b...)
}

// MatchNone returns an element that matches no client.
func MatchNone() Match { return Match{Set: &netipx.IPSet{}} }

// AllAddresses contains all IPv4 and IPv6 addresses.
var AllAddresses = Addresses(netip.MustParsePrefix("0.0.0.0/0"), netip.MustParsePrefix("::/0"))

// Loopback contains the loopback addresses.
var Loopback = Addresses(netip.MustParsePrefix("127.0.0.0/8"), netip.MustParsePrefix("::1/128"))

// Addresses returns the union of the prefixes.
func Addresses(prefixes ...netip.Prefix) *netipx.IPSet {
	var b netipx.IPSetBuilder
	for _, p := range prefixes {
		b.AddPrefix(p)
	}
	return buildSet(&b)
}

// SetOf returns the set of some addresses.
func SetOf(addresses []netip.Addr) *netipx.IPSet {
	var b netipx.IPSetBuilder
	for _, addr := range addresses {
		b.Add(addr)
	}
	return buildSet(&b)
}

// ParsePrefix parses an address or prefix. An IPv4 prefix may be abbreviated, as in 10/8.
func ParsePrefix(text string) (netip.Prefix, bool) {
	if a, err := netip.ParseAddr(text); err == nil {
		a = a.Unmap().WithZone("")
		return netip.PrefixFrom(a, a.BitLen()), true
	}
	p, err := netip.ParsePrefix(text)
	if err != nil {
		p, err = netip.ParsePrefix(fillOctets(text))
	}
	return p.Masked(), err == nil
}

// ReportRange adds a remark if the old server may interpret an address range differently, and
// reports whether it did. NSD 4.6 and Knot DNS 3.2 compare addresses in host byte order, so on
// little-endian hosts their 127.0.0.2-127.0.1.9 excludes 127.0.1.1.
func (p *Plan) ReportRange(at Location, span netipx.IPRange) bool {
	from := span.From().AsSlice()
	to := span.To().AsSlice()
	for len(from) > 0 && from[0] == to[0] {
		from = from[1:]
		to = to[1:]
	}
	if len(from) == 0 || (bytes.Count(from[1:], []byte{0}) == len(from)-1 && bytes.Count(to[1:], []byte{255}) == len(to)-1) {
		return false // the old server matches the whole range
	}

	p.Difference(at, "check the allowed clients with `eider acl list`",
		"`%s` is imported as the whole range; some versions of %s compare addresses differently and deny part of it", span, p.Server)
	return true
}

// addrBounds is the lower and upper bound of an address set that depends on unknown elements.
type addrBounds struct{ certain, possible *netipx.IPSet }

// matching returns the addresses from which m matches requests signed with key, or unsigned
// requests if key is empty.
func (m *Match) matching(key record.Name) addrBounds {
	switch {
	case m.Unknown:
		return addrBounds{&netipx.IPSet{}, AllAddresses}
	case m.List != nil:
		return allowedFrom(m.List, key)
	case m.Key != "" && m.Key != key:
		return addrBounds{&netipx.IPSet{}, &netipx.IPSet{}}
	case m.Possibly != nil:
		return addrBounds{m.Set, union(m.Set, m.Possibly)}
	case m.Set != nil:
		return addrBounds{m.Set, m.Set}
	}
	return addrBounds{AllAddresses, AllAddresses}
}

// allowedFrom returns the addresses from which list allows requests signed with key, or unsigned
// requests if key is empty.
func allowedFrom(list []Match, key record.Name) addrBounds {
	allowed := addrBounds{&netipx.IPSet{}, &netipx.IPSet{}}
	unmatched := addrBounds{AllAddresses, AllAddresses} // not matched by any element yet
	for len(list) > 0 {
		var certain, possible netipx.IPSetBuilder
		n := 0
		for ; n < len(list) && list[n].Not == list[0].Not; n++ { // consecutive elements with the same effect
			matched := list[n].matching(key)
			certain.AddSet(matched.certain)
			possible.AddSet(matched.possible)
		}

		matched := addrBounds{buildSet(&certain), buildSet(&possible)}
		if !list[0].Not {
			allowed.certain = union(allowed.certain, Intersect(unmatched.certain, matched.certain))
			allowed.possible = union(allowed.possible, Intersect(unmatched.possible, matched.possible))
		}
		unmatched.certain = subtract(unmatched.certain, matched.possible)
		unmatched.possible = subtract(unmatched.possible, matched.certain)
		list = list[n:]
	}
	return allowed
}

func union(a, b *netipx.IPSet) *netipx.IPSet {
	return combine(a, func(s *netipx.IPSetBuilder) { s.AddSet(b) })
}

// Intersect returns the addresses that are in both a and b.
func Intersect(a, b *netipx.IPSet) *netipx.IPSet {
	return combine(a, func(s *netipx.IPSetBuilder) { s.Intersect(b) })
}

func subtract(a, b *netipx.IPSet) *netipx.IPSet {
	return combine(a, func(s *netipx.IPSetBuilder) { s.RemoveSet(b) })
}

func combine(a *netipx.IPSet, apply func(*netipx.IPSetBuilder)) *netipx.IPSet {
	var b netipx.IPSetBuilder
	b.AddSet(a)
	apply(&b)
	return buildSet(&b)
}

func buildSet(b *netipx.IPSetBuilder) *netipx.IPSet {
	set, err := b.IPSet()
	if err != nil { // an invalid prefix matches nothing
		return &netipx.IPSet{}
	}
	return set
}

func collectKeys(list []Match, keys []record.Name) []record.Name {
	for _, m := range list {
		if m.Key != "" && !slices.Contains(keys, m.Key) {
			keys = append(keys, m.Key)
		}
		keys = collectKeys(m.List, keys)
	}
	return keys
}

// ErrKeyDenied means that a list allows unsigned requests from addresses where it denies a key.
// Access rules cannot express that, so they deny unsigned requests from those addresses.
var ErrKeyDenied = errors.New("the list denies a key but allows unsigned requests from the same clients")

// Rules converts list to access rules, without a zone, that allow op. everyone reports whether the
// list allows all clients, signed or not. Queries are allowed by default, so for them the result is
// empty if the list allows all clients, and DenyQueries if it allows none.
func Rules(list []Match, op access.Operation) (rules []access.Rule, everyone bool, err error) {
	unsigned := allowedFrom(list, "").certain
	keys := collectKeys(list, nil)
	signed := make([]*netipx.IPSet, len(keys))
	for i, key := range keys {
		signed[i] = allowedFrom(list, key).certain
		if !contains(signed[i], unsigned) {
			err = ErrKeyDenied
		}
	}

	for _, set := range signed {
		unsigned = Intersect(unsigned, set)
	}
	everyone = unsigned.Equal(AllAddresses)
	if everyone && op == access.Query {
		return nil, true, err
	}

	rules = rulesForSet(unsigned, "", op)
	for i, key := range keys {
		if !contains(unsigned, signed[i]) {
			rules = append(rules, rulesForSet(signed[i], key, op)...)
		}
	}
	if len(rules) == 0 && op == access.Query {
		rules = []access.Rule{DenyQueries()}
	}
	return rules, everyone, err
}

// RulesExceptKeys is like Rules for a list for which that returns ErrKeyDenied. The rules for unsigned
// requests except the denied keys.
func RulesExceptKeys(list []Match, op access.Operation) []access.Rule {
	unsigned := UnsignedClients(list)
	rule := access.Rule{Allow: op, ExceptKeys: DeniedKeys(list)}

	rules := withPrefixes(rule, unsigned)
	for _, key := range collectKeys(list, nil) {
		signed := allowedFrom(list, key).certain
		if slices.Contains(rule.ExceptKeys, key) || !contains(unsigned, signed) {
			rules = append(rules, rulesForSet(signed, key, op)...)
		}
	}
	return rules
}

// DeniedKeys returns the keys that list denies from addresses where it allows unsigned requests.
func DeniedKeys(list []Match) []record.Name {
	unsigned := UnsignedClients(list)
	isAllowed := func(key record.Name) bool { return contains(allowedFrom(list, key).certain, unsigned) }
	return slices.DeleteFunc(collectKeys(list, nil), isAllowed)
}

// OpenToLoopback removes the rules for queries of each zone if they exclude only loopback addresses and
// those of the old host, as after a view for its resolver. With such rules, a public zone would count as private.
func (p *Plan) OpenToLoopback() {
	local := union(Loopback, SetOf(p.Host))
	exceptsKeys := func(r access.Rule) bool { return isQueryRule(r) && len(r.ExceptKeys) > 0 }

	for i := range p.Zones {
		z := &p.Zones[i]
		excluded := AllAddresses
		for _, r := range z.Rules {
			if isQueryRule(r) && r.Key == "" && !r.TLS {
				excluded = subtract(excluded, sourcesOf(r))
			}
		}
		if !contains(local, excluded) || p.hasVersionFor(z, excluded) {
			continue
		}

		// The keys would get the records of their views.
		if len(z.InViews) > 0 && slices.ContainsFunc(z.Rules, exceptsKeys) {
			continue
		}

		if slices.ContainsFunc(z.Rules, exceptsKeys) {
			p.ZoneRemark(z, access.Query, KeyIgnoredRemark())
		}
		z.Rules = slices.DeleteFunc(slices.Clone(z.Rules), isQueryRule)
		p.ZoneRemark(z, access.Query, Remark{
			Code: "open_to_loopback", What: "zones that all other clients may query are also open to loopback addresses and the old host",
		})
	}
}

// hasVersionFor reports whether some of the addresses, which are loopback addresses or in Host, select a
// view with its own records of a zone.
func (p *Plan) hasVersionFor(z *Zone, addresses *netipx.IPSet) bool {
	hasVersion := func(view string) bool {
		return slices.ContainsFunc(z.InViews, func(in InView) bool { return in.View == view })
	}
	for _, addr := range p.Host {
		if view, _ := views.Explain(p.Views, nil, addr); addresses.Contains(addr) && hasVersion(view) {
			return true
		}
	}

	loopback := Intersect(addresses, Loopback)
	return slices.ContainsFunc(p.Views, func(view record.ClientView) bool {
		return hasVersion(view.Name) && slices.ContainsFunc(view.Prefixes, loopback.OverlapsPrefix)
	})
}

// MayAllowKey reports whether list may allow any request signed with key.
func MayAllowKey(list []Match, key record.Name) bool {
	return len(allowedFrom(list, key).possible.Ranges()) > 0
}

// RestrictRule limits rule to the addresses from which list allows its key. The result is empty if
// there are none.
func RestrictRule(rule access.Rule, list []Match) []access.Rule {
	set := allowedFrom(list, rule.Key).certain
	if set.Equal(AllAddresses) {
		return []access.Rule{rule}
	}
	return withPrefixes(rule, set)
}

// withPrefixes returns as few copies of rule as are needed to list the addresses in set.
func withPrefixes(rule access.Rule, set *netipx.IPSet) (rules []access.Rule) {
	for prefixes := range slices.Chunk(set.Prefixes(), access.MaxRuleList) {
		rule.Prefixes = prefixes
		rules = append(rules, rule)
	}
	return rules
}

// sourcesOf returns the client addresses that rule matches.
func sourcesOf(rule access.Rule) *netipx.IPSet {
	if len(rule.Prefixes) == 0 {
		return AllAddresses
	}
	return Addresses(rule.Prefixes...)
}

// contains reports whether b is a subset of a.
func contains(a, b *netipx.IPSet) bool {
	return !slices.ContainsFunc(b.Ranges(), func(r netipx.IPRange) bool { return !a.ContainsRange(r) })
}

// rulesForSet returns as few rules as possible that allow op with key from the addresses in set.
func rulesForSet(set *netipx.IPSet, key record.Name, op access.Operation) (rules []access.Rule) {
	if key != "" && set.Equal(AllAddresses) {
		return []access.Rule{{Key: key, Allow: op}}
	}
	return withPrefixes(access.Rule{Key: key, Allow: op}, set)
}

// KeysThatExtendAccess returns the keys that list allows from addresses where it denies unsigned
// requests.
func KeysThatExtendAccess(list []Match) (keys []record.Name) {
	for _, key := range collectKeys(list, nil) {
		if !contains(UnsignedClients(list), allowedFrom(list, key).certain) {
			keys = append(keys, key)
		}
	}
	return keys
}

// UnsignedClients returns the addresses from which list allows unsigned requests.
func UnsignedClients(list []Match) *netipx.IPSet { return allowedFrom(list, "").certain }

// SignedClients returns the addresses from which list allows requests with a key, for each key in it.
func SignedClients(list []Match) map[record.Name]*netipx.IPSet {
	clients := map[record.Name]*netipx.IPSet{}
	for _, key := range collectKeys(list, nil) {
		clients[key] = allowedFrom(list, key).certain
	}
	return clients
}

// shortList is the number of prefixes that can be read at a glance.
const shortList = 4

// ExceptAddresses formats the complement of a long list of prefixes if it is short. Otherwise it
// returns "".
func ExceptAddresses(prefixes []netip.Prefix) string {
	if len(prefixes) <= 2*shortList {
		return ""
	}
	rest := subtract(AllAddresses, Addresses(prefixes...)).Prefixes()
	if len(rest) > shortList {
		return ""
	}
	words := make([]string, len(rest))
	for i, p := range rest {
		words[i] = p.String()
	}
	return strings.Join(words, ", ")
}

// fillOctets expands an abbreviated IPv4 prefix.
func fillOctets(text string) string {
	head, bits, _ := strings.Cut(text, "/")
	for dots := strings.Count(head, "."); dots < 3; dots++ {
		head += ".0"
	}
	return head + "/" + bits
}

// canonicalKey returns the algorithm and secret in Eider's notation.
func canonicalKey(algorithm, secret string) (string, string, error) {
	if !strings.HasPrefix(strings.ToLower(algorithm), "hmac-") {
		algorithm = "hmac-" + algorithm // NSD and PowerDNS allow omitting the prefix
	}
	a, minMAC, err := tsig.ParseAlgorithm(algorithm)
	if err != nil {
		return "", "", err
	}
	b, err := base64.StdEncoding.DecodeString(strings.Join(strings.Fields(secret), ""))
	if err != nil {
		return "", "", errors.New("the secret is not valid base64") // err would reveal part of the secret
	}
	k := tsig.Key{Name: "\x01k\x00", Algorithm: a, MinMAC: minMAC, Secret: b}
	return k.AlgorithmText(), base64.StdEncoding.EncodeToString(b), k.Check()
}
