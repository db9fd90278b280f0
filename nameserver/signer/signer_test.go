package signer_test

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/zonemd"
)

// node is a cluster of one node without a log: proposed changes are completed and applied
// immediately.
type node struct {
	t       testing.TB
	store   *store.Store
	path    string // of the store's file
	signer  *signer.Signer
	options signer.Options

	mu    sync.Mutex // serializes entries
	index uint64
	level uint16 // the feature level of entries
}

var apex = record.MustName("signed.test.")

func open(t testing.TB, secret bool, ttl uint32) *node {
	t.Helper()
	return openWith(t, secret, ttl, func(*signer.Options) {})
}

func openWith(t testing.TB, secret bool, ttl uint32, change func(*signer.Options)) *node {
	t.Helper()
	return openAt(t, record.LatestLevel(), secret, ttl, change)
}

func openAt(t testing.TB, level uint16, secret bool, ttl uint32, change func(*signer.Options)) *node {
	t.Helper()
	n := &node{t: t, level: level}
	dir := t.TempDir()
	n.path = filepath.Join(dir, "store.db")
	var err error
	if n.store, err = store.Open(n.path, store.Options{}); err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { n.store.Close() })
	if err := n.store.Load(t.Context()); err != nil {
		t.Fatal(err)
	}
	path := filepath.Join(dir, "secret.key")
	if secret {
		if err := access.Init(path); err != nil {
			t.Fatal(err)
		}
	}
	n.options = signer.Options{
		View:    n.store.View,
		Preview: n.store.PreviewEntry,
		Propose: n.propose,
		Leading: func() bool { return true },
		Secret:  access.NewSecret(path),
		Applied: func(context.Context, uint64) bool { return true },
	}
	change(&n.options)
	n.signer = signer.Open(n.options)
	t.Cleanup(n.signer.Close)
	n.do(record.Op{Kind: record.OpZoneCreate, Owner: apex, TTL: ttl, Data: [][]byte{
		storetest.RData(record.TypeSOA, "ns.signed.test. host.signed.test. 1 3600 900 604800 60"),
		nameServer,
	}})
	return n
}

func (n *node) propose(_ context.Context, changes []record.Change) (results []record.Result, err error) {
	for i := range changes {
		more, err := n.proposeEntry(changes[i : i+1])
		if err != nil {
			return results, err
		}
		results = append(results, more...)
	}
	return results, nil
}

// proposeEntry applies as many of the changes as the signer accepts for one entry.
func (n *node) proposeEntry(changes []record.Change) ([]record.Result, error) {
	n.mu.Lock()
	defer n.mu.Unlock()
	var entry [][]byte
	for i := range changes {
		encoded, err := changes[i].AppendBinary(nil)
		if err != nil {
			return nil, err
		}
		entry = append(entry, encoded)
	}
	now := time.Now().UnixNano()
	accepted, more, err := n.signer.Complete(entry, now)
	var refused *record.Refusal
	if errors.As(err, &refused) {
		return []record.Result{{Status: record.Refused, Cause: refused.Cause, Reason: refused.Reason}}, nil
	}
	if err != nil {
		return nil, err
	}
	n.index++
	got := n.store.Apply([]store.Entry{{Index: n.index, Term: 1, Time: now, Level: n.level, Changes: append(entry[:accepted], more...)}})[0]
	for _, res := range got[accepted:] {
		if res.Status == record.Refused {
			n.t.Errorf("a signing change was refused: %s", res.Reason)
		}
	}
	return record.FormatReasons(got[:accepted]), nil
}

// tryChange proposes one change and returns its result.
func (n *node) tryChange(ops ...record.Op) record.Result {
	n.t.Helper()
	results, err := n.propose(context.Background(), []record.Change{{Ops: ops}})
	if err != nil {
		n.t.Fatal(err)
	}
	return results[0]
}

func (n *node) do(ops ...record.Op) {
	n.t.Helper()
	if res := n.tryChange(ops...); res.Status != record.OK {
		n.t.Fatalf("the change has the status %v (%s), want OK", res.Status, res.Reason)
	}
}

func (n *node) policyOp(policy string) record.Op {
	n.t.Helper()
	p, err := signer.ParsePolicy(policy)
	if err != nil {
		n.t.Fatal(err)
	}
	value, err := p.Encode()
	if err != nil {
		n.t.Fatal(err)
	}
	return record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDNSSEC, Data: [][]byte{value}}
}

