package bind

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// updateRules returns the rules for dynamic updates. named also requires that the client may query
// the zone.
func (r *reader) updateRules(apex record.Name, in *scope) []access.Rule {
	policy := in.statements["update-policy"]
	_, clients := r.queryClients(in)
	if policy == nil {
		if s := in.find("allow-update"); s != nil {
			return r.allow(s, access.Update, clients)
		}
		return nil
	}
	if !policy.hasBlock() {
		r.plan.NotImported(policy.at,
			"`eider key add`, `eider acl add --zone ZONE --key KEY --allow update`, and `nsupdate -k` with that key",
			"`update-policy local` uses a session key that named generates at each start")
		return nil
	}
	var rules, denied []access.Rule
	for i := range policy.block() {
		s := &policy.block()[i]
		converted, err := r.grant(apex, s)
		if err != nil {
			if s.name() == "deny" { // later grants might allow the denied clients
				r.plan.NotImported(s.at, hintUseKey, "%q: %v; the rest of `update-policy` is skipped", statementText(s), err)
				break
			}
			r.plan.NotImported(s.at, hintUseKey, "%q: %v", statementText(s), err)
			continue
		}
		if s.name() == "deny" {
			denied = append(denied, converted...)
			continue
		}
		for _, rule := range converted {
			if i := firstOverlap(denied, rule); i >= 0 {
				r.plan.NotImported(s.at, "narrower rules, with --name and --type",
					"%q is skipped: it overlaps an earlier `deny`, and access rules can only allow", statementText(s))
				continue
			}
			rules = append(rules, plan.RestrictRule(rule, clients.list)...)
		}
	}
	return rules
}

func statementText(s *statement) string {
	var b strings.Builder
	writeBlock(&b, []statement{*s})
	return strings.TrimSuffix(b.String(), " ; ")
}

// hintUseKey is the alternative to identities that are not TSIG keys.
const hintUseKey = "`eider acl add --key KEY --allow update`, with a TSIG key for each client"

// commonTypes are the types of a grant without a type list. BIND allows all but SOA, NS and DNSSEC
// types; this list also omits rare types.
var commonTypes = func() (types []record.Type) {
	for _, text := range strings.Fields(`A AAAA AFSDB APL CAA CERT CNAME CSYNC DHCID DNAME DS EUI48 EUI64 HINFO HIP
		HTTPS IPSECKEY KX L32 L64 LOC LP MX NAPTR NID OPENPGPKEY PTR RP RT SMIMEA SPF SRV SSHFP SVCB TLSA TXT URI X25
		ISDN PX GPOS AVC TALINK`) {
		if t, ok := zonefile.ParseType(text); ok {
			types = append(types, t)
		}
	}
	return types
}()

// grant converts "grant|deny IDENTITY RULETYPE [NAME] [TYPES]" to one rule per matching key.
func (r *reader) grant(apex record.Name, s *statement) (rules []access.Rule, err error) {
	identity, kind := s.text(1), strings.ToLower(s.text(2))
	name, types := s.text(3), s.words[min(4, len(s.words)):]
	if kind == "zonesub" {
		name, types = "", s.words[min(3, len(s.words)):]
	}
	deny := s.name() == "deny"
	if !deny && s.name() != "grant" {
		return nil, errors.New("expected grant or deny")
	}
	list, implicit, err := parseTypes(types, deny)
	if err != nil {
		return nil, err
	}
	keys := r.identities(identity)
	if len(keys) == 0 && !deny {
		return nil, errors.New("the identity matches no imported TSIG key")
	}
	for _, key := range keys {
		rule := access.Rule{Zone: apex, Key: key, Allow: access.Update, Types: list}
		text := ""
		switch kind {
		case "zonesub":
		case "name":
			text = "exact:" + name
		case "subdomain":
			text = "subtree:" + name
		case "wildcard":
			text = "wildcard:" + name
		case "self":
			text = "self"
		case "selfsub":
			text = "subtree:" + key.String()
		case "selfwild":
			text = "wildcard:*." + key.String()
		default: // krb5-self, ms-subdomain, tcp-self, 6to4-self, external, ...
			return nil, fmt.Errorf("unsupported rule type %q", kind)
		}
		if rule.Match, rule.Owner, err = access.ParseOwner(text); err == nil {
			if rule.Match == access.MatchSubtree && apex.In(rule.Owner) { // the apex or an ancestor covers the whole zone
				rule.Match, rule.Owner = access.MatchAny, ""
			}
			err = rule.Check()
		}
		switch {
		case err != nil && deny: // the rule does not apply to this zone
			continue
		case err != nil:
			return nil, err
		}
		rule.Zone = ""
		rules = append(rules, rule)
	}
	if implicit && !deny {
		r.plan.Difference(s.at, "`eider acl add --type TYPE` for other types",
			"an update-policy rule without types is imported for the common types, not for all except NS and SOA")
	}
	return rules, nil
}

// identities returns the keys that match an identity, which may be a wildcard.
func (r *reader) identities(text string) (keys []record.Name) {
	name, err := record.ParseName(text)
	if err != nil {
		return nil
	}
	for _, k := range r.plan.Keys {
		if k.Name.Equal(name) || name.Wildcard() && k.Name.In(name.Parent()) && !k.Name.Equal(name.Parent()) {
			r.plan.HasKey(k.Name)
			keys = append(keys, k.Name)
		}
	}
	return keys
}

// parseTypes parses the type list of a rule. implicit means that the list is empty: a grant then
// covers commonTypes, a deny all types.
func parseTypes(words []word, deny bool) (types []record.Type, implicit bool, err error) {
	for _, w := range words {
		text, count, limited := strings.Cut(w.text, "(") // TXT(3) limits the number of records
		switch {
		case strings.EqualFold(text, "ANY") && !limited:
			return nil, false, nil
		case limited && !deny:
			return nil, false, fmt.Errorf("limits on the number of records are unsupported: %s(%s", text, count)
		}
		t, ok := zonefile.ParseType(text)
		if !ok {
			return nil, false, fmt.Errorf("unknown type %s", text)
		}
		types = append(types, t)
	}
	if len(types) == 0 && !deny {
		return commonTypes, true, nil
	}
	return types, len(types) == 0, nil
}

// firstOverlap returns the index of the first of rules that may overlap rule, or -1.
func firstOverlap(rules []access.Rule, rule access.Rule) int {
	for i, d := range rules {
		if d.Key != rule.Key || !typesOverlap(d.Types, rule.Types) {
			continue
		}
		a, b := ownerRoot(&d), ownerRoot(&rule)
		if a == "" || b == "" || a.In(b) || b.In(a) {
			return i
		}
	}
	return -1
}

// ownerRoot returns the common ancestor of all owners that r matches, or "" for any owner.
func ownerRoot(r *access.Rule) record.Name {
	if r.Match == access.MatchSelf {
		return r.Key
	}
	return r.Owner
}

// typesOverlap reports whether two lists share a type. An empty list means all types.
func typesOverlap(a, b []record.Type) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(t record.Type) bool { return slices.Contains(b, t) })
}
