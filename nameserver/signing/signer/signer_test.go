package signer_test

import (
	"bytes"
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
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
	n.store, err = store.Open(n.path, store.Options{})
	require.NoError(t, err)
	t.Cleanup(func() { n.store.Close() })
	require.NoError(t, n.store.Load(t.Context()))

	path := filepath.Join(dir, "secret.key")
	if secret {
		require.NoError(t, access.Init(path))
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

	if level >= record.LoadKeepLevel { // the signer reads the level only for this
		n.do(record.SetSettingOp(record.SettingLevel, binary.BigEndian.AppendUint16(nil, level)))
	}
	n.do(record.CreateZoneOp(apex, ttl, [][]byte{
		storetest.RData(record.TypeSOA, "ns.signed.test. host.signed.test. 1 3600 900 604800 60"),
		nameServer,
	}))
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
	if refused, ok := errors.AsType[*record.Refusal](err); ok {
		return []record.Result{{Status: record.Refused, Cause: refused.Cause, Reason: refused.Reason}}, nil
	}
	if err != nil {
		return nil, err
	}

	n.index++
	got := n.store.Apply([]store.Entry{{Index: n.index, Term: 1, Time: now, Level: n.level, Changes: append(entry[:accepted], more...)}})[0]
	for _, res := range got[accepted:] {
		assert.NotEqual(n.t, record.Refused, res.Status, "a signing change was refused: %s", res.Reason)
	}
	return record.FormatReasons(got[:accepted]), nil
}

// tryChange proposes one change and returns its result.
func (n *node) tryChange(ops ...record.Op) record.Result {
	n.t.Helper()
	results, err := n.propose(context.Background(), []record.Change{{Ops: ops}})
	require.NoError(n.t, err)
	return results[0]
}

func (n *node) do(ops ...record.Op) {
	n.t.Helper()
	res := n.tryChange(ops...)
	require.Equal(n.t, record.OK, res.Status, res.Reason)
}

func (n *node) policyOp(policy string) record.Op {
	n.t.Helper()
	p, err := signer.ParsePolicy(policy)
	require.NoError(n.t, err)
	value, err := p.Encode()
	require.NoError(n.t, err)
	return record.SetZoneSettingOp(apex, record.ZoneDNSSEC, value)
}

func add(label string, last byte) record.Op {
	return record.AddOp("", record.MustName(label+".signed.test."), record.TypeA, 60, []byte{192, 0, 2, last})
}

// verify fails the test unless the zone validates.
func (n *node) verify(when string) {
	n.t.Helper()
	r, err := n.signer.Check(apex)
	require.NoError(n.t, err, when)
	require.Empty(n.t, r.Problems, when)
	require.NotZero(n.t, r.Signatures, when)
}

func (n *node) status() signer.Status {
	n.t.Helper()
	list, err := n.signer.Status(apex)
	require.NoError(n.t, err)
	return list[0]
}

func (n *node) waitUntilUnsigned() {
	n.t.Helper()
	testenv.Until(n.t, "the zone is no longer signed", func() bool {
		_, err := n.signer.Status(apex)
		return errors.Is(err, signer.ErrNotSigned)
	})
}

// sawDS confirms that the parent zone has the DS records of these keys, with this TTL.
func (n *node) sawDS(ttl time.Duration, tags ...uint16) {
	n.t.Helper()
	require.NoError(n.t, n.signer.SawDS(n.t.Context(), apex, tags, ttl))
}

func TestEveryChangeIsSigned(t *testing.T) {
	t.Parallel()
	n := open(t, true, 300)
	n.do(add("www", 1), add("a.b.c", 2))

	n.do(n.policyOp("on"))
	n.verify("signed")

	n.do(add("new", 3))
	n.verify("a name was added")

	n.do(record.RemoveNameOp("", record.MustName("a.b.c.signed.test.")), add("b.c", 9))
	n.verify("a name was removed")
}

func TestUserCannotChangeTheChainOrRemoveThePolicy(t *testing.T) {
	t.Parallel()
	n := open(t, true, 300)
	n.do(n.policyOp("on"))

	res := n.tryChange(record.AddOp("", apex, record.TypeNSEC, 60, []byte{0, 0, 1, 64}))
	assert.Equal(t, record.Refused, res.Status, "an NSEC record from a user")

	res = n.tryChange(record.DeleteZoneSettingOp(apex, record.ZoneDNSSEC))
	assert.Equal(t, record.Refused, res.Status, "removal of the setting")
	assert.Contains(t, res.Reason, "dnssec=off")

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
		testenv.Until(n.t, "the initial state changes", func() bool {
			view := n.store.View()
			defer view.Close()
			return bytes.Contains(view.ZoneSetting(apex, record.ZoneSigning), []byte(`"askedat"`))
		})
		assert.Equal(t, signed, serial(), "after signing")
	})
}

