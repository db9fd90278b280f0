package zones_test

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// startAfterLockout returns a cluster that has made the backup "saved", and then locked clients out.
func startAfterLockout(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "key add leaked", "key add former",
		"acl add --zone zone.test --key leaked --allow update", "acl add --zone zone.test --key former --allow transfer",
		"zone set zone.test notify=127.0.0.1@9%former",
		"view set office 10.1.0.0/16 10.2.0.0/16", "record add www.zone.test@office A 10.0.0.1", "backup saved",
		"key rotate leaked", "zone set zone.test notify=", "disconnect former", "view set office 10.1.0.0/16",
		"acl add --zone zone.test --prefix 10.0.0.0/8 --allow query")
	return c
}

// accessOf returns the keys, rules and views of a cluster from startAfterLockout.
func accessOf(t *testing.T, c *eidertest.Cluster) string {
	t.Helper()
	return Run(t, c, "key", "list") + Run(t, c, "key", "export", "leaked") + Run(t, c, "acl", "list") + Run(t, c, "view", "list")
}

func TestRestoreOfOwnBackupLeavesAccessAlone(t *testing.T) {
	t.Parallel()
	c := startAfterLockout(t)
	before := accessOf(t, c)

	out := Run(t, c, "restore", "saved")

	assert.Equal(t, before, accessOf(t, c))
	assert.Regexp(t, `not restored: .*\(former\.\); .*--with-credentials`, out)
	assert.Regexp(t, `not restored: .*\(leaked\.\); .*--exact`, out)
	assert.Regexp(t, `not restored: views \(office\); .*--exact`, out)
	assert.NotContains(t, out, "warning")

	Run(t, c, "restore", "--with-settings", "saved")

	assert.Equal(t, before, accessOf(t, c))
	assert.NotContains(t, Run(t, c, "zone", "show", "zone.test"), "former", "the NOTIFY target of a removed key")
}

func TestRestoreAfterRecoveryLeavesAccessAlone(t *testing.T) {
	t.Parallel()
	c := startAfterLockout(t)
	before := accessOf(t, c)
	node := c.Nodes[0]
	node.Kill()
	RunEider(t, c, "cluster", "recover", "--yes", node.DataDir)
	require.NoError(t, node.Start())
	WaitLeader(t, node)

	Run(t, c, "restore", "saved")

	assert.Equal(t, before, accessOf(t, c))
}

func TestBackupWithChangesThatARecoveryHasLostNeedsExact(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	node := c.Nodes[0]
	RunLines(t, c, "key init-secret", "key add leaked", "acl add --zone zone.test --key leaked --allow update")
	c.StopAll()
	earlier := filepath.Join(t.TempDir(), "data")
	require.NoError(t, os.RemoveAll(node.Socket))
	require.NoError(t, os.CopyFS(earlier, os.DirFS(node.DataDir)))

	require.NoError(t, node.Start())
	WaitLeader(t, node)
	RunLines(t, c, "disconnect leaked", "backup later")
	c.StopAll()

	require.NoError(t, os.RemoveAll(node.DataDir))
	require.NoError(t, os.Rename(earlier, node.DataDir))
	RunEider(t, c, "cluster", "recover", "--yes", node.DataDir)
	require.NoError(t, node.Start())
	WaitLeader(t, node)

	for _, option := range []string{"--yes", "--with-credentials"} {
		MustFail(t, c, "with --exact", "restore", SocketOption(node), option, "later")
	}
	assert.Contains(t, Run(t, c, "restore", "--exact", "later"), "this is a rebuild")
	assert.NotContains(t, Run(t, c, "key", "list")+Run(t, c, "acl", "list"), "leaked")
}

