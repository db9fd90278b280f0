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

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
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
	x := &primaryGroup{testSecondary: &testSecondary{t: t, store: storetest.New(t)}, primaries: map[netip.Addr]*testSource{}}
	x.leading.Store(true)
	done := make(chan struct{})
	ports := map[string]string{}
	for addr, s := range sources {
		l, err := net.Listen("tcp", addr+":0")
		if errors.Is(err, syscall.EADDRNOTAVAIL) {
			t.Skip("needs several loopback addresses:", err)
		}
		must(t, err)
		t.Cleanup(func() { _ = l.Close() }) // also if the next address is missing
		s.l, ports[addr] = l, l.Addr().String()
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
		setting, err := EncodePrimaries([]Primary{{Addr: netip.MustParseAddrPort(ports[addr])}})
		must(t, err)
		x.store.Must(Create(record.MustName(zone), setting)...)
	}
	x.secondary = Open(Options{
		View:    func() View { return x.store.View() },
		Access:  access.NewCache(access.NewSecret("")),
		Propose: x.Propose,
		Leading: x.leading.Load,
		Expired: func(zones map[uint32]struct{}) { x.expiredZones.Store(int64(len(zones))) },
		Limits:  limits,
		Memory:  memory,
		Rand:    func() float64 { return 0 },
	})
	t.Cleanup(func() {
		x.secondary.Close()
		close(done)
		for _, s := range sources {
			s.l.Close()
			s.wg.Wait()
		}
	})
	return x
}

func (x *primaryGroup) isTransferred(zone string) bool {
	v := x.store.View()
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
	x := newPrimaryGroup(t, Limits{Stall: testTimeout, Pace: 20 * time.Second, Least: 1 << 20}, 0, zones,
		map[string]*testSource{"127.0.0.1": good, "127.0.0.2": slow[0], "127.0.0.3": slow[1]})
	for i := range 20 {
		x.waitFor("the zones of the good primary are transferred", func() bool { return x.isTransferred(fmt.Sprintf("good%d.test.", i)) })
	}
	for _, s := range slow {
		if n := s.maxOpen.Load(); n > maxTransfersPerPrimary {
			t.Errorf("%d concurrent transfers from one primary", n)
		}
	}
	if x.isTransferred("slow0.test.") {
		t.Error("an endless transfer was committed")
	}
}

