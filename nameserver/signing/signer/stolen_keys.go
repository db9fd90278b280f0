package signer

import (
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// The DS of a key that a thief has is neither requested, nor written into a parent zone, nor shown.

// maxTheftsAge limits the use of a result of Options.StolenIn, which also depends on files.
const maxTheftsAge = time.Second

// thefts caches Options.StolenIn, whose cost grows with the number of zones. It is safe for concurrent use.
type thefts struct {
	read func(*store.View) func(settinglist.Sealed) bool // may be nil

	mu       sync.Mutex
	isStolen func(settinglist.Sealed) bool
	index    uint64 // of the view from which isStolen was read
	readAt   time.Time
}

// stolenKeys returns the keys of a zone that a thief has.
func (t *thefts) stolenKeys(view *store.View, cfg *signingConfig) (keys rollover.Set) {
	if t.read == nil {
		return 0
	}

	t.mu.Lock()
	defer t.mu.Unlock()
	if t.index != view.Index() || time.Since(t.readAt) > maxTheftsAge {
		t.isStolen = t.read(view)
		t.index = view.Index()
		t.readAt = time.Now()
	}

	for _, k := range cfg.state.Roll.Keys {
		dnskey, sealed, _ := record.SplitZoneKey(cfg.setting(record.ZoneKey + record.ZoneSetting(k.ID)))
		if !k.Other && t.isStolen(settinglist.Sealed{AdditionalData: sealContext(cfg.zone.Apex, dnskey), Ciphertext: sealed}) {
			keys |= 1 << k.ID
		}
	}
	return keys
}

// withholdStolenKeys sets Withheld if a thief has a key that the parent zone would be asked to trust.
func (s *Status) withholdStolenKeys() {
	keys, _ := s.KeysForParent()
	if slices.ContainsFunc(keys, func(k Key) bool { return k.Stolen }) {
		s.Withheld = WithheldStolen
	}
}

// NeedsNewKeys reports whether the zone would keep a stolen key, even after a rollover in progress.
func (s *Status) NeedsNewKeys() bool {
	return slices.ContainsFunc(s.Keys, func(k Key) bool { return k.Stolen && !k.Leaves })
}