func TestRestoreWithCredentialsOnlyAdds(t *testing.T) {
	t.Parallel()
	c := startAfterLockout(t)
	rotated := Run(t, c, "key", "export", "leaked")

	Run(t, c, "restore", "--with-credentials", "saved")

	assert.Equal(t, rotated, Run(t, c, "key", "export", "leaked"))
	assert.Contains(t, Run(t, c, "key", "list"), "former.")
	WantTexts(t, Run(t, c, "acl", "list"), "--key former. --allow transfer", "--allow query")
	assert.NotContains(t, Run(t, c, "view", "list"), "10.2.0.0/16")
}

func TestRestoreKeepsZoneOutOfCatalogOfSecondaries(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "zone create catalog.test --ns invalid catalog=producer", "zone set zone.test member=catalog.test",
		"acl add --zone catalog.test --members --prefix 10.0.0.1 --allow transfer", "backup saved", "zone set --force zone.test member=")

	assert.Contains(t, Run(t, c, "restore", "saved"), "use --with-settings")
	assert.NotContains(t, Run(t, c, "zone", "dump", "catalog.test"), "zone.test")

	RunLines(t, c, "zone delete zone.test", "restore saved")
	assert.NotContains(t, Run(t, c, "zone", "dump", "catalog.test"), "zone.test", "deleted outside of the catalog")

	RunLines(t, c, "zone set zone.test member=catalog.test", "zone delete zone.test", "restore saved")
	assert.Contains(t, Run(t, c, "zone", "dump", "catalog.test"), "zone.test", "deleted as a member")
}

func TestRestorePublishesNoPrivateZone(t *testing.T) {
	t.Parallel()
	source := StartCluster(t, 1, nil)
	RunLines(t, source, "record add private.zone.test A 192.0.2.9", "acl add --zone zone.test --prefix 10.0.0.0/8 --allow query,transfer",
		"backup saved")
	saved := filepath.Join(source.Dir, "saved")

	t.Run("a missing zone gets only its restrictions", func(t *testing.T) {
		c := StartEmptyCluster(t, nil)

		restoreInSteps(t, c, func() { wantNoAnswer(t, c.Nodes[0], "private.zone.test.", dns.TypeA) }, "--zone", "zone.test", saved)

		assert.Contains(t, Run(t, c, "zone", "dump", "zone.test"), "private")
		assert.Contains(t, Run(t, c, "acl", "list"), "--allow query")
		assert.NotContains(t, Run(t, c, "acl", "list"), "transfer")
	})

	RunLines(t, source, "record remove private.zone.test A", "acl add --zone zone.test --prefix 0.0.0.0/0 --allow query")
	node := source.Nodes[0]

	t.Run("a copy of an opened zone is private", func(t *testing.T) {
		Run(t, source, "restore", "--zone", "zone.test", "--as", "copy.test", saved)
		wantNoAnswer(t, node, "private.copy.test.", dns.TypeA)
	})

	t.Run("an opened zone needs consent", func(t *testing.T) {
		for _, option := range []string{"--force", "--force=replace", "--dry-run", "--with-credentials", "--zone=zone.test"} {
			MustFail(t, source, "skipped zone zone.test.: it was private", "restore", SocketOption(node), option, saved)
		}
		wantNoAnswer(t, node, "private.zone.test.", dns.TypeA)

		Run(t, source, "restore", "--force=exposure", saved)
		WaitData(t, node, "private.zone.test.", dns.TypeA, "192.0.2.9")
	})
}

func TestRepeatedRestoreOfLostClusterNeedsNoForce(t *testing.T) {
	t.Parallel()
	source := StartCluster(t, 1, nil)
	RunLines(t, source, "acl add --zone zone.test --prefix 10.0.0.0/8 --allow update", "backup saved")
	restore := "restore --with-credentials " + filepath.Join(source.Dir, "saved")
	c := StartCluster(t, 1, nil)

	RunLines(t, c, restore, "record add --owner dhcp --expires 1h pc.zone.test A 192.0.2.9", restore)

	assert.Equal(t, Run(t, source, "acl", "list"), Run(t, c, "acl", "list"))
}