func add(label string, last byte) record.Op {
	return record.Op{
		Kind:  record.OpAdd,
		Owner: record.MustName(label + ".signed.test."),
		Type:  record.TypeA,
		TTL:   60,
		Data:  [][]byte{{192, 0, 2, last}},
	}
}

// verify fails the test unless the zone validates.
func (n *node) verify(when string) {
	n.t.Helper()
	r, err := n.signer.Check(apex)
	if err != nil || len(r.Problems) > 0 || r.Signatures == 0 {
		n.t.Fatalf("%s: Check = %+v, %v; want signatures and no problems", when, r, err)
	}
}

func (n *node) status() signer.Status {
	n.t.Helper()
	list, err := n.signer.Status(apex)
	if err != nil {
		n.t.Fatal(err)
	}
	return list[0]
}

// waitFor waits until cond returns true.
func (n *node) waitFor(what string, cond func() bool) {
	n.t.Helper()
	for end := time.Now().Add(2 * time.Minute); !cond(); {
		if time.Now().After(end) {
			n.t.Fatalf("timed out: %s: %+v", what, n.status())
		}
		time.Sleep(10 * time.Millisecond)
	}
}

func TestEveryChangeIsSigned(t *testing.T) {
	t.Parallel()
	n := open(t, true, 300)
	n.do(add("www", 1), add("a.b.c", 2))
	n.do(n.policyOp("on"))
	n.verify("signed")
	n.do(add("new", 3))
	n.verify("a name was added")
	n.do(record.Op{Kind: record.OpRemoveName, Owner: record.MustName("a.b.c.signed.test.")}, add("b.c", 9))
	n.verify("a name was removed")
	res := n.tryChange(record.Op{Kind: record.OpAdd, Owner: apex, Type: record.TypeNSEC, TTL: 60, Data: [][]byte{{0, 0, 1, 64}}})
	if res.Status != record.Refused {
		t.Errorf("an NSEC record from a user: %+v", res)
	}
	res = n.tryChange(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDNSSEC})
	if res.Status != record.Refused || !strings.Contains(res.Reason, "dnssec=off") {
		t.Errorf("removal of the setting: %+v", res)
	}
	n.verify("after refusals")
}

// Changes of the signing state alone keep the serial: otherwise secondaries would transfer an
// unchanged zone.
func TestStateChangesKeepSerial(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 300)
		n.do(n.policyOp("on"))
		serial := func() uint32 {
			view := n.store.View()
			defer view.Close()
			zone, _ := view.FindZone(apex)
			return zone.Serial
		}
		signed := serial()
		n.waitFor("the initial state changes", func() bool {
			view := n.store.View()
			defer view.Close()
			return bytes.Contains(view.ZoneSetting(apex, record.ZoneSigning), []byte(`"askedat"`))
		})
		if now := serial(); now != signed {
			t.Errorf("the serial was %d after signing, and is now %d", signed, now)
		}
	})
}

func TestSignaturesDoNotHideTheAuthorOfAChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 300)
		n.do(n.policyOp("on"))
		if _, err := n.propose(t.Context(), []record.Change{{By: "alice", Ops: []record.Op{add("www", 1)}}}); err != nil {
			t.Fatal(err)
		}
		view := n.store.View()
		defer view.Close()
		zone, _ := view.FindZone(apex)
		if last, _ := view.LastDiff(zone); last.Attribution.String() != "alice" || last.To != zone.Serial {
			t.Errorf("got %+v", last)
		}
	})
}

func TestSigningNeedsSecret(t *testing.T) {
	t.Parallel()
	n := open(t, false, 300)
	if res := n.tryChange(n.policyOp("on")); res.Status != record.Refused || !strings.Contains(res.Reason, "eider key init-secret") {
		t.Errorf("enabling signing returned %+v, want a refusal that suggests key init-secret", res)
	}
	n.do(add("www", 1))
	if _, err := n.signer.Status(apex); !errors.Is(err, signer.ErrNotSigned) {
		t.Errorf("the zone is signed: %v", err)
	}
}

