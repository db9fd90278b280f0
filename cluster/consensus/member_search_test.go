package consensus_test

import (
	"context"
	"fmt"
	"net"
	"net/netip"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/consensus/clustertest"
	"github.com/eider-dns/eider/cluster/consensus/clustertest/memnet"
)

const podAddress = "pod.test:4321"

// staleNames is a cache that keeps the first address of node 2 for podAddress.
type staleNames struct{}

func (staleNames) Lookup(_ context.Context, host string) ([]netip.Addr, error) {
	if address, err := netip.ParseAddr(host); err == nil {
		return []netip.Addr{address}, nil
	}
	return []netip.Addr{memnet.Host(2)}, nil
}

func (staleNames) Known(address string) []string {
	if address == podAddress {
		return []string{hostAddress(2)}
	}
	return []string{address}
}

func useStaleNames(_ int, o *consensus.Options) {
	dial := o.Dial
	o.Names = staleNames{}
	o.Dial = func(network, address string, timeout time.Duration) (net.Conn, error) {
		return dial(network, staleNames{}.Known(address)[0], timeout)
	}
}

func TestOnlyOverTLSTheLeaderTriesTheAddressOfACaller(t *testing.T) {
	for _, hasTLS := range []bool{false, true} {
		runInVirtualTime(t, fmt.Sprint("TLS=", hasTLS), func(t *testing.T) {
			c := startCluster(t, clustertest.Options{TLS: hasTLS, Adjust: useStaleNames})
			c.Lead(0)
			propose(t, c.Node(0), 1)
			startPod := func(host int) {
				c.Move(2, hostAddress(host))
				require.NoError(t, c.TryRestart(2, func(own *config.Config) {
					own.Nodes[2].RaftLoc = podAddress
					own.Nodes[2].RaftListen = hostAddress(host)
				}))
			}

			c.Kill(2)
			startPod(2)
			waitUntil(c, "the name is stored", func() bool { return c.Node(0).Members(t.Context()).Nodes[2].Address == podAddress })
			c.WaitEqual()

			c.Kill(2)
			propose(t, c.Node(0), 1)
			startPod(12)
			time.Sleep(10 * time.Second)

			assert.Equal(t, hasTLS, c.Ledger(2).Count() == 2, "whether the pod has caught up")
			assert.Equal(t, podAddress, c.Node(0).Members(t.Context()).Nodes[2].Address)
			c.Kill(2)
		})
	}
}
