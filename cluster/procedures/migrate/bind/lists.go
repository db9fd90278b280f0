package bind

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// This file converts two kinds of lists:
//   - An *address match list*, as in allow-query, selects clients. It becomes a slice of
//     [plan.Match], and then access rules.
//   - A *server list*, as in primaries or also-notify, becomes a slice of [remote].
//
// Both can refer to named lists, so the depth and the size of their expansion are limited.

const (
	// maxLists is the maximum nesting depth of lists.
	maxLists = 32
	// maxElements is the maximum size of an expanded list. Lists that refer to each other twice
	// grow exponentially.
	maxElements = 10000
)

// writeBlock writes the canonical text of a block.
func writeBlock(b *strings.Builder, block []statement) {
	for i := range block {
		for _, w := range block[i].words {
			if w.braces {
				b.WriteString("{ ")
				writeBlock(b, w.block)
				b.WriteString("}")
			} else {
				b.WriteString(w.text)
			}
			b.WriteByte(' ')
		}
		b.WriteString("; ")
	}
}

// allow returns the rules that allow op to the clients that match both the filter and the address
// match list in s.
func (r *reader) allow(s *statement, op access.Operation, clients clientFilter) []access.Rule {
	secure := strings.EqualFold(argumentOf(s.words, "transport"), "tls") // allow-transfer port 853 transport tls { ... }
	if port := argumentOf(s.words, "port"); port != "" && !secure {
		r.plan.CloseZones(s.at, op, plan.HintPrefix+", and a firewall",
			"`%s` is limited to port %s, which access rules cannot express", s.name(), port)
		return nil
	}

	build := func() []access.Rule {
		rules := r.buildRules(s, plan.MatchBoth(clients.list, r.elements(s)), op)
		for i := range rules {
			rules[i].TLS = secure
		}
		return rules
	}

	return r.cached(ruleKey{s, op, clients.text}, func() []access.Rule { // most zones share the statement
		var b strings.Builder
		fmt.Fprintln(&b, op, secure, clients.text)
		writeBlock(&b, s.block())
		return r.cached(b.String(), build)
	})
}

// cachedRules are the rules for a list, and the remarks about it.
type cachedRules struct {
	rules   []access.Rule
	remarks []plan.Remark
}

// cached returns the result of build, which it calls only once for each key. Later calls add the
// remarks of build to the plan again, since these concern each zone that uses the list.
func (r *reader) cached(key any, build func() []access.Rule) []access.Rule {
	if c, ok := r.rules[key]; ok {
		r.plan.Remarks = append(r.plan.Remarks, c.remarks...)
		return c.rules
	}

	earlier := len(r.plan.Remarks)
	rules := build()
	r.rules[key] = cachedRules{rules, slices.Clone(r.plan.Remarks[earlier:])}
	return rules
}

// ruleKey identifies the rules for a statement, an operation and the clients that can reach the
// zones.
type ruleKey struct {
	s       *statement
	op      access.Operation
	clients string
}

func (r *reader) buildRules(s *statement, list []plan.Match, op access.Operation) []access.Rule {
	rules, _, err := plan.Rules(list, op)
	if err == nil {
		return rules
	}

	// Without views, a key reveals nothing in a zone that all clients may query.
	if op == access.Query && !r.merged && plan.UnsignedClients(list).Equal(plan.AllAddresses) {
		remark := plan.KeyIgnoredRemark()
		remark.At = s.at
		r.plan.Remarks = append(r.plan.Remarks, remark)
		return nil
	}
	return plan.RulesExceptKeys(list, op)
}

// elements converts the address match list in s. It returns nil if the list is too long.
func (r *reader) elements(s *statement) []plan.Match {
	r.budget = maxElements
	list := r.matches(s.block(), 0)
	if r.budget < 0 {
		r.plan.NotImported(s.at, plan.HintPrefix, "`%s` expands to more than %d elements and allows no client",
			s.name(), maxElements)
		return nil
	}
	return list
}

