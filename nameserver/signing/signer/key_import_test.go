package signer_test

import (
	"slices"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/util/testenv"
)

// importMidRollover imports two KSKs, the active ZSK and one that is only published, and returns their tags.
func (n *node) importMidRollover() (tags []uint16) {
	n.t.Helper()

	var keys []dnssec.Key
	for _, role := range []dnssec.Role{dnssec.SignsKeys, dnssec.SignsKeys, dnssec.SignsZone, 0} {
		flags := uint16(dnssec.FlagZone)
		if role == dnssec.SignsKeys {
			flags |= dnssec.FlagSEP
		}

		key, err := dnssec.GenerateKey(dnssec.ECDSAP256SHA256, flags, tags)
		require.NoError(n.t, err)
		key.Signs = role
		keys = append(keys, key)
		tags = append(tags, key.Tag())
	}

	require.NoError(n.t, n.signer.Import(n.t.Context(), apex, keys))
	n.do(n.policyOp("on,ksk+zsk,propagation=1s"))
	return tags
}

func TestImportedKeysStayUntilTheirKindIsRolled(t *testing.T) {
	t.Parallel()

	tests := []struct {
		action  string
		do      func(*node)
		leaving []int // indexes in the result of importMidRollover
		newKeys int
	}{
		{action: "nothing", do: func(*node) {}, newKeys: 0},
		{action: "roll --ksk", do: func(n *node) { n.roll(signer.RolloverRequest{KSK: true}) }, leaving: []int{0, 1}, newKeys: 1},
		{action: "roll --zsk", do: func(n *node) { n.roll(signer.RolloverRequest{ZSK: true}) }, leaving: []int{2, 3}, newKeys: 1},
		{
			action:  "roll --algorithm",
			do:      func(n *node) { n.roll(signer.RolloverRequest{Algorithm: dnssec.ED25519}) },
			leaving: []int{0, 1, 2, 3},
			newKeys: 2,
		},
		{action: "zsk=", do: func(n *node) { n.do(n.policyOp("on,ksk+zsk,zsk=90d,propagation=1s")) }, leaving: []int{3}, newKeys: 0},
	}

	for _, tt := range tests {
		t.Run(tt.action, func(t *testing.T) {
			t.Parallel()

			n := open(t, true, 1)
			tags := n.importMidRollover()
			tt.do(n)

			testenv.Until(n.t, "exactly the replaced keys are leaving", func() bool {
				keys := n.status().Keys
				return len(keys) == len(tags)+tt.newKeys && !slices.ContainsFunc(keys, func(k signer.Key) bool {
					return k.Leaves != slices.Contains(tt.leaving, slices.Index(tags, k.Tag))
				})
			})

			for _, key := range n.status().Keys {
				if key.Tag == tags[3] {
					assert.False(t, key.Signs, "the unused ZSK signs")
					assert.Equal(t, !key.Leaves, key.Kept, "the unused ZSK is kept unless it leaves")
				}
			}

			n.verify("after " + tt.action)
		})
	}
}
