package bind

import (
	"maps"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/store/record"
)

// This file finds the TSIG keys that must not be imported. In named, a list can deny a key, and a
// key can be unable to reach a view. If such a key has no other use, the import omits it, unless it
// merges several views. The cluster then refuses the requests that are signed with that key.

// keyUsage records how a configuration uses its TSIG keys, by lower-case name.
type keyUsage struct {
	acls     map[string]*statement
	seen     map[string]bool      // visited ACLs; negated ones have the prefix "!"
	denied   map[record.Name]bool // used to deny access
	allowed  map[record.Name]bool // used to allow access
	outgoing map[record.Name]bool // signs requests to other servers
}

func (r *reader) newKeyUsage() keyUsage {
	return keyUsage{r.acls, map[string]bool{}, map[record.Name]bool{}, map[record.Name]bool{}, map[record.Name]bool{}}
}

// refuseUselessKeys removes from the plan the keys that are only denied, and those that do not match
// the view. A key stays if it signs requests to other servers. enter must compute r.viewClients; it
// runs again after the removal.
func (r *reader) refuseUselessKeys(all []statement, view *statement, enter func()) {
	if r.merged { // other views may need the keys, so they stay, and the access rules exclude them
		enter()
		return
	}

	u := r.newKeyUsage()
	for i := range all {
		switch s := &all[i]; s.name() {
		case "controls", "key", "acl":
		case "view":
			if s == view {
				u.scan(s.block(), false)
			}
		default:
			u.scan(all[i:i+1], false)
		}
	}

	remarks := len(r.plan.Remarks)
	enter()
	for _, k := range slices.Clone(r.plan.Keys) {
		isOnlyDenied := u.denied[k.Name] && !u.allowed[k.Name]
		if u.outgoing[k.Name] || (!isOnlyDenied && plan.MayAllowKey(r.viewClients.list, k.Name)) {
			continue
		}
		r.plan.RefuseKey(k.Name)
		r.refusedKeys[k.Name] = true
	}

	r.plan.Remarks = r.plan.Remarks[:remarks]
	for _, key := range slices.Sorted(maps.Keys(r.refusedKeys)) {
		r.plan.Remarks = append(r.plan.Remarks, plan.RefusedKeyRemark(key))
	}
	enter()
}

// scan records the keys in block. The parameter `not` means that the block is negated.
func (u *keyUsage) scan(block []statement, not bool) {
	for i := range block {
		s := &block[i]
		negated := not
		words := s.words
		for len(words) > 0 && words[0].text == "!" {
			negated = !negated
			words = words[1:]
		}
		if len(words) == 1 && !words[0].braces {
			u.scanACL(words[0].text, negated)
		}
		for k := range words {
			w := &words[k]
			switch {
			case w.braces && s.name() == "keys": // in a server statement
				for _, key := range w.block {
					u.addOutgoing(key.text(0))
				}
			case w.braces:
				u.scan(w.block, negated)
			case k == 1 && (words[0].is("key") || words[0].is("grant")):
				u.addUse(w.text, negated)
			case k > 0 && (words[k-1].is("key") || words[k-1].is("keys")): // ADDRESS key NAME
				u.addOutgoing(w.text)
			}
		}
	}
}

// scanACL records the keys in a named ACL.
func (u *keyUsage) scanACL(name string, not bool) {
	name = strings.ToLower(name)
	acl := u.acls[name]
	id := name
	if not {
		id = "!" + name
	}
	if acl != nil && !u.seen[id] {
		u.seen[id] = true
		u.scan(acl.block(), not)
	}
}

func (u *keyUsage) addOutgoing(text string) {
	if name, err := record.ParseName(text); err == nil {
		u.outgoing[name.Lower()] = true
	}
}

func (u *keyUsage) addUse(text string, not bool) {
	name, err := record.ParseName(text)
	switch {
	case err != nil:
	case not:
		u.denied[name.Lower()] = true
	default:
		u.allowed[name.Lower()] = true
	}
}
