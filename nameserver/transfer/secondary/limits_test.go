package secondary

import (
	"context"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"log/slog"
	"net"
	"net/netip"
	"runtime"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// primaryGroup is a Refresher with several primaries and their zones.
type primaryGroup struct {
	*testSecondary
	primaries map[netip.Addr]*testSource
}

// testSource is a primary for any zone. Each transfer consists of the given messages between two
// SOAs with serial 1.
type testSource struct {
	l        net.Listener
	delay    time.Duration // before each message
	size     int           // approximate size of a message in bytes
	messages int           // number of messages between the SOAs; 0 means endless
	open     atomic.Int64  // running transfers
	maxOpen  atomic.Int64  // highest value of open
	wg       sync.WaitGroup
}

func (s *testSource) serve(c net.Conn, done <-chan struct{}) {
	defer c.Close()
	var length [2]byte
	if _, err := io.ReadFull(c, length[:]); err != nil {
		return
	}
	b := make([]byte, binary.BigEndian.Uint16(length[:]))
	q := new(dns.Msg)
	if _, err := io.ReadFull(c, b); err != nil || q.Unpack(b) != nil {
		return
	}

	apex := q.Question[0].Name
	soa, _ := dns.NewRR(apex + " 60 SOA ns.invalid. h.invalid. 1 3600 3600 86400 60")
	ns, _ := dns.NewRR(apex + " 60 NS ns.invalid.")
	send := func(list ...dns.RR) bool {
		m := new(dns.Msg).SetReply(q)
		m.Authoritative = true
		m.Answer = list
		out, err := m.Pack()
		if err == nil {
			_, err = c.Write(append(binary.BigEndian.AppendUint16(nil, uint16(len(out))), out...))
		}
		return err == nil
	}

	if q.Question[0].Qtype == dns.TypeSOA {
		send(soa)
		return
	}

	for n := s.open.Add(1); ; {
		if most := s.maxOpen.Load(); n <= most || s.maxOpen.CompareAndSwap(most, n) {
			break
		}
	}
	defer s.open.Add(-1)

	if !send(soa, ns) {
		return
	}

	for i := 0; s.messages == 0 || i < s.messages; i++ {
		var list []dns.RR
		for size := 0; size < s.size; size += 200 {
			list = append(list, &dns.TXT{
				Hdr: dns.RR_Header{Name: fmt.Sprintf("r%d-%d.%s", i, size, apex), Rrtype: dns.TypeTXT, Class: dns.ClassINET, Ttl: 60},
				Txt: []string{strings.Repeat("x", 150)},
			})
		}

		select {
		case <-done:
			return
		case <-time.After(s.delay):
		}

		if !send(list...) {
			return
		}
	}

	send(soa)
}

// newPrimaryGroup starts a Refresher for zones, which maps each zone to the address of its source.
func newPrimaryGroup(t *testing.T, limits Limits, memory int, zones map[string]string, sources map[string]*testSource) *primaryGroup {
	t.Helper()
	g := &primaryGroup{testSecondary: &testSecondary{t: t, store: storetest.New(t)}, primaries: map[netip.Addr]*testSource{}}
	g.leading.Store(true)
	done := make(chan struct{})
	ports := map[string]string{}

	for addr, s := range sources {
		l, err := net.Listen("tcp", addr+":0")
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Skip("needs several loopback addresses:", err)
		}
		require.NoError(t, err)
		t.Cleanup(func() { _ = l.Close() }) // also if the next address is missing
		s.l = l
		ports[addr] = l.Addr().String()

		s.wg.Go(func() {
			for {
				c, err := l.Accept()
				if err != nil {
					return
				}
				s.wg.Go(func() { s.serve(c, done) })
			}
		})
	}

	for zone, addr := range zones {
		g.store.Must(Create(record.MustName(zone), primariesAt(t, ports[addr]))...)
	}

	g.secondary = Open(Options{
		View:    func() View { return g.store.View() },
		Access:  access.NewCache(access.NewSecret("")),
		Propose: g.Propose,
		Leading: g.leading.Load,
		Expired: func(zones map[uint32]struct{}) { g.expiredZones.Store(int64(len(zones))) },
		Limits:  limits,
		Memory:  memory,
		Rand:    func() float64 { return 0 },
	})
	t.Cleanup(func() {
		g.secondary.Close()
		close(done)
		for _, s := range sources {
			s.l.Close()
			s.wg.Wait()
		}
	})

	return g
}

