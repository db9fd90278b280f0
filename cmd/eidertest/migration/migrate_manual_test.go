package migration_test

import (
	"encoding/binary"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/others"
)

// The commands in docs/migration.md work with BIND as the old server.
func TestManualMigration(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates a secondary zone")
	RequireServers(t, others.BIND)
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "zone", "load", ExampleZone(t))
	old := startReferenceServer(t, c, others.BIND)
	Run(t, c, "zone", "delete", "example.org")

	dir := t.TempDir()
	Must(t, os.Symlink(Binary, filepath.Join(dir, "eider")))
	Must(t, os.WriteFile(filepath.Join(dir, "queries.pcap"),
		pcapOfQueries(t, "www.example.org.", "nothing.example.org.", "lab.example.org.", "example.net."), 0o644))
	const conf = "/etc/bind/named.conf"
	script := strings.NewReplacer(
		conf+"\n", old.Config+" --yes\n", conf, old.Config, "primaries=192.0.2.1", "primaries="+strings.Replace(old.Addr, ":", "@", 1),
		"@192.0.2.53", "@"+c.Nodes[0].Query, "@192.0.2.1", "@"+old.Addr,
	).Replace(strings.Join(ManualBlocks(t, "moving:"), ""))
	out, err := RunProgram(t, []string{"PATH=" + dir + ":" + os.Getenv("PATH"), "EIDER_SOCKET=" + c.Nodes[0].Socket},
		"", "sh", "-euxc", "cd "+dir+"\n"+script)
	if err != nil {
		t.Fatalf("%v\n%s", err, out)
	}
	if n := strings.Count(out, " queries, 0 differences"); n != 3 {
		t.Errorf("%d comparisons without differences, want 3:\n%s", n, out)
	}
	CheckShownOutput(t, "moving", out)
	WaitData(t, c.Nodes[0], "sip1.example.org.", dns.TypeA, "192.0.2.31")
}

// pcapOfQueries returns a pcap file with queries for the given names.
func pcapOfQueries(t *testing.T, names ...string) []byte {
	t.Helper()
	le := binary.LittleEndian
	out := le.AppendUint32(nil, 0xa1b2c3d4)
	out = append(out, 2, 0, 4, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 0, 4, 0, 101, 0, 0, 0) // plain IP
	for _, name := range names {
		p, err := new(dns.Msg).SetQuestion(name, dns.TypeA).Pack()
		Must(t, err)
		size := len(p) + 28
		out = append(out, make([]byte, 8)...)
		out = le.AppendUint32(le.AppendUint32(out, uint32(size)), uint32(size))
		out = append(out, 0x45, 0, 0, byte(size), 0, 0, 0, 0, 64, 17, 0, 0, 192, 0, 2, 7, 192, 0, 2, 1)
		out = append(append(out, 0x30, 0x39, 0, 53, 0, byte(len(p)+8), 0, 0), p...)
	}
	return out
}
