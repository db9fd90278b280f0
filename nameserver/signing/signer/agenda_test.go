package signer_test

import (
	"path/filepath"
	"slices"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
)

// reactionTime is the time within which the jobs react to a change, and restTime that after which they
// have nothing left to do. The tests of this file run in virtual time.
const reactionTime, restTime = 3 * time.Second, 3 * time.Minute

var nameServer = []byte(record.MustName("ns.signed.test."))

func createZone(name record.Name) record.Op {
	soa := storetest.RData(record.TypeSOA, "ns.signed.test. ns.signed.test. 1 3600 900 604800 60")
	return record.Op{Kind: record.OpZoneCreate, Name: name, TTL: 60, Data: [][]byte{soa, nameServer}}
}

func addDelegation(zone, cut record.Name) record.Op {
	return record.Op{Kind: record.OpAdd, Zone: zone, Name: cut, Type: record.TypeNS, TTL: 60, Data: [][]byte{nameServer}}
}

func removeRRset(zone, owner record.Name, t record.Type) record.Op {
	return record.Op{Kind: record.OpRemoveRRset, Zone: zone, Name: owner, Type: t}
}

func (n *node) policyOpFor(zone record.Name, policy string) record.Op {
	op := n.policyOp(policy)
	op.Name = zone
	return op
}

func TestDSFollowsChangesOfOtherZones(t *testing.T) {
	t.Parallel()
	above := record.MustName("test.")
	between := record.MustName("b.test.")
	child := record.MustName("A.b.test.")
	setting := func(zone record.Name, n record.ZoneSetting, values ...[]byte) record.Op {
		return record.Op{Kind: record.OpZoneSetting, Name: zone, Type: n, Data: values}
	}
	delegated := []record.Op{createZone(above), addDelegation(above, child)}

	for _, tt := range []struct {
		name           string
		before, change []record.Op
	}{
		{"the parent is created", nil, delegated},
		{"the delegation is added", delegated[:1], delegated[1:]},
		{"the DS is removed", delegated, []record.Op{removeRRset(above, child, record.TypeDS)}},
		{
			"a zone in between is deleted",
			append(slices.Clone(delegated), createZone(between)),
			[]record.Op{{Kind: record.OpZoneDelete, Name: between}},
		},
		{
			"a delegation in between is removed",
			append(slices.Clone(delegated), addDelegation(above, between)),
			[]record.Op{removeRRset(above, between, record.TypeNS)},
		},
		{
			"parent=off is removed",
			append(slices.Clone(delegated), setting(child, record.ZoneParent, []byte("off"))),
			[]record.Op{setting(child, record.ZoneParent)},
		},
	} {
		t.Run(tt.name, func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := open(t, true, 60)
				n.do(createZone(child))
				for _, op := range tt.before {
					n.do(op)
				}
				n.do(n.policyOpFor(child, "on,propagation=1s"))
				time.Sleep(restTime)

				for _, op := range tt.change {
					n.do(op)
				}
				time.Sleep(reactionTime)

				view := n.store.View()
				defer view.Close()
				zone, _ := view.FindZone(above)
				if view.Get(zone.ID, child.Key(), record.TypeDS) == nil {
					t.Errorf("the parent zone has no DS after %v", reactionTime)
				}
			})
		})
	}
}

func TestScanOfParentFollowsItsChildren(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 60)
		n.do(n.policyOp("on,propagation=1s"))
		time.Sleep(restTime)
		if err := n.signer.SawDS(t.Context(), apex, []uint16{requestedTag(n.status())}, time.Second); err != nil {
			t.Fatal(err)
		}

		child := record.MustName("kid.signed.test.")
		ds := append([]byte{0, 1, 13, 2}, make([]byte, 32)...)
		addDS := record.Op{Kind: record.OpAdd, Zone: apex, Name: child, Type: record.TypeDS, TTL: 60, Data: [][]byte{ds}}
		for _, step := range []struct {
			name          string
			op            record.Op
			needsOperator bool
		}{
			{"a record is added", add("www", 1), false},
			{"a child is created", createZone(child), true},
			{"it is deleted", record.Op{Kind: record.OpZoneDelete, Name: child}, false},
			{"it is created again", createZone(child), true},
			{"it is delegated", addDelegation(apex, child), false},
			{"it gets a DS without having keys", addDS, true},
			{"it is signed", n.policyOpFor(child, "on"), false},
		} {
			time.Sleep(restTime)
			n.do(step.op)
			time.Sleep(reactionTime)

			zones, _ := n.signer.ZonesNeedingOperator(10)
			if got := slices.Contains(zones, apex); got != step.needsOperator {
				t.Errorf("%s: the parent needs the operator: %v, want %v", step.name, got, step.needsOperator)
			}
		}

		n.do(n.policyOpFor(child, "off,force"))
		time.Sleep(reactionTime)
		if got := n.signer.Stats().Zones[signer.StateSigned]; got != 1 {
			t.Errorf("%d signed zones after signing of the child has ended, want 1", got)
		}
	})
}

// The leader skips the checks of a zone in which nothing is due. That must delay no step.
func TestSkippedChecksDelayNoRolloverStep(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		const lifetime, checkInterval = 30 * time.Minute, 10 * time.Second // a sixtieth of the propagation time
		n := open(t, true, 600)
		policy, err := signer.ParsePolicy("on,ksk+zsk,zsk=3d,propagation=10m")
		if err != nil {
			t.Fatal(err)
		}
		policy.ZSK = int64(lifetime / time.Second) // shorter than users may choose
		value, err := policy.Encode()
		if err != nil {
			t.Fatal(err)
		}
		n.do(record.Op{Kind: record.OpZoneSetting, Name: apex, Type: record.ZoneDNSSEC, Data: [][]byte{value}})

		time.Sleep(lifetime + checkInterval + reactionTime)
		if keys := n.status().Keys; len(keys) != 3 {
			t.Fatalf("%d keys after the lifetime of the ZSK, want a third", len(keys))
		}

		for range 2 { // the new key signs, and the old one is removed
			st := n.status()
			if st.Waits != "caches" {
				t.Fatalf("the rollover waits for %q, want caches", st.Waits)
			}
			time.Sleep(time.Until(st.Until) + checkInterval + reactionTime)
			if next := n.status().Next; next == st.Next {
				t.Fatalf("the step %q was due at %v, and has not been taken", next, st.Until)
			}
		}
	})
}

// A node that starts answers queries from its file until the store is in memory.
func TestZonesAreScannedBeforeTheStoreIsLoaded(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 60)
		n.do(n.policyOp("on,validity=1m"))
		n.signer.Close()
		if err := n.store.Checkpoint(store.LogPosition{}); err != nil {
			t.Fatal(err)
		}
		if err := n.store.Close(); err != nil {
			t.Fatal(err)
		}
		time.Sleep(2 * time.Minute)

		unloaded, err := store.Open(n.path, store.Options{})
		if err != nil {
			t.Fatal(err)
		}
		n.store = unloaded

		options := n.options
		options.View = unloaded.View
		options.Leading = func() bool { return false }
		options.Secret = access.NewSecret(filepath.Join(t.TempDir(), "missing.key"))
		restarted := signer.Open(options)
		defer restarted.Close()
		time.Sleep(reactionTime)

		if got := restarted.UndecryptableZones(); got != 1 {
			t.Errorf("%d zones with undecryptable keys, want 1", got)
		}
		if !restarted.Summary(apex).IsInvalid {
			t.Error("the zone counts as valid, want its expired signatures to be found")
		}
	})
}
