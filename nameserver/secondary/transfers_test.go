package secondary

import (
	"context"
	"fmt"
	"net/netip"
	"os"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/clustertest/testenv"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/zonemd"
)

// testSecondary is a Refresher with a primary and the store of a single node.
type testSecondary struct {
	t             *testing.T
	mu            sync.Mutex
	store         *storetest.Store
	primary       *primary
	secondary     *Refresher
	leading       atomic.Bool
	leaderRequest atomic.Value // last request to the leader
	clockOffset   atomic.Int64 // offset of the clock in seconds
	frozenClock   atomic.Int64 // time of a stopped clock in Unix nanoseconds; 0 if it is running
	agreedOffset  atomic.Int64 // offset of the agreed time from that clock in seconds
	expiredZones  atomic.Int64 // number of expired zones
	isPublished   atomic.Bool  // the zone has secondaries of its own
	serial        int
	history       [][]string // lines of the zone by serial, from 1
}

func (b *testSecondary) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	b.mu.Lock()
	defer b.mu.Unlock()
	return b.store.Apply(changes...), nil
}

// newTestSecondary creates a secondary zone whose primary has serial 1. ixfr returns the response to
// IXFR; nil selects a correct one.
func newTestSecondary(t *testing.T, ixfr func(b *testSecondary, q *dns.Msg) []*dns.Msg) *testSecondary {
	b := &testSecondary{t: t, store: storetest.New(t), serial: 1, history: [][]string{nil, {ns}}}
	b.leading.Store(true)
	b.primary = startPrimary(t, func(q *dns.Msg) []*dns.Msg {
		soa := fmt.Sprintf("SOA %d", b.serial)
		whole := append(append([]string{soa}, b.history[b.serial]...), soa)
		switch q.Question[0].Qtype {
		case dns.TypeSOA:
			return []*dns.Msg{answer(t, q, soa)}
		case dns.TypeIXFR:
			if ixfr != nil {
				return ixfr(b, q)
			}
			from := int(q.Ns[0].(*dns.SOA).Serial)
			lines := []string{soa}
			for ; from < b.serial; from++ {
				lines = append(append(lines, fmt.Sprintf("SOA %d", from)), minus(b.history[from], b.history[from+1])...)
				lines = append(append(lines, fmt.Sprintf("SOA %d", from+1)), minus(b.history[from+1], b.history[from])...)
			}
			return []*dns.Msg{answer(t, q, append(lines, soa)...)}
		}

		return []*dns.Msg{answer(t, q, whole...)}
	})

	setting, err := EncodePrimaries([]Primary{b.primary.addr()})
	require.NoError(t, err)
	b.store.Must(Create(zoneName, setting)...)

	localTime := func() time.Time {
		now := time.Now()
		if at := b.frozenClock.Load(); at != 0 {
			now = time.Unix(0, at)
		}
		return now.Add(time.Duration(b.clockOffset.Load()) * time.Second)
	}

	b.secondary = Open(Options{
		View:       func() View { return b.store.View() },
		Access:     access.NewCache(access.NewSecret("")),
		Propose:    b.Propose,
		Leading:    b.leading.Load,
		Tell:       func(_ context.Context, message []byte) error { b.leaderRequest.Store(string(message)); return nil },
		Expired:    func(zones map[uint32]struct{}) { b.expiredZones.Store(int64(len(zones))) },
		Limits:     Limits{Stall: testTimeout},
		Now:        localTime,
		Rand:       func() float64 { return 0 },
		AgreedTime: func() time.Time { return localTime().Add(time.Duration(b.agreedOffset.Load()) * time.Second) },

		HasSecondaries: func(View, record.Name) bool { return b.isPublished.Load() },
	})
	t.Cleanup(b.secondary.Close)
	return b
}

// testTimeout is long enough for a busy machine.
const testTimeout = 2 * time.Minute