// A zone that needs more signatures than one entry may have is signed in steps, and publishes its
// keys last.
func TestLargeZoneIsSignedInSteps(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 300)
		for i := 0; i < 1200; i += 400 {
			var ops []record.Op
			for k := range 400 {
				ops = append(ops, add(fmt.Sprintf("h%d", i+k), byte(k)))
			}
			n.do(ops...)
		}
		n.do(n.policyOp("on"))
		if st := n.status(); st.State != signer.StateSigning {
			t.Errorf("signed in a single step: %+v", st)
		}
		n.do(add("meanwhile", 1))
		n.waitFor("the whole zone is signed", func() bool { return n.status().State == signer.StateSigned })
		n.verify("in steps")

		// After two weeks, most signatures of a deleted zone are due when it is restored.
		n.do(record.Op{Kind: record.OpZoneDelete, Owner: apex})
		back := record.Change{Ops: []record.Op{{Kind: record.OpZoneUndelete, Owner: apex}}}
		encoded, err := back.AppendBinary(nil)
		if err != nil {
			t.Fatal(err)
		}
		o := n.options
		o.Leading = func() bool { return false }
		o.Ahead = func(context.Context) (time.Duration, bool) { return 14 * 24 * time.Hour, true }
		later := signer.Open(o)
		defer later.Close()
		if _, more, err := later.Complete([][]byte{encoded}, time.Now().Add(14*24*time.Hour).UnixNano()); err != nil || len(more) == 0 {
			t.Errorf("restored after two weeks: %d signing changes, %v", len(more), err)
		}
	})
}

// Disabling signing keeps the zone signed until no resolver can have a DS. With force it ends
// immediately.
func TestDisableSigning(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		n.do(add("www", 1))
		n.do(n.policyOp("on,propagation=1s"))
		n.do(n.policyOp("off,propagation=1s"))
		n.verify("disabled while the parent zone may have a DS")
		if st := n.status(); st.State != signer.StateLeaving || st.Waits != "parent" {
			t.Errorf("the status is %+v, want a zone that is leaving and waits for the parent", st)
		}
		if err := n.signer.SawDS(t.Context(), apex, nil, time.Second); err != nil {
			t.Fatal(err)
		}
		n.waitFor("no longer signed", func() bool { _, err := n.signer.Status(apex); return errors.Is(err, signer.ErrNotSigned) })
		view := n.store.View()
		defer view.Close()
		zone, _ := view.FindZone(apex)
		for set := range view.RRsets(zone.ID, "") {
			if len(set.Sigs) > 0 || set.Type == record.TypeNSEC || set.Type == record.TypeDNSKEY || set.Type == record.TypeCDS {
				t.Errorf("remaining: %v %v", set.Owner, set.Type)
			}
		}
		n.do(n.policyOp("on"))
		n.verify("enabled again")
		n.do(n.policyOp("off,force"))
		n.waitFor("no longer signed", func() bool { _, err := n.signer.Status(apex); return errors.Is(err, signer.ErrNotSigned) })
	})
}

// A key rollover proceeds automatically until the parent zone needs another DS, and finishes when
// it has that. The zone validates the whole time.
func TestKeyRollover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		n.do(n.policyOp("on,propagation=1s"))
		saw := func(tag uint16) {
			t.Helper()
			n.waitFor("a DS is requested", func() bool { return requestedTag(n.status()) == tag })
			if err := n.signer.SawDS(t.Context(), apex, []uint16{tag}, time.Second); err != nil {
				t.Fatal(err)
			}
		}
		old := n.status().Keys[0].Tag
		saw(old)
		n.waitFor("secure", func() bool { st := n.status(); return st.Secure && st.Waits == "" })
		if err := n.signer.Roll(t.Context(), apex, signer.RolloverRequest{KSK: true, ZSK: true, Algorithm: dnssec.ED25519}); err != nil {
			t.Fatal(err)
		}
		n.verify("rolling")
		n.waitFor("the new key", func() bool { return len(n.status().Keys) == 2 })
		n.waitFor("waiting for the parent zone", func() bool { _, ok := n.signer.Stats().Waits["parent"]; return ok })
		saw(n.status().Keys[1].Tag)
		n.verify("with both keys")
		n.waitFor("done", func() bool { st := n.status(); return st.Waits == "" && !st.Keys[0].Shown && !st.Keys[0].Signs })
		n.verify("with the new key")
		if st := n.status(); !st.Keys[1].Shown || st.Keys[1].Algorithm != dnssec.ED25519 {
			t.Errorf("the status is %+v, want the second key published, with Ed25519", st)
		}
	})
}

