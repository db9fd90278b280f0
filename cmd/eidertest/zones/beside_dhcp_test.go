package zones_test

import (
	"cmp"
	"fmt"
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/office"
)

const dhcpClients = 3

// startWithDHCP starts a cluster in whose zone zone.test a DHCP server has dhcpClients clients.
func startWithDHCP(t *testing.T, nodes int) (*eidertest.Cluster, *office.DHCP) {
	c := StartCluster(t, nodes, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")

	dhcp, err := office.StartDHCP(c, "zone.test.", dhcpClients)
	require.NoError(t, err)
	return c, dhcp
}

// renewBeforeCommits returns a socket at which a client renews its lease before each change that a command
// sends, until none of the returned number of renewals is left.
func renewBeforeCommits(t *testing.T, c *eidertest.Cluster, dhcp *office.DHCP) (socket string, left *atomic.Int32) {
	left = new(atomic.Int32)
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		isPreview := strings.HasPrefix(r.URL.Path, client.SandboxPath) || r.URL.Query().Has("dry_run")
		if r.Method != http.MethodGet && !isPreview && left.Add(-1) >= 0 {
			assert.NoError(t, dhcp.Renew(0))
			assert.NoError(t, dhcp.Verify()) // the PTR record has returned, too
		}
		return true
	})
	t.Cleanup(stop)
	return socket, left
}

func TestReplaceReadsAChangedZoneAgain(t *testing.T) {
	t.Parallel()
	c, dhcp := startWithDHCP(t, 1)
	socket, renewals := renewBeforeCommits(t, c, dhcp)
	RunShell(t, c, "{ eider zone dump zone.test; echo 'new.zone.test. 60 A 192.0.2.7'; } > next.zone")
	replace := "eider zone replace --socket " + socket + " zone.test next.zone"

	renewals.Store(5)
	out, err := TryShell(t, c, replace)
	require.Error(t, err, out)
	assert.Contains(t, out, "the zone was changed in the meantime")

	renewals.Store(2)
	assert.Contains(t, RunShell(t, c, replace), "removed=0 added=1")
	assert.NoError(t, dhcp.Verify())
}

func TestRoutineChangesAreOmittedBeforeTheLimit(t *testing.T) {
	t.Parallel()
	c, dhcp := startWithDHCP(t, 1)
	RunLines(t, c, "record remove gone.zone.test A", "acl add --zone zone.test --prefix 192.0.2.7 --allow transfer")
	require.NoError(t, dhcp.Renew(0))
	require.NoError(t, dhcp.Verify())

	assert.Regexp(t, `by="(key dhcp\.|reverse=auto)"`, Run(t, c, "changes", "--limit", "1"))
	assert.Contains(t, Run(t, c, "changes", "--no-routine", "--limit", "1"), "-1 gone.zone.test. A")
	assert.Regexp(t, `^.* rule 2 added.*\n.*-1 gone.zone.test. A\n$`, Run(t, c, "changes", "--no-routine", "--all", "--limit", "2"))

	page := Run(t, c, "api", "GET", "/eider/v1/zones/zone.test./history?no_routine=1&limit=1")
	assert.Contains(t, page, "gone.zone.test. A")
	assert.NotContains(t, page, "key dhcp")
}

