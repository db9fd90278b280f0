package zones_test

import (
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"sync/atomic"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A dry run shows what a restore replaces, and the restore lists what it omits.
func TestRestoreShowsDifferences(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "the manual shows an unsigned zone")
	c := NewCluster(t, 1, nil)
	require.NoError(t, c.StartAll())
	LeaderIndex(t, c)
	RunLines(t, c, "zone create example.org notify=off", "token add certbot --role rules",
		"record add shop.example.org 300 A 192.0.2.7", "acl add --zone example.org --token certbot --allow update", "backup eider.backup",
		"record set shop.example.org 300 A 192.0.2.8", "zone set example.org zonemd=sha384", "token remove certbot")

	before := Run(t, c, "zone", "dump", "example.org")
	CheckShownOutput(t, "restore-dry-run", Run(t, c, "restore", "--dry-run", "eider.backup"))

	lines := strings.Split(strings.TrimSpace(Run(t, c, "restore", "--dry-run", "--json", "eider.backup")), "\n")
	var report struct {
		Status      string
		Changes     []struct{ Change, Kind, Name string }
		NotRestored []struct{ Kind, Name, Reason string } `json:"not_restored"`
	}

	require.NoError(t, json.Unmarshal([]byte(lines[len(lines)-1]), &report))
	assert.Equal(t, "DRY-RUN", report.Status)
	assert.Len(t, report.Changes, 2, "--json: %s", lines)
	assert.NotEmpty(t, report.NotRestored, "--json: %s", lines)
	assert.Equal(t, before, Run(t, c, "zone", "dump", "example.org"), "the dry run has changed the zone")

	fresh := NewCluster(t, 1, nil)
	require.NoError(t, fresh.StartAll())
	LeaderIndex(t, fresh)
	CheckShownOutput(t, "restore", Run(t, fresh, "restore", filepath.Join(c.Dir, "eider.backup")))
}

// Credentials and drained addresses of the cluster are newer than those of the backup.
func TestRestoreKeepsNewerCredentialsAndOverrides(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "token add ci --role admin", "cluster cleanup 24h", "record set pool.zone.test 60 POOL 192.0.2.1 192.0.2.2",
		"backup saved", "token remove ci", "token add ci --role read", "cluster cleanup 48h", "check drain 192.0.2.1")
	out := Run(t, c, "restore", "--with-credentials", "--with-settings", "saved")
	assert.Contains(t, out, "tokens (ci); the cluster keeps", "restore")
	assert.Contains(t, out, "cluster cleanup (24h0m0s); the cluster keeps", "restore")
	assert.NotContains(t, Run(t, c, "token", "list"), "admin", "the revoked token is back")
	WaitData(t, c.Nodes[0], "pool.zone.test.", dns.TypeA, "192.0.2.2")
}

func TestRestoreReportsWhatItDoes(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its own zone")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "cluster cleanup 24h", "zone create catalog.test catalog=producer notify=off",
		"acl add --zone zone.test --prefix 127.0.0.0/8 --allow query", "backup saved",
		"cluster cleanup off", "zone set zone.test dnssec=on", "zone delete catalog.test")
	const staysSigned = "not restored: zone settings of zone.test. (dnssec=off); the zone stays signed"
	var out string
	for _, tt := range []struct {
		options string
		want    []string
	}{
		{"--dry-run --zone zone.test --as copy.test", []string{"would add an access rule"}},
		{"--dry-run", []string{staysSigned, "+ cluster cleanup"}},
		{"", []string{staysSigned, "to turn it off: eider cluster cleanup off"}},
	} {
		out = Run(t, c, strings.Fields("restore --with-settings "+tt.options+" saved")...)
		for _, want := range tt.want {
			assert.Contains(t, out, want, "restore %s lacks %q:\n%s", tt.options, want, out)
		}
	}
	var catalog struct{ Serial uint32 }
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "zone", "show", "--json", "catalog.test")), &catalog))
	assert.Contains(t, out, fmt.Sprintf("zone=catalog.test. serial=%d ", catalog.Serial))
}

// The setting lets the leader watch the DS record, which a zone needs for as long as it is signed.
func TestRestoreKeepsParentOfZoneThatStaysSigned(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its own zone")

	const setting = "127.0.0.1@1"
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret", "backup unsigned", "zone set zone.test dnssec=on", "backup signed")

	for _, tt := range []struct {
		restore string
		isKept  bool
	}{
		{"restore unsigned", true},
		{"restore --exact --yes unsigned", true},
		{"restore signed", true},
		{"restore --with-settings signed", false},
	} {
		RunLines(t, c, "zone set zone.test parent="+setting, tt.restore)
		out := Run(t, c, "zone", "show", "zone.test")
		assert.Equal(t, tt.isKept, strings.Contains(out, setting), "after %s, want parent= kept", tt.restore)
	}
}

