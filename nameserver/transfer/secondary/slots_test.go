package secondary

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"sync"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/storetest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// Some slots are reserved for primaries that have none.
func TestTransferSlots(t *testing.T) {
	ts := transferSlots{byAddress: map[netip.Addr]int{}}
	at := func(i int) netip.Addr { return netip.AddrFrom4([4]byte{192, 0, 2, byte(i)}) }
	acquireAll := func(i int) (n int) {
		for ts.acquire(at(i)) != nil {
			n++
		}
		return n
	}

	for i := range sharedSlots / maxTransfersPerPrimary {
		assert.Equal(t, maxTransfersPerPrimary, acquireAll(i), "shared slots of primary %d", i)
	}
	for i := range maxTransfers - sharedSlots {
		assert.Equal(t, 1, acquireAll(100+i), "reserved slots of primary %d", 100+i)
	}
	assert.Nil(t, ts.acquire(at(200)), "exceeded the number of slots")

	ts.release(&slot{addr: at(100)})
	assert.NotNil(t, ts.acquire(at(200)), "a released slot is not available")
	assert.Nil(t, ts.acquire(at(201)))
}

// anyZone answers a query as a primary that has all zones.
func anyZone(t *testing.T, q *dns.Msg) []*dns.Msg {
	apex := q.Question[0].Name
	soa := apex + " 60 SOA ns.test. h.test. 1 3600 3600 86400 60"
	if q.Question[0].Qtype == dns.TypeSOA {
		return []*dns.Msg{answer(t, q, soa)}
	}
	return []*dns.Msg{answer(t, q, soa, apex+" 60 NS ns.test.", soa)}
}

func startCountingPrimary(t *testing.T, reply func(*dns.Msg) []*dns.Msg) (Primary, *atomic.Int32) {
	tcp, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)

	l := &countingListener{Listener: tcp}
	return servePrimary(t, l, reply).addr(), &l.accepted
}

func TestWaitingZonesShareConnectionsAndDoNotWaitForCommits(t *testing.T) {
	const zones = 10 * maxTransfersPerPrimary
	primary, connections := startCountingPrimary(t, func(q *dns.Msg) []*dns.Msg { return anyZone(t, q) })
	s := storetest.New(t)
	for i := range zones {
		s.Must(Create(record.MustName(fmt.Sprintf("z%d.test", i)), primariesAt(t, primary.Addr.String()))...)
	}

	var proposals atomic.Int32
	var applying sync.Mutex
	blocked, unblock := context.WithCancel(t.Context())

	start := time.Now()
	rf := Open(Options{
		View:    func() View { return s.View() },
		Leading: func() bool { return true },
		Propose: func(_ context.Context, changes []record.Change) ([]record.Result, error) {
			proposals.Add(1)
			<-blocked.Done()

			applying.Lock()
			defer applying.Unlock()
			return s.Apply(changes...), nil
		},
	})
	t.Cleanup(rf.Close)

	testenv.Until(t, "all zones arrive", func() bool { return proposals.Load() == zones })
	generations := 1 + int(time.Since(start)/maxReuseTime)
	assert.LessOrEqual(t, int(connections.Load()), generations*maxTransfersPerPrimary)

	unblock()
	testenv.Until(t, "all refreshes end", func() bool { return rf.Stats().Refreshing == 0 })
}

func TestFailureOnAnInheritedConnectionIsRepeatedOnANewOne(t *testing.T) {
	for rule, spoil := range map[string]func(*dns.Msg){
		"the primary refuses a second transfer": func(m *dns.Msg) { m.Rcode = dns.RcodeRefused },
		"a message of the first one follows":    func(m *dns.Msg) { m.Id = 1 },
	} {
		t.Run(rule, func(t *testing.T) {
			queries := 0
			primary, connections := startCountingPrimary(t, func(q *dns.Msg) []*dns.Msg {
				messages := anyZone(t, q)
				queries++
				if queries == 2 {
					spoil(messages[0])
				}
				return messages
			})
			c := &Client{Primary: primary, slot: new(slot)}
			t.Cleanup(c.slot.close)

			_, err := c.AXFR(t.Context(), zoneName)
			require.NoError(t, err)
			c.slot.isInherited = true
			c.slot.opened = time.Now().Add(time.Hour) // it stays young on a slow host

			_, err = c.AXFR(t.Context(), zoneName)

			require.NoError(t, err)
			assert.EqualValues(t, 2, connections.Load())
		})
	}
}

func TestSlotReusesOnlyASuitableConnection(t *testing.T) {
	plain := Primary{Addr: netip.MustParseAddrPort("192.0.2.1:53")}
	for _, tt := range []struct {
		rule        string
		next        Primary
		age         time.Duration
		avoidsReuse bool
		isReused    bool
	}{
		{rule: "the same primary", next: plain, isReused: true},
		{rule: "another port", next: Primary{Addr: netip.MustParseAddrPort("192.0.2.1:5353")}},
		{rule: "another key", next: Primary{Addr: plain.Addr, Key: record.MustName("key")}},
		{rule: "TLS", next: Primary{Addr: plain.Addr, TLS: true}},
		{rule: "the primary has ignored a reused connection", next: plain, avoidsReuse: true},
		{rule: "an old connection", next: plain, age: 2 * maxReuseTime},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				conn, _ := net.Pipe()
				s := slot{isInherited: true, avoidsReuse: tt.avoidsReuse, opened: time.Now().Add(-tt.age)}
				s.keep(plain, conn)

				assert.Equal(t, tt.isReused, s.take(tt.next) != nil)
			})
		})
	}
}

func TestZoneWaitsForASlotOfItsSecondPrimary(t *testing.T) {
	z := newManualZone(t)
	second := serveVersion(t, 5, newRecord)
	first := Primary{Addr: netip.MustParseAddrPort("[::1]:1")}

	var taken *slot
	for range maxTransfersPerPrimary {
		taken = z.puller.slots.acquire(second.Addr.Addr())
	}
	require.NoError(t, z.follow(first, second), "waiting must not count as a failure")

	z.puller.slots.release(taken)

	require.NoError(t, z.advance(0))
	assert.Contains(t, z.text(), "new")
}
