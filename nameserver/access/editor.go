package access

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/nameserver/tsig"
	"github.com/eider-dns/eider/store/record"
)

// View is a Reader that must be closed after use.
type View interface {
	Reader
	Close()
}

// Editor changes keys and rules. Its methods are safe for concurrent use on any node: if another
// change comes first, the change is prepared again.
type Editor struct {
	Secret  *Secret
	View    func() View // nil if the node has no data yet
	Propose func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	// CatchUp waits briefly until View contains all changes that any node has confirmed. A key may
	// be added on one node, and immediately afterwards a rule with that key on another. Nil if View
	// is always current.
	CatchUp func(ctx context.Context)
	// Uses returns the zone settings that contain a key, for messages, in the form "ZONE SETTING".
	// Nil if no setting can contain keys.
	Uses func(key record.Name) []string
}

var (
	errNoView = errors.New("the node has no data yet")
	errFull   = fmt.Errorf("limit reached: at most %d are possible", record.MaxAccess)
)

// NotFoundError is returned if a key or rule does not exist.
type NotFoundError struct{ What string }

func (e *NotFoundError) Error() string { return "not found: " + e.What }

// edit proposes the change that plan returns for the current state.
func (e *Editor) edit(ctx context.Context, plan func(view Reader, s *accessState) (record.Op, error)) (record.Result, error) {
	return record.Edit(ctx, "keys and rules", e.Propose, e.CatchUp, func() (record.Change, error) { return e.plan(plan) })
}

func (e *Editor) plan(plan func(view Reader, s *accessState) (record.Op, error)) (record.Change, error) {
	view := e.View()
	if view == nil {
		return record.Change{}, errNoView
	}
	defer view.Close()
	s := readState(view)
	pre := s.precondition()
	op, err := plan(view, &s)
	if err != nil {
		return record.Change{}, err
	}
	s.version++
	return record.Change{
		Level: levelOf(op),
		Pre:   []record.Precondition{pre},
		Ops:   []record.Op{op, {Kind: record.OpSetting, Type: record.SettingAccess, Data: [][]byte{s.encode()}}},
	}, nil
}

// freeSlot returns the first free slot, and the number of slots including it.
func freeSlot(view Reader, first record.Setting, used uint16) (slot, newUsed uint16, err error) {
	for i := range used {
		if view.Setting(first+record.Setting(i)) == nil {
			return i, used, nil
		}
	}
	if used >= record.MaxAccess {
		return 0, used, errFull
	}
	return used, used + 1, nil
}

// KeyInfo is a key without its secret.
type KeyInfo struct {
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Usable    bool   `json:"usable"` // on the node that was queried
}

// AddKey adds a key.
func (e *Editor) AddKey(ctx context.Context, k *tsig.Key) (record.Result, error) {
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
	ownFingerprint := fingerprint(secret)
	return e.edit(ctx, func(view Reader, s *accessState) (record.Op, error) {
		hasKeys := false
		for i := range s.keys {
			existing, ok := readKey(view, i)
			hasKeys = hasKeys || ok
			if ok && existing.name == k.Name.Lower() {
				return record.Op{}, &ExistsError{existing.Name}
			}
		}
		if hasKeys && s.fingerprint != ownFingerprint {
			return record.Op{}, fmt.Errorf("the keys of the cluster are %w; %s", errOtherSecret, e.Secret.copyHint())
		}
		s.fingerprint = ownFingerprint
		slot, used, err := freeSlot(view, record.SettingKeys, s.keys)
		s.keys = used
		return record.Op{Kind: record.OpSetting, Type: record.SettingKeys + record.Setting(slot), Data: [][]byte{value}}, err
	})
}

// sealingSecret returns the secret for encrypting a new key. If existing keys cannot be decrypted,
// Keys has already read the file again; without any keys, the file may have been replaced.
func (e *Editor) sealingSecret() ([]byte, error) {
	keys, err := e.Keys()
	if err != nil {
		return nil, err
	}
	secret, err := e.Secret.read()
	switch {
	case err != nil && len(keys) > 0:
		return nil, fmt.Errorf("%w; %s", err, e.Secret.copyHint())
	case err != nil:
		return nil, fmt.Errorf("%w; run `eider key init-secret` and copy the file to all nodes", err)
	case len(keys) == 0:
		secret = e.Secret.reload(secret)
	}
	return secret, nil
}

// maxListedUses is the maximum number of settings in the message about a key that is still in use.
const maxListedUses = 5

// checkUnused returns an error if a zone setting contains the key, for transfers or for NOTIFY.
func (e *Editor) checkUnused(name record.Name) error {
	if e.Uses == nil {
		return nil
	}
	uses := e.Uses(name)
	if len(uses) == 0 {
		return nil
	}
	text := strings.Join(uses[:min(len(uses), maxListedUses)], ", ")
	if more := len(uses) - maxListedUses; more > 0 {
		text += fmt.Sprintf(" and %d more", more)
	}
	return fmt.Errorf("the key %v is used by zone settings: %s; change them first: eider zone set %s=", name, text, uses[0])
}

