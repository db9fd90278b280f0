//go:build !race

package eidertest_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
)

// The race detector itself needs more address space.
func TestNodeAndBackupWorkInLimitedAddressSpace(t *testing.T) {
	t.Parallel()
	c := newCluster(t, 1, nil)
	c.Bin = eiderAfter(t, "ulimit -v 4000000; export MALLOC_ARENA_MAX=2") // with cgo, each thread reserves an arena
	must(t, os.WriteFile(zoneFile(c), []byte(zone), 0o644))
	must(t, c.Nodes[0].Start("-z", zoneFile(c)))
	waitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	path := filepath.Join(c.Dir, "limited.backup")
	runEider(t, c, "backup", "-c", c.Config, path)
	runEider(t, c, "backup", "verify", "--deep", "--without-keys", path)
}
