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

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/dnssec/zonemd"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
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

func (ts *testSecondary) Propose(_ context.Context, changes []record.Change) ([]record.Result, error) {
	ts.mu.Lock()
	defer ts.mu.Unlock()
	return ts.store.Apply(changes...), nil
}

// newTestSecondary creates a secondary zone whose primary has serial 1. ixfr returns the response to
// IXFR; nil selects a correct one.
func newTestSecondary(t *testing.T, ixfr func(ts *testSecondary, q *dns.Msg) []*dns.Msg) *testSecondary {
	ts := &testSecondary{t: t, store: storetest.New(t), serial: 1, history: [][]string{nil, {ns}}}
	ts.leading.Store(true)
	ts.primary = startPrimary(t, func(q *dns.Msg) []*dns.Msg {
		soa := fmt.Sprintf("SOA %d", ts.serial)
		whole := append(append([]string{soa}, ts.history[ts.serial]...), soa)
		switch q.Question[0].Qtype {
		case dns.TypeSOA:
			return []*dns.Msg{answer(t, q, soa)}
		case dns.TypeIXFR:
			if ixfr != nil {
				return ixfr(ts, q)
			}
			from := int(q.Ns[0].(*dns.SOA).Serial)
			lines := []string{soa}
			for ; from < ts.serial; from++ {
				lines = append(append(lines, fmt.Sprintf("SOA %d", from)), minus(ts.history[from], ts.history[from+1])...)
				lines = append(append(lines, fmt.Sprintf("SOA %d", from+1)), minus(ts.history[from+1], ts.history[from])...)
			}
			return []*dns.Msg{answer(t, q, append(lines, soa)...)}
		}

		return []*dns.Msg{answer(t, q, whole...)}
	})

	setting, err := EncodePrimaries([]Primary{ts.primary.addr()})
	require.NoError(t, err)
	ts.store.Must(Create(zoneName, setting)...)

	localTime := func() time.Time {
		now := time.Now()
		if at := ts.frozenClock.Load(); at != 0 {
			now = time.Unix(0, at)
		}
		return now.Add(time.Duration(ts.clockOffset.Load()) * time.Second)
	}

	ts.secondary = Open(Options{
		View:         func() View { return ts.store.View() },
		Access:       access.NewCache(access.NewSecret("")),
		Propose:      ts.Propose,
		Leading:      ts.leading.Load,
		SendToLeader: func(_ context.Context, message []byte) error { ts.leaderRequest.Store(string(message)); return nil },
		Expired:      func(zones map[uint32]struct{}) { ts.expiredZones.Store(int64(len(zones))) },
		Limits:       Limits{Stall: testTimeout},
		Now:          localTime,
		Rand:         func() float64 { return 0 },
		AgreedTime:   func() time.Time { return localTime().Add(time.Duration(ts.agreedOffset.Load()) * time.Second) },

		HasSecondaries: func(View, record.Name) bool { return ts.isPublished.Load() },
	})
	t.Cleanup(ts.secondary.Close)
	return ts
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
func (ts *testSecondary) addVersions(contents ...[]string) {
	ts.primary.mu.Lock()
	defer ts.primary.mu.Unlock()
	for _, lines := range contents {
		ts.serial++
		ts.history = append(ts.history, append([]string{ns}, lines...))
	}
}

func (ts *testSecondary) currentZone() record.Zone {
	v := ts.store.View()
	defer v.Close()
	z, _ := v.FindZone(zoneName)
	return z
}

// waitForSerial waits until the zone has this serial, and compares it with the primary's version.
func (ts *testSecondary) waitForSerial(serial int) {
	ts.t.Helper()
	testenv.Until(ts.t, fmt.Sprintf("serial %d", serial), func() bool { return ts.currentZone().Serial == uint32(serial) })
	v := ts.store.View()
	defer v.Close()

	var want strings.Builder
	fmt.Fprintf(&want, "z.test. 60 SOA ns.z.test. h.z.test. %d 1 1 60 1\n%s\n", serial, strings.Join(ts.history[serial], "\n"))
	w := storetest.New(ts.t)
	w.LoadText(want.String())
	other := w.View()
	defer other.Close()

	assert.Equal(ts.t, storetest.Dump(other, "z.test."), storetest.Dump(v, "z.test."), "at serial %d", serial)
}

func (ts *testSecondary) waitUntilServed() {
	ts.t.Helper()
	testenv.Until(ts.t, "the zone is served", func() bool { return ts.expiredZones.Load() == 0 })
}

// waitUntilLowerSerialIsRefused waits until the zone has refused to go from serial 2 to 1.
func (ts *testSecondary) waitUntilLowerSerialIsRefused() {
	ts.t.Helper()
	testenv.Until(ts.t, "refused", func() bool {
		s, _ := ts.secondary.Status(zoneName)
		return strings.Contains(s.Error, "serial 1 is lower than the local serial 2")
	})
}

func (ts *testSecondary) notify(from string) *dns.Msg {
	m := new(dns.Msg)
	m.SetNotify("z.test.")
	packed, err := m.Pack()
	require.NoError(ts.t, err)
	reply := new(dns.Msg)
	require.NoError(ts.t, reply.Unpack(ts.secondary.Notify(packed, netip.MustParseAddrPort(from), access.UDP)))
	return reply
}

// A new zone is transferred immediately, and again after a NOTIFY. Incremental changes keep the
// serials of the primary.
func TestRefresh(t *testing.T) {
	ts := newTestSecondary(t, nil)
	assert.EqualValues(t, 1, ts.expiredZones.Load(), "a zone that was never transferred has not expired")

	ts.waitForSerial(1)
	ts.waitUntilServed()

	ts.addVersions([]string{"a.z.test. 60 A 192.0.2.1", "b.z.test. 60 CNAME a.z.test."},
		[]string{"a.z.test. 300 A 192.0.2.1", "b.z.test. 60 TXT x"}, []string{"a.z.test. 60 A 192.0.2.2"})
	r := ts.notify("127.0.0.1:4000")
	assert.Equal(t, dns.RcodeSuccess, r.Rcode, "response to NOTIFY")
	assert.True(t, r.Response)
	assert.True(t, r.Authoritative)
	assert.Equal(t, dns.OpcodeNotify, r.Opcode)

	ts.waitForSerial(4)
	v := ts.store.View()
	defer v.Close()
	diffs, ok := v.Journal(zoneName, 1)
	require.True(t, ok)
	var steps []string
	for d := range diffs {
		steps = append(steps, fmt.Sprint(d.From, " to ", d.To))
	}
	assert.Equal(t, []string{"1 to 2", "2 to 3", "3 to 4"}, steps)

	s := ts.secondary.Stats()
	assert.EqualValues(t, 1, s.IXFR)
	assert.EqualValues(t, 1, s.AXFR)
	assert.Zero(t, s.Fallback)
}

func TestNotifyFromAnotherAddressIsRefused(t *testing.T) {
	ts := newTestSecondary(t, nil)

	for _, from := range []string{"127.0.0.2:53", "[::1]:53"} {
		assert.Equal(t, dns.RcodeRefused, ts.notify(from).Rcode, "NOTIFY from %s", from)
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
		ixfr func(ts *testSecondary, q *dns.Msg) []*dns.Msg
	}{
		{rule: "IXFR", ixfr: nil},
		{
			rule: "AXFR",
			ixfr: func(ts *testSecondary, q *dns.Msg) []*dns.Msg {
				soa := fmt.Sprintf("SOA %d", ts.serial)
				return []*dns.Msg{answer(ts.t, q, append(append([]string{soa}, ts.history[ts.serial]...), soa)...)}
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			ts := newTestSecondary(t, tt.ixfr)
			ts.waitForSerial(1)

			for _, content := range contents {
				ts.addVersions(content)
				require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, false))
				ts.waitForSerial(ts.serial)
			}

			assert.Zero(t, ts.secondary.Stats().Fallback, "a change was refused")
		})
	}
}

