package nodes_test

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/prometheus/procfs"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"golang.org/x/sys/unix"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// pretendMemoryLimit covers the cgroups, in the mount namespace of a test, with files that state a limit. The
// kernel enforces nothing, and the cgroups of the host stay as they are.
func pretendMemoryLimit(t *testing.T, bytes int) {
	t.Helper()
	self, err := procfs.Self()
	require.NoError(t, err)
	groups, err := self.Cgroups()
	require.NoError(t, err)
	mounts, err := self.MountInfo()
	require.NoError(t, err)

	covered := 0
	for _, mount := range mounts {
		if !strings.HasPrefix(mount.FSType, "cgroup") {
			continue
		}
		require.NoError(t, unix.Mount("tmpfs", mount.MountPoint, "tmpfs", 0, ""))
		covered++

		for _, group := range groups {
			dir := filepath.Join(mount.MountPoint, strings.TrimPrefix(group.Path, mount.Root))
			require.NoError(t, os.MkdirAll(dir, 0o755))
			WriteFile(t, filepath.Join(dir, "memory.max"), fmt.Sprintln(bytes))
			WriteFile(t, filepath.Join(dir, "memory.limit_in_bytes"), fmt.Sprintln(bytes))
			WriteFile(t, filepath.Join(dir, "memory.stat"), fmt.Sprintln("hierarchical_memory_limit", bytes))
		}
	}
	if covered == 0 {
		t.Skip("this host has no cgroups")
	}
}

func TestLoadBeyondTheMemoryLimitNeedsConsent(t *testing.T) {
	SkipIfSigned(t, "a signed zone needs more memory")
	t.Parallel()
	if !RunInNamespaces(t) {
		return
	}
	_, err := RunProgram(t, nil, "", "ip", "link", "set", "lo", "up")
	require.NoError(t, err)

	const limit = 80 << 20
	pretendMemoryLimit(t, limit)
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	health := func() string {
		out, _ := c.Run("cluster", "health", SocketOption(node))
		return out
	}
	zoneOf := func(hosts int) string {
		var text strings.Builder
		text.WriteString("$ORIGIN large.test.\n$TTL 60\n@ SOA ns.example. h 1 3600 900 604800 60\n@ NS ns.example.\n")
		for i := range hosts {
			fmt.Fprintf(&text, "host%d A 192.0.2.1\n", i)
		}
		return WriteFile(t, filepath.Join(t.TempDir(), "large.test.zone"), text.String())
	}

	assert.Equal(t, limit, MetricValue(t, node, "eider_memory_limit_bytes"))
	assert.InDelta(t, 0.9*limit, MetricValue(t, node, "go_gc_gomemlimit_bytes"), 1024)
	Run(t, c, "zone", "load", zoneOf(5000))
	assert.NotContains(t, health(), "memory_low")

	large := zoneOf(300_000)
	out, err := c.Run("zone", "load", SocketOption(node), large)
	require.Error(t, err, out)
	WantTexts(t, out, "node 0 has a memory limit of 80 MiB, and would need at least", "large.test.", "--force=memory")
	r, err := node.Ask("udp", "host5000.large.test.", dns.TypeA)
	require.NoError(t, err)
	assert.Equal(t, dns.RcodeNameError, r.Rcode)
	Run(t, c, "zone", "load", zoneOf(6000)) // the aborted load has left nothing behind

	WantTexts(t, Run(t, c, "zone", "load", "--force=memory", large), "has a memory limit of 80 MiB")
	WaitData(t, node, "host299999.large.test.", dns.TypeA, "192.0.2.1")
	WaitOutput(t, "memory_low", health)

	backup := filepath.Join(t.TempDir(), "backup")
	Run(t, c, "backup", backup)
	Run(t, c, "zone", "delete", "--yes", "large.test")
	WantTexts(t, Run(t, c, "restore", "--yes", backup), "has a memory limit of 80 MiB")
	WaitData(t, node, "host299999.large.test.", dns.TypeA, "192.0.2.1")
}
