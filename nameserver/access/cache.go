package access

import (
	"bytes"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// Cache creates a new Snapshot when keys or rules have changed. It decodes and decrypts only the
// changed ones. It is safe for concurrent use.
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
	if s := c.current.Load(); s.isValidFor(view) {
		return s
	}
	if c.decoders == nil {
		c.decoders = &decoders{}
	}
	s := newSnapshot(c.decoders.rules.Read(&ruleList.Kind, view, decodeEffectiveRule))
	s.counter = bytes.Clone(view.Setting(record.SettingAccess))
	s.createdAt = time.Now()
	c.readKeys(view, s)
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

// readKeys stores the keys of a view in s.
func (c *Cache) readKeys(view Reader, s *Snapshot) {
	keys := c.decoders.keys.Read(&keyList.Kind, view, func(_ int, value []byte) *cachedKey {
		if sealed, ok := decodeKey(value); ok {
			return &cachedKey{sealed: sealed}
		}
		return nil
	})
	s.keys = make(map[record.Name]*tsig.Key, len(keys))
	s.undecryptableKeys = map[record.Name]struct{}{}
	for _, k := range keys {
		if k == nil {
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
	r, ok := ruleList.Decode(value)
	r.ID = slot + 1
	if !ok {
		r, ok = denyQueriesRule(value)
	}
	if !ok {
		return nil
	}
	return &r
}

// newSnapshot returns a Snapshot without keys. It skips rules that are nil.
func newSnapshot(rules []*Rule) *Snapshot {
	s := &Snapshot{rules: map[record.Name]*ruleSet{}, queryRules: map[string]*ruleSet{}}
	for _, r := range rules {
		if r == nil {
			continue
		}
		for _, part := range r.effectiveParts() {
			s.addRule(part)
		}
	}
	return s
}

func (s *Snapshot) addRule(r *Rule) {
	s.all.add(r)
	s.hasOwnRules = s.hasOwnRules || r.Own
	s.hasMemberRules = s.hasMemberRules || r.Members
	for _, zone := range r.Apexes() {
		addToZone(s.rules, zone.Lower(), zone, r)
		if r.Allow&Query != 0 {
			addToZone(s.queryRules, string(zone.Key()), zone, r)
		}
	}
}

func addToZone[K comparable](sets map[K]*ruleSet, key K, apex record.Name, r *Rule) {
	set := sets[key]
	if set == nil {
		set = &ruleSet{apex: apex}
		sets[key] = set
	}
	set.add(r)
}