// matches converts the elements of an address match list.
func (r *reader) matches(block []statement, depth int) []plan.Match {
	list := []plan.Match{}
	for i := range block {
		r.budget--
		if r.budget < 0 {
			return list
		}

		s := &block[i]
		words := s.words
		isNegated := false
		for len(words) > 0 && words[0].text == "!" && !words[0].quoted {
			isNegated = !isNegated
			words = words[1:]
		}
		if len(words) == 0 {
			continue
		}

		m := r.match(s.at, words, depth)
		if m.Unknown {
			text := statementText(&statement{words: words})
			instead := plan.HintPrefix
			if r.merged && len(words) > 1 {
				instead = "`--ignore " + strings.ToLower(words[0].text) + "`, if its clients may get the default view"
			}
			if isNegated {
				r.plan.NotImported(s.at, instead, "%q is unsupported, so the elements after it allow no client", "! "+text)
			} else {
				r.plan.NotImported(s.at, instead, "%q is unsupported and allows no client", text)
			}
		}
		m.Not = isNegated != m.Not
		list = append(list, m)
	}
	return applyLaterNegations(list)
}

// applyLaterNegations handles an exception to the rule that the first matching element decides.
// named inlines a nested list that has no negations itself. If that list is negated, its prefixes
// then override equal prefixes of earlier elements. For example, `{ office; !blocked; }` denies a
// prefix that is in both lists. So the result denies such a prefix before the earlier element.
func applyLaterNegations(list []plan.Match) []plan.Match {
	out := []plan.Match{} // in reverse order; a nil list would match any client
	later := make(map[netip.Prefix]bool)
	for _, m := range slices.Backward(list) {
		out = append(out, m)
		prefixes := inlinedPrefixes(&m, nil)
		if m.Not && m.List != nil {
			for _, p := range prefixes {
				later[p] = true
			}
		} else {
			prefixes = slices.DeleteFunc(prefixes, func(p netip.Prefix) bool { return !later[p] })
			if !m.Not && len(prefixes) > 0 {
				out = append(out, plan.Match{Not: true, Set: plan.Addresses(prefixes...)})
			}
		}
	}
	slices.Reverse(out)
	return out
}

// inlinedPrefixes appends the prefixes of m that named inlines: none for a list with negations.
func inlinedPrefixes(m *plan.Match, to []netip.Prefix) []netip.Prefix {
	switch {
	case m.Unknown || m.Key != "":
		return to
	case m.List == nil && m.Set == nil:
		return append(to, plan.AllAddresses.Prefixes()...)
	case m.List == nil:
		return append(to, m.Set.Prefixes()...)
	case slices.ContainsFunc(m.List, func(e plan.Match) bool { return e.Not }):
		return to
	}
	for i := range m.List {
		to = inlinedPrefixes(&m.List[i], to)
	}
	return to
}

// match converts one element.
func (r *reader) match(at plan.Location, words []word, depth int) plan.Match {
	unknown := plan.Match{Unknown: true}
	if words[0].braces {
		return r.nestedList(words[0].block, depth)
	}
	text := strings.ToLower(words[0].text)
	if text == "key" && len(words) == 2 {
		key, err := record.ParseName(words[1].text)
		switch {
		case err != nil:
			return unknown
		case r.plan.AcceptsKerberos && isPrincipal(words[1].text) && !r.plan.HasKey(key): // named also compares principals
			return unknown
		case !r.plan.HasKey(key): // no client can use the key
			if !r.refusedKeys[key.Lower()] {
				r.plan.NotImported(at, plan.HintKey, "key %q is not imported, nor are the settings that use it",
					words[1].text)
			}
			return plan.MatchNone()
		}
		return plan.Match{Key: key.Lower()}
	}
	if len(words) > 1 && slices.Contains(r.Ignore, text) {
		r.plan.Difference(at, "", "%q matches no client because of --ignore", statementText(&statement{words: words}))
		return plan.MatchNone()
	}
	if len(words) > 1 {
		return unknown // for example, a geoip element
	}
	if acl := r.acls[text]; acl != nil {
		return r.nestedList(acl.block(), depth)
	}
	switch text {
	case "any":
		return plan.Match{}
	case "none":
		return plan.Match{Not: true}
	case "localhost":
		return r.matchLocalhost(at)
	case "localnets":
		if r.Files.Root != "" {
			return unknown // the networks of another host are unknown
		}
		r.plan.Difference(at, plan.HintPrefix+" for other networks",
			"\"localnets\" is imported as the networks of this host: %v", r.Networks)
		return plan.Match{Set: plan.Addresses(r.Networks...)}
	}
	prefix, ok := plan.ParsePrefix(text)
	return plan.Match{Set: plan.Addresses(prefix), Unknown: !ok}
}

