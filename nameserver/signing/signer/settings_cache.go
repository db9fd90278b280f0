package signer

import (
	"slices"
	"sync"
)

// maxCachedSettings limits the entries of a settingCache.
const maxCachedSettings = 10_000

// settingCache caches decoded settings: each change of a signed zone needs the same ones, and
// decoding them takes half as long as creating a signature. Callers must not modify what a value
// points to.
type settingCache[T any] struct {
	mu     sync.Mutex
	values map[string]T
}

// read returns the decoded value of a setting. Errors are not cached.
func (c *settingCache[T]) read(setting []byte, decode func([]byte) (T, error)) (T, error) {
	c.mu.Lock()
	value, known := c.values[string(setting)]
	c.mu.Unlock()
	if known {
		return value, nil
	}

	value, err := decode(setting)
	if err != nil {
		return value, err
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.values == nil || len(c.values) >= maxCachedSettings {
		c.values = make(map[string]T)
	}
	c.values[string(setting)] = value
	return value, nil
}

// decodeSharedState is decodeState for a settingCache: appending to a slice of the result copies
// it.
func decodeSharedState(setting []byte) (State, error) {
	s, err := decodeState(setting)
	s.GeneratedDS = slices.Clip(s.GeneratedDS)
	r := &s.Roll
	r.Keys = slices.Clip(r.Keys)
	r.Asked = slices.Clip(r.Asked)
	r.DNSKEY = slices.Clip(r.DNSKEY)
	r.Signing = slices.Clip(r.Signing)
	r.DS = slices.Clip(r.DS)
	r.Others = slices.Clip(r.Others)
	return s, err
}