func minus(a, b []string) (out []string) {
	for _, l := range a {
		if !slices.Contains(b, l) {
			out = append(out, l)
		}
	}
	return out
}

// addVersions adds versions of the zone to the primary, each with its NS record. No query is
// answered in between.
func (b *testSecondary) addVersions(contents ...[]string) {
	b.primary.mu.Lock()
	defer b.primary.mu.Unlock()
	for _, lines := range contents {
		b.serial++
		b.history = append(b.history, append([]string{ns}, lines...))
	}
}

func (b *testSecondary) currentZone() record.Zone {
	v := b.store.View()
	defer v.Close()
	z, _ := v.FindZone(zoneName)
	return z
}

// waitForSerial waits until the zone has this serial, and compares it with the primary's version.
func (b *testSecondary) waitForSerial(serial int) {
	b.t.Helper()
	testenv.Until(b.t, fmt.Sprintf("serial %d", serial), func() bool { return b.currentZone().Serial == uint32(serial) })
	v := b.store.View()
	defer v.Close()

	var want strings.Builder
	fmt.Fprintf(&want, "z.test. 60 SOA ns.z.test. h.z.test. %d 1 1 60 1\n%s\n", serial, strings.Join(b.history[serial], "\n"))
	w := storetest.New(b.t)
	w.LoadText(want.String())
	other := w.View()
	defer other.Close()

	assert.Equal(b.t, storetest.Dump(other, "z.test."), storetest.Dump(v, "z.test."), "at serial %d", serial)
}

func (b *testSecondary) waitUntilServed() {
	b.t.Helper()
	testenv.Until(b.t, "the zone is served", func() bool { return b.expiredZones.Load() == 0 })
}

// waitUntilLowerSerialIsRefused waits until the zone has refused to go from serial 2 to 1.
func (b *testSecondary) waitUntilLowerSerialIsRefused() {
	b.t.Helper()
	testenv.Until(b.t, "refused", func() bool {
		s, _ := b.secondary.Status(zoneName)
		return strings.Contains(s.Error, "serial 1 is lower than the local serial 2")
	})
}

func (b *testSecondary) notify(from string) *dns.Msg {
	m := new(dns.Msg)
	m.SetNotify("z.test.")
	packed, err := m.Pack()
	require.NoError(b.t, err)
	reply := new(dns.Msg)
	require.NoError(b.t, reply.Unpack(b.secondary.Notify(packed, netip.MustParseAddrPort(from), access.UDP)))
	return reply
}

// A new zone is transferred immediately, and again after a NOTIFY. Incremental changes keep the
// serials of the primary.
func TestRefresh(t *testing.T) {
	b := newTestSecondary(t, nil)
	assert.EqualValues(t, 1, b.expiredZones.Load(), "a zone that was never transferred has not expired")

	b.waitForSerial(1)
	b.waitUntilServed()

	b.addVersions([]string{"a.z.test. 60 A 192.0.2.1", "b.z.test. 60 CNAME a.z.test."},
		[]string{"a.z.test. 300 A 192.0.2.1", "b.z.test. 60 TXT x"}, []string{"a.z.test. 60 A 192.0.2.2"})
	r := b.notify("127.0.0.1:4000")
	assert.Equal(t, dns.RcodeSuccess, r.Rcode, "response to NOTIFY")
	assert.True(t, r.Response)
	assert.True(t, r.Authoritative)
	assert.Equal(t, dns.OpcodeNotify, r.Opcode)

	b.waitForSerial(4)
	v := b.store.View()
	defer v.Close()
	diffs, ok := v.Journal(zoneName, 1)
	require.True(t, ok)
	var steps []string
	for d := range diffs {
		steps = append(steps, fmt.Sprint(d.From, " to ", d.To))
	}
	assert.Equal(t, []string{"1 to 2", "2 to 3", "3 to 4"}, steps)

	s := b.secondary.Stats()
	assert.EqualValues(t, 1, s.IXFR)
	assert.EqualValues(t, 1, s.AXFR)
	assert.Zero(t, s.Fallback)
}

