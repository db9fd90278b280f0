package rollover

import (
	"testing"
)

// The old server may sign with a kept key until its release, so caches count from then.
func TestKeptKeyOutlivesSignaturesOfOldServer(t *testing.T) {
	const ksk, active, next, ttl = 1 << 0, 1 << 1, 1 << 2, 100
	keys := []Key{{ID: 0, Algorithm: 13, KSK: true}, {ID: 1, Algorithm: 13, ZSK: true}, {ID: 2, Algorithm: 13, ZSK: true}}
	state := Adopt(1, keys, ksk).KeepUnused(1, active)

	advance := func(now int64) {
		for range 5 {
			state, _ = state.Next(Facts{Now: now, Applied: true, Swept: true, KeyTTL: ttl, ZoneTTL: ttl})
		}
	}
	want := func(when string, published Set) {
		t.Helper()
		if state.Published() != published || state.Signers() != active {
			t.Errorf("%s: published %03b and signing %03b, want %03b and %03b", when, state.Published(), state.Signers(), published, active)
		}
	}

	const release = 1_000_000
	advance(2)
	advance(release)
	want("long after the import", ksk|active|next)

	state = state.Release(release, next)
	advance(release + ttl)
	want("while its signatures may be cached", ksk|active|next)

	advance(release + ttl + 1)
	want("after that", ksk|active)
}
