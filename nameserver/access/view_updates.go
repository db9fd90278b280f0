package access

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// UpdatesView reports whether the rule allows updates into a view.
func (r *Rule) UpdatesView() bool { return r.Allow&Update != 0 && r.View != "" }

// ClientViewToUpdate returns the view that a client's DNS UPDATE of a zone changes; empty for the default
// records. Rules for its key or principal decide before those with only prefixes, so that a new rule for
// a network diverts no signed updates. It fails if the deciding rules disagree.
func (s *Snapshot) ClientViewToUpdate(client Client, zone record.Name) (string, error) {
	matches := func(r *Rule) bool {
		inView := client
		inView.View = r.View
		return r.allowsClient(inView, Update) && r.appliesTo(client, zone)
	}
	rules := slices.Concat(s.rules[zone.Lower()].matching(&client, matches), s.rules[EveryZone].matching(&client, matches))
	if len(rules) == 0 {
		return "", nil
	}

	if named := slices.DeleteFunc(slices.Clone(rules), func(r *Rule) bool { return r.principalCount() == 0 }); len(named) > 0 {
		rules = named
	}

	first := rules[0]
	if i := slices.IndexFunc(rules, func(r *Rule) bool { return r.View != first.View }); i >= 0 {
		return "", fmt.Errorf("the access rules %d and %d disagree on the view of an update of %v", first.ID, rules[i].ID, zone)
	}
	if first.View != "" && s.Writer(client, zone).Limited {
		return "", fmt.Errorf("access rule %d is for a view, whose records have no owner, and another rule has --own", first.ID)
	}
	return first.View, nil
}

// RulesChanging returns the rules that allow a change of the RRset owner/t of a zone, for all clients or in
// a view, in the order of their IDs. Updates into a view change VIEW records, and these hold the records of all views.
func (s *Snapshot) RulesChanging(zone, owner record.Name, t record.Type) []Rule {
	rules := s.RulesAllowing(Update, zone, owner, t)
	if t != record.TypeView && record.CheckViewType(t) != nil {
		return rules
	}

	rules = append(rules, s.RulesAllowing(Update, zone, owner, record.TypeView)...)
	for _, r := range s.rulesOf(zone) {
		client := Client{Key: r.Key}
		covers := r.coversRRset(client, owner, t) || (t == record.TypeView && r.coversName(client, owner))
		if r.UpdatesView() && covers {
			rules = append(rules, *r)
		}
	}

	slices.SortFunc(rules, func(a, b Rule) int { return a.ID - b.ID })
	return slices.CompactFunc(rules, func(a, b Rule) bool { return a.ID == b.ID })
}

// checkOwnKey returns an error if the key of a rule would have both --own and updates into a view.
// replaced is the ID of the rule that it replaces, or 0.
func checkOwnKey(view Reader, r *Rule, replaced int) error {
	if r.Key == "" || (!r.Own && !r.UpdatesView()) {
		return nil
	}

	for slot, other := range ruleList.All(view) { // an import calls this for each rule, so it builds no list
		other.ID = slot + 1
		conflicts := (r.Own && other.UpdatesView()) || (other.Own && r.UpdatesView())
		if conflicts && other.Key == r.Key && other.ID != replaced {
			return fmt.Errorf("the key %v cannot have rules with --own and for updates into a view, whose records have no owner; "+
				"use another key, or first run `%s`", r.Key, suggest.Command("eider acl remove %v", other.ID))
		}
	}
	return nil
}
