package nameserver

import (
	"context"
	"errors"
	"net"
	"net/netip"
	"runtime"
	"slices"
	"testing"
	"time"

	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/nameserver/ratelimit"
)

// The filter drops most packets from the filtered prefixes, and no others.
func TestFloodFilterInKernel(t *testing.T) {
	const tries = 2000
	for _, tt := range []struct{ at, from, other string }{
		{"127.0.0.1:0", "127.0.9.1", "127.0.10.1"},
		{"0.0.0.0:0", "127.0.9.1", "127.0.10.1"},
		{"[::1]:0", "::1", ""},
	} {
		t.Run(tt.at, func(t *testing.T) {
			if l, err := net.Listen("tcp", tt.at); err != nil {
				t.Skip(err)
			} else {
				_ = l.Close()
			}
			s, addrs := serve(t, Options{Addrs: []string{tt.at}})
			to := addrs[0]
			if to.Addr().IsUnspecified() {
				to = netip.AddrPortFrom(netip.MustParseAddr("127.0.0.1"), to.Port())
			}
			query, err := addressQuery("www.example.org.").Pack()
			if err != nil {
				t.Fatal(err)
			}
			from := ratelimit.ClientPrefix(netip.MustParseAddr(tt.from))
			filtered := []uint64{
				from,
				ratelimit.ClientPrefix(netip.MustParseAddr("192.0.2.1")),
				ratelimit.ClientPrefix(netip.MustParseAddr("2001:db8::1")),
			}
			if err := s.udp.filterSources(filtered); err != nil {
				t.Fatal(err)
			}
			send := func(from string) (dropped uint64) {
				c, err := net.DialUDP("udp", &net.UDPAddr{IP: net.ParseIP(from)}, net.UDPAddrFromAddrPort(to))
				if err != nil {
					t.Skip(err)
				}
				defer c.Close()
				total := func() uint64 { st := s.Stats(); return st.Total() }
				before, _ := s.udp.kernelDrops()
				answered := total()
				for i := range uint64(tries) {
					if _, err := c.Write(query); err != nil {
						t.Fatal(err)
					}
					// In small groups, since the socket buffer overflows if the server gets no CPU
					// time.
					for deadline := time.Now().Add(testTimeout); i%100 == 99; runtime.Gosched() {
						after, _ := s.udp.kernelDrops()
						dropped = after - before
						if dropped+total()-answered == i+1 {
							break
						}
						if time.Now().After(deadline) {
							t.Fatalf("of %d packets, %d were dropped and %d answered", i+1, dropped, total()-answered)
						}
					}
				}
				return dropped
			}
			if n := send(tt.from); n < tries*9/10 || n == tries {
				t.Errorf("%d of %d packets were dropped", n, tries)
			}
			if tt.other != "" {
				if n := send(tt.other); n != 0 {
					t.Errorf("%d of %d packets of another prefix were dropped", n, tries)
				}
			}
			for _, other := range [][]uint64{filtered[1:], nil} {
				if err := s.udp.filterSources(other); err != nil {
					t.Fatal(err)
				}
				if n := send(tt.from); n != 0 {
					t.Errorf("filtered %v: %d of %d packets were dropped", ratelimit.PrefixesOf(other), n, tries)
				}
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
	if err != nil {
		t.Fatal(err)
	}
	if err := s.Listen(t.Context()); err != nil {
		t.Fatal(err)
	}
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
	for _, tt := range []struct {
		rule string
		next Options
		held int64
	}{
		{"the flood continues", limited, 1},
		{"the rate limit is disabled", Options{}, 0},
		{"the prefix contains a proxy", proxied, 0},
		{"the prefix contains an exempt client", exempt, 0},
	} {
		if err := s.Reconfigure(limited); err != nil {
			t.Fatal(err)
		}
		s.floodFilter.filtered = []uint64{flood}
		s.floodFilter.active.Store(1)
		for range ratelimit.FloodMin {
			s.responder.sharedCounts.floodSources.Add(flood, s.responder.floodHashFactor)
		}
		if err := s.Reconfigure(tt.next); err != nil {
			t.Fatal(err)
		}
		s.floodFilter.update()
		if up := s.floodFilter.active.Load(); up != tt.held || len(s.floodFilter.filtered) != int(tt.held) {
			t.Errorf("%s: %d filtered prefixes, want %d", tt.rule, up, tt.held)
		}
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
	if up := s.floodFilter.active.Load(); up != 1 {
		t.Errorf("%d filtered prefixes", up)
	}
	s.udp.sockets = good
	s.floodFilter.update()
	for _, u := range good {
		if err := unix.SetsockoptInt(u.handle, unix.SOL_SOCKET, unix.SO_DETACH_FILTER, 0); !errors.Is(err, unix.ENOENT) {
			t.Errorf("%v still has a filter: %v", u.bound, err)
		}
	}
}