// A key tag that matches no KSK is refused, and the error lists the valid ones.
func TestSawDSRejectsUnknownTag(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		n.do(n.policyOp("on,ksk+zsk,propagation=1s"))
		ksk, zsk := n.status().Keys[0].Tag, n.status().Keys[1].Tag
		for _, tags := range [][]uint16{{ksk + 1}, {ksk, ksk + 1}, {zsk}} {
			var refused *record.Refusal
			err := n.signer.SawDS(t.Context(), apex, tags, time.Second)
			if !errors.As(err, &refused) || !strings.Contains(refused.Reason, fmt.Sprintf("valid tags: %d.", ksk)) {
				t.Errorf("tags %v, KSK %d: %v", tags, ksk, err)
			}
		}
		if err := n.signer.SawDS(t.Context(), apex, []uint16{ksk, ksk}, time.Second); err != nil {
			t.Error(err)
		}
		n.waitFor("no rollover is pending", func() bool { return requestedTag(n.status()) == ksk && len(n.signer.Stats().Waits) == 0 })
	})
}

// It makes no difference whether the user confirms the removal of the DS before or after disabling
// signing.
func TestRemovedDSIsRememberedWhenSigningStops(t *testing.T) {
	t.Parallel()
	for _, first := range []string{"confirmed", "disabled"} {
		t.Run(first+" first", func(t *testing.T) {
			t.Parallel()
			synctest.Test(t, func(t *testing.T) {
				n := open(t, true, 1)
				saw := func(tags ...uint16) {
					t.Helper()
					if err := n.signer.SawDS(t.Context(), apex, tags, time.Second); err != nil {
						t.Fatal(err)
					}
				}
				n.do(n.policyOp("on,propagation=1s"))
				n.waitFor("a DS is requested", func() bool { return requestedTag(n.status()) != 0 })
				saw(requestedTag(n.status()))
				n.waitFor("secure", func() bool { return n.status().Secure })
				if first == "confirmed" {
					saw()
					n.do(n.policyOp("off,propagation=1s"))
				} else {
					n.do(n.policyOp("off,propagation=1s"))
					saw()
				}
				n.waitFor("no longer signed", func() bool { _, err := n.signer.Status(apex); return errors.Is(err, signer.ErrNotSigned) })
			})
		})
	}
}

// After the user confirmed the DS, the status does not ask for it again, even though servers of the
// parent zone may still send the previous one.
func TestStatusAfterDSWasConfirmed(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 60)
		saw := func(tags ...uint16) {
			t.Helper()
			if err := n.signer.SawDS(t.Context(), apex, tags, time.Hour); err != nil {
				t.Fatal(err)
			}
		}
		n.do(n.policyOp("on"))
		time.Sleep(2 * time.Hour)
		tag := requestedTag(n.status())
		if st := n.status(); tag == 0 || st.Waits != "parent" {
			t.Fatalf("before the DS was confirmed: %+v", st)
		}
		saw(tag)
		if st := n.status(); !st.Secure || st.Waits != "" {
			t.Errorf("after the DS was confirmed: %+v", st)
		}
		time.Sleep(2 * time.Hour)
		n.do(n.policyOp("off"))
		time.Sleep(time.Minute)
		if st := n.status(); st.Waits != "parent" {
			t.Errorf("disabled: %+v", st)
		}
		saw()
		if st := n.status(); st.Waits != "caches" || st.Until.Before(time.Now()) {
			t.Errorf("disabled, without a DS: %+v", st)
		}
	})
}

// A zone is not reported as secure if its DS matches a removed key, or if signatures have expired.
func TestStatusReportsBogusZone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		n.do(n.policyOp("on,propagation=1s"))
		saw := func(tag uint16) {
			t.Helper()
			if err := n.signer.SawDS(t.Context(), apex, []uint16{tag}, time.Second); err != nil {
				t.Fatal(err)
			}
		}
		is := func(bogus bool) func() bool {
			return func() bool {
				st := n.status()
				return st.Bogus == bogus && st.Secure != bogus && st.WrongDS == bogus && (n.signer.Stats().WrongDS == 1) == bogus
			}
		}
		old := n.status().Keys[0].Tag
		n.waitFor("a DS is requested", func() bool { return requestedTag(n.status()) == old })
		saw(old)
		n.waitFor("secure", is(false))
		if err := n.signer.Roll(t.Context(), apex, signer.RolloverRequest{KSK: true, ZSK: true}); err != nil {
			t.Fatal(err)
		}
		n.waitFor("another DS is requested", func() bool { return requestedTag(n.status()) != old && requestedTag(n.status()) != 0 })
		fresh := requestedTag(n.status())
		saw(fresh)
		n.waitFor("the old key is removed", func() bool { return !n.status().Keys[0].Shown })
		saw(old)
		n.waitFor("bogus with the old DS", is(true))
		saw(fresh)
		n.waitFor("secure with the new DS", is(false))
	})
}

