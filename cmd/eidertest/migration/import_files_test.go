package migration_test

import (
	"fmt"
	"net"
	"net/http"
	"os"
	"os/exec"
	"strconv"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// runImport runs `eider import` and returns its output.
func runImport(t *testing.T, c *eidertest.Cluster, wantError bool, args ...string) string {
	t.Helper()
	out, err := c.Run(append([]string{"import", "-c", c.Config}, args...)...)
	require.Equal(t, wantError, err != nil, "import %q: %v\n%s", args, err, out)
	return out
}

// startNodeWithSecret starts a cluster of one node without zones, which can store keys.
func startNodeWithSecret(t *testing.T) *eidertest.Cluster {
	t.Helper()
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	return c
}

// The import reads BIND's raw files and includes relative to named's directory. A broken file does
// not block the other zones, and is imported once it is fixed.
func TestImportBINDZoneFiles(t *testing.T) {
	t.Parallel()
	compiler := RequireProgram(t, "named-compilezone", "Debian: bind9-utils")
	c := NewCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)

	dir := t.TempDir()
	WriteFile(t, dir+"/z", oldZone(7))
	compilerOutput, err := exec.Command(compiler, "-i", "none", "-F", "raw", "-o", dir+"/raw", "raw.test", dir+"/z").CombinedOutput()
	require.NoError(t, err, "%s", compilerOutput)

	WriteFile(t, dir+"/sub/including", oldZone(8)+"$INCLUDE more/part\n")
	WriteFile(t, dir+"/more/part", "part 60 A 192.0.2.3\n")
	WriteFile(t, dir+"/told", oldZone(6))
	WriteFile(t, dir+"/broken", oldZone(9)+"oops 60 A 192.0.2.300\n")

	conf := WriteFile(t, dir+"/named.conf", fmt.Sprintf(`options { directory %q; allow-transfer { none; }; view-less-thing { }; };
key mine { algorithm hmac-sha256; secret %q; };
zone raw.test { type primary; file "raw"; masterfile-format raw; allow-transfer { key mine; }; };
zone including.test { type primary; file "sub/including"; };
zone broken.test { type primary; file "broken"; };
zone signed.test { type primary; file "z"; dnssec-policy default; };
zone told.test { type primary; file "told"; also-notify { 127.0.0.99 key mine; }; };
`, dir, UpdateSecret))

	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", "mine") // with a different secret
	const ignoreFlag = "--ignore=view-less-thing"
	atTerminal := fmt.Sprintf("%s import -c %s %s %s", c.Bin, c.Config, ignoreFlag, conf)

	t.Run("an unknown option closes the zones", func(t *testing.T) {
		WantTexts(t, runImport(t, c, true, conf), "`view-less-thing` in options is unknown; denied to all clients:",
			"raw.test. serial 2024010107, 5 records from "+dir+"/named.conf:3; denied to all clients: update, transfer, notify, query")
	})

	t.Run("without a terminal, only the plan is shown", func(t *testing.T) {
		out := runImport(t, c, true, ignoreFlag, conf) // no terminal for the confirmation

		WantTexts(t, out, "key mine. has a different secret in the cluster", "Zones to create: 3",
			"raw.test. serial 2024010107, 5 records", "including.test. serial 2024010108, 6 records", "broken.test.: "+dir+"/broken:7:11",
			"signed.test.: cannot read the DNSSEC keys of the zone: no file Ksigned.test.+*.private",
			"`view-less-thing` in options is ignored because of --ignore", "use --yes",
			"with a different secret (unchanged; their access rules are skipped): 1")

		r, err := c.Nodes[0].Ask("udp", "raw.test", dns.TypeSOA)
		require.NoError(t, err)
		assert.Equal(t, dns.RcodeRefused, r.Rcode, "the zone was imported without confirmation")
	})

	script := RequireProgram(t, "script", "Debian: bsdutils")

	t.Run("nothing is imported without consent", func(t *testing.T) {
		for answer, want := range map[string]string{"no\n": "nothing was imported", "": "use --yes"} {
			out, err := RunProgram(t, nil, answer, script, "-qec", atTerminal, "/dev/null")
			require.Error(t, err, "answered %q at a terminal", answer)
			assert.Contains(t, out, want, "answered %q at a terminal", answer)
		}
	})

	t.Run("a broken zone does not block the others", func(t *testing.T) {
		out, err := RunProgram(t, nil, "y\n", script, "-qec", atTerminal, "/dev/null")
		assert.Error(t, err, "exit status 0 despite the broken zone")

		WantTexts(t, out, "broken.test",
			"after replacing it, add its 1 access rule: eider acl add --zone raw.test. --key mine. --allow transfer",
			"Imported 0 keys, 0 access rules and 3 zones with 16 records.")
		WaitData(t, c.Nodes[0], "part.including.test", dns.TypeA, "192.0.2.3")
	})

	t.Run("a repetition imports only the repaired zones", func(t *testing.T) {
		WriteFile(t, dir+"/broken", oldZone(9))
		Run(t, c, "record", "add", "mine.raw.test", "60", "A", "192.0.2.4")
		Run(t, c, "zone", "set", "told.test", "notify=off")
		Run(t, c, "key", "remove", "mine")

		WantTexts(t, runImport(t, c, false, ignoreFlag, conf, "--yes", "--unsigned"),
			"Imported 1 key, 0 access rules and 2 zones with 10 records; skipped 3 existing zones")

		WaitData(t, c.Nodes[0], "www.broken.test", dns.TypeA, "10.0.0.9")
		WaitData(t, c.Nodes[0], "www.signed.test", dns.TypeA, "10.0.0.7")
		WaitData(t, c.Nodes[0], "mine.raw.test", dns.TypeA, "192.0.2.4")
	})
}

