package powerdns

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/store/dnssec/rollover"
)

func TestKeysAreActiveWhileTheySign(t *testing.T) {
	const oldCSK, newCSK, ksk, oldZSK, newZSK, otherCSK rollover.Set = 1, 2, 4, 8, 16, 32
	keys := []rollover.Key{
		{ID: 0, KSK: true, ZSK: true},
		{ID: 1, KSK: true, ZSK: true},
		{ID: 2, KSK: true},
		{ID: 3, ZSK: true},
		{ID: 4, ZSK: true},
		{ID: 5, KSK: true, ZSK: true, Other: true},
	}

	tests := []struct {
		rule                       string
		wanted, published, signing rollover.Set
		wantActive, wantSole       rollover.Set
	}{
		{rule: "the first key is active before it signs", wanted: oldCSK, wantActive: oldCSK, wantSole: oldCSK},
		{rule: "no key is the sole one once a rollover starts", wanted: newCSK, published: oldCSK, signing: oldCSK, wantActive: oldCSK},
		{rule: "each published CSK signs", wanted: newCSK, published: oldCSK | newCSK, signing: newCSK, wantActive: oldCSK | newCSK},
		{rule: "a removed CSK does not count", wanted: newCSK, published: newCSK, signing: newCSK, wantActive: newCSK, wantSole: newCSK},
		{
			rule:   "a retired ZSK is inactive while it is published",
			wanted: ksk | newZSK, published: ksk | oldZSK | newZSK, signing: newZSK,
			wantActive: ksk | newZSK, wantSole: ksk,
		},
		{
			rule:   "the key of another signer does not count",
			wanted: oldCSK | otherCSK, published: oldCSK | otherCSK, signing: oldCSK,
			wantActive: oldCSK, wantSole: oldCSK,
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			roll := rollover.State{
				Keys: keys, Want: tt.wanted,
				DNSKEY: []rollover.Version{{Keys: tt.published}}, Signing: []rollover.Version{{Keys: tt.signing}},
			}

			assert.Equal(t, tt.wantActive, activeKeys(&roll))
			assert.Equal(t, tt.wantSole, soleKSK(&roll))
		})
	}
}
