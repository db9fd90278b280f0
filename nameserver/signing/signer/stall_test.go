package signer_test

import (
	"context"
	"encoding/json"
	"fmt"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/rollover"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

func (n *node) assertSerialRests() {
	n.t.Helper()
	n.options.Jobs = new(scheduling.Jobs)
	serial := n.serialOf(apex)

	n.restartAfter(0)
	time.Sleep(settleTime)

	assert.Equal(n.t, serial, n.serialOf(apex))
	assert.Empty(n.t, n.options.Jobs.Failures())
}

func setBySigner(number record.ZoneSetting, value []byte) record.Op {
	return record.SetZoneSettingOp(apex, number, value).WithFlags(record.OpSigner)
}

func TestSigningOfLargeZoneEnds(t *testing.T) {
	signer.Thresholds{WalkedNames: 3}.Apply(t)
	for _, tt := range []struct {
		name     string
		policies []string
		isSigned bool
	}{
		{name: "NSEC", policies: []string{"on", "off,force"}},
		{name: "NSEC3", policies: []string{"on,nsec3", "off,force"}},
		{name: "never signed", policies: []string{"off,force"}},
		{name: "enabled again at once", policies: []string{"on", "off,force", "on"}, isSigned: true},
	} {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := open(t, true, 1)
				for i := range 40 {
					n.do(add(fmt.Sprint("h", i), 1))
				}

				for _, policy := range tt.policies {
					n.do(n.policyOp(policy))
				}
				time.Sleep(settleTime)

				_, isSigned := n.statusIfSigned()
				assert.Equal(t, tt.isSigned, isSigned)
				assert.Equal(t, tt.isSigned, len(n.signedRRsets()) > 0)
				n.assertSerialRests()
			})
		})
	}
}

func TestStoredCopyOfAKeyIsMerged(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.setPolicyAndSettle("on")
		key := rollover.Key{Algorithm: dnssec.ECDSAP256SHA256, KSK: true, ZSK: true}
		twin := key
		twin.ID = 1
		state, err := json.Marshal(signer.State{Roll: rollover.Adopt(time.Now().Unix(), []rollover.Key{key, twin}, 0b11)})
		require.NoError(t, err)

		n.do(setBySigner(record.ZoneKey+1, n.setting(record.ZoneKey)), setBySigner(record.ZoneSigning, state))
		time.Sleep(settleTime)

		assert.Len(t, n.status().Keys, 1)
		assert.Empty(t, n.status().Waits)
		assert.Nil(t, n.setting(record.ZoneKey+1))
		n.assertSerialRests()
	})
}

// keysWithEqualTags returns two different ZSKs. It takes about 300 attempts.
func keysWithEqualTags(t *testing.T) []dnssec.Key {
	byTag := map[uint16]dnssec.Key{}
	for {
		key, err := dnssec.GenerateKey(dnssec.ECDSAP256SHA256, dnssec.FlagZone, nil)
		require.NoError(t, err)
		if twin, ok := byTag[key.Tag()]; ok {
			return []dnssec.Key{key, twin}
		}
		byTag[key.Tag()] = key
	}
}

func TestKeysWithEqualTagsStaySeparateAndRest(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		keys := append(keysWithEqualTags(t), generateKeys(t)[0])
		n.signElsewhere(apex, 1, keys)
		require.NoError(t, n.signer.Import(t.Context(), apex, keys))

		n.setPolicyAndSettle("on")

		assert.Len(t, n.records(apex, record.TypeDNSKEY), 3)
		n.verify("with equal tags")
		n.assertSerialRests()

		n.roll(signer.RolloverRequest{ZSK: true})
		assert.Equal(t, 2, n.keysAfter(0), "both get one successor")
	})
}

// stall makes all signatures due, and the steps of the signer succeed without effect until isFixed is set.
func (n *node) stall() (steps *atomic.Int64, isFixed *atomic.Bool) {
	steps = new(atomic.Int64)
	isFixed = new(atomic.Bool)
	n.setPolicyAndSettle("on")

	n.options.Jobs = new(scheduling.Jobs)
	n.options.Propose = func(ctx context.Context, changes []record.Change) ([]record.Result, error) {
		if isFixed.Load() {
			return n.propose(ctx, changes)
		}
		steps.Add(1)
		return []record.Result{{Status: record.OK}}, nil
	}
	n.restartAfter(20 * 24 * time.Hour)
	time.Sleep(settleTime)
	return steps, isFixed
}

func TestStepsWithoutProgressBackOffAndAreReported(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		steps, _ := n.stall()
		assert.EqualValues(t, 8, steps.Load())
		assert.Contains(t, n.options.Jobs.Failures()["signing zones"], "signed.test.")

		time.Sleep(5 * time.Minute)
		assert.EqualValues(t, 10, steps.Load(), "after one and three minutes")
	})
}

func TestStalledZoneIsStillRenewed(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		_, isFixed := n.stall()

		isFixed.Store(true)
		time.Sleep(5 * time.Minute)

		assert.Empty(t, n.options.Jobs.Failures())
		n.options.Leading = func() bool { return false } // it only scans the zone
		n.restartAfter(0)
		time.Sleep(settleTime)
		assert.Greater(t, time.Until(n.status().Expires), 14*24*time.Hour)
	})
}