func TestNotifyFromAnotherAddressIsRefused(t *testing.T) {
	b := newTestSecondary(t, nil)

	for _, from := range []string{"127.0.0.2:53", "[::1]:53"} {
		assert.Equal(t, dns.RcodeRefused, b.notify(from).Rcode, "NOTIFY from %s", from)
	}
}

// A primary that signs its zone may send the signature that covers NS in any position of a
// transfer.
func TestSignedZoneUpdates(t *testing.T) {
	sig := func(covered string, n int) string {
		return fmt.Sprintf("z.test. 60 RRSIG %s 13 2 60 20300101000000 20200101000000 %d z.test. AAAA", covered, n)
	}
	contents := [][]string{
		{sig("NS", 1), sig("SOA", 1), "a.z.test. 60 A 192.0.2.1"},
		{sig("NS", 2), sig("SOA", 2), "a.z.test. 60 A 192.0.2.1"},
		{sig("SOA", 3), sig("NS", 3)},
		{sig("NS", 3), sig("SOA", 4)},
		{sig("NS", 5), sig("SOA", 5)},
	}

	tests := []struct {
		rule string
		ixfr func(b *testSecondary, q *dns.Msg) []*dns.Msg
	}{
		{rule: "IXFR", ixfr: nil},
		{
			rule: "AXFR",
			ixfr: func(b *testSecondary, q *dns.Msg) []*dns.Msg {
				soa := fmt.Sprintf("SOA %d", b.serial)
				return []*dns.Msg{answer(b.t, q, append(append([]string{soa}, b.history[b.serial]...), soa)...)}
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			b := newTestSecondary(t, tt.ixfr)
			b.waitForSerial(1)

			for _, content := range contents {
				b.addVersions(content)
				require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, false))
				b.waitForSerial(b.serial)
			}

			assert.Zero(t, b.secondary.Stats().Fallback, "a change was refused")
		})
	}
}

// If an IXFR does not match the local zone, the whole zone is transferred, once.
func TestIXFRFallsBackToAXFR(t *testing.T) {
	tests := []struct {
		rule string
		ixfr func(b *testSecondary, q *dns.Msg) []*dns.Msg
	}{
		{
			rule: "removal of a missing record",
			ixfr: func(b *testSecondary, q *dns.Msg) []*dns.Msg {
				return []*dns.Msg{
					answer(b.t, q, "SOA 2", "SOA 1", "none.z.test. 60 A 192.0.2.9", "SOA 2", "a.z.test. 60 A 192.0.2.1", "SOA 2"),
				}
			},
		},
		{
			rule: "wrong initial serial",
			ixfr: func(b *testSecondary, q *dns.Msg) []*dns.Msg {
				return []*dns.Msg{answer(b.t, q, "SOA 2", "SOA 0", "SOA 2", "SOA 2")}
			},
		},
		{
			rule: "only the first step is valid",
			ixfr: func(b *testSecondary, q *dns.Msg) []*dns.Msg {
				return []*dns.Msg{
					answer(b.t, q, "SOA 3", "SOA 1", "SOA 2", "a.z.test. 60 A 192.0.2.1", "SOA 2",
						"none.z.test. 60 A 192.0.2.9", "SOA 3", "SOA 3"),
				}
			},
		},
		{
			rule: "IXFR not implemented",
			ixfr: func(b *testSecondary, q *dns.Msg) []*dns.Msg {
				m := answer(b.t, q)
				m.Rcode = dns.RcodeNotImplemented
				return []*dns.Msg{m}
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			b := newTestSecondary(t, tt.ixfr)
			b.waitForSerial(1)
			contents := [][]string{{"a.z.test. 60 A 192.0.2.1"}}
			if strings.HasPrefix(tt.rule, "only the first step") {
				contents = append(contents, []string{"a.z.test. 60 A 192.0.2.3"})
			}

			b.addVersions(contents...)
			require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, false))

			b.waitForSerial(b.serial)
			s := b.secondary.Stats()
			assert.EqualValues(t, 1, s.Fallback)
			assert.EqualValues(t, 2, s.AXFR)
		})
	}
}

