package core_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// One node of three creates a backup without a quorum. The backup can be restored into a new
// cluster and into the original one, where serials keep increasing. A damaged backup is rejected
// entirely.
func TestRacedBackupAndRestore(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	source := c.Nodes[(LeaderIndex(t, c)+1)%3]
	WantLine(t, source, "ADD: kept.zone.test TXT kept", "OK")
	RunEider(t, c, "zone", "create", "-c", c.Config, "two.test")
	RunEider(t, c, "zone", "set", "-c", c.Config, "two.test", "serial=unixtime")
	RunEider(t, c, "acl", "add", "-c", c.Config, "--zone", "zone.test", "--prefix", "198.51.100.0/24", "--allow", "update")
	for _, node := range c.Nodes {
		WaitData(t, node, "kept.zone.test.", dns.TypeTXT, `"kept"`)
	}

	RunEider(t, c, "cluster", "wait", "-c", c.Config, "--all")
	for _, node := range c.Nodes {
		if node != source {
			node.Kill()
		}
	}

	// The last running node creates the backup.
	file := filepath.Join(t.TempDir(), "eider.backup")
	RunEider(t, c, "backup", "--socket", source.Socket, file)
	assert.Contains(t, RunEider(t, c, "backup", "verify", file), "zones=2")

	saved := ZoneSerial(t, source, "zone.test.")

	t.Run("a damaged backup is rejected", func(t *testing.T) {
		data, err := os.ReadFile(file)
		require.NoError(t, err)
		data[len(data)/2] ^= 1
		bad := file + ".bad"
		require.NoError(t, os.WriteFile(bad, data, 0o600))

		for _, args := range [][]string{{"backup", "verify", bad}, {"restore", "--socket", source.Socket, bad}} {
			out, err := c.Run(args...)
			require.Error(t, err, "%v: %s", args, out)
			assert.Contains(t, out, "damaged or incomplete backup", "%v", args)
		}
	})

	// The cluster returns and moves on from the backup.
	for _, node := range c.Nodes {
		if node != source {
			require.NoError(t, node.Start())
		}
	}

	LeaderIndex(t, c)
	for _, line := range []string{"REMOVE: kept.zone.test TXT", "REMOVE: www.zone.test A", "ADD: later.zone.test A 192.0.2.5"} {
		testenv.Until(t, "a change is accepted", func() bool {
			got, err := source.Line(line)
			return err == nil &&
				(strings.HasPrefix(got, "OK") || strings.HasPrefix(got, "UNCHANGED") || strings.HasPrefix(got, "NOT-FOUND"))
		})
	}

	RunEider(t, c, "zone", "create", "-c", c.Config, "extra.test")
	before := ZoneSerial(t, source, "zone.test.")

	fresh := NewCluster(t, 3, nil)
	require.NoError(t, fresh.StartAll())
	LeaderIndex(t, fresh)

	for _, to := range []*eidertest.Cluster{c, fresh} {
		RunEider(t, to, "restore", "-c", to.Config, "--exact", file)
		RunEider(t, to, "cluster", "wait", "-c", to.Config, "--all")
		for _, node := range to.Nodes {
			WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
			WaitData(t, node, "kept.zone.test.", dns.TypeTXT, `"kept"`)
			WaitData(t, node, "later.zone.test.", dns.TypeA)

			testenv.Until(t, "the zone that is not in the backup is deleted", func() bool {
				r, err := node.Ask("udp", "extra.test.", dns.TypeSOA)
				return err == nil && r.Rcode == dns.RcodeRefused
			})
		}
		assert.Contains(t, RunEider(t, to, "acl", "list", "-c", to.Config), "198.51.100.0/24", "rules after the restore")
		assert.Contains(t, RunEider(t, to, "zone", "show", "-c", to.Config, "two.test"), "unixtime", "settings after the restore")
	}

	assert.Greater(t, ZoneSerial(t, source, "zone.test."), before, "after the restore")
	assert.Greater(t, ZoneSerial(t, fresh.Nodes[0], "zone.test."), saved+1000, "secondaries may know this serial with other content")
}
