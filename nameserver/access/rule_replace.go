package access

import (
	"context"
	"encoding/json"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
)

// RulesIn returns the rules of a view in the order of their IDs.
func RulesIn(view Reader) []Rule {
	out := []Rule{}
	for i := range readState(view).rules {
		if r, ok := readRule(view, i); ok {
			out = append(out, r)
		}
	}
	return out
}

// HasKey reports whether the cluster has a key with this name.
func HasKey(view Reader, name record.Name) bool {
	for i := range readState(view).keys {
		if k, ok := readKey(view, i); ok && k.name == name.Lower() {
			return true
		}
	}
	return false
}

// Replace returns a change that removes the rules selected by remove and adds others. Its
// precondition is that keys and rules are still those of view (record.CauseSetting). Without
// differences, the change has no ops.
func Replace(view Reader, remove func(*Rule) bool, next []Rule) (record.Change, error) {
	s := readState(view)
	c := record.Change{Pre: []record.Precondition{s.precondition()}}
	keys := map[record.Name]bool{"": true}
	for i := range s.keys {
		if k, ok := readKey(view, i); ok {
			keys[k.name] = true
		}
	}
	var freeSlots []uint16 // slots that the new rules can use
	for i := range s.rules {
		r, ok := readRule(view, i)
		if ok && !remove(&r) || !ok && view.Setting(record.SettingRules+record.Setting(i)) != nil { // keep rules of newer releases
			continue
		}
		freeSlots = append(freeSlots, i)
		if ok {
			c.Ops = append(c.Ops, record.Op{Kind: record.OpSetting, Type: record.SettingRules + record.Setting(i)})
		}
	}
	for _, r := range next {
		if err := r.Check(); err != nil {
			return c, err
		}
		if !keys[r.Key] {
			return c, &NotFoundError{fmt.Sprintf("key %v", r.Key)}
		}
		value, err := json.Marshal(r)
		if err != nil {
			return c, err
		}
		if len(value) > record.MaxSetting {
			return c, fmt.Errorf("the rule is too long: %d bytes, at most %d are possible", len(value), record.MaxSetting)
		}
		slot := s.rules
		if len(freeSlots) > 0 {
			slot, freeSlots = freeSlots[0], freeSlots[1:]
		} else if s.rules++; s.rules > record.MaxAccess {
			return c, errFull
		}
		op := record.Op{Kind: record.OpSetting, Type: record.SettingRules + record.Setting(slot), Data: [][]byte{value}}
		if i := slices.IndexFunc(c.Ops, func(existing record.Op) bool { return existing.Type == op.Type }); i >= 0 {
			c.Ops[i] = op
		} else {
			c.Ops = append(c.Ops, op)
		}
	}
	c.Ops = slices.DeleteFunc(c.Ops, func(op record.Op) bool {
		return len(op.Data) == 1 && string(op.Data[0]) == string(view.Setting(op.Type))
	})
	if len(c.Ops) > 0 {
		c.Level = levelOf(c.Ops...)
		s.version++
		c.Ops = append(c.Ops, record.Op{Kind: record.OpSetting, Type: record.SettingAccess, Data: [][]byte{s.encode()}})
	}
	return c, nil
}

// ExistsError is returned if a key with this name already exists.
type ExistsError struct{ Name string }

func (e *ExistsError) Error() string {
	return fmt.Sprintf("key %s already exists; remove it first, or choose another name", e.Name)
}

// ReplaceKey changes the secret or algorithm of a key. Rules and settings with this key then use
// the new one.
func (e *Editor) ReplaceKey(ctx context.Context, k *tsig.Key) (record.Result, error) {
	if err := k.Check(); err != nil {
		return record.Result{}, err
	}
	secret, err := e.sealingSecret()
	if err != nil {
		return record.Result{}, err
	}
	value, err := seal(secret, k)
	if err != nil {
		return record.Result{}, err
	}
	return e.edit(ctx, func(view Reader, s *accessState) (record.Op, error) {
		if s.fingerprint != fingerprint(secret) {
			return record.Op{}, fmt.Errorf("the keys of the cluster are %w; %s", errOtherSecret, e.Secret.copyHint())
		}
		for i := range s.keys {
			if existing, ok := readKey(view, i); ok && existing.name == k.Name.Lower() {
				return record.Op{Kind: record.OpSetting, Type: record.SettingKeys + record.Setting(i), Data: [][]byte{value}}, nil
			}
		}
		return record.Op{}, &NotFoundError{fmt.Sprintf("key %v", k.Name)}
	})
}