func TestSignaturesDoNotHideTheAuthorOfAChange(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 300)
		n.do(n.policyOp("on"))

		_, err := n.propose(t.Context(), []record.Change{{By: "alice", Ops: []record.Op{add("www", 1)}}})
		require.NoError(t, err)

		view := n.store.View()
		defer view.Close()

		zone, _ := view.FindZone(apex)
		last, _ := view.LastDiff(zone)
		assert.Equal(t, "alice", last.Attribution.String())
		assert.Equal(t, zone.Serial, last.To)
	})
}

func TestSigningNeedsSecret(t *testing.T) {
	t.Parallel()
	n := open(t, false, 300)

	res := n.tryChange(n.policyOp("on"))
	assert.Equal(t, record.Refused, res.Status)
	assert.Contains(t, res.Reason, "eider key init-secret")

	n.do(add("www", 1))
	_, err := n.signer.Status(apex)
	assert.ErrorIs(t, err, signer.ErrNotSigned, "the zone is signed")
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
		assert.Equal(t, signer.StateSigning, n.status().State, "signed in a single step")

		n.do(add("meanwhile", 1))
		testenv.Until(n.t, "the whole zone is signed", func() bool { return n.status().State == signer.StateSigned })
		n.verify("in steps")

		// After two weeks, most signatures of a deleted zone are due when it is restored.
		n.do(record.DeleteZoneOp(apex))
		back := record.Change{Ops: []record.Op{record.UndeleteZoneOp(apex, 0)}}
		encoded, err := back.AppendBinary(nil)
		require.NoError(t, err)

		o := n.options
		o.Leading = func() bool { return false }
		o.Ahead = func(context.Context) (time.Duration, bool) { return 14 * 24 * time.Hour, true }
		later := signer.Open(o)
		defer later.Close()

		_, more, err := later.Complete([][]byte{encoded}, time.Now().Add(14*24*time.Hour).UnixNano())
		require.NoError(t, err)
		assert.NotEmpty(t, more, "restored after two weeks")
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
		st := n.status()
		assert.Equal(t, signer.StateLeaving, st.State)
		assert.Equal(t, "parent", st.Waits)

		n.sawDS(time.Second)
		n.waitUntilUnsigned()
		view := n.store.View()
		defer view.Close()

		zone, _ := view.FindZone(apex)
		for set := range view.RRsets(zone.ID, "") {
			assert.Empty(t, set.Sigs, "remaining: %v", set.Name)
			assert.NotContains(t, []record.Type{record.TypeNSEC, record.TypeDNSKEY, record.TypeCDS}, set.Type, "remaining: %v", set.Name)
		}

		n.do(n.policyOp("on"))
		n.verify("enabled again")

		n.do(n.policyOp("off,force"))
		n.waitUntilUnsigned()
	})
}

// A key rollover proceeds automatically until the parent zone needs another DS, and finishes when
// it has that. The zone validates the whole time.
func TestKeyRollover(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		n.do(n.policyOp("on,propagation=1s"))
		publishRequestedDS := func(tag uint16) {
			t.Helper()
			testenv.Until(n.t, "a DS is requested", func() bool { return requestedTag(n.status()) == tag })
			n.sawDS(time.Second, tag)
		}

		old := n.status().Keys[0].Tag
		publishRequestedDS(old)
		testenv.Until(n.t, "secure", func() bool { st := n.status(); return st.Secure && st.Waits == "" })

		err := n.signer.Roll(t.Context(), apex, signer.RolloverRequest{KSK: true, ZSK: true, Algorithm: dnssec.ED25519})
		require.NoError(t, err)
		n.verify("rolling")
		testenv.Until(n.t, "the new key", func() bool { return len(n.status().Keys) == 2 })
		testenv.Until(n.t, "waiting for the parent zone", func() bool { _, ok := n.signer.Stats().Waits["parent"]; return ok })

		publishRequestedDS(n.status().Keys[1].Tag)
		n.verify("with both keys")
		testenv.Until(n.t, "done", func() bool { st := n.status(); return st.Waits == "" && !st.Keys[0].IsPublished && !st.Keys[0].Signs })
		n.verify("with the new key")

		st := n.status()
		assert.True(t, st.Keys[1].IsPublished)
		assert.EqualValues(t, dnssec.ED25519, st.Keys[1].Algorithm)
	})
}