// newSecondaryAheadOfPrimary returns a zone with serial 2, whose primary has gone back to serial 1.
func newSecondaryAheadOfPrimary(t *testing.T) *testSecondary {
	t.Helper()
	b := newTestSecondary(t, nil)
	b.addVersions([]string{"a.z.test. 60 A 192.0.2.1"})
	testenv.Until(b.t, "the zone is transferred", func() bool { return b.currentZone().Serial > 0 })
	require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, false))
	b.waitForSerial(2)

	b.primary.mu.Lock()
	b.serial = 1
	b.primary.mu.Unlock()
	return b
}

// A lower serial is accepted only with force.
func TestLowerSerialNeedsForce(t *testing.T) {
	b := newSecondaryAheadOfPrimary(t)

	require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, false))
	b.waitUntilLowerSerialIsRefused()

	require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, true))
	b.waitForSerial(1)
}

// Changes made while a zone was primary are not lost if its new primary has a lower serial, which
// its secondaries would not follow.
func TestFormerPrimaryZoneKeepsHigherSerial(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	setting, err := EncodePrimaries([]Primary{b.primary.addr()})
	require.NoError(t, err)

	setPrimaries := func(data ...[]byte) {
		b.mu.Lock()
		defer b.mu.Unlock()
		b.store.Must(record.Op{Kind: record.OpZoneSetting, Owner: zoneName, Type: record.ZoneSecondary, Data: data})
	}

	setPrimaries()
	b.mu.Lock()
	b.store.Must(storetest.Add(t, "here.z.test. 60 A 192.0.2.9")...)
	b.mu.Unlock()
	setPrimaries(setting)

	b.waitUntilLowerSerialIsRefused()
	assert.EqualValues(t, 2, b.currentZone().Serial)

	require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, true))
	b.waitForSerial(1)
}

// RFC 1035 section 3.3.13: an expired zone is not served, so a lower serial of its primary is
// accepted.
func TestExpiredZoneAcceptsLowerSerial(t *testing.T) {
	b := newSecondaryAheadOfPrimary(t)

	b.clockOffset.Store(1 << 24) // half a year
	testenv.Until(b.t, "the zone has expired", func() bool { return b.expiredZones.Load() == 1 || b.currentZone().Serial == 1 })
	require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, false))

	b.waitForSerial(1)
	b.waitUntilServed()
}

// An unreachable primary is tracked only for unreachableTime, even if it is no longer in use.
func TestUnreachablePrimaryIsForgotten(t *testing.T) {
	b := newTestSecondary(t, nil)
	recent := Primary{Addr: netip.MustParseAddrPort("192.0.2.1:53")}
	old := Primary{Addr: netip.MustParseAddrPort("192.0.2.2:53")}
	b.secondary.recordReachability(recent, os.ErrDeadlineExceeded)
	b.secondary.unreachableSince.Store(old, time.Now().Add(-unreachableTime))

	testenv.Until(b.t, "the old entry is removed", func() bool {
		_, known := b.secondary.unreachableSince.Load(old)
		return !known
	})
	assert.True(t, b.secondary.isUnreachable(recent), "the recent entry was removed")
	sameAddress := Primary{Addr: recent.Addr, TLS: true, Server: "ns1.test"}
	assert.False(t, b.secondary.isUnreachable(sameAddress), "another configuration of the same address")
}

