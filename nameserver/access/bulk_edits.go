package access

import (
	"context"
	"slices"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// This file has the edits with which `eider sync` changes many keys or rules in one change.

// KeysIn returns the keys of a view by their names. A key is nil if it cannot be decrypted.
func (s *Secret) KeysIn(view Reader) map[string]*tsig.Key {
	keys := make(map[string]*tsig.Key, keyList.Used(view))
	for _, stored := range keyList.All(view) {
		key, err := s.open(stored)
		if err != nil {
			key = nil
		}
		keys[stored.Name] = key
	}
	return keys
}

// AlgorithmsIn returns the algorithms of the keys of a view, by the names of the keys.
func AlgorithmsIn(view Reader) map[string]string {
	algorithms := make(map[string]string, keyList.Used(view))
	for _, stored := range keyList.All(view) {
		algorithms[stored.Name] = stored.Algorithm
	}
	return algorithms
}

// SetKeys adds some keys, and replaces others. Their names must differ.
func (e *Editor) SetKeys(ctx context.Context, added, replaced []*tsig.Key) error {
	var steps []editStep
	for i, k := range slices.Concat(added, replaced) {
		step, err := e.keyStep(k, i >= len(added))
		if err != nil {
			return err
		}
		steps = append(steps, step)
	}

	_, err := e.editAll(ctx, steps)
	return err
}

// RemoveKeysWithRules is like RemoveKeyWithRules. The names are in lower case.
func (e *Editor) RemoveKeysWithRules(ctx context.Context, names []record.Name) error {
	_, err := e.edit(ctx, e.removalStep(names))
	return err
}

// ExchangeRules adds some rules, and removes those with some IDs. It is for a sandbox, in which no other
// change can give an ID to another rule.
func (e *Editor) ExchangeRules(ctx context.Context, added []Rule, removed []int) error {
	updatesView := map[record.Name]bool{} // by key; checkOwnKey reads all rules, and only refuses these keys
	steps := []editStep{func(edit *settinglist.Edit) error {
		for _, id := range removed {
			edit.Write(ruleList.Setting(id-1), nil)
		}

		for _, r := range slices.Concat(RulesIn(edit.Before()), added) {
			if r.UpdatesView() {
				updatesView[r.Key] = true
			}
		}
		return nil
	}}

	for _, r := range added {
		step, err := e.ruleStep(r, func(edit *settinglist.Edit, r Rule) error {
			if updatesView[r.Key] {
				if err := checkOwnKey(edit, &r, 0); err != nil {
					return err
				}
			}
			addRule(edit, r)
			return nil
		})
		if err != nil {
			return err
		}
		steps = append(steps, step)
	}

	_, err := e.editAll(ctx, steps)
	return err
}

// CloseDeletedZones prepares the removal of some rules, which willGo selects by their IDs and keys. Each deleted
// zone that would lose its last rule for queries gets one that admits no client, so that it is private if it
// returns. CloseDeletedZones returns those zones.
func (e *Editor) CloseDeletedZones(ctx context.Context, willGo func(id int, key record.Name) bool) ([]record.Name, error) {
	now := e.View()
	defer now.Close()

	entries := readRuleEntries(now)
	rest := slices.DeleteFunc(slices.Clone(entries), func(entry *slotEntry) bool {
		return entry.rule != nil && willGo(int(entry.slot-record.SettingRules)+1, entry.rule.Key)
	})
	zones := slices.DeleteFunc(openedZones(entries, rest), func(zone record.Name) bool {
		_, exists := now.FindZone(zone)
		_, wasDeleted := now.Tombstone(zone)
		return exists || !wasDeleted
	})
	if len(zones) == 0 {
		return nil, nil
	}

	former := restrictionsOfEntries(entries)
	var rules []Rule
	for _, zone := range zones {
		rules = append(rules, Placeholder(zone, former.Hides(zone.Key())))
	}
	return zones, e.ExchangeRules(ctx, rules, nil)
}

// Placeholder returns the rule that keeps a zone closed in the absence of its own rules for queries.
func Placeholder(zone record.Name, isHidden bool) Rule {
	rule := noClients.WithZones(zone)
	rule.Hidden = isHidden
	return rule
}