func (g *primaryGroup) isTransferred(zone string) bool {
	v := g.store.View()
	defer v.Close()
	r, _ := DecodeRefreshed(v.ZoneSetting(record.MustName(zone), record.ZoneRefresh))
	return r.Checked > 0
}

// Two primaries that send only a few bytes at a time do not delay the zones of others, and their
// transfers are canceled.
func TestSlowPrimaries(t *testing.T) {
	slow := []*testSource{{delay: 50 * time.Millisecond, size: 1}, {delay: 50 * time.Millisecond, size: 1}}
	good := &testSource{size: 100, messages: 3}
	zones := map[string]string{}
	for i := range 40 {
		zones[fmt.Sprintf("slow%d.test.", i)] = []string{"127.0.0.2", "127.0.0.3"}[i%2]
	}
	for i := range 20 {
		zones[fmt.Sprintf("good%d.test.", i)] = "127.0.0.1"
	}

	g := newPrimaryGroup(t, Limits{Stall: testTimeout, Pace: 20 * time.Second, Least: 1 << 20}, 0, zones,
		map[string]*testSource{"127.0.0.1": good, "127.0.0.2": slow[0], "127.0.0.3": slow[1]})

	for i := range 20 {
		testenv.Until(g.t, "the zones of the good primary are transferred", func() bool {
			return g.isTransferred(fmt.Sprintf("good%d.test.", i))
		})
	}

	for _, s := range slow {
		assert.LessOrEqual(t, s.maxOpen.Load(), int64(maxTransfersPerPrimary))
	}
	assert.False(t, g.isTransferred("slow0.test."), "an endless transfer was committed")
}

// A transfer is canceled if the primary sends less than the minimum rate.
func TestMinimumRate(t *testing.T) {
	tests := []struct {
		rule string
		s    *testSource
		slow bool
	}{
		{rule: "below the minimum rate", s: &testSource{delay: 20 * time.Millisecond, size: 1}, slow: true},
		{
			rule: "above the minimum rate",
			s:    &testSource{delay: 20 * time.Millisecond, size: 20_000, messages: 30},
			slow: false,
		}, // two messages per Pace
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			g := newPrimaryGroup(t, Limits{Stall: testTimeout, Pace: time.Second, Least: 30_000}, 0,
				map[string]string{"a.test.": "127.0.0.1"}, map[string]*testSource{"127.0.0.1": tt.s})
			testenv.Until(g.t, "the transfer ends", func() bool {
				s, _ := g.secondary.Status(record.MustName("a.test."))
				return g.isTransferred("a.test.") == !tt.slow && strings.Contains(s.Error, errSlow.Error()) == tt.slow
			})
		})
	}
}

// The memory of all transfers stays below the limit, and endless transfers are canceled in favor of
// others.
func TestSharedMemory(t *testing.T) {
	const bound = 8 << 20
	hostile := []*testSource{{size: 50_000}, {size: 50_000}}
	good := &testSource{size: 20_000, messages: 20}
	zones := map[string]string{"good.test.": "127.0.0.1"}
	for i := range 8 {
		zones[fmt.Sprintf("bad%d.test.", i)] = []string{"127.0.0.2", "127.0.0.3"}[i%2]
	}

	g := newPrimaryGroup(t, Limits{}, bound, zones,
		map[string]*testSource{"127.0.0.1": good, "127.0.0.2": hostile[0], "127.0.0.3": hostile[1]})

	testenv.Until(g.t, "transfers are canceled", func() bool {
		s := g.secondary.Stats()
		require.LessOrEqual(t, s.Memory, bound)
		return s.CanceledForMemory > 8
	})

	for range 3 {
		testenv.Until(g.t, "the good zone is transferred", func() bool { return g.isTransferred("good.test.") })
		require.NoError(t, g.secondary.Refresh(t.Context(), record.MustName("good.test."), true))
	}

	testenv.Until(g.t, "the status contains the reason", func() bool {
		st, _ := g.secondary.Status(record.MustName("bad0.test."))
		return strings.Contains(st.Error, errMemory.Error())
	})

	g.leading.Store(false)
	testenv.Until(g.t, "all memory is released", func() bool { s := g.secondary.Stats(); return s.Memory == 0 && s.Refreshing == 0 })
}