// A zone that was primary between two polls is transferred immediately instead of at the next
// refresh. A zone that was never transferred keeps its retry delay when other settings change.
func TestFormerPrimaryZoneIsTransferredAgain(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	testenv.Until(b.t, "the transfer has finished", func() bool {
		s, _ := b.secondary.Status(zoneName)
		return s.Checked > 0 && !s.Pulling
	})
	b.clockOffset.Store(-3600) // so that the next refresh is an hour away
	silent := record.MustName("silent.test")
	nobody := primariesAt(t, "127.0.0.1:1")

	propose := func(ops ...record.Op) {
		t.Helper()
		res, _ := b.Propose(t.Context(), []record.Change{{Ops: ops}})
		require.Equal(t, record.OK, res[0].Status)
	}

	propose(Create(silent, nobody)...)
	testenv.Until(b.t, "the refresh has failed", func() bool { s, _ := b.secondary.Status(silent); return s.Failures > 0 && !s.Pulling })
	b.addVersions([]string{"a.z.test. 60 A 192.0.2.1"}, []string{"a.z.test. 60 A 192.0.2.2"})

	b.secondary.mu.Lock() // prevents a poll in between
	before := b.currentZone()
	waits := b.secondary.tasks[silent]
	v := b.store.View()
	primaries := slices.Clone(v.ZoneSetting(zoneName, record.ZoneSecondary))
	v.Close()

	propose(record.DeleteZoneSettingOp(zoneName, record.ZoneSecondary))
	propose(storetest.Add(t, "edit.z.test. 60 A 192.0.2.9")...)
	propose(record.SetZoneSettingOp(zoneName, record.ZoneSecondary, primaries))
	z := b.currentZone()
	b.secondary.mu.Unlock()
	require.Equal(t, before.ID, z.ID, "after an edit")
	require.EqualValues(t, 2, z.Serial)

	b.waitForSerial(3)
	b.secondary.mu.Lock()
	defer b.secondary.mu.Unlock()

	assert.Same(t, waits, b.secondary.tasks[silent], "the zone that was never transferred lost its retry delay")
}

func TestFailureEndsWithItsPrimaries(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	silent := record.MustName("silent.test")
	nobody := primariesAt(t, "127.0.0.1:1")
	_, err := b.Propose(t.Context(), []record.Change{{Ops: Create(silent, nobody)}})
	require.NoError(t, err)

	isReported := func() bool {
		failing, _ := b.secondary.Failing(2)
		return slices.ContainsFunc(failing, func(f Failure) bool { return f.Zone == silent.String() })
	}

	testenv.Until(b.t, "the refresh has failed", isReported)

	b.secondary.Close() // no poll removes the task
	makePrimary := []record.Op{record.DeleteZoneSettingOp(silent, record.ZoneSecondary)}
	_, err = b.Propose(t.Context(), []record.Change{{Ops: makePrimary}})
	require.NoError(t, err)

	assert.False(t, isReported(), "a primary zone is reported as failing")
}

// A zone without a responding primary expires on time on all nodes, and is served again after a
// refresh.
func TestExpiry(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	b.waitUntilServed()
	_, ok := b.secondary.Left(b.currentZone().ID + 1)
	assert.False(t, ok, "unknown content has a lifetime")

	testenv.Until(b.t, "the zone's secondaries receive an EXPIRE of 60 s",
		func() bool { left, ok := b.secondary.Left(b.currentZone().ID); return ok && left > 55 && left <= 60 })

	b.frozenClock.Store(time.Now().UnixNano())
	b.leading.Store(false)
	testenv.Until(b.t, "another node is the leader", func() bool { s, _ := b.secondary.Status(zoneName); return !s.Leading })
	b.clockOffset.Store(30)
	require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, false))
	message, _ := b.leaderRequest.Load().(string)
	assert.Equal(t, "r"+string(zoneName), message, "request to the leader")

	s, _ := b.secondary.Status(zoneName)
	assert.False(t, s.Expired, "expired too early")

	testenv.Until(b.t, "RFC 7314 4: they receive the remaining lifetime",
		func() bool { left, ok := b.secondary.Left(b.currentZone().ID); return ok && left > 20 && left <= 30 })

	b.clockOffset.Store(70)
	testenv.Until(b.t, "the zone has expired", func() bool { return b.expiredZones.Load() == 1 })
	assert.Error(t, b.secondary.Told([]byte("r"+string(zoneName))), "accepted a request although this node is not the leader")

	b.leading.Store(true)
	b.waitUntilServed()
}