// A transfer is canceled if the primary sends less than the minimum rate.
func TestMinimumRate(t *testing.T) {
	for _, tt := range []struct {
		rule string
		s    *testSource
		slow bool
	}{
		{"below the minimum rate", &testSource{delay: 20 * time.Millisecond, size: 1}, true},
		{"above the minimum rate", &testSource{delay: 20 * time.Millisecond, size: 20_000, messages: 30}, false}, // two messages per Pace
	} {
		t.Run(tt.rule, func(t *testing.T) {
			x := newPrimaryGroup(t, Limits{Stall: testTimeout, Pace: time.Second, Least: 30_000}, 0,
				map[string]string{"a.test.": "127.0.0.1"}, map[string]*testSource{"127.0.0.1": tt.s})
			x.waitFor("the transfer ends", func() bool {
				s, _ := x.secondary.Status(record.MustName("a.test."))
				return x.isTransferred("a.test.") == !tt.slow && strings.Contains(s.Error, errSlow.Error()) == tt.slow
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
	x := newPrimaryGroup(t, Limits{}, bound, zones,
		map[string]*testSource{"127.0.0.1": good, "127.0.0.2": hostile[0], "127.0.0.3": hostile[1]})
	x.waitFor("transfers are canceled", func() bool {
		s := x.secondary.Stats()
		if s.Memory > bound {
			t.Fatalf("%d bytes are reserved", s.Memory)
		}
		return s.Crowded > 8
	})
	for range 3 {
		x.waitFor("the good zone is transferred", func() bool { return x.isTransferred("good.test.") })
		must(t, x.secondary.Refresh(t.Context(), record.MustName("good.test."), true))
	}
	st, _ := x.secondary.Status(record.MustName("bad0.test."))
	x.waitFor("the status contains the reason", func() bool {
		st, _ = x.secondary.Status(record.MustName("bad0.test."))
		return strings.Contains(st.Error, errMemory.Error())
	})
	x.leading.Store(false)
	x.waitFor("all memory is released", func() bool { s := x.secondary.Stats(); return s.Memory == 0 && s.Pulling == 0 })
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
				must(t, err)
				counted += memoryCost(got.owner, got.data)
			}
			runtime.ReadMemStats(&after)
			if took := int(after.TotalAlloc - before.TotalAlloc); took > counted*5/4 {
				t.Errorf("%d bytes were allocated, but only %d counted", took, counted)
			}
		})
	}
}

// The largest reservation is canceled, unless its transfer is complete.
func TestMemory(t *testing.T) {
	m := newMemoryPool(4 * memoryStep)
	ended := map[string]error{}
	hold := func(name string) *reservation {
		ctx, end := context.WithCancelCause(t.Context())
		h := m.newReservation(func(err error) { ended[name] = err; end(err) })
		t.Cleanup(func() { end(ctx.Err()) })
		return h
	}
	a := hold("a")
	b := hold("b")
	must(t, a.acquire(t.Context(), 3*memoryStep))
	must(t, b.acquire(t.Context(), memoryStep))
	if err := a.acquire(t.Context(), 1); !errors.Is(err, errMemory) {
		t.Errorf("the largest reservation was not canceled: %v", err)
	}
	a.close()
	c := hold("c")
	must(t, c.acquire(t.Context(), 3*memoryStep))
	waits := make(chan error, 1)
	go func() { waits <- b.acquire(t.Context(), 1) }()
	for used := true; used; { // until c is canceled
		m.mu.Lock()
		used = !c.canceled
		m.mu.Unlock()
	}
	if err := c.markComplete(); err == nil {
		t.Error("a canceled transfer was marked as complete")
	}
	c.close()
	must(t, <-waits)
	if !errors.Is(ended["c"], errMemory) {
		t.Errorf("error of c: %v", ended["c"])
	}
	d := hold("d")
	must(t, d.acquire(t.Context(), 2*memoryStep))
	must(t, d.markComplete())
	if err := b.acquire(t.Context(), 2*memoryStep); !errors.Is(err, errMemory) || ended["d"] != nil {
		t.Errorf("a complete transfer was canceled: %v, %v", err, ended["d"])
	}
	b.close()
	d.close()
	if used, crowded := m.stats(); used != 0 || crowded != 3 || len(m.reservations) != 0 {
		t.Errorf("%d bytes are reserved, %d transfers were canceled", used, crowded)
	}
}

// Some slots are reserved for primaries that have none.
func TestTransferSlots(t *testing.T) {
	p := transferSlots{byAddress: map[netip.Addr]int{}}
	at := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}) }
	count := func(i int) (n int) {
		for p.acquire(at(i)) {
			n++
		}
		return n
	}
	for i := range sharedSlots / maxTransfersPerPrimary {
		if n := count(i); n != maxTransfersPerPrimary {
			t.Errorf("the first primaries get %d slots", n)
		}
	}
	for i := range maxTransfers - sharedSlots {
		if n := count(100 + i); n != 1 {
			t.Errorf("a later primary gets %d slots", n)
		}
	}
	if p.acquire(at(200)) {
		t.Error("exceeded the number of slots")
	}
	p.release(at(100))
	if !p.acquire(at(200)) || p.acquire(at(201)) {
		t.Error("a released slot is not available")
	}
}

// Refused clients get the same response to a NOTIFY for a secondary zone, another zone and an
// unknown name.
func TestRefusedNotifyHidesZones(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	b.store.LoadText("own.test. 60 SOA ns.own.test. h.own.test. 1 1 1 60 1\nown.test. 60 NS ns.own.test.\n")
	answer := func(zone string) string {
		m := new(dns.Msg).SetNotify(zone)
		m.Id = 7
		packed, err := m.Pack()
		must(t, err)
		reply := b.secondary.Notify(packed, netip.MustParseAddrPort("192.0.2.9:53"), access.UDP)
		return fmt.Sprintf("%x", reply[:headerSize])
	}
	want := answer("z.test.")
	for _, zone := range []string{"own.test.", "none.test.", "a.z.test.", "."} {
		if got := answer(zone); got != want {
			t.Errorf("%s: the response starts with %s; for a secondary zone with %s", zone, got, want)
		}
	}
	if !strings.HasSuffix(want[:8], "05") {
		t.Errorf("not REFUSED: %s", want)
	}
}