// The reserved memory covers the allocated one for records of any size.
func TestMemoryOfRecords(t *testing.T) {
	for _, size := range []int{20, 1000, 7_000, 8_000, 12_000, 21_800, 33_000, 65_000} {
		t.Run(fmt.Sprintf("rdata of %d bytes", size), func(t *testing.T) {
			msg := make([]byte, headerSize, headerSize+11+size)
			msg = append(msg, 0, 0xff, 0, 0, classIN, 0, 0, 0, 60) // TYPE65280 of the root
			msg = append(binary.BigEndian.AppendUint16(msg, uint16(size)), make([]byte, size)...)
			var r response
			var before, after runtime.MemStats
			counted := 0
			runtime.ReadMemStats(&before)

			for counted < 8<<20 {
				r.msg = msg
				r.offset = headerSize
				r.answers = 1
				got, _, err := r.next()
				require.NoError(t, err)
				counted += memoryCost(got.owner, got.data)
			}

			runtime.ReadMemStats(&after)
			assert.LessOrEqual(t, int(after.TotalAlloc-before.TotalAlloc), counted*5/4)
		})
	}
}

// reserve returns a reservation of this size, and a context that ends if the pool cancels it.
func reserve(t *testing.T, m *memoryPool, size int) (*reservation, context.Context) {
	t.Helper()
	ctx, cancel := context.WithCancelCause(t.Context())
	r := m.newReservation(cancel)
	require.NoError(t, r.acquire(t.Context(), size))
	return r, ctx
}

// assertReleased checks that a pool is empty, and has canceled exactly one transfer.
func assertReleased(t *testing.T, m *memoryPool) {
	t.Helper()
	used, crowded := m.stats()
	assert.Zero(t, used)
	assert.EqualValues(t, 1, crowded)
	assert.Empty(t, m.reservations)
}

func TestLargestReservationCannotGrowInAFullPool(t *testing.T) {
	m := newMemoryPool(4 * memoryStep)
	large, _ := reserve(t, m, 3*memoryStep)
	small, _ := reserve(t, m, memoryStep)

	assert.ErrorIs(t, large.acquire(t.Context(), 1), errMemory)

	large.close()
	small.close()
	assertReleased(t, m)
}

func TestLargestReservationIsCanceledForASmallerOne(t *testing.T) {
	m := newMemoryPool(4 * memoryStep)
	small, _ := reserve(t, m, memoryStep)
	large, largeCtx := reserve(t, m, 3*memoryStep)

	acquired := make(chan error, 1)
	go func() { acquired <- small.acquire(t.Context(), 1) }()

	<-largeCtx.Done()
	assert.ErrorIs(t, context.Cause(largeCtx), errMemory)
	assert.Error(t, large.markComplete(), "a canceled transfer was marked as complete")

	large.close()
	require.NoError(t, <-acquired)
	small.close()
	assertReleased(t, m)
}

func TestCompleteTransferKeepsItsReservation(t *testing.T) {
	m := newMemoryPool(4 * memoryStep)
	running, _ := reserve(t, m, memoryStep+1)
	complete, completeCtx := reserve(t, m, 2*memoryStep)
	require.NoError(t, complete.markComplete())

	assert.ErrorIs(t, running.acquire(t.Context(), 2*memoryStep), errMemory)
	assert.NoError(t, completeCtx.Err())

	running.close()
	complete.close()
	assertReleased(t, m)
}