// If an IXFR does not match the local zone, the whole zone is transferred, once.
func TestIXFRFallsBackToAXFR(t *testing.T) {
	tests := []struct {
		rule string
		ixfr func(ts *testSecondary, q *dns.Msg) []*dns.Msg
	}{
		{
			rule: "removal of a missing record",
			ixfr: func(ts *testSecondary, q *dns.Msg) []*dns.Msg {
				return []*dns.Msg{
					answer(ts.t, q, "SOA 2", "SOA 1", "none.z.test. 60 A 192.0.2.9", "SOA 2", "a.z.test. 60 A 192.0.2.1", "SOA 2"),
				}
			},
		},
		{
			rule: "wrong initial serial",
			ixfr: func(ts *testSecondary, q *dns.Msg) []*dns.Msg {
				return []*dns.Msg{answer(ts.t, q, "SOA 2", "SOA 0", "SOA 2", "SOA 2")}
			},
		},
		{
			rule: "only the first step is valid",
			ixfr: func(ts *testSecondary, q *dns.Msg) []*dns.Msg {
				return []*dns.Msg{
					answer(ts.t, q, "SOA 3", "SOA 1", "SOA 2", "a.z.test. 60 A 192.0.2.1", "SOA 2",
						"none.z.test. 60 A 192.0.2.9", "SOA 3", "SOA 3"),
				}
			},
		},
		{
			rule: "IXFR not implemented",
			ixfr: func(ts *testSecondary, q *dns.Msg) []*dns.Msg {
				m := answer(ts.t, q)
				m.Rcode = dns.RcodeNotImplemented
				return []*dns.Msg{m}
			},
		},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			ts := newTestSecondary(t, tt.ixfr)
			ts.waitForSerial(1)
			contents := [][]string{{"a.z.test. 60 A 192.0.2.1"}}
			if strings.HasPrefix(tt.rule, "only the first step") {
				contents = append(contents, []string{"a.z.test. 60 A 192.0.2.3"})
			}

			ts.addVersions(contents...)
			require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, false))

			ts.waitForSerial(ts.serial)
			s := ts.secondary.Stats()
			assert.EqualValues(t, 1, s.Fallback)
			assert.EqualValues(t, 2, s.AXFR)
		})
	}
}