// If the node dies during an import, each zone is complete with its settings or absent. Repeating
// the command imports the rest.
func TestImportResumesAfterCrash(t *testing.T) {
	t.Parallel()
	c := startNodeWithSecret(t)

	const zones = 5000
	dir := t.TempDir()
	WriteFile(t, dir+"/z", oldZone(7))
	text := fmt.Sprintf("options { directory %q; allow-transfer { key k; }; also-notify { 127.0.0.3 key k; }; };\n"+
		"key k { algorithm hmac-sha256; secret %q; };\n",
		dir, UpdateSecret)

	for i := range zones {
		text += fmt.Sprintf("zone z%d.test { type primary; file \"z\"; };\n", i)
	}
	conf := WriteFile(t, dir+"/named.conf", text)
	result := make(chan string, 1)

	go func() {
		out, err := c.Run("import", "-c", c.Config, conf, "--yes", "--retry-for", "5s")
		if err == nil {
			out = "it did not fail"
		}
		result <- out
	}()

	testenv.Until(t, "some zones are imported or the import has exited", func() bool {
		return len(result) > 0 || len(c.Nodes[0].Data("z100.test", dns.TypeSOA)) == 1
	})

	c.Nodes[0].Kill()
	out := <-result
	if out == "it did not fail" {
		t.Skip("the import finished before the node was killed")
	}

	WantTexts(t, out, " remaining; repeat the command to continue")

	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	start := time.Now()
	WantTexts(t, runImport(t, c, false, conf, "--yes"), "Imported 0 keys, 0 access rules and ")
	t.Logf("the rest took %v", time.Since(start))

	WantTexts(t, runImport(t, c, false, conf, "--yes"), "Nothing to import")
	for _, i := range []int{0, 100, zones - 1} {
		WantTexts(t, Run(t, c, "zone", "show", fmt.Sprintf("z%d.test", i)), "notify     127.0.0.3%k", "serial=2024010107")
	}
}

