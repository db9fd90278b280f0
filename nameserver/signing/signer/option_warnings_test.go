package signer_test

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
)

func TestOptionsWithoutEffectAreExplained(t *testing.T) {
	for _, tt := range []struct {
		name   string
		keys   func(testing.TB) []dnssec.Key // to import; nil for a single generated key
		policy string
		want   []string
	}{
		{name: "all fit", keys: generateKeys, policy: "on,ecdsa,ksk+zsk,zsk=90d,nsec3"},
		{name: "RSA without options", keys: rsaKeys, policy: "on"},
		{name: "another algorithm", policy: "on,ed25519", want: []string{"ed25519"}},
		{name: "lifetime of a single key", policy: "on,ksk+zsk,zsk=90d", want: []string{"ksk+zsk", "zsk"}},
		{name: "lifetime of an RSA key", keys: rsaKeys, policy: "on,ksk+zsk,zsk=90d", want: []string{"zsk"}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, n *node) {
				if tt.keys != nil {
					require.NoError(t, n.signer.Import(t.Context(), apex, tt.keys(t)))
				}
				n.do(n.policyOp("on"))

				n.setPolicyAndSettle(tt.policy)

				var options []string
				for _, warning := range n.status().Options {
					options = append(options, warning.Option)
				}
				assert.Equal(t, tt.want, options)
			})
		})
	}
}

func TestRSAKeysAreOnlyReplacedWithAnExplicitAlgorithm(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		require.NoError(t, n.signer.Import(t.Context(), apex, rsaKeys(t)))
		n.setPolicyAndSettle("on,ed25519,ksk+zsk,zsk=3d")

		assert.Equal(t, 2, n.keysAfter(4*24*time.Hour))
		assert.ErrorContains(t, n.signer.Roll(t.Context(), apex, signer.RolloverRequest{ZSK: true}), "--algorithm ed25519")
	})
}

func TestMultiSignerOptionSurvivesAnEarlierOff(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.do(n.policyOp("on,nsec3"))
		n.do(n.policyOp("off,nsec3"))

		merged, err := signer.DecodePolicy(signer.MergePolicy(n.policyOp("on,multi-signer=192.0.2.1").Data[0], n.setting))

		require.NoError(t, err)
		assert.Equal(t, "on,nsec3,multi-signer=192.0.2.1", merged.String())
	})
}

func TestImportedKeysAreNotDroppedWithoutForce(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := generateKeys(t)
		n.signElsewhere(apex, 1, keys)
		require.NoError(t, n.signer.Import(t.Context(), apex, keys))

		assert.Contains(t, n.tryChange(n.policyOp("off")).Reason, "may have a DS")
	})
}