// Invalid requests, and those of other releases, are rejected.
func TestToldRejectsInvalidRequests(t *testing.T) {
	b := newTestSecondary(t, nil)

	for _, message := range []string{"", "r", "x\x00", "r\x01", "r\x00\x00"} {
		assert.Error(t, b.secondary.Told([]byte(message)), "%q was accepted", message)
	}
	require.NoError(t, b.secondary.Told([]byte("r\x05other\x00")))
}

// addZONEMD adds a ZONEMD record (RFC 8976) to the lines of a zone.
func addZONEMD(t *testing.T, serial int, lines ...string) []string {
	t.Helper()
	lines = append([]string{ns}, lines...)
	h := zonemd.NewHasher(zonemd.SHA384, zoneName)
	text := fmt.Sprintf("z.test. 60 SOA ns.z.test. h.z.test. %d 1 1 60 1\n%s\n", serial, strings.Join(lines, "\n"))
	v := storetest.NewView(t, text)
	zone, _ := v.FindZone(zoneName)
	for set := range v.RRsets(zone.ID, zoneName) {
		h.Add(set)
	}

	return append(lines[1:], fmt.Sprintf("z.test. 60 ZONEMD %d 1 1 %x", serial, h.Sum()))
}

// The ZONEMD record is verified after an IXFR, too. If it does not match, the whole zone is
// transferred, once.
func TestZONEMDAfterIXFR(t *testing.T) {
	const a, b2, c = "a.z.test. 60 A 192.0.2.1", "b.z.test. 60 A 192.0.2.2", "c.z.test. 60 TXT x"
	tests := []struct {
		rule     string
		omits    bool // the IXFR is incomplete
		fallback uint64
	}{
		{rule: "the result matches the ZONEMD record", omits: false, fallback: 0},
		{rule: "the result does not match", omits: true, fallback: 1},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			second := addZONEMD(t, 2, a, b2)
			third := addZONEMD(t, 3, strings.Replace(a, "60", "300", 1), c)
			b := newTestSecondary(t, func(b *testSecondary, q *dns.Msg) []*dns.Msg {
				lines := []string{"SOA 3", "SOA 1", "SOA 2"}
				lines = append(append(lines, second...), "SOA 2")
				lines = append(append(append(lines, second...), "SOA 3"), third...)
				if tt.omits {
					lines = slices.DeleteFunc(lines, func(l string) bool { return l == c })
				}
				return []*dns.Msg{answer(b.t, q, append(lines, "SOA 3")...)}
			})

			b.waitForSerial(1)
			b.addVersions(second, third)
			require.NoError(t, b.secondary.Refresh(t.Context(), zoneName, false))

			b.waitForSerial(3)
			testenv.Until(b.t, "the transfer is counted", func() bool { s := b.secondary.Stats(); return s.IXFR+s.Fallback == 1 })
			assert.Equal(t, tt.fallback, b.secondary.Stats().Fallback)
		})
	}
}

// A zone expires by the agreed time, and a refresh starts its lifetime at that time.
func TestZonesExpireByAgreedTime(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	b.leading.Store(false)
	testenv.Until(b.t, "another node is the leader", func() bool { s, _ := b.secondary.Status(zoneName); return !s.Leading })

	b.agreedOffset.Store(40 * 86400) // the local clock is behind
	testenv.Until(b.t, "the zone has expired", func() bool { return b.expiredZones.Load() == 1 })

	b.leading.Store(true)
	b.waitUntilServed()
}