// A secondary zone that BIND signs inline stays a signed secondary zone, with the same keys and a
// higher serial.
func TestImportSignedSecondaryZone(t *testing.T) {
	SkipIfSigned(t, "it imports the zone's keys")
	t.Parallel()
	RequireServers(t, otherservers.BIND)
	RequireProgram(t, "named-compilezone", "Debian: bind9-utils")
	c := startNodeWithSecret(t)

	hidden := otherservers.BIND.StartForTest(t, otherservers.Setup{
		Dir:     t.TempDir(),
		Options: "  allow-transfer { any; };\n",
		Zones:   []otherservers.Zone{{Apex: "pulled.test", File: WriteFile(t, t.TempDir()+"/z", oldZone(7))}},
	})

	host, port, err := net.SplitHostPort(hidden.Addr)
	require.NoError(t, err)
	dir := t.TempDir()
	free, err := eidertest.FreePorts(1)
	require.NoError(t, err)

	conf := WriteFile(t, dir+"/named.conf", strings.NewReplacer("DIR", dir, "PORT",
		strconv.Itoa(free[0])).Replace("controls { };\noptions {"+bindLoopbackOptions+" allow-transfer { none; }; notify no; };\n")+
		fmt.Sprintf("zone pulled.test { type secondary; primaries { %s port %s; }; file \"z\"; "+
			"dnssec-policy default; inline-signing yes; };\n",
			host, port))

	old := otherservers.BIND.StartForTest(t, otherservers.Setup{Dir: dir, Port: free[0], Own: conf})
	testenv.Until(t, "the old server has signed the zone", func() bool { return servesDenialOfExistence(old.Addr, "pulled.test") })
	testenv.Until(t, "the old server has saved the signed zone", func() bool {
		_, err := os.Stat(dir + "/z.signed")
		return err == nil
	})

	oldSerial := requireSerialAt(t, old.Addr, "pulled.test") // BIND may still be signing, in several steps
	// The transfer comes before the import of the keys, as it does for most of many zones.
	socket, stop := ProxySocket(t, c.Nodes[0], func(r *http.Request) bool {
		return r.URL.Path != "/v1/dnssec/keys" || eidertest.Until("the zone is transferred", func() bool {
			m, err := c.Nodes[0].Ask("tcp", "www.pulled.test", dns.TypeA)
			return err == nil && len(m.Answer) > 0
		}) == nil
	})
	defer stop()

	WantTexts(t, Run(t, c, "import", "--socket", socket, "--yes", conf), "pulled.test. secondary primaries="+host+"@"+port,
		"signed with 1 existing key", " 1 zone with ")
	testenv.Until(t, "the zone is transferred and signed", func() bool {
		return servesDenialOfExistence(c.Nodes[0].Query, "pulled.test")
	})
	WaitData(t, c.Nodes[0], "www.pulled.test", dns.TypeA, "10.0.0.7")
	WantTexts(t, Run(t, c, "dnssec", "check", "pulled.test"), "OK zone=pulled.test.")

	before := publicKeysOfZone(t, old.Addr, "pulled.test")
	after := publicKeysOfZone(t, c.Nodes[0].Query, "pulled.test")
	assert.Equal(t, before, after)
	assert.NotEmpty(t, before)
	assert.Positive(t, int32(requireSerialAt(t, c.Nodes[0].Query, "pulled.test")-oldSerial), "the lead over the old serial")
}

// requireSerialAt returns the serial of a zone on a server, or fails the test.
func requireSerialAt(t *testing.T, server, zone string) uint32 {
	t.Helper()
	r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(new(dns.Msg).SetQuestion(zone+".", dns.TypeSOA), server)
	require.NoError(t, err)
	if len(r.Answer) > 0 {
		if soa, ok := r.Answer[0].(*dns.SOA); ok {
			return soa.Serial
		}
	}
	require.FailNow(t, "no SOA record", "%s at %s: %v", zone, server, r)
	return 0
}

// A dry run reports that the cluster has no secret to store keys with.
func TestImportWithoutSecret(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	dir := t.TempDir()
	WriteFile(t, dir+"/z", oldZone(7))
	conf := WriteFile(t, dir+"/named.conf",
		fmt.Sprintf("options { directory %q; allow-transfer { key k; }; };\n"+
			"key k { algorithm hmac-sha256; secret %q; };\nzone z0.test { type primary; file \"z\"; };\n",
			dir, UpdateSecret))
	WantTexts(t, runImport(t, c, true, conf, "--dry-run"), "Zones to create: 1",
		"The import cannot run yet: the node has no secret", "nothing was imported")
	WantTexts(t, runImport(t, c, true, conf, "--yes"), "nothing was imported: the node has no secret")
}
