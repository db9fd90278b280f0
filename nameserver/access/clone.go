package access

import (
	"fmt"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// RestrictClone returns the change that restricts the queries of a new zone like those of its original.
// It belongs into the change that creates the zone. It has no ops if the original is public, or if the
// name of the clone is already restricted (see CheckNameOfCopy). s must be the Snapshot of view.
func (s *Snapshot) RestrictClone(view Reader, original, clone record.Name, isCatalog bool) (record.Change, error) {
	unchanged := record.Change{Pre: []record.Precondition{s.Precondition()}}
	var catalogs []record.Name
	if isCatalog {
		catalogs = append(catalogs, original)
	}

	restrictions := s.QueryRestrictions(catalogs)
	if restrictions.OpenTo(nil, original.Key()) {
		return unchanged, nil
	}

	var rules []Rule
	for _, r := range restrictions.zones[string(original.Key())].list() {
		query := r.QueryPart().WithZones(clone)
		if query.Check() == nil { // it fails for a rule of a newer release
			rules = append(rules, query)
		}
	}

	if s.IsClosed(clone) {
		return unchanged, CheckNameOfCopy(view, original, clone, rules)
	}

	if open := s.RulesNaming(clone, Query); len(open) > 0 {
		return record.Change{}, fmt.Errorf("the zone %v is private, but access rules let all clients query %v; "+
			"choose another name, or first remove them, for example with `%s`",
			original, clone, suggest.Command("eider acl remove %v --zone=%v", open[0].ID, clone))
	}

	if len(rules) == 0 {
		return record.Change{}, fmt.Errorf("the zone %v is private, but has no access rule that its clone can use; add one first: %s",
			original, suggest.Command("eider acl add --zone=%v --allow query --prefix PREFIX", original))
	}
	return Replace(view, func(*Rule) bool { return false }, rules)
}

// CheckNameOfCopy returns an error if the name for the copy of a private zone has a rule for queries that
// the original lacks. Such a rule may be left from a deleted zone, also from one in another cluster.
func CheckNameOfCopy(view Reader, original, name record.Name, originalRules []Rule) error {
	isHarmless := map[string]bool{}
	for _, r := range originalRules {
		isHarmless[textWithoutZones(r.QueryPart())] = true
	}

	for _, r := range RulesIn(view) {
		if r.Allow&Query != 0 && r.NamesZone(name) && !isHarmless[textWithoutZones(r.QueryPart())] {
			return fmt.Errorf("access rule %v would let its clients query the copy %v, but the zone %v has no such rule; "+
				"choose another name", r.ID, name, original)
		}
	}
	return nil
}
