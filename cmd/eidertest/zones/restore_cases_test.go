package zones_test

import (
	"net/http"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// saveLostCluster returns the backup of a cluster with zone.test and a token that may change it.
func saveLostCluster(t *testing.T) string {
	lost := StartCluster(t, 1, nil)
	RunLines(t, lost, "zone set zone.test serial=unixtime", "token add ci --role rules",
		"acl add --zone zone.test --token ci --allow update", "acl add --zone zone.test --prefix 192.0.2.1 --allow transfer",
		"backup saved")
	return filepath.Join(lost.Dir, "saved")
}

func TestBackupOfAnotherClusterNeedsAnOptionOnceThereWereZones(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the new cluster lacks the keys")
	saved := saveLostCluster(t)
	c := StartEmptyCluster(t, nil)
	RunLines(t, c, "zone create gone.test", "zone delete gone.test")

	for _, option := range []string{"--dry-run", "--with-settings", "--force=replace"} {
		MustFail(t, c, "nothing was changed: the backup is from another cluster", "restore", option, saved, "-c", c.Config)
	}
	assert.NotContains(t, Run(t, c, "zone", "list")+Run(t, c, "acl", "list"), "zone.test")

	RunLines(t, c, "zone create zone.test")
	MustFail(t, c, "--force=replace", "restore", "--zone", "zone.test", saved, "-c", c.Config)

	assert.Contains(t, Run(t, c, "restore", "--with-credentials", saved), "this is a rebuild")
	assert.Contains(t, Run(t, c, "zone", "show", "zone.test"), "unixtime", "the zone that was loaded ahead is replaced")
	assert.Contains(t, Run(t, c, "acl", "list"), "--token ci")
}

func TestInterruptedRebuildContinuesWithoutAnOption(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the new cluster lacks the keys")
	saved := saveLostCluster(t)
	c := StartEmptyCluster(t, nil)
	health := func() string {
		out, _ := c.Run("cluster", "health", "-c", c.Config) // fails with a warning
		return out
	}

	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		return r.Method == http.MethodGet || FirstAnswer(c.Nodes[0].Query, "zone.test", dns.TypeSOA) == ""
	})
	out, err := c.Run("restore", "--socket", socket, saved)
	stop()
	require.Error(t, err, out)
	WaitOutput(t, "restore_unfinished", health)

	restoreInSteps(t, c, func() {}, saved)

	assert.Contains(t, Run(t, c, "zone", "show", "zone.test"), "unixtime")
	rules := Run(t, c, "acl", "list")
	assert.Contains(t, rules, "192.0.2.1")
	assert.NotContains(t, rules, "--token ci", "a new token of that name would get the rule")
	MustFail(t, c, "this one has had zones", "restore", saved, "-c", c.Config)
}

func TestRollbackKeepsAHostThatArrivesDuringIt(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "acl add --zone zone.test --prefix 127.0.0.1 --allow update", "backup saved", "record add newer.zone.test A 192.0.2.9")

	var hasArrived atomic.Bool
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		if r.Method != http.MethodGet && strings.HasSuffix(r.URL.Path, "/propose") && !hasArrived.Swap(true) {
			out, err := c.Run("record", "add", "--owner", "dhcp", "--expires", "9h", "pc.zone.test", "A", "192.0.2.7", "-c", c.Config)
			assert.NoError(t, err, out)
		}
		return true
	})
	defer stop()

	RunEider(t, c, "restore", "--socket", socket, "saved")

	require.True(t, hasArrived.Load())
	dump := Run(t, c, "zone", "dump", "zone.test")
	assert.Contains(t, dump, "pc.zone.test")
	assert.NotContains(t, dump, "newer.zone.test")
}

func TestSettingsThatWouldPublishAPrivateZoneNeedConsent(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	secondary := startRefusingServer(t)
	RunLines(t, c, "zone set zone.test notify="+secondary, "acl add --zone zone.test --prefix 127.0.0.1 --allow transfer", "backup saved",
		"zone set zone.test notify=", "acl add --zone zone.test --prefix 10.0.0.0/8 --allow query")

	Run(t, c, "restore", "saved")
	MustFail(t, c, "--force=exposure", "restore", "--with-settings", "saved", "-c", c.Config)
	assert.NotContains(t, Run(t, c, "zone", "show", "zone.test"), secondary)

	assert.Contains(t, Run(t, c, "restore", "--with-settings", "--force=exposure", "saved"), "the private records of zone.test.")
	assert.Contains(t, Run(t, c, "zone", "show", "zone.test"), secondary)
}
