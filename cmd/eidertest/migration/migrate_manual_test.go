package migration_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/timelimit"
	"github.com/eider-dns/eider/store/util/testenv"
)

// The commands in docs/migration.md and docs/import.md move a zone from BIND to a cluster and back.
func TestManualMigration(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates a secondary zone")
	m := startManualMigration(t)
	c := m.cluster
	source := StartCluster(t, 1, nil) // in c, a deleted zone would leave a later serial than that of the old server
	Run(t, source, "zone", "load", ExampleZone(t))
	m.old = startReferenceServer(t, source, otherservers.BIND)

	require.NoError(t, os.WriteFile(filepath.Join(m.dir, "queries.pcap"),
		pcapOfQueries(t, "www.example.org.", "nothing.example.org.", "lab.example.org.", "example.net."), 0o644))
	blocks := ManualBlocks(t, "moving:")
	move := blocks[:len(blocks)-1]
	goBack := blocks[len(blocks)-1]
	out := m.run(move...)
	n := strings.Count(out, " queries, 0 differences")
	assert.Equal(t, 2, n, "%d comparisons without differences, want 2:\n%s", n, out)
	CheckShownOutput(t, "moving", out)

	m.makeBINDSecondary()

	m.run(ManualBlock(t, "return to bind:"))
	m.restartBIND(`zone "example.org" { type primary; file "db.example.org"; allow-transfer { 127.0.0.1; }; };`)
	m.run(goBack, "eider zone refresh - < zones.txt\n", "eider compare @192.0.2.1 @192.0.2.53 --zone example.org")
	WaitData(t, c.Nodes[0], "sip1.example.org.", dns.TypeA, "192.0.2.31")
}

// The commands in docs/import.md import the views of BIND, and check the result.
func TestManualImportedViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "BIND signs none of these zones")
	m := startManualMigration(t)
	h := loadSplitHorizon(t, "testdata/views/split-horizon.txtar")
	m.old = otherservers.BIND.StartForTest(t, otherservers.Setup{Dir: h.dir, Port: h.port, Own: filepath.Join(h.dir, "named.conf")})
	m.run(ManualBlock(t, "import:"))
	out := m.run(strings.NewReplacer("office", "inner", "10.0.0.5", h.clients[0]).Replace(ManualBlock(t, "imported views:")))
	assert.Contains(t, out, "127.40.0.0/16")
	assert.Contains(t, out, " queries, 0 differences")
}

// manualMigration is a shell on the host of the old server, with a context for the cluster.
type manualMigration struct {
	t       *testing.T
	cluster *eidertest.Cluster
	old     *otherservers.Server
	dir     string
}

// startManualMigration starts one node, and creates the context of docs/install.md.
func startManualMigration(t *testing.T) *manualMigration {
	t.Helper()
	RequireServers(t, otherservers.BIND)
	c := NewCluster(t, 1, map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}, "secret_file": "secret.key"})
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	operatorAddr := "127.0.0.1:" + strconv.Itoa(ports[0])
	require.NoError(t, c.Nodes[0].Own(map[string]any{"operator_loc": operatorAddr}))
	Run(t, c, "key", "init-secret")
	Run(t, c, "certificate", "init")
	Run(t, c, "certificate", "operator", "admin")
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)

	m := &manualMigration{t: t, cluster: c, dir: t.TempDir()}
	require.NoError(t, os.Symlink(timelimit.Command(Binary), filepath.Join(m.dir, "eider")))
	require.NoError(t, os.Symlink(filepath.Join(c.Dir, "tls"), filepath.Join(m.dir, "tls")))
	WriteFile(t, filepath.Join(m.dir, "zones.txt"), "example.org\n")

	for line := range strings.Lines(ManualBlock(t, "context:")) {
		if strings.HasPrefix(line, "eider context ") {
			m.runScript(strings.Replace(line, "192.0.2.1 192.0.2.2 192.0.2.3", operatorAddr, 1))
		}
	}
	return m
}

// run runs blocks of the manual with the addresses of the test's servers, and confirms imports.
func (m *manualMigration) run(blocks ...string) string {
	m.t.Helper()
	const conf = "/etc/bind/named.conf"
	return m.runScript(strings.NewReplacer(
		"--old-config "+conf, "--old-config "+m.old.Config,
		conf+" --dry-run", m.old.Config+" --dry-run", conf, m.old.Config+" --yes",
		"--follow 192.0.2.1", "--follow "+m.old.Addr, "--from 192.0.2.1", "--yes --from "+m.old.Addr,
		"primaries=192.0.2.1", "primaries="+strings.Replace(m.old.Addr, ":", "@", 1),
		"@192.0.2.53", "@"+m.cluster.Nodes[0].Query, "@192.0.2.1", "@"+m.old.Addr,
	).Replace(strings.Join(blocks, "")))
}

func (m *manualMigration) runScript(script string) string {
	m.t.Helper()
	env := []string{"PATH=" + m.dir + ":" + os.Getenv("PATH"), "EIDER_CONTEXTS_FILE=" + filepath.Join(m.dir, "contexts.json")}
	out, err := RunProgram(m.t, env, "", "sh", "-euxc", "cd "+m.dir+"\n"+script)
	require.NoError(m.t, err, "the script failed: %v\n%s", err, out)
	return out
}

// makeBINDSecondary adds a record in the cluster, and lets the old server transfer the zone.
func (m *manualMigration) makeBINDSecondary() {
	t := m.t
	c := m.cluster
	t.Helper()
	Run(t, c, "key", "add", "xfr-key", "--secret", UpdateSecret)
	Run(t, c, "acl", "add", "--zone", "example.org", "--key", "xfr-key", "--allow", "transfer")
	Run(t, c, "record", "add", "moved.example.org", "A", "192.0.2.77")
	node := strings.Replace(c.Nodes[0].Query, ":", " port ", 1)
	m.restartBIND(strings.NewReplacer("192.0.2.53", node, "192.0.2.54", node, "192.0.2.55", node).
		Replace(ManualBlock(t, "bind as secondary:")))
}

// restartBIND starts the old server with another zone statement, and waits until it serves the
// record that was added in the cluster.
func (m *manualMigration) restartBIND(zoneStatement string) {
	m.t.Helper()
	m.old.Stop()
	m.old = otherservers.BIND.StartForTest(m.t, otherservers.Setup{
		Dir: m.dir, Options: "notify no;\n", Config: zoneStatement, Keys: []otherservers.Key{{Name: "xfr-key", Secret: UpdateSecret}},
	})
	testenv.Until(m.t, "BIND has the new record", func() bool {
		return FirstAnswer(m.old.Addr, "moved.example.org", dns.TypeA) != ""
	})
}

// pcapOfQueries returns a pcap file with queries for the given names.
func pcapOfQueries(t *testing.T, names ...string) []byte {
	t.Helper()
	le := binary.LittleEndian
	out := le.AppendUint32(nil, 0xa1b2c3d4)
	out = append(out, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 101, 0, 0, 0) // plain IP
	for _, name := range names {
		p, err := new(dns.Msg).SetQuestion(name, dns.TypeA).Pack()
		require.NoError(t, err)
		size := len(p) + 28
		out = append(out, make([]byte, 8)...)
		out = le.AppendUint32(le.AppendUint32(out, uint32(size)), uint32(size))
		out = append(out, 0x45, 0, 0, byte(size), 0, 0, 0, 0, 64, 17, 0, 0, 192, 0, 2, 7, 192, 0, 2, 1)
		out = append(append(out, 0x30, 0x39, 0, 53, 0, byte(len(p)+8), 0, 0), p...)
	}
	return out
}