// newSecondaryAheadOfPrimary returns a zone with serial 2, whose primary has gone back to serial 1.
func newSecondaryAheadOfPrimary(t *testing.T) *testSecondary {
	t.Helper()
	ts := newTestSecondary(t, nil)
	ts.addVersions([]string{"a.z.test. 60 A 192.0.2.1"})
	testenv.Until(ts.t, "the zone is transferred", func() bool { return ts.currentZone().Serial > 0 })
	require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, false))
	ts.waitForSerial(2)

	ts.primary.mu.Lock()
	ts.serial = 1
	ts.primary.mu.Unlock()
	return ts
}

// A lower serial is accepted only with force.
func TestLowerSerialNeedsForce(t *testing.T) {
	ts := newSecondaryAheadOfPrimary(t)

	require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, false))
	ts.waitUntilLowerSerialIsRefused()

	require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, true))
	ts.waitForSerial(1)
}

// Changes made while a zone was primary are not lost if its new primary has a lower serial, which
// its secondaries would not follow.
func TestFormerPrimaryZoneKeepsHigherSerial(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	setting, err := EncodePrimaries([]Primary{ts.primary.addr()})
	require.NoError(t, err)

	setPrimaries := func(data ...[]byte) {
		ts.mu.Lock()
		defer ts.mu.Unlock()
		ts.store.Must(record.Op{Kind: record.OpZoneSetting, Name: zoneName, Type: record.ZoneSecondary, Data: data})
	}

	setPrimaries()
	ts.mu.Lock()
	ts.store.Must(storetest.Add(t, "here.z.test. 60 A 192.0.2.9")...)
	ts.mu.Unlock()
	setPrimaries(setting)

	ts.waitUntilLowerSerialIsRefused()
	assert.EqualValues(t, 2, ts.currentZone().Serial)

	require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, true))
	ts.waitForSerial(1)
}

