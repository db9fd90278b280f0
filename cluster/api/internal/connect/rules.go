package connect

import (
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/configsync/declared"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// rule returns the access rule for a name, or the reason why the client could not work there.
func (r *request) rule(view store.Reader, name record.Name) (rule access.Rule, err error) {
	rule = grants[r.Purpose].rule
	rule.Key = r.key
	rule.Members = r.isCatalog
	switch r.kind {
	case kindToken:
		rule.Token = r.credential
		rule.Narrow = true
	case kindUser:
		rule.User = r.credential
	}

	owner := name
	if r.Purpose == forCertificates {
		if owner, err = record.ParseName("_acme-challenge." + name.String()); err != nil {
			return rule, operator.InLabeledField("names", err)
		}
	}

	zone, ok := view.ZoneOf(owner)
	if !ok {
		return rule, invalid("names", "no zone contains %v; create its zone first: `eider zone create ZONE`", name)
	}

	rule.Zone = zone.Apex.Lower()
	switch {
	case r.Purpose == forSecondary && rule.Zone != name:
		return rule, invalid("names", "%v is not a zone; a secondary transfers the whole zone %v", name, rule.Zone)
	case r.Purpose == forSecondary:
		return rule, nil
	case rule.Match == access.MatchSubtree && owner == rule.Zone:
		rule.Match = access.MatchAny
	default:
		rule.Name = owner
	}

	if err := checkWritable(view, zone, &rule); err != nil || r.Purpose != forAddress {
		return rule, err
	}
	return rule, checkAddresses(view, zone, &rule)
}

// checkAddresses returns an error if a router could not replace the addresses of its name.
func checkAddresses(view store.Reader, zone record.Zone, rule *access.Rule) error {
	for _, t := range []record.Type{record.TypePool, record.TypeAlias} {
		if len(operator.ReadRRset(view, zone, rule.Name, t).Data) > 0 {
			return invalid("names", "the addresses of %v come from its %v record; remove it first: `%s`",
				rule.Name, t, suggest.Command("eider record remove %v %v", rule.Name, t))
		}
	}

	for _, t := range rule.Types {
		for _, ownership := range view.OwnershipsOf(zone.Apex, rule.Name, t) {
			if ownership.Excludes(record.OwnerID(record.OwnerToken + rule.Token)) {
				return invalid("names", "%v %v belongs to %q, so a router cannot change it; release it first: `%s`",
					rule.Name, t, ownership.Owner, suggest.Command("eider owner release --force %v %v", rule.Name, t))
			}
		}
	}
	return nil
}

// checkWritable returns an error if the records of a rule would be refused or not served.
func checkWritable(view store.Reader, zone record.Zone, rule *access.Rule) error {
	if view.ZoneSetting(zone.Apex, record.ZoneSecondary) != nil {
		return invalid("names", "%v is a secondary zone; connect the client to its primary", zone.Apex)
	}

	for name := rule.Name; len(name) > len(zone.Apex); name = name.Parent() {
		if view.Get(zone.ID, name.Key(), record.TypeNS) != nil {
			return invalid("names", "%v is delegated to other servers; connect the client to those", name)
		}
	}

	for name := rule.Name; len(name) > len(zone.Apex); name = name.Parent() {
		if above := name.Parent(); view.Get(zone.ID, above.Key(), record.TypeDNAME) != nil {
			return invalid("names",
				"the DNAME record of %v redirects all names below it; connect the client to a name at its target", above)
		}
	}

	if rule.Match == access.MatchExact && view.Get(zone.ID, rule.Name.Key(), record.TypeCNAME) != nil {
		return invalid("names", "%v is an alias, and can have no other records; if no other client needs it, remove it: `%s`; "+
			"otherwise configure the client by hand, with a rule for the target of the alias: see `eider acl add --help`",
			rule.Name, suggest.Command("eider record remove %v CNAME", rule.Name))
	}
	return nil
}

// matchRules gives the wanted rules that exist their IDs, and returns their number. A credential with
// other rules is refused, since its text, the configuration of the client, would pass on more than the
// request asks for. The exceptions are an existing user, and the rules for queries of a connected secondary.
//
// A new token or user does not inherit the rules of an earlier holder of its name. If such a rule is a wanted
// one, or only lacks "narrow", which keeps a token from reading the whole zone, matchRules puts it into
// r.formerRules. It is then written again, as a grant of this request.
func (r *request) matchRules(view store.Reader, wanted []access.Rule, isConnected bool) (existing int, err error) {
	r.formerRules = nil
	isNewHolder := r.kind == kindToken || (r.kind == kindUser && !r.isKnownUser)
	for _, stored := range access.RulesIn(view) {
		if stored.Key != wanted[0].Key || stored.Token != wanted[0].Token || stored.User != wanted[0].User {
			continue
		}

		if isConnected && stored.TLS { // the operator has restricted the rule, and it stays so
			stored.TLS = false
			r.needsTLS = true
		}

		stored.Narrow = stored.Narrow || wanted[0].Narrow
		name := declared.RuleName(stored) // the order of its types does not count
		i := slices.IndexFunc(wanted, func(rule access.Rule) bool { return declared.RuleName(rule) == name })
		if i >= 0 && isNewHolder {
			r.formerRules = append(r.formerRules, stored.ID)
			continue
		}

		if i < 0 && isConnected && stored.Allow == access.Query {
			continue
		}
		if i < 0 && r.isKnownUser { // an existing user gets no text
			continue
		}
		if i < 0 && r.kind == kindKey {
			return 0, invalid("credential", "rule %d gives the key %s other permissions; %s", stored.ID, r.credential, r.otherKeyAdvice())
		}
		if i < 0 {
			return 0, invalid("credential",
				"rule %d gives the %s %s other permissions; "+
					"choose another name for the credential, or add a rule to this %[2]s; see `eider acl add --help`",
				stored.ID, r.kind, r.credential)
		}

		wanted[i].ID = stored.ID
		existing++
	}
	return existing, nil
}