// A key tag that matches no KSK is refused, and the error lists the valid ones.
func TestSawDSRejectsUnknownTag(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		n.do(n.policyOp("on,ksk+zsk,propagation=1s"))
		ksk := n.status().Keys[0].Tag
		zsk := n.status().Keys[1].Tag

		for _, tags := range [][]uint16{{ksk + 1}, {ksk, ksk + 1}, {zsk}} {
			var refused *record.Refusal
			err := n.signer.SawDS(t.Context(), apex, tags, time.Second)
			require.ErrorAs(t, err, &refused, "tags %v", tags)
			assert.Contains(t, refused.Reason, fmt.Sprintf("valid tags: %d.", ksk), "tags %v", tags)
		}
		assert.NoError(t, n.signer.SawDS(t.Context(), apex, []uint16{ksk, ksk}, time.Second))

		testenv.Until(n.t, "no rollover is pending", func() bool {
			return requestedTag(n.status()) == ksk && len(n.signer.Stats().Waits) == 0
		})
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
				n.do(n.policyOp("on,propagation=1s"))
				testenv.Until(n.t, "a DS is requested", func() bool { return requestedTag(n.status()) != 0 })
				n.sawDS(time.Second, requestedTag(n.status()))
				testenv.Until(n.t, "secure", func() bool { return n.status().Secure })

				if first == "confirmed" {
					n.sawDS(time.Second)
					n.do(n.policyOp("off,propagation=1s"))
				} else {
					n.do(n.policyOp("off,propagation=1s"))
					n.sawDS(time.Second)
				}

				n.waitUntilUnsigned()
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
		n.do(n.policyOp("on"))
		time.Sleep(2 * time.Hour)
		tag := requestedTag(n.status())
		st := n.status()
		require.NotZero(t, tag, "before the DS was confirmed")
		require.Equal(t, "parent", st.Waits)

		n.sawDS(time.Hour, tag)
		st = n.status()
		assert.True(t, st.Secure, "after the DS was confirmed")
		assert.Empty(t, st.Waits)

		time.Sleep(2 * time.Hour)
		n.do(n.policyOp("off"))
		time.Sleep(time.Minute)
		assert.Equal(t, "parent", n.status().Waits)

		n.sawDS(time.Hour)
		st = n.status()
		assert.Equal(t, "caches", st.Waits, "disabled, without a DS")
		assert.GreaterOrEqual(t, st.Until, time.Now())
	})
}

// A zone is not reported as secure if its DS matches a removed key, or if signatures have expired.
func TestStatusReportsBogusZone(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		n.do(n.policyOp("on,propagation=1s"))

		waitBogus := func(want bool) {
			t.Helper()
			testenv.Until(n.t, fmt.Sprint("bogus is ", want), func() bool {
				st := n.status()
				return st.Bogus == want && st.Secure != want && st.WrongDS == want
			})
			testenv.Until(n.t, "the statistics agree", func() bool { return (n.signer.Stats().WrongDS == 1) == want })
		}

		old := n.status().Keys[0].Tag
		testenv.Until(n.t, "a DS is requested", func() bool { return requestedTag(n.status()) == old })
		n.sawDS(time.Second, old)
		waitBogus(false)

		require.NoError(t, n.signer.Roll(t.Context(), apex, signer.RolloverRequest{KSK: true, ZSK: true}))
		testenv.Until(n.t, "another DS is requested", func() bool {
			return requestedTag(n.status()) != old && requestedTag(n.status()) != 0
		})
		fresh := requestedTag(n.status())
		n.sawDS(time.Second, fresh)
		testenv.Until(n.t, "the old key is removed", func() bool { return !n.status().Keys[0].IsPublished })

		n.sawDS(time.Second, old)
		waitBogus(true)

		n.sawDS(time.Second, fresh)
		waitBogus(false)
	})
}

