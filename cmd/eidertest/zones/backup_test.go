package zones_test

import (
	"encoding/json"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A node creates complete backups on schedule and keeps the configured number of them.
func TestScheduledBackups(t *testing.T) {
	t.Parallel()
	dir := filepath.Join(t.TempDir(), "backups")
	partial := filepath.Join(dir, ".eider-0-20260101T000000Z.backup-1234") // left behind by a crash
	require.NoError(t, os.Mkdir(dir, 0o700))
	require.NoError(t, os.WriteFile(partial, []byte("half"), 0o600))
	c := StartCluster(t, 1, map[string]any{"backup": map[string]any{"dir": dir, "every": "1s", "keep": 2}})
	seen := map[string]bool{}

	testenv.Until(t, "three backups were created and two are kept", func() bool {
		names, err := filepath.Glob(filepath.Join(dir, "eider-0-*.backup"))
		for _, name := range names {
			seen[name] = true
		}
		return err == nil && len(seen) >= 3 && len(names) <= 2
	})

	_, err := c.Nodes[0].Stop()
	require.NoError(t, err)
	names, err := filepath.Glob(filepath.Join(dir, "*"))
	require.NoError(t, err)
	assert.NotContains(t, names, partial, "the partial backup was not removed")

	for _, name := range names {
		RunEider(t, c, "backup", "verify", name)
	}
	assert.NotEmpty(t, names, "remaining backups")
	assert.True(t, slices.IsSorted(names), "remaining backups: %v", names)

	require.NoError(t, c.Nodes[0].Start())
	LeaderIndex(t, c)
}

// A backup with a timestamp in the future neither blocks new backups nor counts toward the limit.
func TestBackupWithFutureTimestamp(t *testing.T) {
	t.Parallel()
	dir := t.TempDir()
	future := filepath.Join(dir, "eider-0-29990101T000000Z.backup")
	require.NoError(t, os.WriteFile(future, nil, 0o600))
	c := StartCluster(t, 1, map[string]any{"backup": map[string]any{"dir": dir, "every": "1s", "keep": 1}})
	seen := map[string]bool{}

	testenv.Until(t, "new backups are created and one is kept", func() bool {
		names, err := filepath.Glob(filepath.Join(dir, "eider-0-2*.backup"))
		for _, name := range names {
			seen[name] = true
		}
		return err == nil && len(seen) > 2 && len(names) == 2 && slices.Contains(names, future)
	})

	WaitLog(t, c.Nodes[0], "time in the future")
	assert.Equal(t, 1, strings.Count(c.Nodes[0].Log(), "time in the future"))

	last, err := c.Nodes[0].Figure("eider_backup_last_success_timestamp_seconds")
	require.NoError(t, err)
	assert.LessOrEqual(t, last, float64(time.Now().Unix()), "time of the last backup")
}

// Producer and consumer catalogs are restored with their member zones and all settings. Restoring
// again changes nothing.
func TestRestoreOfCatalogs(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	for _, args := range [][]string{
		{"create", "catalog.test", "--ns", "invalid", "catalog=producer"},
		{"create", "member.test", "member=catalog.test,blue", "serial=unixtime"},
		{"create", "followed.test", "primaries=127.0.0.1@9", "catalog=consumer", "template=127.0.0.1@9"},
		{"create", "pulled.test", "primaries=127.0.0.1@9", "journal=count:50"},
	} {
		RunEider(t, c, append(append([]string{"zone"}, args...), "-c", c.Config)...)
	}

	file := filepath.Join(t.TempDir(), "eider.backup")
	RunEider(t, c, "backup", "-c", c.Config, file)
	fresh := NewCluster(t, 1, nil)
	require.NoError(t, fresh.StartAll())
	LeaderIndex(t, fresh)

	serial := func(c *eidertest.Cluster) int {
		_, text, _ := strings.Cut(RunEider(t, c, "zone", "show", "-c", c.Config, "catalog.test"), "serial=")
		n, err := strconv.Atoi(strings.Fields(text)[0])
		require.NoError(t, err)
		return n
	}

	// Consumers must not transfer the catalog without its member zone, or they would delete that
	// zone.
	out, err := fresh.Run("restore", "-c", fresh.Config, "--zone", "catalog.test", file)
	require.Error(t, err, out)
	assert.Contains(t, out, "lacks 1 member zone,")

	serialLead := int32(uint32(serial(fresh)) - uint32(serial(c))) // RFC 1982
	assert.Negative(t, serialLead, "the serial of a catalog without its member")

	for range 2 {
		RunEider(t, fresh, "restore", "-c", fresh.Config, "--with-credentials", file)
		original := serial(c)
		now := serial(fresh)
		assert.Greater(t, now, original+1000, "catalog serial")
		assert.LessOrEqual(t, now, 1<<30)

		for _, zone := range []string{"catalog.test", "member.test", "followed.test", "pulled.test"} {
			settings := func(c *eidertest.Cluster) (out []string) {
				for line := range strings.Lines(RunEider(t, c, "zone", "show", "-c", c.Config, zone)) {
					if strings.HasPrefix(line, "*") {
						out = append(out, line)
					}
				}
				return out
			}

			got := settings(fresh)
			want := settings(c)
			assert.Equal(t, want, got, "settings of %s", zone)
			assert.NotEmpty(t, want, "settings of %s", zone)
		}

		out := RunEider(t, fresh, "zone", "dump", "-c", fresh.Config, "catalog.test")
		if strings.Count(out, "PTR\tmember.test.") != 1 {
			assert.Contains(t, out, "PTR member.test.", "restored catalog")
		}
	}

	// An exact restore deletes a catalog together with its member, which `zone delete` refuses.
	RunEider(t, fresh, "zone", "create", "-c", fresh.Config, "another.test", "--ns", "invalid", "catalog=producer")
	RunEider(t, fresh, "zone", "create", "-c", fresh.Config, "its.test", "member=another.test")
	out, err = fresh.Run("zone", "delete", "-c", fresh.Config, "another.test")
	require.Error(t, err, out)
	assert.Contains(t, out, "its consumers would delete all members")

	RunEider(t, fresh, "restore", "-c", fresh.Config, "--exact", file)
	out = RunEider(t, fresh, "zone", "list", "-c", fresh.Config)
	assert.NotContains(t, out, "another.test", "zones after restore --exact")
	assert.NotContains(t, out, "its.test")
}

// After a restore, a secondary zone that was never transferred still returns SERVFAIL, and a
// transferred one keeps its expiration time.
func TestRestoreOfSecondaryZones(t *testing.T) {
	t.Parallel()
	primary := StartCluster(t, 1, nil)
	RunEider(t, primary, "acl", "add", "-c", primary.Config, "--zone", "zone.test", "--prefix", "127.0.0.1", "--allow", "transfer")

	c := NewCluster(t, 1, nil)
	require.NoError(t, c.StartAll())
	LeaderIndex(t, c)
	RunEider(t, c, "zone", "create", "-c", c.Config, "zone.test", "primaries="+strings.Replace(primary.Nodes[0].Query, ":", "@", 1))
	RunEider(t, c, "zone", "create", "-c", c.Config, "never.test", "primaries=127.0.0.1@9")
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	primary.StopAll()

	expires := func(c *eidertest.Cluster) int64 {
		var z struct {
			Secondary struct {
				Expires int64 `json:"expires"`
			} `json:"secondary"`
		}

		require.NoError(t, json.Unmarshal([]byte(RunEider(t, c, "zone", "show", "--json", "-c", c.Config, "zone.test")), &z))
		return z.Secondary.Expires
	}

	file := filepath.Join(t.TempDir(), "eider.backup")
	RunEider(t, c, "backup", "-c", c.Config, file)
	fresh := NewCluster(t, 1, nil)
	require.NoError(t, fresh.StartAll())
	LeaderIndex(t, fresh)

	for range 2 {
		RunEider(t, fresh, "restore", "-c", fresh.Config, "--with-credentials", file)
		WaitData(t, fresh.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
		got := expires(fresh)
		want := expires(c)
		assert.Equal(t, want, got, "expiration time")
		assert.NotZero(t, want)

		r, err := fresh.Nodes[0].Ask("udp", "www.never.test.", dns.TypeA)
		require.NoError(t, err)
		assert.Equal(t, dns.RcodeServerFailure, r.Rcode, "a zone that was never transferred")
	}
}
