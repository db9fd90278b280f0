package signer_test

import (
	"bytes"
	"context"
	"sync"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/storetest"
)

// Unused keys make room, so they do not limit the number of rollovers.
func TestManyRolloversInARow(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.do(n.policyOp("on,ksk+zsk,propagation=1s"))

		for range rollover.MaxKeys + 2 {
			n.roll(signer.RolloverRequest{ZSK: true})
			time.Sleep(settleTime)
		}

		n.verify("after the rollovers")
		assert.Equal(t, 2, countUsedKeys(n.store.View()), "the KSK and the last ZSK")
	})
}

func TestStateMayExceedTheSizeOfOtherSettings(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.do(n.policyOp("on"))

		for range 30 {
			n.reportDS(n.status().Keys[0].Tag)
			n.reportDS()
		}

		state := n.setting(record.ZoneSigning)
		assert.Greater(t, len(state), record.MaxSetting)
		assert.NoError(t, storetest.CheckZoneSetting(apex, record.ZoneSigning, state))
	})
}

func TestZSKStaysForTheTTLOfAView(t *testing.T) {
	for name, ttls := range map[string][]uint32{"current": {3600}, "lowered": {3600, 1}} {
		t.Run(name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, n *node) {
				n.do(officeView, hostWithTTL("www", 1))
				n.setPolicyAndSettle("on,ksk+zsk")
				for _, ttl := range ttls {
					n.do(hostInView(ttl))
				}

				n.roll(signer.RolloverRequest{ZSK: true})
				time.Sleep(settleTime)

				assert.Equal(t, 3, n.keysAfter(55*time.Minute))
				assert.Equal(t, 2, n.keysAfter(10*time.Minute))
			})
		})
	}
}

func TestRolloverContinuesAfterOffAndOn(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.setPolicyAndSettle("on")
		n.rollUntilParent()

		n.setPolicyAndSettle("off")
		n.setPolicyAndSettle("on")

		assert.Equal(t, [][]byte{n.status().Keys[1].DS}, n.records(apex, record.TypeCDS))
	})
}

// countUsedKeys returns the number of encrypted keys that are not only kept after a rollover. It closes view.
func countUsedKeys(view *store.View) (used int) {
	defer view.Close()
	signer.EachSealed(view, func(s settinglist.Sealed) bool {
		if !s.IsUnused() {
			used++
		}
		return true
	})
	return used
}

func TestOnlyAnotherAlgorithmReplacesARollover(t *testing.T) {
	for _, tt := range []struct {
		name      string
		second    signer.RolloverRequest
		isRefused bool
	}{
		{name: "the former algorithm", second: signer.RolloverRequest{Algorithm: dnssec.ECDSAP256SHA256}},
		{name: "the same algorithm", second: signer.RolloverRequest{Algorithm: dnssec.ED25519}, isRefused: true},
		{name: "no algorithm", second: signer.RolloverRequest{KSK: true, ZSK: true}, isRefused: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, n *node) {
				n.setPolicyAndSettle("on")
				n.roll(signer.RolloverRequest{Algorithm: dnssec.ED25519})
				time.Sleep(settleTime)

				err := n.signer.Roll(t.Context(), apex, tt.second)

				assert.Equal(t, tt.isRefused, err != nil, "error: %v", err)
			})
		})
	}
}

func TestSwitchThatLosesItsOptionEndsWithNSEC3(t *testing.T) {
	for from, to := range map[string]string{"nsec": "nsec3", "nsec3": "nsec3-optout"} {
		t.Run(from, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, n *node) {
				n.setPolicyAndSettle("on," + from)

				// The change of the options follows the step that starts the other chain.
				var once sync.Once
				n.options.Propose = func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
					results, err := n.propose(ctx, changes)
					if bytes.Contains(n.setting(record.ZoneSigning), []byte(`"coming"`)) {
						once.Do(func() { n.do(n.policyOp("on,propagation=2s")) })
					}
					return results, err
				}
				n.restartAfter(0)
				n.setPolicyAndSettle("on," + to)

				require.Equal(t, "on,propagation=2s", n.status().Policy)
				n.verifyAsFromScratch("at rest", dnssec.NSEC3)
			})
		})
	}
}
