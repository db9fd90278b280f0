package signer_test

import (
	"encoding/json"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/record"
)

// settleTime suffices for all steps that wait only for TTLs of a second.
const settleTime = 20 * time.Second

// inVirtualTime runs a parallel test on an unsigned zone whose TTLs are a second.
func inVirtualTime(t *testing.T, test func(*testing.T, *node)) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) { test(t, open(t, true, 1)) })
}

func (n *node) setPolicyAndSettle(policy string) {
	n.t.Helper()
	n.do(n.policyOp(policy + ",propagation=1s"))
	time.Sleep(settleTime)
}

// keysAfter returns the number of DNSKEY records after some time, under another leader.
func (n *node) keysAfter(d time.Duration) int {
	n.restartAfter(d)
	time.Sleep(settleTime)
	return len(n.records(apex, record.TypeDNSKEY))
}

// storeVerification stores that a verification has found the DS records of some keys.
func (n *node) storeVerification(ttl uint32, keys ...signer.Key) {
	response := parent.Delegation{DSTTL: ttl}
	for _, key := range keys {
		response.DS = append(response.DS, key.DS)
	}
	seen := parent.Observation{Checked: time.Now(), DS: parent.DSMatches, KeyTag: keys[0].Tag}
	seen.SetMatchingDS(apex, n.records(apex, record.TypeDNSKEY), []parent.Delegation{response})

	value, err := json.Marshal(seen)
	require.NoError(n.t, err)
	n.do(record.SetZoneSettingOp(apex, record.ZoneDelegation, value))
	time.Sleep(3 * time.Second)
}

// confirmRollover signs the zone, starts a rollover and confirms the new DS. It returns both keys.
func (n *node) confirmRollover() (old, next signer.Key) {
	n.setPolicyAndSettle("on")
	n.rollUntilParent()
	keys := n.status().Keys
	n.reportDS(keys[1].Tag)
	return keys[0], keys[1]
}

func TestPollDoesNotEndAnEarlyRolloverWithoutDS(t *testing.T) {
	registry := startRegistry(t)
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.do(n.policyOp("on,propagation=1s"), setParent(registry.address))

		n.roll(signer.RolloverRequest{KSK: true})
		time.Sleep(settleTime)

		assert.Equal(t, 2, n.keysAfter(48*time.Hour))
	})
}

func TestRemovedDSStaysCached(t *testing.T) {
	registry := startRegistry(t)
	for _, tt := range []struct {
		name  string
		learn func(*node, signer.Key)
		want  time.Duration
	}{
		{name: "unknown TTL", learn: func(*node, signer.Key) {}, want: 24 * time.Hour},
		{name: "verified", learn: func(n *node, key signer.Key) { n.storeVerification(7200, key) }, want: 2 * time.Hour},
		{name: "confirmed a moment ago", want: 48 * time.Hour, learn: func(n *node, key signer.Key) {
			require.NoError(n.t, n.signer.SawDS(n.t.Context(), apex, []uint16{key.Tag}, 48*time.Hour))
		}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, n *node) {
				n.setPolicyAndSettle("on")
				tt.learn(n, n.status().Keys[0])

				n.do(n.policyOp("off,propagation=1s"), setParent(registry.address))
				time.Sleep(settleTime)

				assert.Equal(t, 1, n.keysAfter(tt.want-time.Minute))
				assert.Equal(t, 0, n.keysAfter(time.Minute))
			})
		})
	}
}

func TestVerificationOfOnlyTheOldDSRevokesTheConfirmation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		old, _ := n.confirmRollover()

		n.storeVerification(60, old)

		assert.Equal(t, 2, n.keysAfter(time.Hour))
		assert.Equal(t, []record.Name{apex}, n.signer.RevokedConfirmations())
	})
}

func TestVerificationOfBothDSRecordsRevokesNothing(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		old, next := n.confirmRollover()

		n.storeVerification(60, old, next)

		assert.Equal(t, 1, n.keysAfter(time.Hour))
	})
}

