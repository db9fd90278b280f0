package knot

import (
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// updateScope is the set of types and owners that an update ACL covers.
type updateScope struct {
	types  []record.Type // empty means all
	owners []string      // as for `eider acl add --name`
}

// updateRules converts an ACL that allows updates. before lists the clients that earlier ACLs deny
// all updates.
func (r *reader) updateRules(apex record.Name, in zoneItem, it *item, before, clients []entry) (out []access.Rule) {
	rejected := r.deniedClients(apex, in, it, before, clients)
	rules := it.updates
	if rules == nil || len(rejected) > 0 {
		rules = r.buildRules(append(rejected, clients...), access.Update)
	}
	if len(rejected) == 0 {
		it.updates = rules
	}

	for _, rule := range rules {
		c, problem := r.scopeOf(apex, it, rule.Key)
		if problem != "" {
			r.notImportedOnce(it.at, plan.HintUpdates+", for each name", "acl %q in zone %s: %s", it.id, apex, problem)
		}

		for _, owner := range c.owners {
			scoped := rule
			var err error
			if scoped.Match, scoped.Name, err = access.ParseOwner(owner); err == nil {
				scoped.Zone = apex
				scoped.Types = c.types
				err = scoped.Check()
			}
			if err != nil {
				r.notImportedOnce(it.at, "", "acl %q in zone %s: %v", it.id, apex, err)
				continue
			}
			scoped.Zone = ""
			out = append(out, scoped)
		}
	}
	return out
}

// deniedClients returns the clients that ACLs before allow deny any update that it covers. Access
// rules have no exceptions, so these clients lose all of its permissions.
func (r *reader) deniedClients(apex record.Name, in zoneItem, allow *item, before, clients []entry) []entry {
	out := slices.Clone(before)
	for _, id := range in.all("acl") {
		it := r.named["acl"][id]
		if it == allow {
			break
		}
		if it == nil || !it.isScoped() {
			continue
		}
		deniesUpdates := isOn(it.last("deny")) && slices.Contains(it.all("action"), "update")
		if !deniesUpdates {
			continue
		}

		denied, complete := r.clientsOf(it)
		narrowed := slices.DeleteFunc(negate(denied, complete), func(e entry) bool {
			return !e.Unknown && r.disjoint(apex, it, allow, e.Key)
		})
		if len(narrowed) == 0 {
			continue
		}

		open := r.buildRules(append(slices.Clone(out), clients...), access.Update)
		closed := r.buildRules(append(append(slices.Clone(out), narrowed...), clients...), access.Update)
		if !sameRules(open, closed) {
			r.notImportedOnce(it.at, plan.HintUpdates+" for the permitted updates",
				"acl %q denies part of what acl %q allows; access rules can only allow, so clients that match both are denied all of it",
				it.id, allow.id)
		}
		out = append(out, narrowed...)
	}
	return out
}

func sameRules(a, b []access.Rule) bool {
	return slices.EqualFunc(a, b, func(a, b access.Rule) bool {
		return a.Key == b.Key && a.TLS == b.TLS && slices.Equal(a.Prefixes, b.Prefixes)
	})
}

// isScoped reports whether an ACL covers only some types or owners.
func (it *item) isScoped() bool {
	return len(it.all("update-type")) > 0 || it.last("update-owner") != ""
}

// disjoint reports whether no update signed with key is covered by both ACLs.
func (r *reader) disjoint(apex record.Name, a, b *item, key record.Name) bool {
	x, problemX := r.scopeOf(apex, a, key)
	y, problemY := r.scopeOf(apex, b, key)
	if problemX+problemY != "" {
		return false
	}
	if len(x.types) > 0 && len(y.types) > 0 &&
		!slices.ContainsFunc(x.types, func(t record.Type) bool { return slices.Contains(y.types, t) }) {
		return true
	}
	for _, one := range x.owners {
		for _, other := range y.owners {
			m, name, err := access.ParseOwner(one)
			n, second, err2 := access.ParseOwner(other)
			if err != nil || err2 != nil || ownersOverlap(m, name, n, second) {
				return false
			}
		}
	}
	return true
}

// ownersOverlap reports whether two owner patterns may match the same name.
func ownersOverlap(m access.Match, name record.Name, n access.Match, other record.Name) bool {
	matches := func(m access.Match, root, name record.Name) bool {
		if name.Equal(root) {
			return m != access.MatchWildcard
		}
		return name.In(root) && m != access.MatchExact
	}

	switch {
	case m == access.MatchAny || n == access.MatchAny:
		return true
	case m == access.MatchExact:
		return matches(n, other, name)
	case n == access.MatchExact:
		return matches(m, name, other)
	}
	return name.In(other) || other.In(name)
}

// scopeOf returns the scope of an ACL for updates signed with key. problem explains why it is
// incomplete, if it is.
func (r *reader) scopeOf(apex record.Name, it *item, key record.Name) (c updateScope, problem string) {
	for _, text := range it.all("update-type") {
		t, ok := zonefile.ParseType(text)
		if !ok {
			return c, "unknown type " + plan.Truncate(text)
		}
		c.types = append(c.types, t)
	}

	match := it.last("update-owner-match")
	var names []string
	switch owner := it.last("update-owner"); owner {
	case "":
		c.owners = []string{"any"}
		return c, ""
	case "key":
		if key == "" {
			return c, "`update-owner: key` requires a key"
		}
		names = []string{key.String()}
	case "zone":
		names = []string{apex.String()}
	case "name":
		names = it.all("update-owner-name")
		if len(names) == 0 {
			c.owners = []string{"any"}
			return c, ""
		}
	default:
		return c, "`update-owner: " + plan.Truncate(owner) + "` is unsupported"
	}

	for _, n := range names {
		if !strings.HasSuffix(n, ".") {
			n += "." + strings.TrimPrefix(apex.String(), ".")
		}
		name, err := record.ParseName(n)
		if err != nil {
			return c, err.Error()
		}

		below := match != "equal" && match != "pattern"
		excludesApex := match == "sub" && apex.Equal(name)
		switch {
		case match == "pattern" && (strings.HasPrefix(n, "*.") || strings.Contains(n, ".*.")):
			problem = "the owner pattern " + plan.Truncate(n) + " has no equivalent access rule"
		case !slices.Contains([]string{"", "sub-or-equal", "equal", "sub", "pattern"}, match):
			return c, "`update-owner-match: " + plan.Truncate(match) + "` is unsupported"
		case below && apex.In(name) && !excludesApex:
			c.owners = append(c.owners, "any")
		case !name.In(apex): // for another zone that shares the ACL
		case match == "sub":
			c.owners = append(c.owners, "wildcard:*."+strings.TrimPrefix(n, "."))
		case below:
			c.owners = append(c.owners, "subtree:"+n)
		default:
			c.owners = append(c.owners, "exact:"+n)
		}
	}
	return c, problem
}

// notImportedOnce is like plan.Plan.NotImported, but omits duplicates, since many zones share an
// ACL.
func (r *reader) notImportedOnce(at plan.Location, instead, what string, a ...any) {
	r.plan.NotImported(at, instead, what, a...)
	r.dropDuplicateRemark()
}

// dropDuplicateRemark removes the last remark if it was added before.
func (r *reader) dropDuplicateRemark() {
	n := len(r.plan.Remarks) - 1
	last := r.plan.Remarks[n]
	if r.reported[last] {
		r.plan.Remarks = r.plan.Remarks[:n]
	}
	r.reported[last] = true
}