// A ZSK is replaced automatically at the end of its lifetime, without another DS.
func TestZSKLifetime(t *testing.T) {
	t.Parallel()
	synctest.Test(t, func(t *testing.T) {
		n := open(t, true, 1)
		value, err := signer.Policy{Needs: 1, Split: true, ZSK: 10, Propagation: 1}.Encode()
		require.NoError(t, err)
		n.do(record.SetZoneSettingOp(apex, record.ZoneDNSSEC, value))

		ksk := n.status().Keys[0]
		zsk := n.status().Keys[1]
		require.True(t, ksk.KSK)
		require.False(t, ksk.ZSK)
		require.False(t, zsk.KSK)
		require.True(t, zsk.Signs)

		testenv.Until(n.t, "another ZSK signs the zone", func() bool { // possibly already the next but one
			keys := n.status().Keys
			return slices.ContainsFunc(keys, func(k signer.Key) bool { return k.ZSK && k.Signs && k.Tag != zsk.Tag }) &&
				!slices.ContainsFunc(keys, func(k signer.Key) bool { return k.Tag == zsk.Tag && k.IsPublished })
		})

		n.verify("with another ZSK")
		now := n.status().Keys[0]
		assert.Equal(t, ksk.Tag, now.Tag, "the KSK")
		assert.True(t, now.IsPublished)
		assert.False(t, now.Leaves)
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

		hasChain := func(t record.Type) bool {
			view := n.store.View()
			defer view.Close()
			zone, _ := view.FindZone(apex)
			_, set := view.Before(zone.ID, apex.Key(), t, nil)
			return set != nil
		}
		assert.True(t, hasChain(record.TypeNSEC3))
		assert.False(t, hasChain(record.TypeNSEC))

		n.do(n.policyOp("on,nsec"))
		testenv.Until(n.t, "only NSEC remains", func() bool {
			n.verify("between")
			return hasChain(record.TypeNSEC) && !hasChain(record.TypeNSEC3)
		})

		n.do(n.policyOp("on,nsec3-optout"))
		testenv.Until(n.t, "only NSEC3 remains", func() bool {
			n.verify("between")
			return hasChain(record.TypeNSEC3) && !hasChain(record.TypeNSEC)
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
			got, _ := zonemd.Verify(apex, view.RRsets(zone.ID, ""))
			assert.Equal(t, zonemd.Verified, got, when)

			set := view.Get(zone.ID, apex.Key(), record.TypeZONEMD)
			require.NotNil(t, set, "%s: no signed ZONEMD", when)
			assert.Equal(t, 1, set.SigCount(), "%s: no signed ZONEMD", when)
		}

		n.do(record.SetZoneSettingOp(apex, record.ZoneZONEMD, []byte("sha384")))
		n.do(n.policyOp("on"))
		verified("enabled")

		n.do(add("www", 1))
		verified("a name was added")

		n.do(record.DeleteZoneSettingOp(apex, record.ZoneZONEMD))
		n.do(add("www", 2))
		n.verify("without digest")

		n.do(record.SetZoneSettingOp(apex, record.ZoneZONEMD, []byte("sha512")))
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
		testenv.Until(n.t, "the digest covers the unsigned zone", func() bool {
			view := n.store.View()
			defer view.Close()
			zone, _ := view.FindZone(apex)
			got, err := zonemd.Verify(apex, view.RRsets(zone.ID, ""))
			require.NoError(t, err)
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
	on.Name = long
	n.do(record.CreateZoneOp(long, 60, [][]byte{
		storetest.RData(record.TypeSOA, "ns. host. 0 0 0 0 0"), storetest.RData(record.TypeNS, "ns."),
	}))

	res := n.tryChange(on)

	assert.Equal(t, record.Refused, res.Status)
	assert.Contains(t, res.Reason, "too long for NSEC3")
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
		n.do(record.CreateZoneOp(record.MustName(name), 60, soa))
	}

	delegate := func(label string) record.Op {
		return record.AddOp(apex, record.MustName(label+".signed.test."), record.TypeNS, 60, soa[1:]...)
	}

	n.do(n.policyOp("on"), delegate("cut"))
	assert.Equal(t, []string{"kid.signed.test."}, n.status().Undelegated)

	r, err := n.signer.Check(apex)
	require.NoError(t, err)
	require.Len(t, r.Problems, 1)
	assert.Contains(t, r.Problems[0], "kid.signed.test. is served as a separate zone")

	n.do(delegate("kid"))
	n.verify("delegated")

	ds := append([]byte{0, 1, 13, 2}, make([]byte, 32)...)
	n.do(record.AddOp(apex, record.MustName("kid.signed.test."), record.TypeDS, 60, ds))
	assert.Equal(t, []string{"kid.signed.test."}, n.status().Keyless, "unsigned with a DS")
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
				for it := v.Get(z.ID, op.Name.Key(), record.TypeA).Sigs(); it.Next(); {
					all += string(it.RData())
				}
			}

			return all
		}

		first := signatures()
		testenv.Until(n.t, "a signature is renewed", func() bool { return signatures() != first })
	})
}

func requestedTag(st signer.Status) (tag uint16) {
	for _, k := range st.Keys {
		if k.IsDSRequested {
			tag = k.Tag
		}
	}
	return tag
}
