package signer_test

import (
	"fmt"
	"slices"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store/record"
)

// withoutType returns an edit for applyTampered that drops the ops for a type.
func withoutType(t record.Type) func([]record.Op) []record.Op {
	return func(ops []record.Op) []record.Op {
		return slices.DeleteFunc(ops, func(op record.Op) bool { return op.Type == t })
	}
}

func removeHost(label string) record.Op {
	return record.Op{Kind: record.OpRemoveName, Owner: record.MustName(label + ".signed.test.")}
}

// A new leader repairs a zone at once, and one that stays in office after its next revalidation.
func TestLeaderRepairsDamage(t *testing.T) {
	t.Parallel()
	for _, tt := range []struct {
		rule, policy string
		op           record.Op
		lost         record.Type
	}{
		{"NSEC3 records without a name", "on,nsec3", removeHost("a.b"), record.TypeNSEC3},
		{"the same with opt-out", "on,nsec3-optout", removeHost("a.b"), record.TypeNSEC3},
		{"an NSEC record without a name", "on", removeHost("a.b"), record.TypeNSEC},
		{"a name without an NSEC3 record", "on,nsec3", add("c.d", 1), record.TypeNSEC3},
		{"a name without an NSEC record", "on", add("c.d", 1), record.TypeNSEC},
		{"an RRset without a signature", "on", add("c.d", 1), record.TypeA},
	} {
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
					if r, _ := n.signer.Check(apex); len(r.Problems) == 0 || !n.status().Repaired.IsZero() {
						t.Fatalf("the zone is intact, or was repaired before: %+v", n.status())
					}
					follows.Store(false)
					if isElected {
						time.Sleep(2 * time.Second)
					} else {
						time.Sleep(11 * time.Minute)
					}
					n.verify("after the repair")
					repaired := n.status()
					if repaired.Repaired.IsZero() || len(n.signer.Findings()) > 0 {
						t.Errorf("status %+v, findings %v", repaired, n.signer.Findings())
					}
					time.Sleep(11 * time.Minute)
					if later := n.status(); later.Serial != repaired.Serial || !later.Repaired.Equal(repaired.Repaired) {
						t.Errorf("the repaired zone was changed again: %+v", later)
					}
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
				if err := n.signer.Roll(t.Context(), apex, signer.RolloverRequest{Algorithm: 15}); err != nil {
					t.Fatal(err)
				}
				for range 30 {
					time.Sleep(10 * time.Second)
					n.verify("during the rollover")
				}
				if slices.ContainsFunc(n.status().Keys, func(k signer.Key) bool { return k.Algorithm != 15 && (k.Shown || k.Signs) }) {
					t.Fatalf("the old algorithm is still in use: %+v", n.status())
				}
				for _, next := range []string{"on,nsec3-optout", "on,nsec,validity=62d"} {
					n.do(n.policyOp(next))
					time.Sleep(time.Minute)
					n.verify(next)
				}
				if st := n.status(); !st.Repaired.IsZero() || n.signer.Stats().Refused > 0 {
					t.Errorf("status %+v, findings %v", st, n.signer.Findings())
				}
			})
		})
	}
}