func TestOnlyANewConfirmationEndsARevocation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		old, next := n.confirmRollover()
		n.storeVerification(60, old)

		n.storeVerification(60, next)
		assert.Equal(t, 2, n.keysAfter(time.Hour))
		assert.True(t, n.status().Keys[1].AtParent)

		n.reportDS(next.Tag)
		assert.Equal(t, 1, n.keysAfter(time.Hour))
		assert.Empty(t, n.signer.RevokedConfirmations())
	})
}

func TestDeletionNeedsForceWhileADSIsPossible(t *testing.T) {
	var (
		enable      = func(n *node) { n.do(n.policyOp("on")) }
		request     = func(n *node) { n.setPolicyAndSettle("on") }
		disable     = func(n *node) { n.setPolicyAndSettle("off") }
		roll        = func(n *node) { n.roll(signer.RolloverRequest{KSK: true}) }
		verifyDS    = func(n *node) { n.storeVerification(60, n.status().Keys[0]) }
		confirmNone = func(n *node) { n.reportDS() }
		waitForTTL  = func(n *node) { n.restartAfter(2 * time.Minute) }
	)
	type steps []func(*node)

	for _, tt := range []struct {
		name  string
		steps steps
		want  record.Status
	}{
		{name: "never requested", steps: steps{enable}, want: record.OK},
		{name: "never requested, rolled and disabled", steps: steps{enable, roll, disable}, want: record.OK},
		{name: "never requested, but verified", steps: steps{enable, verifyDS}, want: record.Refused},
		{name: "requested and disabled", steps: steps{request, disable}, want: record.Refused},
		{name: "absent, but cached", steps: steps{request, confirmNone}, want: record.Refused},
		{name: "absent for its TTL", steps: steps{request, confirmNone, waitForTTL}, want: record.OK},
		{name: "absence refuted", steps: steps{request, confirmNone, waitForTTL, verifyDS}, want: record.Refused},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, n *node) {
				for _, step := range tt.steps {
					step(n)
				}

				result := n.tryChange(record.DeleteZoneOp(apex))

				assert.Equal(t, tt.want, result.Status, result.Reason)
			})
		})
	}
}

func TestDSInLocalParentRevokesAConfirmation(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.addParentZone(1)
		n.setPolicyAndSettle("on")
		n.do(setParent("off"))
		n.setPolicyAndSettle("off")

		n.reportDS()

		assert.Equal(t, 1, n.keysAfter(time.Hour))
		assert.True(t, n.status().Revoked)
	})
}

func TestConfirmationFromBeforeOffIsVerifiedAgain(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		requests := make(chan record.Name, 10)
		n.options.VerifyDelegation = func(apex record.Name) { requests <- apex }
		n.restartAfter(0)
		n.setPolicyAndSettle("on")
		n.reportDS()

		n.setPolicyAndSettle("off")

		assert.Len(t, requests, 1)
	})
}

func TestStatedTTLReplacesTheDayThatAPollAssumes(t *testing.T) {
	registry := startRegistry(t)
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.do(setParent(registry.address))
		n.setPolicyAndSettle("on")
		n.setPolicyAndSettle("off")

		n.reportDS()

		assert.Equal(t, 0, n.keysAfter(2*time.Minute))
	})
}

func TestKeysThatAreRestoredOverAnUnsignedZoneWaitForCaches(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.setPolicyAndSettle("on")
		n.reportDS(n.status().Keys[0].Tag)
		key := setBySigner(record.ZoneKey, n.setting(record.ZoneKey))
		state := setBySigner(record.ZoneSigning, n.setting(record.ZoneSigning))
		n.setPolicyAndSettle("off,force")
		n.do(hostWithTTL("www", 3600))

		n.do(key, state, n.policyOp("on,propagation=1s"))
		time.Sleep(settleTime)
		assert.Empty(t, n.records(apex, record.TypeCDS))
		assert.False(t, n.status().Secure)

		n.restartAfter(time.Hour)
		time.Sleep(settleTime)
		assert.Len(t, n.records(apex, record.TypeCDS), 1)
	})
}