// Each command that changes a zone succeeds if a client renews its lease between its reads and its commit.
func TestLongCommandsBesideDHCP(t *testing.T) {
	eidertest.Long(t)
	t.Parallel()
	c, dhcp := startWithDHCP(t, 3)
	socket, renewals := renewBeforeCommits(t, c, dhcp)
	RunLines(t, c, "zone set zone.test guard=removals<60%")

	editor := filepath.Join(c.Dir, "editor")
	require.NoError(t, os.WriteFile(editor, []byte(`echo "$LINE" >> "$1"`), 0o644))
	const lastChange = `$(eider changes --no-routine --limit 1 | sed 's/.* change=\([0-9]*\).*/\1/')`
	const lastAuthor = `$(eider changes --no-routine --limit 1 | cut -d '"' -f 2)`
	const serial = `$(eider zone dump zone.test | awk '$4 == "SOA" { print $7 }')`
	const unowned = `eider zone dump zone.test | grep -v -e '^pc' -e '^;'`

	t.Run("a load is refused, since it would discard concurrent changes", func(t *testing.T) {
		RunShell(t, c, "{ eider zone dump zone.test; echo 'i.zone.test. 60 A 192.0.2.19'; } > next.zone")

		renewals.Store(1)
		out, err := TryShell(t, c, "eider zone load --socket "+socket+" zone.test=next.zone")

		require.Error(t, err, out)
		assert.Contains(t, out, "load it again")
		assert.NoError(t, dhcp.Verify())
	})

	for _, step := range []struct {
		name     string
		prepare  string // runs without renewals
		command  string
		zone     string // zone.test if empty
		has, not string // parts of a line of the zone afterwards
	}{
		{name: "edit", command: "LINE='a 60 A 192.0.2.11' eider zone edit --yes zone.test", has: "192.0.2.11"},
		{name: "edit of the TTL", command: `EDITOR="sed -i /^a.zone/s/60/90/" eider zone edit --yes zone.test`, has: "a.zone.test.\t90"},
		{
			name: "edit of the reverse zone", zone: office.ReverseZone, has: "router.zone.test.",
			command: "LINE='1.0 60 PTR router.zone.test.' eider zone edit --yes " + office.ReverseZone,
		},
		{
			name: "edit with confirmation", has: "192.0.2.12",
			command: "LINE='b 60 A 192.0.2.12' eider zone edit --yes --confirm 1h zone.test",
		},
		{name: "undo of an unconfirmed change", command: "eider confirm --undo", not: "192.0.2.12"},
		{name: "confirm", prepare: "eider record add --confirm 1h c.zone.test A 192.0.2.13", command: "eider confirm", has: "192.0.2.13"},
		{name: "undo", prepare: "eider record add d.zone.test A 192.0.2.14", command: "eider undo " + lastChange, not: "192.0.2.14"},
		{
			name: "undo of a period", prepare: "eider record add e.zone.test A 192.0.2.15", not: "192.0.2.15",
			command: `eider undo --since 1h --by "` + lastAuthor + `" --zone zone.test --yes`,
		},
		{
			name: "rollback", prepare: "echo " + serial + " > serial; eider record add f.zone.test A 192.0.2.16",
			command: "eider zone rollback zone.test $(cat serial)", not: "192.0.2.16",
		},
		{
			name: "sync", prepare: "{ " + unowned + "; echo 'g 60 A 192.0.2.17'; } | sed '/^www/s/300/120/' > next.zone",
			command: "eider zone sync --yes zone.test=next.zone", has: "192.0.2.17",
		},
		{
			name: "replace", prepare: "{ eider zone dump zone.test; echo 'h.zone.test. 60 A 192.0.2.18'; } > next.zone",
			command: "eider zone replace zone.test next.zone", has: "192.0.2.18",
		},
		{
			name: "import", prepare: "echo 'j.zone.test. 60 A 192.0.2.20' > more.zone",
			command: "eider api POST '/eider/v1/zones/zone.test./import?mode=merge' - < more.zone", has: "192.0.2.20",
		},
		{
			name: "restore", prepare: "eider backup saved; eider record add k.zone.test A 192.0.2.21",
			command: "eider restore --yes --zone zone.test saved", not: "192.0.2.21",
		},
		{name: "comment", command: "eider record comment j.zone.test A printer", has: "printer"},
		{name: "owner", command: "eider owner set git j.zone.test", has: "owner=git"},
		{name: "release", command: "eider owner release --force --from git", not: "owner=git"},
		{name: "MNAME", command: "eider zone mname zone.test update.zone.test=192.0.2.1", has: "SOA\tupdate.zone.test."},
		{name: "signing", command: "eider zone set zone.test parent=off dnssec=on", has: "DNSKEY"},
		{name: "edit of a signed zone", command: "LINE='m 60 A 192.0.2.24' eider zone edit --yes zone.test", has: "192.0.2.24"},
	} {
		t.Run(step.name, func(t *testing.T) {
			renewals.Store(0)
			RunShell(t, c, step.prepare)

			renewals.Store(2)
			RunShell(t, c, fmt.Sprintf("export EIDER_SOCKET=%s; %s", socket, step.command), "VISUAL=", "EDITOR=sh "+editor)

			assert.Less(t, renewals.Load(), int32(2), "renewals that are left")
			assert.NoError(t, dhcp.Verify())
			zone := Run(t, c, "zone", "dump", "-n", "0", cmp.Or(step.zone, "zone.test"))
			assert.Contains(t, zone, step.has)
			if step.not != "" {
				assert.NotContains(t, zone, step.not)
			}
		})
	}

	t.Run("commands that send input lines, which the proxy cannot pass", func(t *testing.T) {
		stop := dhcp.RenewContinuously(dhcpClients, 20*time.Millisecond)
		RunShell(t, c, "echo 'n 60 A 192.0.2.25' > more.zone; eider record add -f more.zone --zone zone.test")
		RunLines(t, c, "record set n.zone.test A 192.0.2.26", "record ttl n.zone.test A 90", "record replace --yes 192.0.2.26 192.0.2.27",
			"record remove n.zone.test A 192.0.2.27")

		require.NoError(t, stop())
		assert.NoError(t, dhcp.Verify())
	})
}
