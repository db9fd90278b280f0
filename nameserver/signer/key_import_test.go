package signer_test

import (
	"slices"
	"testing"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/dnssec"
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
		if err != nil {
			n.t.Fatal(err)
		}
		key.Signs = role
		keys = append(keys, key)
		tags = append(tags, key.Tag())
	}

	if err := n.signer.Import(n.t.Context(), apex, keys); err != nil {
		n.t.Fatal(err)
	}
	n.do(n.policyOp("on,ksk+zsk,propagation=1s"))
	return tags
}

func TestImportedKeysStayUntilTheirKindIsRolled(t *testing.T) {
	t.Parallel()

	for _, tt := range []struct {
		action  string
		do      func(*node)
		leaving []int // indexes in the result of importMidRollover
		newKeys int
	}{
		{"nothing", func(*node) {}, nil, 0},
		{"roll --ksk", func(n *node) { n.roll(signer.RolloverRequest{KSK: true}) }, []int{0, 1}, 1},
		{"roll --zsk", func(n *node) { n.roll(signer.RolloverRequest{ZSK: true}) }, []int{2, 3}, 1},
		{"roll --algorithm", func(n *node) { n.roll(signer.RolloverRequest{Algorithm: dnssec.ED25519}) }, []int{0, 1, 2, 3}, 2},
		{"zsk=", func(n *node) { n.do(n.policyOp("on,ksk+zsk,zsk=90d,propagation=1s")) }, []int{3}, 0},
	} {
		t.Run(tt.action, func(t *testing.T) {
			t.Parallel()

			n := open(t, true, 1)
			tags := n.importMidRollover()
			tt.do(n)

			n.waitFor("exactly the replaced keys are leaving", func() bool {
				keys := n.status().Keys
				return len(keys) == len(tags)+tt.newKeys && !slices.ContainsFunc(keys, func(k signer.Key) bool {
					return k.Leaves != slices.Contains(tt.leaving, slices.Index(tags, k.Tag))
				})
			})

			for _, key := range n.status().Keys {
				if key.Tag == tags[3] && (key.Signs || key.Kept == key.Leaves) {
					t.Errorf("the unused ZSK is %+v; want it to sign nothing, and to be kept unless it leaves", key)
				}
			}
			n.verify("after " + tt.action)
		})
	}
}
