package access

import (
	"cmp"
	"context"
	"crypto/hmac"
	"encoding/hex"
	"encoding/json"
	"errors"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// View is a state that must be closed after use.
type View interface {
	ZoneState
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
	// Uses returns the zone settings that contain each key, for messages, in the form "ZONE SETTING".
	// It reads the settings of all zones. Nil if no setting can contain keys.
	Uses func(keys ...record.Name) map[record.Name][]string
	// OnWithdrawal returns a change of other settings that joins the removal of a key, or the replacement of
	// its secret. SetKeys and RemoveKeysWithRules do not call it. It may be nil.
	OnWithdrawal func(view Reader, old *tsig.Key) (record.Change, error)

	keyIndex settinglist.Index
	queue    record.EditQueue
}

// NotFoundError is returned if a key or rule does not exist. What names it, optionally followed by "; " and advice.
type NotFoundError struct{ What string }

func (e *NotFoundError) Error() string { return "not found: " + e.What }

// Sentence returns the error as a complete sentence, such as "rule 4 does not exist".
func (e *NotFoundError) Sentence() string {
	m := record.ParseMessage(e.What)
	if m.Advice == "" {
		return m.Detail + " does not exist"
	}
	return m.Detail + " does not exist; " + m.Advice
}

// edit proposes the writes of build to keys and rules.
func (e *Editor) edit(ctx context.Context, build func(*settinglist.Edit) error) (record.Result, error) {
	cluster := settinglist.Cluster{
		View:    func() settinglist.View { return e.View() },
		Propose: e.Propose,
		CatchUp: e.CatchUp,
		Queue:   &e.queue,
	}
	return keyList.Update(ctx, cluster, build)
}

// editStep is a part of an edit. It is called again if another change comes first.
type editStep = func(*settinglist.Edit) error

// editAll is edit for several steps, which make one change.
func (e *Editor) editAll(ctx context.Context, steps []editStep) (record.Result, error) {
	return e.edit(ctx, func(edit *settinglist.Edit) error {
		for _, step := range steps {
			if err := step(edit); err != nil {
				return err
			}
		}
		return nil
	})
}

// KeyInfo is a key without its secret.
type KeyInfo struct {
	Name      string `json:"name"`
	Algorithm string `json:"algorithm"`
	Usable    bool   `json:"usable"` // on the node that was queried
	// Settings is the number of zone settings that use the key, such as primaries. Only the Eider API sets it.
	Settings int `json:"settings,omitempty"`
}

// AddKey adds a key. After AdoptSecret, it replaces a key of that name whose secret is lost.
func (e *Editor) AddKey(ctx context.Context, k *tsig.Key) (record.Result, error) {
	return e.AddKeys(ctx, []*tsig.Key{k})
}

// AddKeys is AddKey for several keys. It adds all of them, or none.
func (e *Editor) AddKeys(ctx context.Context, keys []*tsig.Key) (res record.Result, err error) {
	steps := make([]editStep, len(keys))
	isListed := map[record.Name]bool{} // the index of the keys lacks those of the same edit
	for i, k := range keys {
		if err := tsig.CheckName(k.Name); err != nil {
			return res, err
		}
		if isListed[k.Name.Lower()] {
			return res, fmt.Errorf("the key %v is listed twice; remove one of them", k.Name)
		}
		isListed[k.Name.Lower()] = true

		if steps[i], err = e.keyStep(k, false); err != nil {
			return res, err
		}
	}
	return e.editAll(ctx, steps)
}

// ReplaceKey changes the secret or algorithm of a key. Rules and settings with this key then use
// the new one.
func (e *Editor) ReplaceKey(ctx context.Context, k *tsig.Key) (record.Result, error) {
	step, err := e.keyStep(k, true)
	if err != nil {
		return record.Result{}, err
	}
	return e.editAll(ctx, []editStep{e.withdrawalStep(k.Name, k.Secret), step})
}

// withdrawalStep returns the step that calls OnWithdrawal for a key that gets the secret next, or is removed
// if that is nil. It must precede the step that writes the key.
func (e *Editor) withdrawalStep(name record.Name, next []byte) editStep {
	return func(edit *settinglist.Edit) error {
		stored, _, exists := keyList.Lookup(&e.keyIndex, edit, name.Lower().String())
		if !exists || e.OnWithdrawal == nil {
			return nil
		}

		old, _ := e.Secret.open(stored) // a key that cannot be decrypted must still be replaceable
		if old == nil || hmac.Equal(old.Secret, next) {
			return nil
		}

		change, err := e.OnWithdrawal(edit.Before(), old)
		edit.Include(change)
		return err
	}
}

// keyStep encrypts a key, and returns the step that stores it. The key must exist if and only if replace is set.
func (e *Editor) keyStep(k *tsig.Key, replace bool) (editStep, error) {
	if err := k.Check(); err != nil {
		return nil, err
	}
	secret, err := e.sealingSecret()
	if err != nil {
		return nil, err
	}
	sealed, err := seal(secret, k)
	if err != nil {
		return nil, err
	}
	ownFingerprint := fingerprint(secret)
	set, _ := e.Secret.read() // sealingSecret has succeeded
	return func(edit *settinglist.Edit) error {
		previous, slot, exists := keyList.Lookup(&e.keyIndex, edit, sealed.Name)
		choice := SecretChoiceOf(edit)
		isChosen := choice.Current == fingerprintText(secret) || choice.IsSwitched // after a concurrent switch, the leader re-encrypts it
		isLost := exists && choice.hasAdopted(secret) && set.inFiles.with(secret).indexFor(previous.value()) < 0
		isForeign := !isChosen && set.inFiles.with(secret).find(hex.EncodeToString(edit.Extra())) == nil
		switch {
		case exists && !replace && !isLost:
			return &ExistsError{sealed.Name}
		case isForeign && (replace || hasKeys(edit)):
			return e.Secret.wrongSecretError()
		case exists:
			keyList.Set(edit, slot, sealed)
		case replace:
			return &NotFoundError{fmt.Sprintf("key %v", k.Name)}
		default:
			if err := checkNotInViews(edit, k.Name.Lower()); err != nil {
				return err
			}
			keyList.Add(edit, sealed)
		}
		copy(edit.Extra(), ownFingerprint[:])
		return nil
	}, nil
}

// sealingSecret returns the secret for encrypting a new key.
func (e *Editor) sealingSecret() ([]byte, error) {
	view, err := settinglist.OrEmpty(e.View())
	defer view.Close()
	if err != nil {
		return nil, err
	}
	return e.Secret.forSealing(view)
}

// maxListedUses is the maximum number of settings in the message about a key that is still in use.
const maxListedUses = 5

// checkUnused returns an error if a zone setting contains one of the keys, for transfers or for NOTIFY.
func (e *Editor) checkUnused(names ...record.Name) error {
	if e.Uses == nil {
		return nil
	}
	usesByKey := e.Uses(names...)
	at := slices.IndexFunc(names, func(name record.Name) bool { return len(usesByKey[name]) > 0 })
	if at < 0 {
		return nil
	}

	name := names[at]
	uses := usesByKey[name]
	text := phrase.ListFirst(uses, maxListedUses, ", ")
	zone, setting, _ := strings.Cut(uses[0], " ") // the text of a name has no spaces
	return fmt.Errorf("the key %v is used by zone settings: %s; `%s` shows the value; set it without the key first: %s",
		name, text, suggest.Command("eider zone show %v", zone), suggest.Command("eider zone set %v %v=VALUE", zone, setting))
}

// RemoveKey removes a key with its dormant grants. It fails if another rule, a view or a zone setting contains the key.
func (e *Editor) RemoveKey(ctx context.Context, name record.Name) (record.Result, error) {
	name = name.Lower()
	if e.CatchUp != nil { // another node may just have added the key to a zone setting
		e.CatchUp(ctx)
	}
	return e.edit(ctx, func(edit *settinglist.Edit) error {
		for _, r := range RulesIn(edit) {
			switch {
			case r.Key != name:
			case r.hasNoEffect():
				edit.Write(ruleList.Setting(r.ID-1), nil)
			default:
				return fmt.Errorf("rule %d of the zone %v uses the key %v; remove that rule first: %s",
					r.ID, effectiveParts(&r)[0].Apexes()[0], name, suggest.Command("eider acl remove %v", r.ID))
			}
		}
		if err := cmp.Or(e.checkUnused(name), checkNotInViews(edit, name), e.withdrawalStep(name, nil)(edit)); err != nil {
			return err
		}
		return keyList.RemoveIndexed(&e.keyIndex, edit, name.String(), &NotFoundError{fmt.Sprintf("key %v", name)})
	})
}

// RemoveKeyWithRules removes all rules of a key in one step, and the key if it exists. It fails if a zone
// setting contains the key.
func (e *Editor) RemoveKeyWithRules(ctx context.Context, name record.Name) (record.Result, error) {
	return e.editAll(ctx, []editStep{e.withdrawalStep(name, nil), e.removalStep([]record.Name{name.Lower()})})
}

// removalStep returns the step that removes keys with all their rules. The names are in lower case.
func (e *Editor) removalStep(names []record.Name) editStep {
	isRemoved := make(map[record.Name]bool, len(names))
	for _, name := range names {
		isRemoved[name] = true
	}

	return func(edit *settinglist.Edit) error {
		for slot, r := range ruleList.All(edit.Before()) {
			if isRemoved[r.Key] {
				edit.Write(ruleList.Setting(slot), nil)
			}
		}

		if err := e.checkUnused(names...); err != nil {
			return err
		}
		for _, name := range names {
			if err := checkNotInViews(edit, name); err != nil {
				return err
			}
			if err := keyList.RemoveIndexed(&e.keyIndex, edit, name.String(), nil); err != nil {
				return err
			}
		}
		return nil
	}
}

// Keys returns all keys, ordered by name.
func (e *Editor) Keys() ([]KeyInfo, error) {
	view, err := settinglist.OrEmpty(e.View())
	defer view.Close()
	out := []KeyInfo{}
	for _, k := range keyList.Sorted(view) {
		_, err := e.Secret.open(k)
		out = append(out, KeyInfo{Name: k.Name, Algorithm: k.Algorithm, Usable: err == nil})
	}
	return out, err
}

// Key returns a key with its secret.
func (e *Editor) Key(name record.Name) (*tsig.Key, error) {
	view, err := settinglist.OrEmpty(e.View())
	defer view.Close()
	if k, _, ok := keyList.Lookup(&e.keyIndex, view, name.Lower().String()); ok {
		return e.Secret.open(k)
	}
	return nil, cmp.Or[error](err, &NotFoundError{fmt.Sprintf("key %v", name)})
}

// mappedBits is the length of the prefix of IPv4-mapped IPv6 addresses (RFC 4291 section 2.5.5.2).
const mappedBits = 96

// UnmapPrefix returns the IPv4 form of a prefix of IPv4-mapped addresses, and any other prefix as it is.
func UnmapPrefix(p netip.Prefix) netip.Prefix {
	if !p.Addr().Is4In6() || p.Bits() < mappedBits {
		return p
	}
	return netip.PrefixFrom(p.Addr().Unmap(), p.Bits()-mappedBits)
}

// AddRule adds a rule and returns its ID.
func (e *Editor) AddRule(ctx context.Context, r Rule) (id int, res record.Result, err error) {
	ids, res, err := e.AddRules(ctx, []Rule{r})
	return ids[0], res, err
}

// AddRules adds all rules in their order, or none. It returns an ID for each, which is only valid without an error.
func (e *Editor) AddRules(ctx context.Context, rules []Rule) (ids []int, res record.Result, err error) {
	ids = make([]int, len(rules))
	steps := make([]editStep, len(rules))
	for i, r := range rules {
		if len(r.Dormant) > 0 {
			return ids, res, errDormantInput
		}

		steps[i], err = e.ruleStep(r, func(edit *settinglist.Edit, r Rule) error {
			if err := checkOwnKey(edit, &r, 0); err != nil {
				return err
			}
			ids[i] = addRule(edit, r) + 1
			return nil
		})
		if err != nil {
			return ids, res, err
		}
	}

	res, err = e.editAll(ctx, steps)
	return ids, res, err
}

// ReplaceRuleIf replaces the rule with this ID in one step. See RemoveRuleIf for isExpected.
func (e *Editor) ReplaceRuleIf(ctx context.Context, id int, r Rule, isExpected func(*Rule) bool) error {
	step, err := e.ruleStep(r, func(edit *settinglist.Edit, r Rule) error {
		previous, ok := ruleList.Decode(ruleValue(edit, id))
		switch {
		case !ok:
			return &NotFoundError{fmt.Sprintf("rule %d", id)}
		case isExpected != nil && !isExpected(&previous):
			return fmt.Errorf("cannot replace rule %d: %w", id, ErrOtherRule)
		}

		if err := checkOwnKey(edit, &r, id); err != nil {
			return err
		}
		ruleList.Set(edit, id-1, r.replacementOf(&previous))
		return nil
	})
	if err != nil {
		return err
	}

	_, err = e.edit(ctx, step)
	return err
}

// ruleValue returns the stored value of the rule with an ID, or nil.
func ruleValue(view Reader, id int) []byte {
	if id < 1 || id > ruleList.Used(view) {
		return nil
	}
	return view.Setting(ruleList.Setting(id - 1))
}

// ruleStep checks a rule, and returns the step that passes its stored form to write.
func (e *Editor) ruleStep(r Rule, write func(*settinglist.Edit, Rule) error) (editStep, error) {
	if err := r.Check(); err != nil {
		return nil, err
	}
	r.ID = 0
	r.Prefixes = slices.Clone(r.Prefixes)
	for i, p := range r.Prefixes {
		if !p.Addr().Is4In6() {
			continue
		}
		if p.Bits() < mappedBits {
			return nil, fmt.Errorf("the prefix %v contains both IPv4 and IPv6 addresses; "+
				"specify for example 192.0.2.0/24, or 0.0.0.0/0 for all IPv4 addresses",
				p)
		}
		r.Prefixes[i] = UnmapPrefix(p) // client addresses are also unmapped before the comparison
	}
	return func(edit *settinglist.Edit) error {
		if r.Key != "" && !e.hasKey(edit, r.Key) {
			if err := tsig.CheckName(r.Key); err != nil {
				return err
			}
			return &NotFoundError{fmt.Sprintf("key %v; add it first: %s", r.Key, suggest.Command("eider key add %v", r.Key))}
		}
		return write(edit, r)
	}, nil
}

func (e *Editor) hasKey(view Reader, name record.Name) bool {
	_, _, ok := keyList.Lookup(&e.keyIndex, view, name.String())
	return ok
}

// RemoveRuleZone removes a zone from the rule with this ID, and the rule with its last zone.
func (e *Editor) RemoveRuleZone(ctx context.Context, id int, apex record.Name) (record.Result, error) {
	return e.RemoveRuleIf(ctx, id, &apex, nil)
}

// RemoveRule removes the rule with this ID.
func (e *Editor) RemoveRule(ctx context.Context, id int) (record.Result, error) {
	return e.RemoveRuleIf(ctx, id, nil, nil)
}

// ErrOtherRule is returned if a rule is not the one that its removal or replacement expects.
var ErrOtherRule = errors.New("it differs from the expected rule, so nothing was changed; list the rules again")

// RemoveRuleIf is RemoveRuleZone, or RemoveRule if apex is nil. Unless isExpected is nil, it must accept
// the rule that has the ID when the change is applied.
func (e *Editor) RemoveRuleIf(ctx context.Context, id int, apex *record.Name, isExpected func(*Rule) bool) (record.Result, error) {
	return e.edit(ctx, func(edit *settinglist.Edit) error {
		value := ruleValue(edit, id)
		r, isValid := ruleList.Decode(value)
		matches := isExpected == nil || (isValid && isExpected(&r))
		switch {
		case value != nil && !matches:
			return fmt.Errorf("cannot remove rule %d: %w", id, ErrOtherRule)
		case apex != nil:
			if !isValid || !removeZones(edit, id-1, r, apex.Equal) {
				return &NotFoundError{fmt.Sprintf("rule %d that names the zone %v", id, *apex)}
			}
		case value == nil:
			return &NotFoundError{fmt.Sprintf("rule %d", id)}
		default:
			edit.Write(ruleList.Setting(id-1), nil)
		}
		return nil
	})
}

// Rules returns all rules in the order of their IDs.
func (e *Editor) Rules() ([]Rule, error) {
	view, err := settinglist.OrEmpty(e.View())
	defer view.Close()
	return RulesIn(view), err
}

// counter is shared by keys and rules. Its further data is the fingerprint of the secret.
var counter = settinglist.Counter{Setting: record.SettingAccess, Lists: 2, Extra: 8}

var keyList = settinglist.Declare(settinglist.List[sealedKey]{
	Kind: settinglist.Kind{
		Name: "key", Plural: "keys", First: record.SettingKeys, Limit: record.MaxCredentials,
		Counter: counter, Restore: settinglist.WithZones,
	},
	Key:    func(k sealedKey) string { return k.Name },
	Decode: decodeKey,
	Clone:  func(k sealedKey) sealedKey { return k },
})

var ruleList = settinglist.Declare(settinglist.List[Rule]{Kind: settinglist.Kind{
	Name: "rule", Plural: "access rules", First: record.SettingRules, Limit: record.MaxCredentials,
	Counter: counter, Position: 1, Restore: settinglist.WithZones,
}, Size: ruleSize, Clone: cloneRule})

func cloneRule(r Rule) Rule {
	r.Zones = slices.Clone(r.Zones)
	r.Prefixes = slices.Clone(r.Prefixes)
	r.Types = slices.Clone(r.Types)
	r.ExceptKeys = slices.Clone(r.ExceptKeys)
	r.Dormant = slices.Clone(r.Dormant)
	return r
}

// ruleSize returns the size of a rule without its dormant zones, for which there is further room.
func ruleSize(r Rule) int {
	r.Dormant = nil
	value, _ := json.Marshal(r) // the caller encodes it, too
	return len(value)
}

// RulesIn returns the rules of a view in the order of their IDs.
func RulesIn(view Reader) []Rule {
	out := make([]Rule, 0, ruleList.Used(view))
	for slot, r := range ruleList.All(view) {
		r.ID = slot + 1
		out = append(out, r)
	}
	return out
}

// HasKey reports whether the cluster has a key with this name.
func HasKey(view Reader, name record.Name) bool { return keyList.Has(view, name.Lower().String()) }

// removeZones removes the selected zones from the rule in a slot, and the rule with its last zone. It
// reports whether there were any.
func removeZones(edit *settinglist.Edit, slot int, r Rule, selected func(record.Name) bool) bool {
	rest := slices.DeleteFunc(slices.Clone(r.Apexes()), selected)
	switch len(rest) {
	case len(r.Apexes()):
		return false
	case 0:
		edit.Write(ruleList.Setting(slot), nil)
	default:
		r.ID = 0
		ruleList.Set(edit, slot, r.WithZones(rest...))
	}
	return true
}

// Replace returns a change that removes the rules selected by remove and adds others. remove sees a
// rule for several zones as one rule for each. The precondition of the change is that keys and rules
// are still those of view (record.CauseSetting). Without differences, it has no ops. An added rule keeps
// its ID if that is free, since the first matching rule selects the view of a transfer.
func Replace(view Reader, remove func(*Rule) bool, next []Rule) (record.Change, error) {
	edit := ruleList.Edit(view)
	for _, r := range RulesIn(view) { // rules of newer releases remain
		removeZones(edit, r.ID-1, r, func(zone record.Name) bool {
			single := r.WithZones(zone)
			return remove(&single)
		})
	}
	for _, r := range next {
		if err := r.Check(); err != nil {
			return record.Change{}, err
		}
		if r.Key != "" && !HasKey(view, r.Key) {
			return record.Change{}, &NotFoundError{fmt.Sprintf("key %v", r.Key)}
		}

		slot := r.ID - 1
		r.ID = 0
		if slot >= 0 && slot < ruleList.Limit && edit.Setting(ruleList.Setting(slot)) == nil {
			ruleList.Set(edit, slot, r)
		} else {
			addRule(edit, r)
		}
	}

	edit.SkipUnchanged()
	return edit.Change()
}

// RemoveRulesOf returns the change that removes the rules that name a token or a user. It belongs to the
// change that removes the credential, and has a precondition even if there are no rules.
func RemoveRulesOf(view Reader, client Client) (record.Change, error) {
	edit := ruleList.Edit(view)
	for slot, r := range ruleList.All(view) {
		namesToken := r.Token != "" && r.Token == client.Token
		namesUser := r.User != "" && r.User == client.User
		if namesToken || namesUser {
			edit.Write(ruleList.Setting(slot), nil)
		}
	}
	return edit.Change()
}

// ExistsError is returned if a key with this name already exists.
type ExistsError struct{ Name string }

func (e *ExistsError) Error() string {
	return fmt.Sprintf("key %s already exists; choose another name, or replace its secret with `eider key rotate NAME`", e.Name)
}