// nestedList converts a nested or named list.
func (r *reader) nestedList(block []statement, depth int) plan.Match {
	if depth >= maxLists {
		return plan.Match{Unknown: true}
	}
	return plan.Match{List: r.matches(block, depth+1)}
}

// remote is a primary or a NOTIFY target.
type remote struct {
	addr   string // with @PORT unless it is the default
	key    string
	tls    string // the name of a tls statement
	source string // the source addresses in the lists that contain it
}

// String formats r for `eider zone set`.
func (r remote) String() string {
	if r.key == "" {
		return r.addr
	}
	return r.addr + "%" + strings.TrimSuffix(r.key, ".")
}

// remotes returns the servers in s and in the lists it refers to.
func (r *reader) remotes(s *statement, depth int) (out []remote) {
	if depth == 0 {
		r.budget = maxElements
	}
	if depth > maxLists || r.budget < 0 {
		return nil
	}
	port := argumentOf(s.words, "port")
	if !s.hasBlock() { // primaries NAME;
		out = r.expandRemote(s.at, s.words[1:], port, depth)
	}
	for i := range s.block() {
		b := &s.block()[i]
		out = append(out, r.expandRemote(b.at, b.words, port, depth)...)
	}
	out = slices.Compact(out)

	for _, name := range [...]string{"source", "source-v6"} {
		if addr, err := netip.ParseAddr(argumentOf(s.words, name)); err == nil {
			r.reportSource(s.at, name, s.name())
			for i := range out {
				out[i].source += addr.String() + " "
			}
		}
	}
	return out
}

// expandRemote expands one element: ADDRESS or NAME, followed by port, key and tls.
func (r *reader) expandRemote(at plan.Location, words []word, port string, depth int) (out []remote) {
	r.budget--
	if len(words) == 0 || r.budget < 0 {
		return nil
	}

	text := words[0].text
	key := argumentOf(words, "key")
	tls := argumentOf(words, "tls")
	if own := argumentOf(words, "port"); own != "" {
		port = own
	}

	addr, err := netip.ParseAddr(text)
	if err != nil {
		list := r.lists[strings.ToLower(text)]
		if list == nil {
			r.plan.NotImported(at, "", "unknown server list %q", text)
			return nil
		}
		out = r.remotes(list, depth+1)
		for i := range out {
			if key != "" {
				out[i].key = key
			}
			if tls != "" {
				out[i].tls = tls
			}
		}
		return out
	}

	if key == "" {
		key = r.peerKey(addr)
	}
	if _, ok := r.plan.UseKey(key); key != "" && !ok {
		r.plan.NotImported(at, plan.HintServerKey, "server %s is skipped: its key %q is not imported", text, key)
		return nil
	}

	m := remote{addr: addr.String(), key: key, tls: tls}
	defaultPort := "53"
	option := "port"
	if tls != "" {
		defaultPort = "853"
		option = "tls-port"
	}

	port = cmp.Or(port, r.global.value(option))
	if port != "" && port != defaultPort {
		m.addr += "@" + port
	}
	return []remote{m}
}

// peer is a server statement that assigns a key to a prefix.
type peer struct {
	prefix netip.Prefix
	key    string
}

// peerKey returns the key of the most specific server statement for addr, or "".
func (r *reader) peerKey(addr netip.Addr) (key string) {
	bits := -1
	for _, p := range r.peers {
		if p.prefix.Contains(addr) && p.prefix.Bits() > bits {
			key = p.key
			bits = p.prefix.Bits()
		}
	}
	return key
}

// keyOfServer is like [reader.peerKey], but returns "" unless the plan has the key. The name is in
// lower case.
func (r *reader) keyOfServer(addr netip.Addr) record.Name {
	if key, ok := r.plan.UseKey(r.peerKey(addr)); ok {
		return key
	}
	return ""
}

// argumentOf returns the word after a keyword, or "".
func argumentOf(words []word, keyword string) string {
	for i := range words {
		if i+1 < len(words) && !words[i].quoted && strings.EqualFold(words[i].text, keyword) {
			return words[i+1].text
		}
	}
	return ""
}