// The log explains why a NOTIFY was refused, without repeating it for each message.
func TestRefusedNotifiesAreLogged(t *testing.T) {
	b := newTestSecondary(t, nil)
	b.waitForSerial(1)
	primary := b.primary.addr()
	setting, err := EncodePrimaries([]Primary{{Addr: primary.Addr, Key: record.MustName("xfr.")}})
	must(t, err)
	b.store.Must(Create(record.MustName("keyed.test."), setting)...)
	now := time.Now()
	for _, tt := range []struct {
		zone string
		from netip.Addr
		want string
	}{
		{"keyed.test.", primary.Addr.Addr(), `NOTIFYs from this primary must be signed with the key xfr.`},
		{"keyed.test.", netip.MustParseAddr("192.0.2.9"), "not from a primary of the zone"},
		{"none.test.", netip.MustParseAddr("192.0.2.9"), "not a secondary zone"},
	} {
		var lines strings.Builder
		p := &Refresher{options: b.secondary.options}
		p.options.Log = slog.New(slog.NewTextHandler(&lines, nil))
		p.options.Now = func() time.Time { return now }
		packed, err := new(dns.Msg).SetNotify(tt.zone).Pack()
		must(t, err)
		for range 20 {
			p.Notify(packed, netip.AddrPortFrom(tt.from, 53), access.UDP)
		}
		if got := lines.String(); strings.Count(got, "notify refused") != 1 || !strings.Contains(got, tt.want) {
			t.Errorf("%s from %s: got %q, want one line with %q", tt.zone, tt.from, got, tt.want)
		}
	}
}

// RFC 6891 section 6.1.1: the response to a NOTIFY with an OPT record has one, too.
func TestNotifyWithEDNS(t *testing.T) {
	b := newTestSecondary(t, nil)
	for _, edns := range []bool{false, true} {
		m := new(dns.Msg).SetNotify("z.test.")
		if edns {
			m.SetEdns0(1232, false)
		}
		packed, err := m.Pack()
		must(t, err)
		reply := new(dns.Msg)
		must(t, reply.Unpack(b.secondary.Notify(packed, netip.MustParseAddrPort("192.0.2.9:53"), access.UDP)))
		if got := reply.IsEdns0() != nil; got != edns {
			t.Errorf("OPT in the query: %v; in the response: %v", edns, got)
		}
	}
}

// BenchmarkIdle measures one check of many unchanged zones, a second after the previous one.
func BenchmarkIdle(b *testing.B) {
	const zones = 10_000
	s := storetest.New(b)
	setting, err := EncodePrimaries([]Primary{{Addr: netip.MustParseAddrPort("192.0.2.1:53")}})
	must(b, err)
	now := time.Now()
	commentOp := record.Op{
		Kind: record.OpZoneSetting,
		Type: record.ZoneRefresh,
		Data: [][]byte{(&Refreshed{Checked: now.Unix(), Expires: now.Unix() + 7*86400, Primary: "192.0.2.1@53"}).encode()},
	}
	for i := range zones {
		apex := record.MustName(fmt.Sprintf("z%d.test.", i))
		commentOp.Owner = apex
		s.Must(append(Create(apex, setting), commentOp)...)
	}
	p := Open(Options{
		View: func() View { return s.View() }, Access: access.NewCache(access.NewSecret("")), Leading: func() bool { return false },
		Expired: func(map[uint32]struct{}) {}, Now: func() time.Time { return now },
	})
	p.Close()
	p.syncTasks()
	for _, z := range p.tasks {
		p.schedule(z, now.Add(time.Hour*24*365))
	}
	b.ReportAllocs()
	for b.Loop() {
		now = now.Add(time.Second)
		p.updateExpired()
		p.syncTasks()
		p.startRefreshes(context.Background())
	}
}