// RFC 1035 section 3.3.13: an expired zone is not served, so a lower serial of its primary is
// accepted.
func TestExpiredZoneAcceptsLowerSerial(t *testing.T) {
	ts := newSecondaryAheadOfPrimary(t)

	ts.clockOffset.Store(1 << 24) // half a year
	testenv.Until(ts.t, "the zone has expired", func() bool { return ts.expiredZones.Load() == 1 || ts.currentZone().Serial == 1 })
	require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, false))

	ts.waitForSerial(1)
	ts.waitUntilServed()
}

// An unreachable primary is tracked only for unreachableTime, even if it is no longer in use.
func TestUnreachablePrimaryIsForgotten(t *testing.T) {
	ts := newTestSecondary(t, nil)
	recent := Primary{Addr: netip.MustParseAddrPort("192.0.2.1:53")}
	old := Primary{Addr: netip.MustParseAddrPort("192.0.2.2:53")}
	ts.secondary.recordReachability(recent, os.ErrDeadlineExceeded)
	ts.secondary.unreachableSince.Store(old, time.Now().Add(-unreachableTime))

	testenv.Until(ts.t, "the old entry is removed", func() bool {
		_, known := ts.secondary.unreachableSince.Load(old)
		return !known
	})
	assert.True(t, ts.secondary.isUnreachable(recent), "the recent entry was removed")
	sameAddress := Primary{Addr: recent.Addr, TLS: true, Server: "ns1.test"}
	assert.False(t, ts.secondary.isUnreachable(sameAddress), "another configuration of the same address")
}

// A zone that was primary between two polls is transferred immediately instead of at the next
// refresh. A zone that was never transferred keeps its retry delay when other settings change.
func TestFormerPrimaryZoneIsTransferredAgain(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	testenv.Until(ts.t, "the transfer has finished", func() bool {
		s, _ := ts.secondary.Status(zoneName)
		return s.Checked > 0 && !s.Refreshing
	})
	ts.clockOffset.Store(-3600) // so that the next refresh is an hour away
	silent := record.MustName("silent.test")
	nobody := primariesAt(t, "127.0.0.1:1")

	propose := func(ops ...record.Op) {
		t.Helper()
		res, _ := ts.Propose(t.Context(), []record.Change{{Ops: ops}})
		require.Equal(t, record.OK, res[0].Status)
	}

	propose(Create(silent, nobody)...)
	testenv.Until(
		ts.t,
		"the refresh has failed",
		func() bool { s, _ := ts.secondary.Status(silent); return s.Failures > 0 && !s.Refreshing },
	)
	ts.addVersions([]string{"a.z.test. 60 A 192.0.2.1"}, []string{"a.z.test. 60 A 192.0.2.2"})

	ts.secondary.mu.Lock() // prevents a poll in between
	before := ts.currentZone()
	waits := ts.secondary.tasks[silent]
	v := ts.store.View()
	primaries := slices.Clone(v.ZoneSetting(zoneName, record.ZoneSecondary))
	v.Close()

	propose(record.DeleteZoneSettingOp(zoneName, record.ZoneSecondary))
	propose(storetest.Add(t, "edit.z.test. 60 A 192.0.2.9")...)
	propose(record.SetZoneSettingOp(zoneName, record.ZoneSecondary, primaries))
	z := ts.currentZone()
	ts.secondary.mu.Unlock()
	require.Equal(t, before.ID, z.ID, "after an edit")
	require.EqualValues(t, 2, z.Serial)

	ts.waitForSerial(3)
	ts.secondary.mu.Lock()
	defer ts.secondary.mu.Unlock()

	assert.Same(t, waits, ts.secondary.tasks[silent], "the zone that was never transferred lost its retry delay")
}

func TestFailureEndsWithItsPrimaries(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	silent := record.MustName("silent.test")
	nobody := primariesAt(t, "127.0.0.1:1")
	_, err := ts.Propose(t.Context(), []record.Change{{Ops: Create(silent, nobody)}})
	require.NoError(t, err)

	isReported := func() bool {
		failing, _ := ts.secondary.Failing(2)
		return slices.ContainsFunc(failing, func(f Failure) bool { return f.Zone == silent.String() })
	}

	testenv.Until(ts.t, "the refresh has failed", isReported)

	ts.secondary.Close() // no poll removes the task
	makePrimary := []record.Op{record.DeleteZoneSettingOp(silent, record.ZoneSecondary)}
	_, err = ts.Propose(t.Context(), []record.Change{{Ops: makePrimary}})
	require.NoError(t, err)

	assert.False(t, isReported(), "a primary zone is reported as failing")
}

