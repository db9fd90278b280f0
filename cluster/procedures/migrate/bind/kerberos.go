package bind

import (
	"errors"
	"fmt"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// This file converts the statements of update-policy for Kerberos clients (GSS-TSIG, RFC 3645). Such
// a statement either names a principal, or has a *machine kind*: a rule type ms-* or krb5-*, which
// applies to the machine accounts or host principals of a realm.

// hintKerberos is the advice in the remark about a grant for Kerberos clients that is not imported.
const hintKerberos = "`eider acl add --zone ZONE --principal PRINCIPAL --allow update`, with --name and --type"

// anyRealm is the [access.Rule.Realm] that marks a converted deny statement as applying to any
// principal. Such a rule is only compared with grants ([clientsOverlap]), and never imported.
const anyRealm = "ANY"

var errNoKerberos = errors.New("named accepts no Kerberos clients without `tkey-gssapi-keytab`")

// readKeytab processes the options for GSS-TSIG.
func (r *reader) readKeytab(global *scope) {
	keytab := global.find("tkey-gssapi-keytab")
	credential := global.find("tkey-gssapi-credential")
	r.plan.AcceptsKerberos = keytab != nil || credential != nil
	switch {
	case keytab != nil:
		path := strings.TrimPrefix(keytab.text(1), "FILE:") // the Kerberos library's name for a keytab file
		r.plan.ReadKeytab(keytab.at, &r.Files, r.Files.Path(r.dir, path))
	case credential != nil:
		r.plan.NotImported(credential.at, plan.HintKeytab,
			"the keys of `tkey-gssapi-credential` are in the default keytab of the system, which is not imported")
	}
}

// hintFor returns the advice in the remark about a statement of update-policy that is not imported.
func hintFor(s *statement) string {
	if _, _, ok := splitMachineKind(strings.ToLower(s.text(2))); ok || isPrincipal(s.text(1)) {
		return hintKerberos
	}
	return hintUseKey
}

// splitMachineKind splits a rule type such as ms-self. pattern matches the principals that its
// prefix ms or krb5 selects, without a realm. variant is the rest, such as "self". ok is false for
// other rule types.
func splitMachineKind(kind string) (pattern, variant string, ok bool) {
	prefix, variant, _ := strings.Cut(kind, "-")
	pattern = map[string]string{"ms": access.AnyMachineAccount, "krb5": access.AnyHostPrincipal}[prefix]
	return pattern, variant, pattern != "" && slices.Contains([]string{"self", "selfsub", "subdomain", "subdomain-self-rhs"}, variant)
}

// unescapeIdentity returns the text of an identity, which has the syntax of a domain name, without
// escapes and the final dot. It returns "" for an invalid name, and for one with a dot inside a
// label, which equals no principal.
func unescapeIdentity(identity string) string {
	name, err := record.ParseName(identity)
	if err != nil {
		return ""
	}
	var labels []string
	for ; name[0] != 0; name = name.Parent() {
		label := string(name[1 : 1+int(name[0])])
		if strings.Contains(label, ".") {
			return ""
		}
		labels = append(labels, label)
	}
	return strings.Join(labels, ".")
}

func isPrincipal(identity string) bool { return strings.Contains(unescapeIdentity(identity), "@") }

func isWildcard(identity string) bool {
	name, err := record.ParseName(identity)
	return err == nil && name.Wildcard()
}

// grantPrincipal converts a grant whose identity is a principal.
func (r *reader) grantPrincipal(p *policyRule) ([]access.Rule, error) {
	name, realm, _ := strings.Cut(unescapeIdentity(p.identity), "@")
	switch {
	case !r.plan.AcceptsKerberos:
		return nil, errNoKerberos
	case strings.HasPrefix(p.kind, "self"):
		return nil, fmt.Errorf("unsupported rule type %q for a principal", p.kind)
	case strings.Contains(name, "*"):
		return nil, errors.New(`"*" in a principal is a literal character in BIND, but a pattern in Eider`)
	}
	principal := access.Principal(name + "@" + r.plan.SpellRealm(realm)) // named ignores case here
	rule, err := p.complete(access.Rule{Principal: principal.Canonical()}, p.ownerText(""))
	return []access.Rule{rule}, err
}

// grantMachines converts a grant of type ms-* or krb5-*. Its identity is the realm, which is
// case-sensitive in named.
func (r *reader) grantMachines(p *policyRule) ([]access.Rule, error) {
	if !r.plan.AcceptsKerberos {
		return nil, errNoKerberos
	}
	pattern, variant, _ := splitMachineKind(p.kind)
	coversPTR := typesOverlap(p.types, []record.Type{record.TypePTR})
	ownerText := "self"
	omitted := ""
	switch variant {
	case "subdomain":
		ownerText = "subtree:" + p.name
	case "subdomain-self-rhs":
		name, err := record.ParseName(p.name)
		if err != nil {
			return nil, err
		}
		if !coversPTR || !p.apex.IsReverse() || !p.apex.In(name) {
			return nil, errors.New("this rule type is only supported for PTR records in a whole reverse zone")
		}
		if len(p.types) != 1 {
			omitted = "SRV and other types than PTR"
		}
		p.types = []record.Type{record.TypePTR}
	default:
		isReverseParent := record.ReverseIPv4.In(p.apex) || record.ReverseIPv6.In(p.apex)
		if p.apex.IsReverse() || (isReverseParent && coversPTR) {
			return nil, errors.New("it grants nothing for reverse names in BIND, but `self` in Eider would allow PTR records")
		}
		if variant == "selfsub" {
			omitted = "names below the name of a machine"
		}
	}
	rule, err := p.complete(access.Rule{Principal: access.Principal(pattern + "@" + unescapeIdentity(p.identity))}, ownerText)
	if err == nil && omitted != "" {
		r.plan.NotImported(p.at, hintKerberos, "%q: %s are not imported", statementText(p.statement), omitted)
	}
	return []access.Rule{rule}, err
}

// denyMachines returns rules that cover a deny of type ms-* or krb5-*. named also applies it to TSIG
// keys with the name of a principal.
func (r *reader) denyMachines(p *policyRule) []access.Rule {
	ownerText := ""
	if _, variant, _ := splitMachineKind(p.kind); strings.HasPrefix(variant, "subdomain") {
		ownerText = "subtree:" + p.name
	}
	rule, err := p.complete(access.Rule{Realm: anyRealm}, ownerText)
	if err != nil { // the rule does not apply to this zone
		return nil
	}
	rules := []access.Rule{rule}
	for _, k := range r.plan.Keys {
		if isPrincipal(k.Name.String()) {
			rule.Key = k.Name
			rule.Realm = ""
			rules = append(rules, rule)
		}
	}
	return rules
}

// denyPrincipals returns rules that cover the Kerberos principals of a deny statement whose rule
// type is one of the [signerKinds].
func denyPrincipals(p *policyRule) []access.Rule {
	if !isPrincipal(p.identity) && !isWildcard(p.identity) {
		return nil
	}
	ownerText := ""
	if !strings.HasPrefix(p.kind, "self") {
		ownerText = p.ownerText("")
	}
	rule, err := p.complete(access.Rule{Realm: anyRealm}, ownerText)
	if err != nil { // the rule does not apply to this zone
		return nil
	}
	if !isWildcard(p.identity) {
		rule.Principal = access.Principal(unescapeIdentity(p.identity))
		rule.Realm = ""
	}
	return []access.Rule{rule}
}

// clientsOverlap reports whether a rule for a deny and one for a grant may have a client in common.
func clientsOverlap(denied, granted *access.Rule) bool {
	name, _, _ := strings.Cut(strings.ToLower(string(denied.Principal)), "@")
	switch {
	case !denied.UsesKerberos() || !granted.UsesKerberos():
		return denied.Key == granted.Key
	case denied.Realm == anyRealm:
		return true
	case granted.Principal.IsPattern():
		return strings.HasSuffix(name, "$") || strings.HasPrefix(name, "host/")
	}
	return strings.EqualFold(string(denied.Principal), string(granted.Principal))
}