// countContacts returns a port of the test, and the number of packets and connections that reach it.
func countContacts(t *testing.T) (port int, contacts *atomic.Int64) {
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	addr := fmt.Sprintf("127.0.0.1:%d", ports[0])
	contacts = new(atomic.Int64)
	udp, err := net.ListenPacket("udp", addr)
	require.NoError(t, err)
	tcp, err := net.Listen("tcp", addr)
	require.NoError(t, err)
	t.Cleanup(func() { udp.Close(); tcp.Close() })
	go func() {
		for _, _, err := udp.ReadFrom(make([]byte, 1)); err == nil; _, _, err = udp.ReadFrom(make([]byte, 1)) {
			contacts.Add(1)
		}
	}()
	go func() {
		for conn, err := tcp.Accept(); err == nil; conn, err = tcp.Accept() {
			contacts.Add(1)
			conn.Close()
		}
	}()
	return ports[0], contacts
}

func TestDeepVerification(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its own zones")
	port, contacts := countContacts(t)
	server := fmt.Sprintf("127.0.0.1@%d", port)
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key", "check_allow": []string{"127.0.0.1/32"}})

	RunLines(t, c, "key init-secret", "key add ddns", "zone set zone.test notify=only:"+server,
		"zone create example.org dnssec=on notify=only:"+server+" parent="+server,
		fmt.Sprintf("record set pool.zone.test 60 POOL 127.0.0.1 check=tcp:%d", port),
		"zone create secondary.test primaries="+server, "backup saved")

	testenv.Until(t, "an ordinary node contacts the server", func() bool { return contacts.Load() > 0 })
	_, err := c.Nodes[0].Stop()
	require.NoError(t, err)

	// Prepare another secret, a damaged backup, and a secret that everyone can read.
	other := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, other, "key init-secret", "key add ddns", "backup keys")
	saved, err := os.ReadFile(filepath.Join(c.Dir, "saved"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "damaged"), saved[:len(saved)-1], 0o600))
	secret, err := os.ReadFile(filepath.Join(c.Dir, "secret.key"))
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(filepath.Join(c.Dir, "public.key"), secret, 0o600))
	require.NoError(t, os.Chmod(filepath.Join(c.Dir, "public.key"), 0o644))
	before := contacts.Load()

	tests := []struct {
		rule, args string
		status     int
		want       string
	}{
		{rule: "a good backup passes", args: "--secret-file secret.key saved", status: 0, want: "OK cluster="},
		{rule: "keys can be skipped", args: "--without-keys --json saved", status: 0, want: `"status":"OK"`},
		{rule: "keys are not skipped silently", args: "saved", status: 2, want: "--secret-file"},
		{
			rule:   "the secret must decrypt the keys of zones",
			args:   "--secret-file " + filepath.Join(other.Dir, "secret.key") + " saved",
			status: 1,
			want:   "example.org",
		},
		{
			rule:   "the secret must decrypt TSIG keys",
			args:   "--secret-file secret.key " + filepath.Join(other.Dir, "keys"),
			status: 1,
			want:   "TSIG key ddns.",
		},
		{rule: "a readable secret is not a wrong one", args: "--secret-file public.key saved", status: 2, want: "chmod 600"},
		{rule: "a pipe is not a wrong secret", args: "--secret-file /dev/stdin saved", status: 2, want: "not a regular file"},
		{rule: "a damaged backup fails", args: "--without-keys damaged", status: 1, want: "damaged or incomplete"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			dir, err := os.MkdirTemp("", "") // t.TempDir is too long for a socket
			require.NoError(t, err)
			cmd := exec.CommandContext(t.Context(), c.Bin, strings.Fields("backup verify --deep "+tt.args)...)
			cmd.Dir = c.Dir
			cmd.Env = append(os.Environ(), "TMPDIR="+dir)
			cmd.Stdin = strings.NewReader(string(secret))

			out, _ := cmd.CombinedOutput()
			assert.Equal(t, tt.status, cmd.ProcessState.ExitCode(), string(out))
			assert.Contains(t, string(out), tt.want)
			if tt.status == 0 {
				assert.Equal(t, 1, strings.Count(string(out), "\n"), string(out))
			}
			assert.NoError(t, os.Remove(dir), "temporary files remain")
		})
	}

	t.Run("a missing temporary directory is not the fault of the backup", func(t *testing.T) {
		cmd := exec.CommandContext(t.Context(), c.Bin, "backup", "verify", "--deep", "--without-keys", "saved")
		cmd.Dir = c.Dir
		cmd.Env = append(os.Environ(), "TMPDIR="+filepath.Join(c.Dir, "missing"))

		out, _ := cmd.CombinedOutput()

		assert.Equal(t, 3, cmd.ProcessState.ExitCode(), string(out))
		assert.Contains(t, string(out), "set TMPDIR")
	})

	assert.Equal(t, before, contacts.Load(), "the temporary node has contacted another server")
}
