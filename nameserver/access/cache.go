package access

import (
	"bytes"
	"maps"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// Cache creates a new Snapshot when keys or rules have changed. It decodes, decrypts and indexes only
// the changed ones. It is safe for concurrent use.
type Cache struct {
	secret  *Secret
	current atomic.Pointer[Snapshot]

	mu       sync.Mutex
	decoders *decoders // a pointer, so that Cache stays comparable; nil until its first use
}

type decoders struct {
	keys  settinglist.Decoder[cachedKey]
	rules settinglist.Decoder[Rule]
}

// cachedKey is a stored key and the result of decrypting it.
type cachedKey struct {
	sealed sealedKey
	opened *tsig.Key // nil if it could not be decrypted
}

// NewCache returns a Cache that decrypts keys with secret.
func NewCache(secret *Secret) *Cache { return &Cache{secret: secret} }

// decryptRetryInterval is the interval for decrypting keys again after a failure: the secret file
// may be copied to a running node.
const decryptRetryInterval = time.Second

// At returns the Snapshot for a view. If nothing has changed, it only compares one setting.
func (c *Cache) At(view Reader) *Snapshot {
	if s := c.current.Load(); s.isValidFor(view) {
		return s
	}
	c.mu.Lock()
	defer c.mu.Unlock()
	previous := c.current.Load()
	if previous.isValidFor(view) {
		return previous
	}
	if previous == nil {
		previous = new(Snapshot)
		c.decoders = &decoders{}
	}

	rules := c.decoders.rules.Read(&ruleList.Kind, view, decodeEffectiveRule)
	s := previous.withRules(rules.Removed, rules.Added)
	s.counter = bytes.Clone(view.Setting(record.SettingAccess))
	s.createdAt = time.Now()
	c.updateKeys(view, s)
	c.current.Store(s)
	return s
}

// isValidFor reports whether s, which may be nil, has the keys and rules of a view.
func (s *Snapshot) isValidFor(view Reader) bool {
	if s == nil || !bytes.Equal(view.Setting(record.SettingAccess), s.counter) {
		return false
	}

	// The secret that decrypts a key can appear without any change to the view.
	return len(s.undecryptableKeys) == 0 || time.Since(s.createdAt) < decryptRetryInterval
}

// updateKeys replaces the keys that s shares with the previous Snapshot by those of a view.
func (c *Cache) updateKeys(view Reader, s *Snapshot) {
	keys := c.decoders.keys.Read(&keyList.Kind, view, func(slot int, value []byte) *cachedKey {
		if sealed, ok := keyList.DecodeSlot(slot, value); ok {
			return &cachedKey{sealed: sealed}
		}
		return nil
	})

	outdated := cloneOrMake(s.undecryptableKeys)
	for _, k := range slices.Concat(keys.Removed, keys.Added) {
		outdated[k.sealed.name] = struct{}{}
	}
	if len(outdated) == 0 {
		return
	}

	s.keys = cloneOrMake(s.keys)
	s.undecryptableKeys = map[record.Name]struct{}{}
	for name := range outdated {
		delete(s.keys, name)
	}

	for _, k := range keys.Entries {
		if k == nil {
			continue
		}
		if _, ok := outdated[k.sealed.name]; !ok {
			continue
		}

		if k.opened == nil {
			var err error
			if k.opened, err = c.secret.open(k.sealed); err != nil {
				k.opened = nil
				s.undecryptableKeys[k.sealed.name] = struct{}{}
				continue
			}
		}
		s.keys[k.opened.Name] = k.opened
	}
}

// decodeEffectiveRule returns the rule in a stored value, or nil.
func decodeEffectiveRule(slot int, value []byte) *Rule {
	r, ok := ruleList.DecodeSlot(slot, value)
	if !ok {
		r, ok = denyQueriesRule(value)
	}
	if !ok {
		return nil
	}

	r.ID = slot + 1
	return &r
}

// RuleAt returns the rule in a setting. It returns nil for a free slot, and for any other kind of setting.
func RuleAt(view Reader, id record.Setting) *Rule {
	if !record.IsRuleSetting(id) || view.Setting(id) == nil {
		return nil
	}
	return decodeEffectiveRule(int(id-record.SettingRules), view.Setting(id))
}

// With returns the rules of a private copy of the state, which differs from the state of s in some
// settings. Its keys are those of s. A shared [Cache] must never see such a copy, since another change
// may get the same counter.
func (s *Snapshot) With(before, after Reader, changed []record.Setting) *Snapshot {
	if !slices.ContainsFunc(changed, record.IsRuleSetting) {
		return s
	}

	var removed, added []*Rule
	for _, id := range changed {
		removed = append(removed, RuleAt(before, id))
		added = append(added, RuleAt(after, id))
	}
	return s.withRules(removed, added)
}

// newSnapshot returns a Snapshot without keys. It skips rules that are nil.
func newSnapshot(rules []*Rule) *Snapshot { return new(Snapshot).withRules(nil, rules) }

// withRules returns a copy of s without some rules, and with others. The zones that none of them names
// share their sets with s.
func (s *Snapshot) withRules(removed, added []*Rule) *Snapshot {
	dormant := replaceDormantRules(s.dormant, removed, added)
	added = effectiveParts(added...)
	isRemoved := map[int]bool{}
	addedTo := map[record.Name][]*Rule{} // has all changed zones, in lower case
	for _, r := range effectiveParts(removed...) {
		isRemoved[r.ID] = true
		for _, zone := range r.Apexes() {
			addedTo[zone.Lower()] = nil
		}
	}
	for _, r := range added {
		for _, zone := range r.Apexes() {
			addedTo[zone.Lower()] = append(addedTo[zone.Lower()], r)
		}
	}

	merge := func(previous, added []*Rule) []*Rule {
		rules := append(slices.DeleteFunc(slices.Clone(previous), func(r *Rule) bool { return isRemoved[r.ID] }), added...)
		slices.SortStableFunc(rules, func(a, b *Rule) int { return a.ID - b.ID })
		return rules
	}

	next := &Snapshot{keys: s.keys, undecryptableKeys: s.undecryptableKeys, list: merge(s.list, added), dormant: dormant}
	next.hasOwnRules = slices.ContainsFunc(next.list, func(r *Rule) bool { return r.Own })
	next.hasMemberRules = slices.ContainsFunc(next.list, func(r *Rule) bool { return r.Members })

	next.rules = cloneOrMake(s.rules)
	next.queryRules = cloneOrMake(s.queryRules)
	for zone, added := range addedTo {
		delete(next.rules, zone)
		delete(next.queryRules, string(zone.Key()))
		for _, r := range merge(s.rules[zone].list(), added) {
			next.addRule(zone, r)
		}
	}
	return next
}

func (s *Snapshot) addRule(zone record.Name, r *Rule) {
	addToZone(s.rules, zone, zone, r)
	if r.Allow&Query != 0 {
		addToZone(s.queryRules, string(zone.Key()), zone, r)
	}
}

// cloneOrMake returns a copy of m that is not nil.
func cloneOrMake[K comparable, V any](m map[K]V) map[K]V {
	if m == nil {
		return map[K]V{}
	}
	return maps.Clone(m)
}

func addToZone[K comparable](sets map[K]*ruleSet, key K, apex record.Name, r *Rule) {
	set := sets[key]
	if set == nil {
		set = &ruleSet{apex: apex}
		sets[key] = set
	}
	set.add(r)
}