// A ZSK is replaced automatically at the end of its lifetime, without another DS.
func TestZSKLifetime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		value, err := signer.Policy{Needs: 1, Split: true, ZSK: 10, Propagation: 1}.Encode()
		if err != nil {
			t.Fatal(err)
		}
		n.do(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneDNSSEC, Data: [][]byte{value}})
		ksk, zsk := n.status().Keys[0], n.status().Keys[1]
		if !ksk.KSK || ksk.ZSK || zsk.KSK || !zsk.Signs {
			t.Fatalf("the keys are %+v and %+v, want a pure KSK and a ZSK that signs", ksk, zsk)
		}
		n.waitFor("another ZSK signs the zone", func() bool { // possibly already the next but one
			keys := n.status().Keys
			return slices.ContainsFunc(keys, func(k signer.Key) bool { return k.ZSK && k.Signs && k.Tag != zsk.Tag }) &&
				!slices.ContainsFunc(keys, func(k signer.Key) bool { return k.Tag == zsk.Tag && k.Shown })
		})
		n.verify("with another ZSK")
		if now := n.status().Keys[0]; now.Tag != ksk.Tag || !now.Shown || now.Leaves {
			t.Errorf("the KSK: %+v", now)
		}
	})
}

// While a zone changes from one type of denial to another, at least one NSEC or NSEC3 chain is
// complete.
func TestDenialChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 300)
		n.do(add("www", 1), add("a.b.c", 2))
		n.do(n.policyOp("on,nsec3"))
		n.verify("with NSEC3")
		denials := func(t record.Type) bool {
			view := n.store.View()
			defer view.Close()
			zone, _ := view.FindZone(apex)
			_, set := view.Before(zone.ID, apex.Key(), t, nil)
			return set != nil
		}
		if !denials(record.TypeNSEC3) || denials(record.TypeNSEC) {
			t.Error("NSEC3 is missing, or there is NSEC")
		}
		n.do(n.policyOp("on,nsec"))
		n.waitFor("only NSEC remains", func() bool {
			n.verify("between")
			return denials(record.TypeNSEC) && !denials(record.TypeNSEC3)
		})
		n.do(n.policyOp("on,nsec3-optout"))
		n.waitFor("only NSEC3 remains", func() bool {
			n.verify("between")
			return denials(record.TypeNSEC3) && !denials(record.TypeNSEC)
		})
	})
}

// RFC 8976 section 3: each version of a signed zone has a current, signed ZONEMD record.
func TestZONEMDOfSignedZone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 300)
		verified := func(when string) {
			t.Helper()
			n.verify(when)
			view := n.store.View()
			defer view.Close()
			zone, _ := view.FindZone(apex)
			if got, err := zonemd.Verify(apex, view.RRsets(zone.ID, "")); got != zonemd.Verified {
				t.Errorf("%s: ZONEMD: %v, %v", when, got, err)
			}
			if set := view.Get(zone.ID, apex.Key(), record.TypeZONEMD); set == nil || set.SigCount() != 1 {
				t.Errorf("%s: no signed ZONEMD", when)
			}
		}
		n.do(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneZONEMD, Data: [][]byte{[]byte("sha384")}})
		n.do(n.policyOp("on"))
		verified("enabled")
		n.do(add("www", 1))
		verified("a name was added")
		n.do(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneZONEMD})
		n.do(add("www", 2))
		n.verify("without digest")
		n.do(record.Op{Kind: record.OpZoneSetting, Owner: apex, Type: record.ZoneZONEMD, Data: [][]byte{[]byte("sha512")}})
		n.do(add("www", 3))
		verified("with another algorithm")
		var many []record.Op
		for i := range 700 { // three records each
			many = append(many, add(fmt.Sprintf("h%d", i), 1))
		}
		n.do(many...)
		n.verify("too large")
		n.do(add("www", 4))
		n.verify("still too large")

		for i := range many {
			many[i].Kind = record.OpRemove
		}
		n.do(many...)
		verified("small again")
		n.do(n.policyOp("off,force"))
		n.waitFor("the digest covers the unsigned zone", func() bool {
			view := n.store.View()
			defer view.Close()
			zone, _ := view.FindZone(apex)
			got, err := zonemd.Verify(apex, view.RRsets(zone.ID, ""))
			if err != nil {
				t.Fatalf("disabled: %v", err)
			}
			set := view.Get(zone.ID, apex.Key(), record.TypeZONEMD)
			return got == zonemd.Verified && set.SigCount() == 0
		})
	})
}

