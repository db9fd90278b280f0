package zones_test

import (
	"fmt"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A secondary zone gets the records and the serial of the backup if it has no data, or was deleted. If it has
// become a primary zone, it stays one.
func TestRestoreFillsEmptySecondaryZone(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the test compares serials")
	primary := StartCluster(t, 1, nil)
	RunLines(t, primary, "acl add --zone * --prefix 127.0.0.1 --allow transfer")
	create := "zone create zone.test primaries=" + strings.Replace(primary.Nodes[0].Query, ":", "@", 1)

	source := NewCluster(t, 1, nil)
	c := NewCluster(t, 1, nil)
	require.NoError(t, source.StartAll())
	require.NoError(t, c.StartAll())
	LeaderIndex(t, source)
	LeaderIndex(t, c)

	RunLines(t, source, create)
	WaitData(t, source.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	RunLines(t, source, "backup saved")

	// The primary refuses transfers, so only the backup can fill the zone.
	RunLines(t, primary, "acl remove 1")
	RunLines(t, c, create)
	restoreInSteps(t, c, func() {}, "--with-credentials", filepath.Join(source.Dir, "saved"))
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	restoredSerial := ZoneSerial(t, c.Nodes[0], "zone.test.")
	assert.Equal(t, ZoneSerial(t, source.Nodes[0], "zone.test."), restoredSerial)

	saved := filepath.Join(source.Dir, "saved")
	RunLines(t, c, "zone delete zone.test", "restore --zone zone.test "+saved)
	assert.Equal(t, restoredSerial, ZoneSerial(t, c.Nodes[0], "zone.test."), "after a deletion")

	RunLines(t, c, "zone set zone.test primaries=", "record add new.zone.test A 192.0.2.9", "restore --exact "+saved)
	assert.NotContains(t, Run(t, c, "zone", "show", "zone.test"), "* primaries")
	assert.NotContains(t, Run(t, c, "zone", "dump", "zone.test"), "new.zone.test")
}

// A restore with a token fails if it would have to set or remove a guard.
func TestRestoreWithTokenReportsGuards(t *testing.T) {
	t.Parallel()
	c, addrs := StartOperatorCluster(t)
	token, _, _ := strings.Cut(Run(t, c, "token", "add", "restorer", "--role", "admin", "-n", "0"), "\n")
	WriteFile(t, filepath.Join(c.Dir, "token"), token)
	RunLines(t, c, "zone create same.test -n 0", "zone create newer.test -n 0", "zone set same.test guard=removals<50% -n 0",
		"zone set zone.test guard=removals<30% -n 0", "backup saved -n 0",
		"zone set zone.test guard= -n 0", "zone set newer.test guard=removals<30% -n 0")
	args := []string{"restore", "--with-settings", "--socket", addrs[0], "--ca", "tls/ca.pem", "saved"}
	c.Env = append(c.Env, "EIDER_TOKEN="+token)
	out, err := c.Run(args...)
	c.Env = c.Env[:len(c.Env)-1]
	require.Error(t, err, "restore")
	assert.NotContains(t, out, "guard of zone same.test", "restore")
	for _, want := range []string{"eider zone set zone.test. guard='removals<30%'", "eider zone set newer.test. guard=''"} {
		assert.Contains(t, out, want, "the output lacks %q: %s", want, out)
	}
	RunLines(t, c, "zone set zone.test guard=removals<30% -n 0", "zone set newer.test guard= -n 0")
	RunEider(t, c, append(args, "--token-file", "token")...)
}

// A restore warns if a signed zone keeps other keys than those of the backup.
func TestRestoreWarnsOfOtherZoneKeys(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on")
	keyTag := func() (tag uint16) {
		testenv.Until(t, "the zone has a KSK", func() bool {
			for _, data := range c.Nodes[0].Data("example.org.", dns.TypeDNSKEY) {
				rr, err := dns.NewRR("example.org. DNSKEY " + data)
				require.NoError(t, err)
				if key, ok := rr.(*dns.DNSKEY); ok && key.Flags&dns.SEP != 0 {
					tag = key.KeyTag()
					return true
				}
			}

			return false
		})

		return tag
	}

	saved := keyTag()
	RunLines(t, c, "backup saved")
	assert.NotContains(t, Run(t, c, "restore", "saved"), "warning", "a warning although the keys are the same")

	RunLines(t, c, "zone delete example.org", "zone create example.org", "zone set example.org dnssec=on")
	want := fmt.Sprintf("keeps its keys (key tags: %d), so those of the backup (key tags: %d)", keyTag(), saved)
	assert.Contains(t, Run(t, c, "restore", "--force=replace", "saved"), want)

	RunLines(t, c, "zone delete example.org", "restore saved")
	assert.Equal(t, saved, keyTag(), "after the suggested steps")
}

// A restore warns of the pending changes of restored zones, and of no others.
func TestRestoreWarnsOfPendingChanges(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "zone create other.test", "backup saved", "record add new.zone.test A 192.0.2.9 --confirm 1h")
	id := strings.Fields(Run(t, c, "confirm", "--list"))[0]
	assert.NotContains(t, Run(t, c, "restore", "--zone", "other.test", "saved"), id, "a warning for another zone")
	assert.Contains(t, Run(t, c, "restore", "saved"), "eider confirm "+id, "no warning")
	Run(t, c, "confirm", id)
}

// A restore names the changes of restored zones that were unconfirmed when the backup was made.
func TestRestoreNamesUnconfirmedChangesOfBackup(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "zone create other.test", "record add new.zone.test A 192.0.2.9 --confirm 1h", "backup saved")
	id := strings.Fields(Run(t, c, "confirm", "--list"))[0]
	Run(t, c, "confirm", "--undo", id)
	assert.NotContains(t, Run(t, c, "restore", "--zone", "other.test", "saved"), id, "a warning for another zone")
	assert.Contains(t, Run(t, c, "restore", "saved"), id, "no warning")
}

// A backup can have keys of two secrets. Only those that the cluster can decrypt replace its own.
func TestRestoreOfMixedKeysKeepsWorkingKey(t *testing.T) {
	t.Parallel()
	source := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, source, "key init-secret", "key add foreign", "backup saved")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "key add own", "restore --with-credentials "+filepath.Join(source.Dir, "saved"), "backup mixed")
	own := Run(t, c, "key", "export", "own")
	RunLines(t, c, "key remove foreign", "key add foreign", "key remove own", "key add own")
	working := Run(t, c, "key", "export", "foreign")
	assert.Contains(t, Run(t, c, "restore", "--exact", "mixed"), "key foreign. is not restored", "no warning")
	assert.Equal(t, working, Run(t, c, "key", "export", "foreign"))
	assert.Equal(t, own, Run(t, c, "key", "export", "own"))
}
