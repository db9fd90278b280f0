package signer_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// withoutType returns an edit for applyTampered that drops the ops for a type.
func withoutType(t record.Type) func([]record.Op) []record.Op {
	return func(ops []record.Op) []record.Op {
		return slices.DeleteFunc(ops, func(op record.Op) bool { return op.Type == t })
	}
}

func removeHost(label string) record.Op {
	return record.RemoveNameOp("", record.MustName(label+".signed.test."))
}

// A new leader repairs a zone at once, and one that stays in office after its next revalidation.
func TestLeaderRepairsDamage(t *testing.T) {
	t.Parallel()
	tests := []struct {
		rule, policy string
		op           record.Op
		lost         record.Type
	}{
		{rule: "NSEC3 records without a name", policy: "on,nsec3", op: removeHost("a.b"), lost: record.TypeNSEC3},
		{rule: "the same with opt-out", policy: "on,nsec3-optout", op: removeHost("a.b"), lost: record.TypeNSEC3},
		{rule: "an NSEC record without a name", policy: "on", op: removeHost("a.b"), lost: record.TypeNSEC},
		{rule: "a name without an NSEC3 record", policy: "on,nsec3", op: add("c.d", 1), lost: record.TypeNSEC3},
		{rule: "a name without an NSEC record", policy: "on", op: add("c.d", 1), lost: record.TypeNSEC},
		{rule: "an RRset without a signature", policy: "on", op: add("c.d", 1), lost: record.TypeA},
	}

	for _, tt := range tests {
		for _, isElected := range []bool{true, false} {
			t.Run(fmt.Sprintf("%s, new leader: %t", tt.rule, isElected), func(t *testing.T) {
				synctest.Test(t, func(t *testing.T) {
					var follows atomic.Bool
					n := openWith(t, true, 60, func(o *signer.Options) { o.Leading = func() bool { return !follows.Load() } })
					n.do(add("a.b", 1), add("www", 1))
					n.do(n.policyOp(tt.policy))
					time.Sleep(5 * time.Second)

					follows.Store(isElected)
					time.Sleep(time.Second)
					n.applyTampered(tt.op, withoutType(tt.lost))
					r, _ := n.signer.Check(apex)
					require.NotEmpty(t, r.Problems, "the zone is intact")
					require.Zero(t, n.status().Repaired)

					follows.Store(false)
					if isElected {
						time.Sleep(2 * time.Second)
					} else {
						time.Sleep(11 * time.Minute)
					}
					n.verify("after the repair")
					repaired := n.status()
					assert.NotZero(t, repaired.Repaired)
					assert.Empty(t, n.signer.Findings())

					time.Sleep(11 * time.Minute)
					later := n.status()
					assert.Equal(t, repaired.Serial, later.Serial, "the repaired zone was changed again")
					assert.WithinDuration(t, repaired.Repaired, later.Repaired, 0)
				})
			})
		}
	}
}

// Rollovers and new chains are planned work, not repairs.
func TestPlannedSigningIsNoRepair(t *testing.T) {
	t.Parallel()
	for _, policy := range []string{"on", "on,ksk+zsk,nsec3"} {
		t.Run(policy, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				n := open(t, true, 60)
				n.do(add("a.b", 1), add("www", 1))
				n.addParentZone(1)
				n.do(n.policyOp(policy + ",propagation=1s"))

				require.NoError(t, n.signer.Roll(t.Context(), apex, signer.RolloverRequest{Algorithm: dnssec.ED25519}))
				for range 30 {
					time.Sleep(10 * time.Second)
					n.verify("during the rollover")
				}
				for _, key := range n.status().Keys {
					if key.IsPublished || key.Signs {
						require.EqualValues(t, dnssec.ED25519, key.Algorithm, "the old algorithm is still in use")
					}
				}

				for _, next := range []string{"on,nsec3-optout", "on,nsec,validity=62d"} {
					n.do(n.policyOp(next))
					time.Sleep(time.Minute)
					n.verify(next)
				}

				assert.Zero(t, n.status().Repaired)
				assert.Zero(t, n.signer.Stats().Refused)
			})
		})
	}
}
