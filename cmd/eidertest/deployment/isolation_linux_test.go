package deployment_test

import (
	"net"
	"os"
	"os/exec"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// childNetworkNamespace returns the network namespace that child processes inherit.
func childNetworkNamespace(t *testing.T) string {
	t.Helper()
	out, err := exec.Command("readlink", "/proc/self/ns/net").Output()
	assert.NoError(t, err)
	return strings.TrimSpace(string(out))
}

// Tests and their child processes have only loopback. Module downloads use the host's network.
func TestNetworkIsolation(t *testing.T) {
	t.Parallel()
	if os.Getenv(NamespaceBinaryEnv) != "" || unix.Geteuid() != 0 {
		t.Skip("only root gets a separate network namespace")
	}

	own := childNetworkNamespace(t)
	outside := ""
	eidertest.Fetching(func() { outside = childNetworkNamespace(t) })
	if own == outside {
		if out, err := exec.Command("unshare", "--net", "true").CombinedOutput(); err != nil {
			t.Skipf("network namespaces are unavailable: %v: %s", err, out)
		}
	}
	require.NotEqual(t, outside, own, "the tests run in the host's network namespace")

	// Only loopback is up.
	devices, err := net.Interfaces()
	require.NoError(t, err)
	for _, d := range devices {
		assert.Equal(t, d.Flags&net.FlagLoopback != 0, d.Flags&net.FlagUp != 0, "%s is up", d.Name)
	}

	// It carries connections.
	addresses := []string{"127.0.0.1:0"}
	if _, err := os.Stat("/proc/net/if_inet6"); err == nil {
		addresses = append(addresses, "[::1]:0")
	}
	for _, addr := range addresses {
		l, err := net.Listen("tcp", addr)
		if !assert.NoError(t, err) {
			continue
		}
		c, err := net.Dial("tcp", l.Addr().String())
		if assert.NoError(t, err) {
			c.Close()
		}
		l.Close()
	}

	assert.Equal(t, own, childNetworkNamespace(t), "after fetching modules")
}
