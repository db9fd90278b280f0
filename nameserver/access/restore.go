package access

import (
	"bytes"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// RestoreOptions selects the keys and rules that remain in addition to those of a backup.
type RestoreOptions struct {
	// Exact removes all keys and rules that are not in the backup. Otherwise all keys remain, since
	// their secrets could not be recovered, and so do the rules of zones that are not in the
	// backup.
	Exact bool
	// InBackup reports whether the backup has a zone.
	InBackup func(apex record.Name) bool
	// IsPending reports whether a zone may still have content that the restore will replace or
	// delete. The query restrictions of such a zone are not lifted.
	IsPending func(apex record.Name) bool
	// KeysInUse defers the removal of keys, which the settings of pending zones may contain.
	KeysInUse bool
	// WorkingKeys are the keys, in lower case, that the cluster can decrypt although it cannot
	// decrypt those of the backup. Saved keys do not replace them.
	WorkingKeys []record.Name
}

func (o RestoreOptions) isWorkingKey(e *slotEntry) bool {
	return slices.Contains(o.WorkingKeys, e.name)
}

// RestorePlan turns the keys and rules of a cluster into those of a backup.
type RestorePlan struct {
	// Changes must be proposed in this order. Each requires the state before it
	// (record.CauseSetting). There is at most one, unless the differences exceed its size.
	Changes []record.Change
	// Removed lists the rules that are lost, including those that still restrict pending zones.
	Removed []Rule
	// Deferred reports whether another plan is needed once no zone is pending.
	Deferred bool
}

// PlanRestore returns the changes that restore the keys and rules of saved in current. Keys are
// copied in encrypted form, so no secret is needed. Keys and rules that remain exist after each
// change, and a zone whose queries are restricted before and after the restore is never open.
func PlanRestore(current, saved Reader, o RestoreOptions) (plan RestorePlan, err error) {
	keys, rules := readKeyEntries(current), readRuleEntries(current)
	wantedKeys := plan.selectKeys(keys, readKeyEntries(saved), o)
	wantedRules, err := plan.selectRules(rules, readRuleEntries(saved), o)
	if err != nil {
		return plan, err
	}
	if len(wantedKeys) > keyList.Limit || len(wantedRules) > ruleList.Limit {
		return plan, fmt.Errorf("the backup and the cluster together have %d keys and %d access rules, but the limit is %d each; "+
			"remove some from the cluster", len(wantedKeys), len(wantedRules), ruleList.Limit)
	}
	w := newSlotWriter(current, slices.Concat(keys, rules))
	// New keys are accepted only if the secret has this fingerprint, so working keys determine it.
	keepsWorkingKey := slices.ContainsFunc(wantedKeys, o.isWorkingKey)
	if KeyCount(saved) > 0 && !keepsWorkingKey {
		w.fingerprint = [8]byte(keyList.Edit(saved).Extra())
	}
	w.convert(&keyList.Kind, wantedKeys)
	w.convert(&ruleList.Kind, wantedRules)
	w.endChange()
	plan.Changes = w.changes
	return plan, nil
}

// slotEntry is a stored key or rule.
type slotEntry struct {
	slot  record.Setting
	value []byte
	// name is the name of a key, or the zone of a rule. It is empty if the value is invalid.
	name             record.Name
	restrictsQueries bool
	rule             *Rule // nil for keys, and for rules that cannot be parsed
}

func readKeyEntries(view Reader) (list []*slotEntry) {
	for slot, value := range keyList.Values(view) {
		k, _ := decodeKey(value)
		list = append(list, &slotEntry{slot: keyList.Setting(slot), value: bytes.Clone(value), name: k.name})
	}
	return list
}

func readRuleEntries(view Reader) (list []*slotEntry) {
	for slot, value := range ruleList.Values(view) {
		e := &slotEntry{slot: ruleList.Setting(slot), value: bytes.Clone(value)}
		if r, ok := ruleList.Decode(value); ok {
			r.ID = 0
			e.name, e.restrictsQueries, e.rule = r.Zone.Lower(), r.Allow&Query != 0, &r
		} else {
			r, restricts := denyQueriesRule(value)
			e.name, e.restrictsQueries = r.Zone.Lower(), restricts
		}
		list = append(list, e)
	}
	return list
}

// selectKeys returns the saved keys, followed by the current ones that remain.
func (p *RestorePlan) selectKeys(current, saved []*slotEntry, o RestoreOptions) []*slotEntry {
	wanted := slices.DeleteFunc(slices.Clone(saved), func(e *slotEntry) bool {
		return o.isWorkingKey(e) && slices.ContainsFunc(current, e.isReplacedBy)
	})
	for _, e := range current {
		switch {
		case slices.ContainsFunc(saved, e.isReplacedBy):
			if o.isWorkingKey(e) {
				wanted = append(wanted, e)
			}
		case !o.Exact:
			wanted = append(wanted, e)
		case o.KeysInUse && len(wanted) < keyList.Limit:
			wanted, p.Deferred = append(wanted, e), true
		}
	}
	return wanted
}

// selectRules returns the saved rules, followed by the current ones that remain.
func (p *RestorePlan) selectRules(current, saved []*slotEntry, o RestoreOptions) ([]*slotEntry, error) {
	wanted := slices.Clone(saved)
	for _, e := range current {
		if slices.ContainsFunc(saved, e.hasValueOf) {
			continue
		}
		if !o.Exact && e.name != EveryZone && !o.InBackup(e.name) {
			wanted = append(wanted, e)
			continue
		}
		if e.rule != nil {
			p.Removed = append(p.Removed, *e.rule)
		}
		if !e.restrictsQueries || !o.IsPending(e.name) || slices.ContainsFunc(saved, e.isReplacedBy) {
			continue
		}
		interim := *e
		if r := e.rule; r != nil { // its other permissions end now
			value, err := json.Marshal(Rule{Zone: r.Zone, Key: r.Key, Prefixes: r.Prefixes, TLS: r.TLS, Hidden: r.Hidden, Allow: Query})
			if err != nil {
				return nil, err
			}
			interim.value = value
		}
		wanted, p.Deferred = append(wanted, &interim), true
	}
	return wanted, nil
}

func (e *slotEntry) hasValueOf(other *slotEntry) bool { return bytes.Equal(e.value, other.value) }

// isReplacedBy reports whether other is a key of the same name, or a rule for the same zone that
// restricts queries if and only if e does.
func (e *slotEntry) isReplacedBy(other *slotEntry) bool {
	return e.name == other.name && e.restrictsQueries == other.restrictsQueries
}
