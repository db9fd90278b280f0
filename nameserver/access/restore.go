package access

import (
	"bytes"
	"cmp"
	"encoding/json"
	"errors"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/slots"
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
	keys := readKeyEntries(current)
	rules := readRuleEntries(current)
	wantedKeys := plan.selectKeys(keys, readKeyEntries(saved), keyList.Capacity(current), o)
	wantedRules, err := plan.selectRules(rules, readRuleEntries(saved), o)
	if err != nil {
		return plan, err
	}

	if limit := ruleList.Capacity(current); len(wantedKeys) > limit || len(wantedRules) > limit {
		advice := "remove some from the cluster"
		if limit < ruleList.Limit {
			advice += ", or raise the limit: upgrade all nodes, and run `eider cluster upgrade finish`"
		}
		return plan, fmt.Errorf("the backup and the cluster together have %d keys and %d access rules, but the limit is %d each; %s",
			len(wantedKeys), len(wantedRules), limit, advice)
	}

	w := newSlotWriter(current, slices.Concat(keys, rules))
	// New keys are accepted only if the secret has this fingerprint, so working keys determine it.
	keepsWorkingKey := slices.ContainsFunc(wantedKeys, o.isWorkingKey)
	if hasKeys(saved) && !keepsWorkingKey {
		w.fingerprint = [8]byte(keysFingerprint(saved))
	}

	if err := cmp.Or(w.convert(&keyList.Kind, wantedKeys), w.convert(&ruleList.Kind, wantedRules)); err != nil {
		return plan, err
	}
	w.endChange()

	if slices.ContainsFunc(w.changes, func(c record.Change) bool { return slots.IsBelowLevel(current, c.Level) }) {
		return plan, errors.New("the keys and access rules of the backup need a higher feature level than the cluster has; " +
			"upgrade all nodes, and run `eider cluster upgrade finish`")
	}

	plan.Changes = w.changes
	return plan, nil
}

// slotEntry is a stored key or rule.
type slotEntry struct {
	slot             record.Setting
	value            []byte
	name             record.Name   // of a key; empty if the value is invalid
	zones            []record.Name // of a rule, in lower case; one empty name if they are unknown
	restrictsQueries bool
	isDivided        bool  // the rule remains for some of its zones, as another entry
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
		list = append(list, newRuleEntry(ruleList.Setting(slot), bytes.Clone(value)))
	}
	return list
}

func newRuleEntry(slot record.Setting, value []byte) *slotEntry {
	e := &slotEntry{slot: slot, value: value}
	r, ok := ruleList.Decode(value)
	if ok {
		r.ID = 0
		e.restrictsQueries = r.Allow&Query != 0
		e.rule = &r
	} else {
		r, e.restrictsQueries = denyQueriesRule(value)
	}
	for _, zone := range r.Apexes() {
		e.zones = append(e.zones, zone.Lower())
	}
	return e
}

// restrictedZones returns the zones whose queries the entries restrict.
func restrictedZones(entries []*slotEntry) map[record.Name]bool {
	zones := map[record.Name]bool{}
	for _, e := range entries {
		for _, zone := range e.zones {
			zones[zone] = zones[zone] || e.restrictsQueries
		}
	}
	return zones
}

// selectKeys returns the saved keys, followed by the current ones that remain.
func (p *RestorePlan) selectKeys(current, saved []*slotEntry, limit int, o RestoreOptions) []*slotEntry {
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
		case o.KeysInUse && len(wanted) < limit:
			wanted = append(wanted, e)
			p.Deferred = true
		}
	}
	return wanted
}

// selectRules returns the saved rules, followed by the current ones that remain. It decides for each
// zone of a rule.
func (p *RestorePlan) selectRules(current, saved []*slotEntry, o RestoreOptions) ([]*slotEntry, error) {
	wanted := slices.Clone(saved)
	restricted := restrictedZones(saved)

	for _, e := range current {
		if slices.ContainsFunc(saved, e.hasValueOf) {
			continue
		}

		zones := o.divideZones(e, restricted)
		p.Deferred = p.Deferred || len(zones.pending) > 0
		if len(zones.removed) == 0 || e.rule == nil { // a rule that cannot be parsed cannot be divided
			if len(zones.kept)+len(zones.pending) > 0 {
				wanted = append(wanted, e)
			}
			continue
		}

		r := e.rule
		e.isDivided = len(zones.kept) > 0
		p.Removed = append(p.Removed, r.WithZones(zones.removed...))

		// In pending zones, the rule goes on restricting queries. Its other permissions end now.
		interim := Rule{Key: r.Key, Prefixes: r.Prefixes, TLS: r.TLS, Hidden: r.Hidden, Allow: Query}
		for _, part := range slices.Concat(r.SplitOver(zones.kept), interim.SplitOver(zones.pending)) {
			value, err := json.Marshal(part)
			if err != nil {
				return nil, err
			}

			// An interrupted restore may have stored the part already.
			entry := newRuleEntry(e.slot, value)
			if entry.hasValueOf(e) || !slices.ContainsFunc(current, entry.hasValueOf) {
				wanted = append(wanted, entry)
			}
		}
	}
	return wanted, nil
}

// dividedZones holds the zones of a rule that is not in the backup, by their outcome in a restore.
type dividedZones struct {
	kept    []record.Name // the restore does not affect these zones, so the rule remains
	removed []record.Name // the rule ends for these zones
	pending []record.Name // those of removed that are not restored yet, and must stay closed until then
}

// divideZones divides the zones of a rule that is not in the backup. restricted holds the zones
// whose queries the saved rules restrict.
func (o RestoreOptions) divideZones(e *slotEntry, restricted map[record.Name]bool) (zones dividedZones) {
	for _, zone := range e.zones {
		if !o.Exact && zone != EveryZone && !o.InBackup(zone) {
			zones.kept = append(zones.kept, zone)
			continue
		}

		zones.removed = append(zones.removed, zone)
		if e.restrictsQueries && o.IsPending(zone) && !restricted[zone] {
			zones.pending = append(zones.pending, zone)
		}
	}
	return zones
}

func (e *slotEntry) hasValueOf(other *slotEntry) bool { return bytes.Equal(e.value, other.value) }

// isReplacedBy reports whether other is a key of the same name, or a rule for the same zones that
// restricts queries if and only if e does.
func (e *slotEntry) isReplacedBy(other *slotEntry) bool {
	return e.name == other.name && slices.Equal(e.zones, other.zones) && e.restrictsQueries == other.restrictsQueries
}
