package declared

import (
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

// This file matches the access rules of the cluster with the entries that store their owners. Rules
// have no names, and their numbers are reused, so an entry identifies its rule by its content.
//
// That content can change without a sync. A rule loses a zone by `acl remove --zone`, or if the
// zone is deleted and created again. The *remains* of a declared rule are the rules that differ
// from it only by having fewer zones, and that have no entry. A rule is *dormant* while one of its
// zones is deleted ([access.Rule.Dormant]), and otherwise *awake*.

// CanonicalRule returns r in a form for comparisons. Rules have the same form if they differ only
// in their IDs, in the order of their lists, in the case of names, or in being dormant.
func CanonicalRule(r access.Rule) access.Rule {
	r.ID = 0
	r.Dormant = nil
	r.Name = r.Name.Lower()
	r.Zone = r.Zone.Lower()
	if len(r.Zones) > 0 {
		zones := slices.Clone(r.Zones)
		for i := range zones {
			zones[i] = zones[i].Lower()
		}
		slices.SortFunc(zones, func(a, b record.Name) int { return strings.Compare(a.String(), b.String()) })
		r = r.WithZones(zones...)
	}

	r.Prefixes = slices.Clone(r.Prefixes)
	for i, p := range r.Prefixes {
		r.Prefixes[i] = access.UnmapPrefix(p)
	}
	slices.SortFunc(r.Prefixes, netip.Prefix.Compare)
	r.Prefixes = slices.Compact(r.Prefixes)

	r.Types = sortedSet(r.Types)
	r.ExceptKeys = sortedSet(r.ExceptKeys)
	return r
}

func sortedSet[T record.Type | record.Name](list []T) []T {
	list = slices.Clone(list)
	slices.Sort(list)
	return slices.Compact(list)
}

// RuleName returns the text that identifies a rule.
func RuleName(r access.Rule) string { return audit.RuleText(new(CanonicalRule(r))) }

// LimitsOtherRules reports whether a rule limits its clients to their own records or to a view.
// Such a limit also reduces what their other rules allow.
func LimitsOtherRules(r *access.Rule) bool { return r.Own || r.View != "" }

// ruleIndex finds the stored rules that belong to entries.
type ruleIndex struct {
	list   *List
	byText map[string][]access.Rule // the indexed rules, by [RuleName]

	undeclared map[string][]access.Rule // rules without an entry, by [nameWithoutZones]; nil until its first use
}

func (l *List) indexRulesIn(view access.Reader) *ruleIndex { return l.indexRules(access.RulesIn(view)) }

// indexRulesWithKeys returns an index for the entries whose rules have one of some keys. The empty name
// selects the rules without a key. A long sync has many steps, and each would otherwise format all rules.
func (l *List) indexRulesWithKeys(keys map[record.Name]bool) *ruleIndex {
	return l.indexRules(slices.DeleteFunc(access.RulesIn(l.view), func(r access.Rule) bool { return !keys[r.Key.Lower()] }))
}

func (l *List) indexRules(rules []access.Rule) *ruleIndex {
	index := &ruleIndex{list: l, byText: make(map[string][]access.Rule, len(rules))}
	for _, r := range rules {
		text := RuleName(r)
		index.byText[text] = append(index.byText[text], r)
	}
	return index
}

func nameWithoutZones(r *access.Rule) string { return RuleName(r.WithZones(record.Root)) }

// rulesOf returns the stored rules that equal the rule of an entry. If there are none, it returns
// the remains of that rule.
func (x *ruleIndex) rulesOf(e *entry) (rules []access.Rule) {
	if equal := x.byText[e.id.name]; len(equal) > 0 || len(e.Rule.Zones) == 0 {
		return equal
	}

	if x.undeclared == nil {
		x.undeclared = map[string][]access.Rule{}
		for text, equal := range x.byText {
			if _, isDeclared := x.list.entries[objectID{client.KindRule, text}]; !isDeclared {
				name := nameWithoutZones(&equal[0])
				x.undeclared[name] = append(x.undeclared[name], equal...)
			}
		}
	}

	isOtherZone := func(apex record.Name) bool { return !e.Rule.NamesZone(apex) }
	for _, r := range x.undeclared[nameWithoutZones(e.Rule)] {
		if !slices.ContainsFunc(r.Apexes(), isOtherZone) {
			rules = append(rules, r)
		}
	}
	return rules
}

func hasAwakeRule(rules []access.Rule) bool {
	return slices.ContainsFunc(rules, func(r access.Rule) bool { return len(r.Dormant) == 0 })
}

func appendIDs(ids []int, rules []access.Rule) []int {
	for _, r := range rules {
		ids = append(ids, r.ID)
	}
	return ids
}

// DeclareRules records owner as the owner of the wanted rules. It returns the rules that the caller
// must add, and the IDs of those that it must remove: the dormant rules, the remains and the
// placeholders that the added ones replace.
func (l *List) DeclareRules(owner record.OwnerID, wanted []access.Rule) (added []access.Rule, replaced []int, err error) {
	keys := map[record.Name]bool{}
	for _, r := range wanted {
		keys[r.Key.Lower()] = true
		if r.Allow&access.Query != 0 {
			keys[""] = true // for the placeholders
		}
	}

	index := l.indexRulesWithKeys(keys)
	var damaged []entry
	isListed := map[objectID]bool{}

	for _, r := range wanted {
		canonical := CanonicalRule(r)
		id := objectID{client.KindRule, audit.RuleText(&canonical)}
		if isListed[id] {
			continue
		}
		isListed[id] = true

		present := l.present(id, hasAwakeRule(index.byText[id.name]))
		action, err := Decide(owner, present, true)
		if err != nil {
			return nil, nil, err
		}

		e := entry{Kind: id.kind, Rule: &canonical, Owner: owner, id: id}
		l.put(e)
		if action != Add {
			continue
		}

		added = append(added, canonical)
		if present.Owner == owner {
			damaged = append(damaged, e)
		} else {
			replaced = appendIDs(replaced, index.byText[id.name])
		}
	}

	// Remains are searched after all entries are written. A rule with fewer zones may itself be a
	// wanted one, and must then stay.
	for i := range damaged {
		replaced = appendIDs(replaced, index.rulesOf(&damaged[i]))
	}
	for i := range added {
		replaced = appendIDs(replaced, index.placeholdersFor(&added[i]))
	}
	return added, replaced, nil
}

// placeholdersFor returns the undeclared rules that have kept the zones of r closed while it was missing.
// If they stayed, they would refuse all clients once r leaves the file to make a zone public.
func (x *ruleIndex) placeholdersFor(r *access.Rule) (rules []access.Rule) {
	if r.Allow&access.Query == 0 {
		return nil
	}

	for _, zone := range r.Apexes() {
		text := RuleName(access.Placeholder(zone, r.Hidden))
		if _, isDeclared := x.list.entries[objectID{client.KindRule, text}]; !isDeclared {
			rules = append(rules, x.byText[text]...)
		}
	}
	return rules
}

// ReleaseRules drops the entries of rules that the file of owner no longer declares. names are
// results of [RuleName]. It returns the IDs of the rules that the caller must remove.
func (l *List) ReleaseRules(owner record.OwnerID, names []string) (removed []int, err error) {
	keys := map[record.Name]bool{}
	for _, name := range names {
		if r := l.entries[objectID{client.KindRule, name}].Rule; r != nil {
			keys[r.Key.Lower()] = true
		}
	}

	index := l.indexRulesWithKeys(keys)
	for _, name := range names {
		id := objectID{client.KindRule, name}
		isOwn, err := l.owns(owner, id)
		if err != nil {
			return nil, err
		}

		if isOwn {
			removed = appendIDs(removed, index.rulesOf(new(l.entries[id])))
			l.remove(id)
		}
	}
	return removed, nil
}

// OwnerOfRule returns the owner that declares the rule with an ID, or "".
func OwnerOfRule(view access.Reader, id int) record.OwnerID {
	if entryList.Used(view) == 0 || id < 1 || id > record.MaxCredentials {
		return ""
	}
	rule := access.RuleAt(view, record.SettingRules+record.Setting(id-1))
	if rule == nil {
		return ""
	}

	l := Read(view)
	index := l.indexRulesWithKeys(map[record.Name]bool{rule.Key.Lower(): true})
	for _, e := range l.entries {
		if e.Rule != nil && slices.ContainsFunc(index.rulesOf(&e), func(r access.Rule) bool { return r.ID == id }) {
			return e.Owner
		}
	}
	return ""
}