// RemoveKey removes a key. It fails if a rule or a zone setting contains the key.
func (e *Editor) RemoveKey(ctx context.Context, name record.Name) (record.Result, error) {
	name = name.Lower()
	if e.CatchUp != nil { // another node may just have added the key to a zone setting
		e.CatchUp(ctx)
	}
	return e.edit(ctx, func(view Reader, s *accessState) (record.Op, error) {
		for i := range s.rules {
			if r, ok := readRule(view, i); ok && r.Key == name {
				return record.Op{}, fmt.Errorf("rule %d of the zone %v uses the key %v; remove that rule first: eider acl remove %d", r.ID, r.Zone, name, r.ID)
			}
		}
		if err := e.checkUnused(name); err != nil {
			return record.Op{}, err
		}
		for i := range s.keys {
			if existing, ok := readKey(view, i); ok && existing.name == name {
				return record.Op{Kind: record.OpSetting, Type: record.SettingKeys + record.Setting(i)}, nil
			}
		}
		return record.Op{}, &NotFoundError{fmt.Sprintf("key %v", name)}
	})
}

// Keys returns all keys, ordered by name.
func (e *Editor) Keys() ([]KeyInfo, error) {
	view := e.View()
	if view == nil {
		return nil, errNoView
	}
	defer view.Close()
	out := []KeyInfo{}
	for i := range readState(view).keys {
		if k, ok := readKey(view, i); ok {
			_, err := e.Secret.open(k)
			out = append(out, KeyInfo{Name: k.Name, Algorithm: k.Algorithm, Usable: err == nil})
		}
	}
	slices.SortFunc(out, func(a, b KeyInfo) int {
		if a.Name < b.Name {
			return -1
		}
		return 1
	})
	return out, nil
}

// Key returns a key with its secret.
func (e *Editor) Key(name record.Name) (*tsig.Key, error) {
	view := e.View()
	if view == nil {
		return nil, errNoView
	}
	defer view.Close()
	for i := range readState(view).keys {
		if k, ok := readKey(view, i); ok && k.name == name.Lower() {
			return e.Secret.open(k)
		}
	}
	return nil, &NotFoundError{fmt.Sprintf("key %v", name)}
}

// mappedBits is the length of the prefix of IPv4-mapped IPv6 addresses (RFC 4291 section 2.5.5.2).
const mappedBits = 96

// AddRule adds a rule and returns its ID.
func (e *Editor) AddRule(ctx context.Context, r Rule) (id int, res record.Result, err error) {
	if err := r.Check(); err != nil {
		return 0, res, err
	}
	r.ID = 0
	r.Prefixes = slices.Clone(r.Prefixes)
	for i, p := range r.Prefixes {
		if !p.Addr().Is4In6() {
			continue
		}
		if p.Bits() < mappedBits {
			return 0, res, fmt.Errorf("the prefix %v contains both IPv4 and IPv6 addresses; specify for example 192.0.2.0/24, or 0.0.0.0/0 for all IPv4 addresses", p)
		}
		r.Prefixes[i] = netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-mappedBits) // client addresses are also unmapped before the comparison
	}
	value, err := json.Marshal(r)
	if err != nil {
		return 0, res, err
	}
	if len(value) > record.MaxSetting {
		return 0, res, fmt.Errorf("the rule is too long: %d bytes, at most %d are possible; split it into two", len(value), record.MaxSetting)
	}
	res, err = e.edit(ctx, func(view Reader, s *accessState) (record.Op, error) {
		known := r.Key == ""
		for i := range s.keys {
			k, ok := readKey(view, i)
			known = known || ok && k.name == r.Key
		}
		if !known {
			return record.Op{}, &NotFoundError{fmt.Sprintf("key %v; add it first: eider key add %v", r.Key, r.Key)}
		}
		slot, used, err := freeSlot(view, record.SettingRules, s.rules)
		s.rules, id = used, int(slot)+1
		return record.Op{Kind: record.OpSetting, Type: record.SettingRules + record.Setting(slot), Data: [][]byte{value}}, err
	})
	return id, res, err
}

// RemoveRule removes the rule with this ID.
func (e *Editor) RemoveRule(ctx context.Context, id int) (record.Result, error) {
	return e.edit(ctx, func(view Reader, s *accessState) (record.Op, error) {
		setting := record.SettingRules + record.Setting(id-1)
		if id < 1 || id > int(s.rules) || view.Setting(setting) == nil {
			return record.Op{}, &NotFoundError{fmt.Sprintf("rule %d", id)}
		}
		return record.Op{Kind: record.OpSetting, Type: setting}, nil
	})
}

// Rules returns all rules in the order of their IDs.
func (e *Editor) Rules() ([]Rule, error) {
	view := e.View()
	if view == nil {
		return nil, errNoView
	}
	defer view.Close()
	out := []Rule{}
	for i := range readState(view).rules {
		if r, ok := readRule(view, i); ok {
			out = append(out, r)
		}
	}
	return out, nil
}