// A zone without a responding primary expires on time on all nodes, and is served again after a
// refresh.
func TestExpiry(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	ts.waitUntilServed()
	_, ok := ts.secondary.SecondsUntilExpiry(ts.currentZone().ID + 1)
	assert.False(t, ok, "unknown content has a lifetime")

	testenv.Until(ts.t, "the zone's secondaries receive an EXPIRE of 60 s",
		func() bool {
			left, ok := ts.secondary.SecondsUntilExpiry(ts.currentZone().ID)
			return ok && left > 55 && left <= 60
		})

	ts.frozenClock.Store(time.Now().UnixNano())
	ts.leading.Store(false)
	testenv.Until(ts.t, "another node is the leader", func() bool { s, _ := ts.secondary.Status(zoneName); return !s.Leading })
	ts.clockOffset.Store(30)
	require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, false))
	message, _ := ts.leaderRequest.Load().(string)
	assert.Equal(t, "r"+string(zoneName), message, "request to the leader")

	s, _ := ts.secondary.Status(zoneName)
	assert.False(t, s.Expired, "expired too early")

	testenv.Until(ts.t, "RFC 7314 4: they receive the remaining lifetime",
		func() bool {
			left, ok := ts.secondary.SecondsUntilExpiry(ts.currentZone().ID)
			return ok && left > 20 && left <= 30
		})

	ts.clockOffset.Store(70)
	testenv.Until(ts.t, "the zone has expired", func() bool { return ts.expiredZones.Load() == 1 })
	assert.Error(t, ts.secondary.OnMessage([]byte("r"+string(zoneName))), "accepted a request although this node is not the leader")

	ts.leading.Store(true)
	ts.waitUntilServed()
}

// Invalid requests, and those of other releases, are rejected.
func TestToldRejectsInvalidRequests(t *testing.T) {
	ts := newTestSecondary(t, nil)

	for _, message := range []string{"", "r", "x\x00", "r\x01", "r\x00\x00"} {
		assert.Error(t, ts.secondary.OnMessage([]byte(message)), "%q was accepted", message)
	}
	require.NoError(t, ts.secondary.OnMessage([]byte("r\x05other\x00")))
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
			ts := newTestSecondary(t, func(ts *testSecondary, q *dns.Msg) []*dns.Msg {
				lines := []string{"SOA 3", "SOA 1", "SOA 2"}
				lines = append(append(lines, second...), "SOA 2")
				lines = append(append(append(lines, second...), "SOA 3"), third...)
				if tt.omits {
					lines = slices.DeleteFunc(lines, func(l string) bool { return l == c })
				}
				return []*dns.Msg{answer(ts.t, q, append(lines, "SOA 3")...)}
			})

			ts.waitForSerial(1)
			ts.addVersions(second, third)
			require.NoError(t, ts.secondary.Refresh(t.Context(), zoneName, false))

			ts.waitForSerial(3)
			testenv.Until(ts.t, "the transfer is counted", func() bool { s := ts.secondary.Stats(); return s.IXFR+s.Fallback == 1 })
			assert.Equal(t, tt.fallback, ts.secondary.Stats().Fallback)
		})
	}
}

// A zone expires by the agreed time, and a refresh starts its lifetime at that time.
func TestZonesExpireByAgreedTime(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	ts.leading.Store(false)
	testenv.Until(ts.t, "another node is the leader", func() bool { s, _ := ts.secondary.Status(zoneName); return !s.Leading })

	ts.agreedOffset.Store(40 * 86400) // the local clock is behind
	testenv.Until(ts.t, "the zone has expired", func() bool { return ts.expiredZones.Load() == 1 })

	ts.leading.Store(true)
	ts.waitUntilServed()
}