func TestStatedTTLReplacesOnlyTheAssumedDay(t *testing.T) {
	for _, tt := range []struct {
		name     string
		stated   time.Duration // with the first confirmation
		verified []uint32
		want     time.Duration
	}{
		{name: "assumed", want: time.Hour},
		{name: "stated before", stated: 24 * time.Hour, want: 24 * time.Hour},
		{name: "assumed, then observed", verified: []uint32{7200}, want: 2 * time.Hour},
		{name: "assumed, then observed as a day", verified: []uint32{86400}, want: 24 * time.Hour},
		{name: "assumed, then observed and lowered", verified: []uint32{7200, 60}, want: 2 * time.Hour},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, n *node) {
				n.setPolicyAndSettle("on")
				key := n.status().Keys[0]
				n.sawDS(tt.stated, key.Tag)
				for _, ttl := range tt.verified {
					n.storeVerification(ttl, key)
				}
				n.setPolicyAndSettle("off")

				n.sawDS(time.Hour)

				assert.Equal(t, 1, n.keysAfter(tt.want-time.Minute))
				assert.Equal(t, 0, n.keysAfter(time.Minute))
			})
		})
	}
}

func TestAbsenceBelowAZoneWithoutDelegationCountsOnlyAfterOff(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.addParentZone(1)
		n.do(record.RemoveRRsetOp(parentApex, apex, record.TypeNS))
		n.setPolicyAndSettle("on")
		n.reportDS() // the state that 1.5.0 stores on its own
		n.restartAfter(time.Hour)
		require.Equal(t, record.Refused, n.tryChange(record.DeleteZoneOp(apex)).Status)

		n.setPolicyAndSettle("off")
		require.Equal(t, 1, n.keysAfter(48*time.Hour))

		n.reportDS()
		assert.Equal(t, 0, n.keysAfter(time.Hour))
	})
}

func TestConfirmationWithoutTTLAssumesAtLeastADay(t *testing.T) {
	for _, tt := range []struct {
		name    string
		earlier time.Duration   // with the confirmation of the DS
		removal []time.Duration // with each confirmation of its removal
		want    time.Duration
	}{
		{name: "shorter earlier TTL", earlier: time.Second, removal: []time.Duration{0}, want: 24 * time.Hour},
		{name: "longer earlier TTL", earlier: 48 * time.Hour, removal: []time.Duration{0}, want: 48 * time.Hour},
		{name: "stated afterwards", earlier: time.Second, removal: []time.Duration{0, time.Hour}, want: time.Hour},
		{name: "stated before and afterwards", earlier: 2 * time.Hour, removal: []time.Duration{0, time.Hour}, want: 2 * time.Hour},
	} {
		t.Run(tt.name, func(t *testing.T) {
			inVirtualTime(t, func(t *testing.T, n *node) {
				n.setPolicyAndSettle("on")
				n.sawDS(tt.earlier, n.status().Keys[0].Tag)
				n.setPolicyAndSettle("off")

				for _, ttl := range tt.removal {
					n.sawDS(ttl)
				}

				assert.Equal(t, 1, n.keysAfter(tt.want-time.Minute))
				assert.Equal(t, 0, n.keysAfter(time.Minute))
			})
		})
	}
}

func TestForcedEndRemovesTheDSThatLacksNSRecords(t *testing.T) {
	inVirtualTime(t, func(t *testing.T, n *node) {
		n.addParentZone(1)
		n.setPolicyAndSettle("on")
		n.do(record.RemoveRRsetOp(parentApex, apex, record.TypeNS))
		require.Len(t, n.records(parentApex, record.TypeDS), 1)

		n.setPolicyAndSettle("off,force")

		assert.Empty(t, n.records(parentApex, record.TypeDS))
	})
}