// A change that can never be signed is refused permanently instead of being retried.
func TestNSEC3RejectsLongApex(t *testing.T) {
	t.Parallel()
	n := open(t, true, 60)
	long := record.MustName(strings.Repeat(strings.Repeat("x", 60)+".", 3) + strings.Repeat("y", 50) + ".")
	on := n.policyOp("on,nsec3")
	on.Owner = long
	n.do(record.Op{Kind: record.OpZoneCreate, Owner: long, TTL: 60, Data: [][]byte{
		storetest.RData(record.TypeSOA, "ns. host. 0 0 0 0 0"), storetest.RData(record.TypeNS, "ns."),
	}})
	if res := n.tryChange(on); res.Status != record.Refused || !strings.Contains(res.Reason, "too long for NSEC3") {
		t.Errorf(`got the status %v (%s), want Refused with "too long for NSEC3"`, res.Status, res.Reason)
	}
}

// A child zone of a signed zone needs a delegation there.
func TestChildZoneNeedsDelegation(t *testing.T) {
	t.Parallel()
	n := open(t, true, 60)
	v := n.store.View()
	z, _ := v.FindZone(apex)
	soa := [][]byte{bytes.Clone(v.Get(z.ID, apex.Key(), record.TypeSOA).First()), nameServer}
	v.Close()
	for _, name := range []string{"kid.signed.test.", "grand.kid.signed.test.", "a.cut.signed.test.", "unsigned.test."} {
		n.do(record.Op{Kind: record.OpZoneCreate, Owner: record.MustName(name), TTL: 60, Data: soa})
	}
	delegate := func(label string) record.Op {
		return record.Op{
			Kind: record.OpAdd, Zone: apex, Owner: record.MustName(label + ".signed.test."), Type: record.TypeNS, TTL: 60, Data: soa[1:],
		}
	}
	n.do(n.policyOp("on"), delegate("cut"))
	if list := n.status().Undelegated; !slices.Equal(list, []string{"kid.signed.test."}) {
		t.Errorf("undelegated: %v", list)
	}
	r, err := n.signer.Check(apex)
	if err != nil || len(r.Problems) != 1 || !strings.Contains(r.Problems[0], "kid.signed.test. is served as a separate zone") {
		t.Errorf("Check = %+v, %v; want one problem, about the separate zone kid.signed.test.", r, err)
	}
	n.do(delegate("kid"))
	n.verify("delegated")
	ds := append([]byte{0, 1, 13, 2}, make([]byte, 32)...)
	n.do(record.Op{
		Kind: record.OpAdd, Zone: apex, Owner: record.MustName("kid.signed.test."), Type: record.TypeDS, TTL: 60, Data: [][]byte{ds},
	})
	if list := n.status().Keyless; !slices.Equal(list, []string{"kid.signed.test."}) {
		t.Errorf("unsigned with a DS: %v", list)
	}
}

// Signatures are renewed even if the leader is constantly checking for the next rollover step.
func TestSignaturesAreRenewedDuringRollover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 60)
		var ops []record.Op
		for i := range byte(50) { // the first are due within seconds
			ops = append(ops, add(fmt.Sprint("h", i), i))
		}
		n.do(ops...)
		n.do(n.policyOp("on,validity=1m,propagation=1s"))
		signatures := func() (all string) {
			v := n.store.View()
			defer v.Close()
			z, _ := v.FindZone(apex)
			for _, op := range ops {
				for it := v.Get(z.ID, op.Owner.Key(), record.TypeA).Sigs(); it.Next(); {
					all += string(it.RData())
				}
			}
			return all
		}
		first := signatures()
		n.waitFor("a signature is renewed", func() bool { return signatures() != first })
	})
}

func requestedTag(st signer.Status) (tag uint16) {
	for _, k := range st.Keys {
		if k.Asked {
			tag = k.Tag
		}
	}
	return tag
}
