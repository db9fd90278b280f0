package access

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"reflect"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/suggest"
)

// ZoneState is a state of the cluster with its zones.
type ZoneState interface {
	Reader
	record.ZoneSettingReader
	FindZone(apex record.Name) (record.Zone, bool)
	Tombstone(apex record.Name) (serial uint32, ok bool)
}

// WideningError refuses a removal or replacement of a rule after which clients could do more than before.
type WideningError struct {
	Rule   int
	Zone   record.Name
	Effect string // a sentence about the access that the change would give
	remedy string
}

func (e *WideningError) Error() string {
	return fmt.Sprintf("cannot remove or replace rule %d: %s; %s, or use --force", e.Rule, e.Effect, e.remedy)
}

type wideningKey struct{}

// AllowWidening returns a context in which an Editor removes and replaces rules without CheckWidening.
func AllowWidening(ctx context.Context) context.Context {
	return context.WithValue(ctx, wideningKey{}, true)
}

// CheckWidening returns a WideningError if a restriction of the earlier rules is missing in the later
// ones. Dormant grants count, since their zones can return.
func CheckWidening(before ZoneState, after *settinglist.Edit) error {
	if err := checkZonesStayPrivate(before, after); err != nil {
		return err
	}
	return checkLimitsStay(before, after)
}

// changedRules iterates over the slots whose rules after has removed or replaced, with their former values.
func changedRules(before Reader, after *settinglist.Edit) iter.Seq2[int, []byte] {
	return func(yield func(int, []byte) bool) {
		for _, slot := range after.Written(&ruleList.Kind) {
			value := ruleValue(before, slot+1)
			isChanged := value != nil && !bytes.Equal(value, after.Setting(ruleList.Setting(slot)))
			if isChanged && !yield(slot, value) {
				return
			}
		}
	}
}

// checkZonesStayPrivate refuses the removal of the last rule for the queries of a zone. A catalog is private
// without a rule, and a name that has never had a zone has nothing to publish.
func checkZonesStayPrivate(before ZoneState, after *settinglist.Edit) error {
	var remaining *Snapshot
	for slot, value := range changedRules(before, after) {
		r := decodeEffectiveRule(slot, value)
		if r == nil || r.Allow&Query == 0 {
			continue
		}
		if remaining == nil {
			remaining = newSnapshot(new(settinglist.Decoder[Rule]).Read(&ruleList.Kind, after, decodeEffectiveRule).Added)
		}

		for _, apex := range r.Apexes() {
			_, exists := before.FindZone(apex)
			_, isDeleted := before.Tombstone(apex)
			hasRecords := (exists || isDeleted) && before.ZoneSetting(apex, record.ZoneCatalog) == nil
			if hasRecords && remaining.queryRules[string(apex.Key())] == nil {
				return &WideningError{
					Rule: r.ID, Zone: apex,
					Effect: fmt.Sprintf("no rule for queries of %v would remain, so all clients could query that zone", apex),
					remedy: "add the new rule first",
				}
			}
		}
	}
	return nil
}

// checkLimitsStay refuses the removal of a rule with --own or --view beside a rule that grants more. A
// replacement that itself grants more is an explicit grant, and the client of a removed key has no access left.
func checkLimitsStay(before Reader, after *settinglist.Edit) error {
	var remaining []record.StoredRule
	for slot, value := range changedRules(before, after) {
		removed, ok := record.DecodeStoredRule(ruleList.Setting(slot), value)
		if !ok || !removed.HasLimit() || hasLostKey(after, value) {
			continue
		}
		if remaining == nil {
			remaining = storedRulesIn(after)
		}

		for _, other := range remaining {
			zone := removed.LiftedLimit(&other, remaining)
			if zone != "" && !isWritten(before, after, other.ID) {
				return liftedLimitError(&removed, &other, zone)
			}
		}
	}
	return nil
}

func liftedLimitError(removed, wider *record.StoredRule, zone record.Name) error {
	limit := "their own records"
	if !removed.Own {
		limit = "the view " + removed.View
	}
	e := &WideningError{
		Rule: removed.ID, Zone: zone,
		Effect: fmt.Sprintf("its clients would no longer be limited to %s, since rule %d admits them to %v, too", limit, wider.ID, zone),
		remedy: fmt.Sprintf("first remove or narrow rule %d", wider.ID),
	}

	// The other rule is usually that of another client, and must stay.
	if wider.IsForAnyKey() && removed.Key != "" {
		e.Effect = fmt.Sprintf("from the addresses of rule %d, its key would no longer be limited to %s in %v", wider.ID, limit, zone)
		e.remedy = fmt.Sprintf("remove the key with all its rules: `%s`", suggest.Command("eider disconnect %v", removed.Key))
	}
	return e
}

// hasLostKey reports whether a stored rule has a key that a view lacks.
func hasLostKey(view Reader, value []byte) bool {
	r, ok := ruleList.Decode(value)
	return ok && r.Key != "" && !HasKey(view, r.Key)
}

// isWritten reports whether the rule with an ID is new in after, or differs by more than its zones.
func isWritten(before, after Reader, id int) bool {
	was, existed := ruleList.Decode(ruleValue(before, id))
	is, _ := ruleList.Decode(ruleValue(after, id))
	hasNewZone := slices.ContainsFunc(is.Apexes(), func(zone record.Name) bool { return !was.NamesZone(zone) })
	return !existed || hasNewZone || !reflect.DeepEqual(was.WithZones(is.Apexes()...), is)
}

func storedRulesIn(view Reader) []record.StoredRule {
	rules := []record.StoredRule{}
	for slot, value := range ruleList.Values(view) {
		if r, ok := record.DecodeStoredRule(ruleList.Setting(slot), value); ok {
			rules = append(rules, r)
		}
	}
	return rules
}
