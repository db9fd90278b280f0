package server

import (
	"context"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// floodPackets is the number of packets that sendFlood sends.
const floodPackets = 2000

// sendFlood sends queries from an address, and returns how many of them the kernel dropped.
func sendFlood(t *testing.T, s *Server, from string, to netip.AddrPort) (dropped uint64) {
	t.Helper()
	c, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)}, net.UDPAddrFromAddrPort(to))
	if err != nil {
		t.Skip(err)
	}
	defer c.Close()

	query := packed(t, addressQuery("www.example.org."))
	total := func() uint64 { st := s.Stats(); return st.Total() }
	before, _ := s.udp.kernelDrops()
	answered := total()

	for i := range uint64(floodPackets) {
		_, err := c.Write(query)
		require.NoError(t, err)

		// In small groups, since the socket buffer overflows if the server gets no CPU
		// time.
		for deadline := time.Now().Add(testTimeout); i%100 == 99; runtime.Gosched() {
			after, _ := s.udp.kernelDrops()
			dropped = after - before
			if dropped+total()-answered == i+1 {
				break
			}
			require.False(t, time.Now().After(deadline), "some of %d packets were neither answered nor dropped", i+1)
		}
	}

	return dropped
}

// The filter drops most packets from the filtered prefixes, and no others.
func TestFloodFilterInKernel(t *testing.T) {
	tests := []struct{ at, from, other string }{
		{at: "127.0.0.1:0", from: "127.0.9.1", other: "127.0.10.1"},
		{at: "0.0.0.0:0", from: "127.0.9.1", other: "127.0.10.1"},
		{at: "[::1]:0", from: "::1", other: ""},
	}

	for _, tt := range tests {
		t.Run(tt.at, func(t *testing.T) {
			skipWithoutAddress(t, netip.MustParseAddrPort(tt.at).Addr().String())
			s, addrs := serve(t, Options{Addrs: []string{tt.at}})
			to := addrs[0]
			if to.Addr().IsUnspecified() {
				to = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), to.Port())
			}

			filtered := []uint64{
				ratelimit.ClientPrefix(netip.MustParseAddr(tt.from)),
				ratelimit.ClientPrefix(netip.MustParseAddr("192.0.2.1")),
				ratelimit.ClientPrefix(netip.MustParseAddr("2001:db8::1")),
			}
			require.NoError(t, s.udp.filterSources(filtered))

			dropped := sendFlood(t, s, tt.from, to)
			assert.GreaterOrEqual(t, dropped, uint64(floodPackets*9/10))
			assert.Less(t, dropped, uint64(floodPackets), "some packets must pass")
			if tt.other != "" {
				assert.Zero(t, sendFlood(t, s, tt.other, to), "dropped from another prefix")
			}

			for _, other := range [][]uint64{filtered[1:], nil} {
				require.NoError(t, s.udp.filterSources(other))
				assert.Zero(t, sendFlood(t, s, tt.from, to), "filtered %v", ratelimit.PrefixesOf(other))
			}
		})
	}
}

// listeningServer returns a server that listens but does not answer, so that only the test updates its
// flood filter.
func listeningServer(t *testing.T, o Options) *Server {
	t.Helper()
	zones := exampleZones(t)
	o.Addrs = []string{"127.0.0.1:0"}
	o.View = func() View { return zones }
	s, err := New(o)
	require.NoError(t, err)
	require.NoError(t, s.Listen(t.Context()))
	t.Cleanup(func() { _ = s.Shutdown(context.Background()) })
	return s
}

// Filters are removed when the rate limit is disabled, and never cover a proxy or an exempt client.
func TestFloodFilterAfterChange(t *testing.T) {
	limited := Options{RateLimit: RateLimit{Rate: 1}}
	s := listeningServer(t, limited)
	flood := ratelimit.ClientPrefix(netip.MustParseAddr("192.0.2.66"))
	proxied := limited
	proxied.ProxyFrom = cidrs("192.0.2.5/32")
	exempt := limited
	exempt.RateLimit.Exempt = cidrs("192.0.2.0/26")

	tests := []struct {
		rule        string
		next        Options
		wantFilters int64
	}{
		{rule: "the flood continues", next: limited, wantFilters: 1},
		{rule: "the rate limit is disabled", next: Options{}, wantFilters: 0},
		{rule: "the prefix contains a proxy", next: proxied, wantFilters: 0},
		{rule: "the prefix contains an exempt client", next: exempt, wantFilters: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			require.NoError(t, s.Reconfigure(limited))
			s.floodFilter.filtered = []uint64{flood}
			s.floodFilter.active.Store(1)
			for range ratelimit.FloodMin {
				s.responder.sharedCounts.floodSources.Add(flood, s.responder.floodHashFactor)
			}

			require.NoError(t, s.Reconfigure(tt.next))
			s.floodFilter.update()

			assert.Equal(t, tt.wantFilters, s.floodFilter.active.Load())
			assert.Len(t, s.floodFilter.filtered, int(tt.wantFilters))
		})
	}
}

// A filter that was installed on some sockets only is removed at the end of the flood.
func TestPartialFloodFilterIsRemoved(t *testing.T) {
	s := listeningServer(t, Options{RateLimit: RateLimit{Rate: 1}})
	good := s.udp.sockets
	s.udp.sockets = append(slices.Clone(good), udpSocket{handle: -1, bound: good[0].bound})

	flood := ratelimit.ClientPrefix(netip.MustParseAddr("192.0.2.66"))
	for range ratelimit.FloodMin {
		s.responder.sharedCounts.floodSources.Add(flood, s.responder.floodHashFactor)
	}
	s.floodFilter.lost -= ratelimit.FloodLost

	s.floodFilter.update()
	assert.EqualValues(t, 1, s.floodFilter.active.Load())

	s.udp.sockets = good
	s.floodFilter.update()

	for _, u := range good {
		assert.ErrorIs(t, unix.SetsockoptInt(u.handle, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0), unix.ENOENT, "%v still has a filter",
			u.bound)
	}
}
