package bind

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// This file converts allow-update and update-policy to access rules. Each statement of update-policy
// grants or denies updates to an *identity*: the name of a TSIG key, a Kerberos principal or a realm.
// Its *rule type*, such as zonesub or self, determines the names that it covers.
//
// In named, the first matching statement decides. Access rules can only allow, so the rule for a
// grant is not imported if it may overlap an earlier deny.

// updateRules returns the rules for dynamic updates. They allow only clients that may also query the
// zone, since named requires that.
func (r *reader) updateRules(apex record.Name, in *scope) []access.Rule {
	policy := in.statements["update-policy"]
	list := in.find("allow-update")
	if policy == nil && list == nil {
		return nil
	}

	_, clients := r.queryClients(in, r.zoneClients(apex, in, queryOptions, updateOptions))
	if policy == nil {
		return r.allow(list, access.Update, clients)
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
				r.plan.NotImported(s.at, hintFor(s), "%q: %v; the rest of `update-policy` is skipped", statementText(s), err)
				break
			}
			r.plan.NotImported(s.at, hintFor(s), "%q: %v", statementText(s), err)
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

// hintUseKey is the advice in the remark about a statement of update-policy that is not imported,
// unless it is for Kerberos clients.
const hintUseKey = "`eider acl add --zone ZONE --key KEY --allow update`, with a TSIG key for each client"

// commonTypes are the types of a grant without a type list. BIND allows all but SOA, NS and DNSSEC
// types; this list also omits rare types.
var commonTypes = func() (types []record.Type) {
	for text := range strings.FieldsSeq(`A AAAA AFSDB APL CAA CERT CNAME CSYNC DHCID DNAME DS EUI48 EUI64 HINFO HIP
		HTTPS IPSECKEY KX L32 L64 LOC LP MX NAPTR NID OPENPGPKEY PTR RP RT SMIMEA SPF SRV SSHFP SVCB TLSA TXT URI X25
		ISDN PX GPOS AVC TALINK`) {
		if t, ok := zonefile.ParseType(text); ok {
			types = append(types, t)
		}
	}
	return types
}()

// policyRule is a statement of update-policy: "grant|deny IDENTITY RULETYPE [NAME] [TYPES]".
type policyRule struct {
	*statement
	apex                 record.Name
	identity, kind, name string
	types                []record.Type // empty: all types
	isDeny               bool
}

// signerKinds are the rule types whose identity is the name of a TSIG key or a principal.
var signerKinds = []string{"zonesub", "name", "subdomain", "wildcard", "self", "selfsub", "selfwild"}

// grant converts a statement of update-policy to one rule per matching key or principal. The rules
// for a deny may cover more than the statement. They are never imported, and only passed to
// [firstOverlap].
func (r *reader) grant(apex record.Name, s *statement) (rules []access.Rule, err error) {
	p := policyRule{statement: s, apex: apex, identity: s.text(1), kind: strings.ToLower(s.text(2)), name: s.text(3)}
	p.isDeny = s.name() == "deny"
	if !p.isDeny && s.name() != "grant" {
		return nil, errors.New("expected grant or deny")
	}

	types := s.words[min(4, len(s.words)):]
	if p.kind == "zonesub" {
		p.name = ""
		types = s.words[min(3, len(s.words)):]
	}
	var implicit bool
	if p.types, implicit, err = parseTypes(types, p.isDeny); err != nil {
		return nil, err
	}

	_, _, isMachineKind := splitMachineKind(p.kind)
	switch {
	case isMachineKind && p.isDeny:
		rules = r.denyMachines(&p)
	case isMachineKind:
		rules, err = r.grantMachines(&p)
	case slices.Contains(signerKinds, p.kind):
		rules, err = r.convertSigners(&p)
	default: // tcp-self, 6to4-self, external
		err = fmt.Errorf("unsupported rule type %q", p.kind)
	}

	grantsImplicitTypes := implicit && !p.isDeny
	if err == nil && grantsImplicitTypes && len(rules[0].Types) == len(commonTypes) {
		r.plan.Difference(s.at, plan.HintUpdates+" for other types",
			"an update-policy rule without types is imported for the common types, not for all except NS and SOA")
	}
	return rules, err
}

// convertSigners converts a statement whose rule type is one of the [signerKinds].
func (r *reader) convertSigners(p *policyRule) (rules []access.Rule, err error) {
	keys := r.identities(p.identity)
	switch {
	case p.isDeny:
		rules = denyPrincipals(p)
	case len(keys) == 0 && isPrincipal(p.identity) && !isWildcard(p.identity):
		return r.grantPrincipal(p)
	case isWildcard(p.identity) && r.plan.AcceptsKerberos && !strings.HasPrefix(p.kind, "self"):
		r.plan.NotImported(p.at, hintKerberos, "%q: a wildcard identity is not imported for principals", statementText(p.statement))
	}
	if len(keys) == 0 && !p.isDeny {
		return nil, errors.New("the identity matches no imported TSIG key")
	}

	var invalid error
	for _, key := range keys {
		rule, err := p.complete(access.Rule{Key: key}, p.ownerText(key))
		if err != nil { // for example, selfsub with a key whose name is outside the zone
			invalid = err
			continue
		}
		rules = append(rules, rule)
	}

	if len(rules) == 0 && !p.isDeny { // an invalid deny does not apply to this zone
		return nil, invalid
	}
	return rules, nil
}

// ownerText describes the record names that p covers for a key, in the syntax of
// [access.ParseOwner]. The rule type must be one of the [signerKinds]. "" means the whole zone.
func (p *policyRule) ownerText(key record.Name) string {
	switch p.kind {
	case "name":
		return "exact:" + p.name
	case "subdomain":
		return "subtree:" + p.name
	case "wildcard":
		return "wildcard:" + p.name
	case "self":
		return "self"
	case "selfsub":
		return "subtree:" + key.String()
	case "selfwild":
		return "wildcard:*." + key.String()
	}
	return ""
}

// complete adds the operation, the types and the names in ownerText to a rule that has only its
// client, and validates the result.
func (p *policyRule) complete(rule access.Rule, ownerText string) (_ access.Rule, err error) {
	rule.Zone = p.apex
	rule.Allow = access.Update
	rule.Types = p.types
	if rule.Match, rule.Name, err = access.ParseOwner(ownerText); err != nil {
		return rule, err
	}
	coversApex := rule.Match == access.MatchSubtree || (rule.Match == access.MatchWildcard && !p.apex.Equal(rule.Name))
	if coversApex && p.apex.In(rule.Name) {
		rule.Match = access.MatchAny
		rule.Name = ""
	}
	err = rule.Check()
	rule.Zone = ""
	return rule, err
}

// identities returns the keys that match an identity, which may be a wildcard.
func (r *reader) identities(text string) (keys []record.Name) {
	name, err := record.ParseName(text)
	if err != nil {
		return nil
	}

	for _, k := range r.plan.Keys {
		matchesWildcard := name.Wildcard() && k.Name.In(name.Parent()) && !k.Name.Equal(name.Parent())
		if k.Name.Equal(name) || matchesWildcard {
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
		if !clientsOverlap(&d, &rule) || !typesOverlap(d.Types, rule.Types) {
			continue
		}

		a := ownerRoot(&d)
		b := ownerRoot(&rule)
		coversAllNames := a == "" || b == ""
		if coversAllNames || a.In(b) || b.In(a) {
			return i
		}
	}
	return -1
}

// ownerRoot returns the common ancestor of all record names that r matches, or "" if it may match
// any name. That includes [access.MatchSelf] for Kerberos clients, whose names are not known.
func ownerRoot(r *access.Rule) record.Name {
	switch {
	case r.Match != access.MatchSelf:
		return r.Name
	case r.UsesKerberos():
		return ""
	}
	return r.Key
}

// typesOverlap reports whether two lists share a type. An empty list means all types.
func typesOverlap(a, b []record.Type) bool {
	return len(a) == 0 || len(b) == 0 || slices.ContainsFunc(a, func(t record.Type) bool { return slices.Contains(b, t) })
}
