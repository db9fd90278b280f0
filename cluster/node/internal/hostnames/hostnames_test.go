package hostnames

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/netip"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"syscall"
	"testing"
	"testing/synctest"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

// testResolver returns a resolver on the host 10.0.0.1. Lookups yield the addresses in first, and
// after a minute those in later; "fail" and "hang" are failures.
func testResolver(t *testing.T, path, first, later string) *Resolver {
	r := Open(path, slog.New(slog.DiscardHandler))
	start := time.Now()
	t.Cleanup(r.Close)
	r.interfaces = func() ([]net.Addr, error) {
		return []net.Addr{&net.IPNet{IP: net.IP{10, 0, 0, 1}, Mask: net.CIDRMask(8, 32)}}, nil
	}
	r.query = func(ctx context.Context, _, _ string) (addrs []netip.Addr, err error) {
		result := first
		if time.Since(start) > time.Minute {
			result = later
		}
		if result == "hang" {
			<-ctx.Done()
		}
		if result == "hang" || result == "fail" {
			return nil, errors.New("lookup failed")
		}
		for text := range strings.FieldsSeq(result) {
			addrs = append(addrs, netip.MustParseAddr(text))
		}
		return addrs, nil
	}
	return r
}

func TestAddressesSurviveRestartsWhileLookupsFail(t *testing.T) {
	path := filepath.Join(t.TempDir(), File)
	os.WriteFile(path, []byte("damaged"), 0o600)
	synctest.Test(t, func(t *testing.T) {
		for _, step := range [][2]string{
			{"fail", "[]"}, {"10.0.0.1", "[10.0.0.1]"}, {"fail", "[10.0.0.1]"}, {"10.0.0.2", "[10.0.0.2]"}, {"hang", "[10.0.0.2]"},
		} {
			r := testResolver(t, path, step[0], "")
			start := time.Now()
			got, _ := r.Lookup(t.Context(), "ns1.test")
			assert.Equal(t, step[1], fmt.Sprint(got), "%v", step)
			assert.LessOrEqual(t, time.Since(start), grace, "%v", step)
			r.StartSaving(func() error { return nil })
			synctest.Wait()
		}
	})
}

func TestListenerOpensWithoutDelayingTheStart(t *testing.T) {
	tests := []struct {
		name, remembered, first, later string
		hasFallback                    bool
		atOnce, finally                string // open addresses and number of problems
	}{
		{
			name:        "resolved",
			remembered:  "",
			first:       "2001:db8::1 10.0.0.1",
			later:       "fail",
			hasFallback: true,
			atOnce:      "[10.0.0.1:53] 0",
			finally:     "[10.0.0.1:53] 0",
		},
		{name: "retried", remembered: "", first: "hang", later: "10.0.0.1", hasFallback: true, atOnce: "[] 1", finally: "[10.0.0.1:53] 0"},
		{name: "remembered", remembered: "10.0.0.1", first: "hang", later: "fail", atOnce: "[10.0.0.1:53] 0", finally: "[10.0.0.1:53] 0"},
		{name: "outdated", remembered: "192.0.2.1", first: "fail", later: "10.0.0.1", atOnce: "[] 1", finally: "[10.0.0.1:53] 0"},
		{
			name:        "NAT",
			remembered:  "",
			first:       "192.0.2.1",
			later:       "fail",
			hasFallback: true,
			atOnce:      "[10.0.0.1:53] 0",
			finally:     "[10.0.0.1:53] 0",
		},
		{name: "NAT without fallback", remembered: "", first: "192.0.2.1", later: "192.0.2.1", atOnce: "[] 1", finally: "[] 1"},
		{
			name:        "Debian",
			remembered:  "",
			first:       "127.0.1.1",
			later:       "fail",
			hasFallback: true,
			atOnce:      "[127.0.1.1:53 10.0.0.1:53] 0",
			finally:     "[127.0.1.1:53 10.0.0.1:53] 0",
		},
		{
			name:       "Debian without fallback",
			remembered: "",
			first:      "127.0.1.1",
			later:      "fail",
			atOnce:     "[127.0.1.1:53] 1",
			finally:    "[127.0.1.1:53] 1",
		},
		{
			name:        "other loopback addresses",
			remembered:  "",
			first:       "127.0.0.1",
			later:       "fail",
			hasFallback: true,
			atOnce:      "[127.0.0.1:53] 1",
			finally:     "[127.0.0.1:53] 1",
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			synctest.Test(t, func(t *testing.T) {
				r := testResolver(t, "", tt.first, tt.later)
				start := time.Now()
				if tt.remembered != "" {
					r.remembered["ns1.test"] = []netip.Addr{netip.MustParseAddr(tt.remembered)}
				}

				var mu sync.Mutex
				var open []string
				l := Listener{Address: "ns1.test:53", Open: func(address string) error {
					if address == "192.0.2.1:53" {
						return syscall.EADDRNOTAVAIL
					}
					mu.Lock()
					defer mu.Unlock()

					open = append(open, address)
					return nil
				}}

				if tt.hasFallback {
					l.Fallback = netip.IPv6Unspecified()
				}

				require.NoError(t, r.Bind(l))
				assert.LessOrEqual(t, time.Since(start), grace)

				for _, want := range []string{tt.atOnce, tt.finally} {
					mu.Lock()
					assert.Equal(t, want, fmt.Sprint(open, len(r.Problems(true))))
					mu.Unlock()
					time.Sleep(2 * time.Minute)
				}
			})
		})
	}
}

func TestFallbackIncludesLateAddresses(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		r := testResolver(t, "", "127.0.1.1", "127.0.1.1")
		start := time.Now()
		interfaces := r.interfaces
		opened := make(chan string, 100)

		r.interfaces = func() ([]net.Addr, error) {
			if time.Since(start) < time.Minute {
				return nil, nil
			}
			return interfaces()
		}

		open := func(address string) error { opened <- address; return nil }
		require.NoError(t, r.Bind(Listener{Address: "ns1.test:53", Fallback: netip.IPv6Unspecified(), Open: open}))
		time.Sleep(5 * time.Minute)

		assert.Len(t, opened, 2)
		assert.Empty(t, r.Problems(true))
	})
}

func TestDialTriesEachAddress(t *testing.T) {
	l, err := net.Listen("tcp", "127.0.0.1:0")
	require.NoError(t, err)
	defer l.Close()
	_, port, _ := net.SplitHostPort(l.Addr().String())
	conn, err := testResolver(t, "", "127.0.0.2 127.0.0.1", "127.0.0.1").Dial("tcp", "ns1.test:"+port, 2*time.Minute)
	require.NoError(t, err)
	conn.Close()
}
