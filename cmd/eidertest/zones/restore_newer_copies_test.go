package zones_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// totalLoss has the backup of a lost cluster, and a new cluster. The lost one keeps running in the role
// of its own secondary, which has newer records and never changes.
type totalLoss struct {
	lost, next *eidertest.Cluster
	backup     string
}

// startTotalLoss runs some commands on a cluster with a.test and b.test, and changes a.test after the backup.
func startTotalLoss(t *testing.T, commands ...string) totalLoss {
	config := map[string]any{"secret_file": filepath.Join(t.TempDir(), "secret.key")}
	l := totalLoss{lost: StartCluster(t, 1, config), backup: filepath.Join(t.TempDir(), "backup")}
	RunLines(t, l.lost, "key init-secret", "zone create a.test --ns ns.example.net.", "zone create b.test --ns ns.example.net.")
	Connect(t, l.lost, "knot", "--all-zones", "--credential", "edge", "--address", strings.Replace(l.lost.Nodes[0].Query, ":", "@", 1))
	RunLines(t, l.lost, commands...)
	Run(t, l.lost, "backup", l.backup)
	Run(t, l.lost, "record", "add", "later.a.test", "A", "192.0.2.9")

	l.next = StartEmptyCluster(t, config)
	return l
}

// wantSaved checks the number of files that restores have written, and returns their paths.
func (l totalLoss) wantSaved(t *testing.T, pattern string, count int) []string {
	t.Helper()
	paths, err := filepath.Glob(filepath.Join(l.next.Dir, "newer-zones-*", pattern))
	require.NoError(t, err)
	require.Len(t, paths, count)
	return paths
}

func (l totalLoss) runScript(t *testing.T, options ...string) string {
	t.Helper()
	out, err := RunProgram(t, nil, "", "sh", append(l.wantSaved(t, "apply.sh", 1), options...)...)
	require.NoError(t, err, "%v\n%s", err, out)
	return out
}

func TestRestoreSavesNewerCopies(t *testing.T) {
	t.Parallel()
	l := startTotalLoss(t, "zone set a.test parent=off dnssec=on notify=off")

	WantTexts(t, Run(t, l.next, "restore", "--dry-run", l.backup), "may have newer copies")
	l.wantSaved(t, "*", 0)

	WantTexts(t, Run(t, l.next, "restore", "--yes", l.backup), "than the backup (a.test.)", "apply.sh --dry-run")
	info, err := os.Stat(filepath.Dir(l.wantSaved(t, "*.zone", 1)[0]))
	require.NoError(t, err)
	assert.EqualValues(t, 0o700, info.Mode().Perm())

	WantTexts(t, l.runScript(t, "--dry-run"), "later.a.test")
	assert.Empty(t, FirstAnswer(l.next.Nodes[0].Query, "later.a.test", dns.TypeA))
	l.runScript(t)
	WaitData(t, l.next.Nodes[0], "later.a.test.", dns.TypeA, "192.0.2.9")
	Run(t, l.next, "dnssec", "check", "a.test")
}

func TestRestoreSkipsAZoneWhoseNewerCopyCannotBeSaved(t *testing.T) {
	t.Parallel()
	l := startTotalLoss(t)
	Run(t, l.lost, "acl", "remove", "1")

	for range 2 {
		MustFail(t, l.next, "skipped 1 zone (a.test.)", "restore", "-c", l.next.Config, "--with-credentials", l.backup)
		WantTexts(t, Run(t, l.next, "zone", "show", "a.test"), "a restore has skipped a.test.")
		WantTexts(t, Run(t, l.next, "zone", "dump", "b.test"), "ns.example.net.")
		WantTexts(t, Run(t, l.next, "zone", "propagation", "--json", "all-zones.invalid"), `"held":true`)
	}

	WantTexts(t, Run(t, l.next, "restore", "--with-credentials", "--overwrite-newer", l.backup),
		"it will be overwritten", "zone=a.test.")
}

func TestRestoreScriptProtectsAZoneWithoutKeys(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the new cluster must lack the keys")
	l := startTotalLoss(t, "zone set a.test parent=off dnssec=on", "acl add --zone a.test --prefix 127.0.0.1 --allow transfer")
	l.next = StartEmptyCluster(t, map[string]any{"secret_file": "secret.key"})
	Run(t, l.next, "key", "init-secret")

	Run(t, l.next, "restore", "--yes", "--without-keys", l.backup)
	l.runScript(t, "--dry-run")
	l.runScript(t)
	WaitData(t, l.next.Nodes[0], "later.a.test.", dns.TypeA, "192.0.2.9")
	MustFail(t, l.next, "another server has signed it", "record", "add", "-c", l.next.Config, "_acme-challenge.a.test", "TXT", "x")
	Run(t, l.next, "dnssec", "check", "a.test")
}

func TestRestoreWarnsOnceOfASilentSecondary(t *testing.T) {
	t.Parallel()
	silent, err := net.ListenPacket("udp", "127.0.0.1:0")
	require.NoError(t, err)
	defer silent.Close()

	target := strings.Replace(silent.LocalAddr().String(), ":", "@", 1)
	var commands []string
	for i := range 20 {
		commands = append(commands, fmt.Sprintf("zone create z%d.test --ns ns.example.net. notify=%s", i, target))
	}
	l := startTotalLoss(t, commands...)

	out := Run(t, l.next, "restore", "--yes", l.backup)
	assert.Equal(t, 1, strings.Count(out, target+" shows no serial"), "want one warning, got\n%s", out)
}

func TestScriptOfRestoreCanOverrideGuards(t *testing.T) {
	t.Parallel()
	l := startTotalLoss(t, "record add www.a.test A 192.0.2.1")
	Run(t, l.lost, "record", "remove", "www.a.test", "A")
	Run(t, l.next, "restore", "--yes", l.backup)
	Run(t, l.next, "zone", "set", "a.test", "guard=www A")

	l.runScript(t, "--force")
	WaitData(t, l.next.Nodes[0], "later.a.test.", dns.TypeA, "192.0.2.9")
}
