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
	current atomic.Pointer[Snapshot]

	mu      sync.Mutex // held while current is replaced
	builder *snapshotBuilder
}

// snapshotBuilder derives each Snapshot from its previous one. It compares the stored values, and not the
// counter, so the states need not succeed each other. It is safe for concurrent use.
type snapshotBuilder struct {
	secret *Secret

	mu       sync.Mutex
	previous *Snapshot
	keys     settinglist.Decoder[cachedKey]
	rules    settinglist.Decoder[Rule]
}

// cachedKey is a stored key and the result of decrypting it.
type cachedKey struct {
	sealed sealedKey
	opened *tsig.Key // nil if it could not be decrypted
}

// NewCache returns a Cache that decrypts keys with secret.
func NewCache(secret *Secret) *Cache {
	return &Cache{builder: &snapshotBuilder{secret: secret, previous: new(Snapshot)}}
}

// Fork returns a Cache for another series of states, such as those of a dry run, whose counters may repeat
// those that c has seen. It shares with c and its other forks what they have decoded and decrypted last.
func (c *Cache) Fork() *Cache { return &Cache{builder: c.builder} }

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
	if s := c.current.Load(); s.isValidFor(view) {
		return s
	}

	s := c.builder.build(view)
	c.current.Store(s)
	return s
}

func (b *snapshotBuilder) build(view Reader) *Snapshot {
	b.mu.Lock()
	defer b.mu.Unlock()

	rules := b.rules.Read(&ruleList.Kind, view, decodeEffectiveRule)
	s := b.previous.withRules(rules.Removed, rules.Added)
	s.counter = bytes.Clone(view.Setting(record.SettingAccess))
	s.createdAt = time.Now()
	b.updateKeys(view, s)
	b.previous = s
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
func (b *snapshotBuilder) updateKeys(view Reader, s *Snapshot) {
	keys := b.keys.Read(&keyList.Kind, view, func(slot int, value []byte) *cachedKey {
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
			if k.opened, err = b.secret.open(k.sealed); err != nil {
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
	dormant := replaceRules(s.dormant, withDormantZones(removed), withDormantZones(added))
	removed = effectiveParts(removed...)
	added = effectiveParts(added...)

	next := &Snapshot{keys: s.keys, undecryptableKeys: s.undecryptableKeys, list: replaceRules(s.list, removed, added), dormant: dormant}
	next.hasOwnRules = slices.ContainsFunc(next.list, func(r *Rule) bool { return r.Own })
	next.hasMemberRules = slices.ContainsFunc(next.list, func(r *Rule) bool { return r.Members })

	removedFrom := rulesByZone(removed)
	addedTo := rulesByZone(added)
	changed := maps.Clone(removedFrom)
	maps.Copy(changed, addedTo)

	next.rules = cloneOrMake(s.rules)
	next.queryRules = cloneOrMake(s.queryRules)
	for zone := range changed {
		delete(next.rules, zone)
		delete(next.queryRules, string(zone.Key()))
		for _, r := range replaceRules(s.rules[zone].list(), removedFrom[zone], addedTo[zone]) {
			next.addRule(zone, r)
		}
	}
	return next
}

// rulesByZone lists rules under each of their zones, in lower case.
func rulesByZone(rules []*Rule) map[record.Name][]*Rule {
	byZone := map[record.Name][]*Rule{}
	for _, r := range rules {
		for _, zone := range r.Apexes() {
			byZone[zone.Lower()] = append(byZone[zone.Lower()], r)
		}
	}
	return byZone
}

// replaceRules returns a copy of a list without the rules that have the ID of a removed one, and with
// the added ones. Both lists are in the order of their IDs. It only copies the rules that stay.
func replaceRules(list, removed, added []*Rule) []*Rule {
	list = slices.Clone(list)
	firstFrom := func(id int) int {
		at, _ := slices.BinarySearchFunc(list, id, func(r *Rule, id int) int { return r.ID - id })
		return at
	}

	for _, r := range slices.Backward(removed) { // from the end, which moves the fewest rules
		list = slices.Delete(list, firstFrom(r.ID), firstFrom(r.ID+1))
	}
	for _, r := range added {
		list = slices.Insert(list, firstFrom(r.ID+1), r)
	}
	return list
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