// Refused clients get the same response to a NOTIFY for a secondary zone, another zone and an
// unknown name.
func TestRefusedNotifyHidesZones(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	ts.store.LoadText("own.test. 60 SOA ns.own.test. h.own.test. 1 1 1 60 1\nown.test. 60 NS ns.own.test.\n")

	replyHeader := func(zone string) []byte {
		m := new(dns.Msg).SetNotify(zone)
		m.Id = 7
		packed, err := m.Pack()
		require.NoError(t, err)
		reply := ts.secondary.Notify(packed, netip.MustParseAddrPort("192.0.2.9:53"), access.UDP)
		return reply[:headerSize]
	}

	want := replyHeader("z.test.")
	assert.Equal(t, dns.RcodeRefused, int(want[3]))
	for _, zone := range []string{"own.test.", "none.test.", "a.z.test.", "."} {
		assert.Equal(t, want, replyHeader(zone), zone)
	}
}

// The log explains why a NOTIFY was refused, without repeating it for each message.
func TestRefusedNotifiesAreLogged(t *testing.T) {
	ts := newTestSecondary(t, nil)
	ts.waitForSerial(1)
	primary := ts.primary.addr()
	setting, err := EncodePrimaries([]Primary{{Addr: primary.Addr, Key: record.MustName("xfr.")}})
	require.NoError(t, err)
	ts.store.Must(Create(record.MustName("keyed.test."), setting)...)
	now := time.Now()

	tests := []struct {
		zone string
		from netip.Addr
		want string
	}{
		{zone: "keyed.test.", from: netip.MustParseAddr("192.0.2.9"), want: "not from a primary of the zone"},
		{zone: "none.test.", from: netip.MustParseAddr("192.0.2.9"), want: "not a secondary zone"},
	}

	for _, tt := range tests {
		t.Run(tt.want, func(t *testing.T) {
			var lines strings.Builder
			rf := &Refresher{options: ts.secondary.options}
			rf.options.Log = slog.New(slog.NewTextHandler(&lines, nil))
			rf.options.Now = func() time.Time { return now }
			packed, err := new(dns.Msg).SetNotify(tt.zone).Pack()
			require.NoError(t, err)

			for range 20 {
				rf.Notify(packed, netip.AddrPortFrom(tt.from, 53), access.UDP)
			}

			assert.Equal(t, 1, strings.Count(lines.String(), "notify refused"))
			assert.Contains(t, lines.String(), tt.want)
		})
	}
}

// RFC 6891 section 6.1.1: the response to a NOTIFY with an OPT record has one, too.
func TestNotifyWithEDNS(t *testing.T) {
	ts := newTestSecondary(t, nil)

	for _, edns := range []bool{false, true} {
		m := new(dns.Msg).SetNotify("z.test.")
		if edns {
			m.SetEdns0(1232, false)
		}
		packed, err := m.Pack()
		require.NoError(t, err)

		reply := new(dns.Msg)
		require.NoError(t, reply.Unpack(ts.secondary.Notify(packed, netip.MustParseAddrPort("192.0.2.9:53"), access.UDP)))
		assert.Equal(t, edns, reply.IsEdns0() != nil, "OPT in the query")
	}
}

// BenchmarkIdle measures one check of many unchanged zones, a second after the previous one.
func BenchmarkIdle(b *testing.B) {
	const zones = 10_000
	s := storetest.New(b)
	setting := primariesAt(b, "192.0.2.1:53")
	now := time.Now()
	refreshed := &Refreshed{Checked: now.Unix(), Expires: now.Unix() + 7*86400, Primary: "192.0.2.1@53"}

	for i := range zones {
		apex := record.MustName(fmt.Sprintf("z%d.test.", i))
		s.Must(append(Create(apex, setting), record.SetZoneSettingOp(apex, record.ZoneRefresh, refreshed.encode()))...)
	}

	rf := Open(Options{
		View: func() View { return s.View() }, Access: access.NewCache(access.NewSecret("")), Leading: func() bool { return false },
		Expired: func(map[uint32]struct{}) {}, Now: func() time.Time { return now },
	})

	rf.Close()
	rf.syncTasks()
	for _, z := range rf.tasks {
		rf.schedule(z, now.Add(time.Hour*24*365))
	}
	b.ReportAllocs()

	for b.Loop() {
		now = now.Add(time.Second)
		rf.updateExpired()
		rf.syncTasks()
		rf.startRefreshes(context.Background())
	}
}
