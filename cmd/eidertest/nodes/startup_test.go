package nodes_test

import (
	"bufio"
	"encoding/json"
	"fmt"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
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

// With auto_zone, adding a record creates its zone, as in Eider's predecessor.
func TestAutoZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"auto_zone": true})
	WantLine(t, c.Nodes[0], "ADD: newdomain.com A 1.3.3.7", "OK")
	WantLine(t, c.Nodes[0], `ADD: deep.in.a.m.com MX ["a.com", 5]`, "OK index=")
	WaitData(t, c.Nodes[0], "newdomain.com.", dns.TypeA, "1.3.3.7")
	WaitData(t, c.Nodes[0], "newdomain.com.", dns.TypeNS, "ns1.newdomain.com.")
	soa := c.Nodes[0].Data("m.com.", dns.TypeSOA)
	assert.Len(t, soa, 1, "m.com. SOA: %q; want a zone for the registrable domain", soa)
}

// A zone file in the legacy format enables auto_zone if that is unset, also after a restart.
func TestLegacyFileEnablesAutoZone(t *testing.T) {
	t.Parallel()
	const legacy = "# zones\nzone.test A 192.0.2.1\nzone.test SOA [\"ns1.zone.test\", \"dns.zone.test\"]\n"
	for _, tt := range []struct {
		rule, file string
		config     map[string]any
		want       string
	}{
		{"unset", legacy, nil, "OK"},
		{"false", legacy, map[string]any{"auto_zone": false}, "REFUSED"},
		{"a master file", ZoneText, nil, "REFUSED"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			c := NewCluster(t, 1, tt.config)
			file := WriteFile(t, filepath.Join(c.Dir, "zf1.txt"), tt.file)
			for _, name := range []string{"first.com", "second.com"} {
				require.NoError(t, c.Nodes[0].Start("-z", file))
				testenv.Until(t, "the file is loaded", func() bool { return ServedSerial(c.Nodes[0], "zone.test.") != 0 })
				WantLine(t, c.Nodes[0], "ADD: "+name+" A 1.3.3.7", tt.want)
				c.Nodes[0].Kill()
			}
		})
	}
}

// An invalid zone file is skipped entirely. With --strict, the node exits.
func TestBadZoneFileAtStart(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	bad := filepath.Join(c.Dir, "bad.test.zone")
	require.NoError(t, os.WriteFile(bad, []byte("$ORIGIN bad.test.\n@ 300 SOA a b 1 2 3 4 5\n@ NS a\nwww A 1.2.3\n"), 0o644))
	good := filepath.Join(c.Dir, "zone.test.zone")
	require.NoError(t, os.WriteFile(good, []byte(ZoneText), 0o644))
	require.NoError(t, c.Nodes[0].Start("-z", bad, "-z", good))
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
	WaitLog(t, c.Nodes[0], "bad.test.zone:4:")
	r, err := c.Nodes[0].Ask("udp", "bad.test.", dns.TypeNS)
	require.NoError(t, err, "part of the invalid file is served")
	assert.Equal(t, dns.RcodeRefused, r.Rcode, "part of the invalid file is served")
	c.Nodes[0].Kill()
	require.NoError(t, c.Nodes[0].Start("-z", bad, "--strict"))
	assert.True(t, c.Nodes[0].Wait(eidertest.Patience), "the node did not exit with --strict")
	require.NoError(t, c.Nodes[0].Start("-z", good))
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")
}

// A directory of 2,000 zones is loaded at startup.
func TestThousandsOfZones(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	dir := filepath.Join(c.Dir, "zones")
	require.NoError(t, os.Mkdir(dir, 0o755))
	const zones = 2000
	for i := range zones {
		require.NoError(t, os.WriteFile(filepath.Join(dir, fmt.Sprintf("z%d.example.zone", i)),
			[]byte("@ 300 SOA ns1 h 1 2 3 4 5\n@ 300 NS ns1\nns1 300 A 192.0.2.1\n"), 0o644))
	}
	start := time.Now()
	require.NoError(t, c.Nodes[0].Start("-z", dir))
	var s struct {
		Zones int `json:"zones"`
	}
	testenv.Until(t, "all zones", func() bool { return c.Nodes[0].Get("/v1/status", &s) == nil && s.Zones == zones })
	t.Logf("%d zones in %v", zones, time.Since(start))
	WaitData(t, c.Nodes[0], "ns1.z1999.example.", dns.TypeA, "192.0.2.1")
}

// A node listens on several addresses, including IPv6 and a wildcard, and responds from the queried
// address.
func TestSeveralAddresses(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]
	ports, err := eidertest.FreePorts(2)
	require.NoError(t, err)
	addrs := []string{node.Query, fmt.Sprintf("[::1]:%d", ports[0]), fmt.Sprintf(":%d", ports[1])}
	if l, err := net.Listen("tcp", "[::1]:0"); err != nil {
		t.Skipf("IPv6 is unavailable: %v", err)
	} else {
		l.Close()
	}

	b, err := json.Marshal(map[string]any{
		"nodes": map[string]any{"0": map[string]any{"raft_loc": node.Raft, "query_loc": addrs, "data_dir": node.DataDir}},
	})
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, b, 0o644))
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, node.Start("-z", ZoneFile(c)))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")

	for _, addr := range []string{addrs[1], fmt.Sprintf("127.0.0.2:%d", ports[1]), fmt.Sprintf("[::1]:%d", ports[1])} {
		for _, network := range []string{"udp", "tcp"} {
			m := new(dns.Msg)
			m.SetQuestion("www.zone.test.", dns.TypeA)
			client := dns.Client{Net: network, Timeout: eidertest.Patience} // a connected socket drops responses from other addresses
			r, _, err := client.Exchange(m, addr)
			require.NoError(t, err, "%s over %s", addr, network)
			assert.Len(t, r.Answer, 1, "%s over %s", addr, network)
		}
	}
}

// The output of `zone dump` is the same on any node, even without a quorum, and loads as the same
// zone.
func TestDumpRoundTrip(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, nil)
	sample, err := filepath.Abs("../../../examples/example.org.zone")
	require.NoError(t, err)
	for _, node := range c.Nodes {
		require.NoError(t, node.Start("-z", sample))
	}
	for _, node := range c.Nodes {
		WaitData(t, node, "mail.example.org.", dns.TypeA, "192.0.2.25")
	}

	dump := func(i int) string {
		out, err := c.Run("zone", "dump", "-c", c.Config, "-n", c.Nodes[i].ID, "example.org")
		require.NoError(t, err)
		return out
	}

	first := dump(0)
	c.Nodes[0].Kill()
	c.Nodes[1].Kill()
	assert.Equal(t, first, dump(2), "dump without a quorum")

	fresh := NewCluster(t, 1, nil)
	file := filepath.Join(fresh.Dir, "example.org.zone")
	require.NoError(t, os.WriteFile(file, []byte(first), 0o644))
	require.NoError(t, fresh.Nodes[0].Start("-z", file))
	WaitData(t, fresh.Nodes[0], "mail.example.org.", dns.TypeA, "192.0.2.25")
	reloaded, err := fresh.Run("zone", "dump", "-c", fresh.Config, "-n", "0", "example.org")
	require.NoError(t, err, reloaded)
	assert.Equal(t, first, reloaded)
}

// largeZoneRecords is the zone size in TestLargeZone. Set EIDER_LARGE_ZONE=1000000 for the size
// that eider-bench measures.
const largeZoneRecords = 100_000

// A large zone is replicated in chunks and becomes visible atomically, while every node answers 200
// queries per second.
func TestLargeZone(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	records := largeZoneRecords
	if text := os.Getenv("EIDER_LARGE_ZONE"); text != "" {
		_, err := fmt.Sscan(text, &records)
		require.NoError(t, err, "EIDER_LARGE_ZONE=%s", text)
	}

	file := filepath.Join(c.Dir, "large.test.zone")
	writeLargeZoneFile(t, file, records)

	// All or nothing: the first and the last name of the zone appear together.
	first := "h0.large.test."
	last := fmt.Sprintf("h%d.large.test.", records-1)
	var probes []*eidertest.Probe

	for _, node := range c.Nodes {
		p, err := node.Probe(200, "www.zone.test.", dns.TypeA, func(m *dns.Msg) bool { return len(m.Answer) == 1 })
		require.NoError(t, err)
		probes = append(probes, p)
	}

	loaded := make(chan error, 1)
	start := time.Now()
	go func() {
		out, err := c.Run("zone", "load", "-c", c.Config, "-n", "1", file)
		if err != nil {
			err = fmt.Errorf("%w: %s", err, out)
		}
		loaded <- err
	}()

	for waiting := true; waiting; {
		select {
		case err := <-loaded:
			require.NoError(t, err)
			waiting = false

		default:
			for _, node := range c.Nodes {
				early := node.Data(first, dns.TypeA)
				late := node.Data(last, dns.TypeA)
				if len(early) == 1 && late != nil {
					require.Len(t, late, 1, "node %s shows the first record of the load without the last", node.ID)
				}
			}
		}
	}

	loadTime := time.Since(start)
	t.Logf("%d records in %v", records, loadTime)
	for _, node := range c.Nodes {
		WaitData(t, node, last, dns.TypeA, fmt.Sprintf("10.%d.%d.%d", (records-1)>>16&255, (records-1)>>8&255, (records-1)&255))
	}
	for i, p := range probes {
		assert.NoError(t, p.Stop(), "node %d during the load", i)
	}

	// A node that starts alone reads its checkpoint much faster than the load took. Retry in case
	// the host was busy.
	for try := 1; ; try++ {
		c.StopAll()
		start = time.Now()
		require.NoError(t, c.Nodes[2].Start())
		WaitData(t, c.Nodes[2], first, dns.TypeA, "10.0.0.0")
		elapsed := time.Since(start)
		t.Logf("started alone, it answered after %v", elapsed)
		if elapsed <= loadTime {
			break
		}
		require.Less(t, try, 5, "a node started alone answered after %v, and loading the zone had taken %v", elapsed, loadTime)
	}
}

func writeLargeZoneFile(t *testing.T, file string, records int) {
	t.Helper()
	f, err := os.Create(file)
	require.NoError(t, err)

	w := bufio.NewWriter(f)
	fmt.Fprint(w, "$TTL 3600\n@ SOA ns1 hostmaster 1 3600 900 1209600 300\n@ NS ns1\nns1 A 192.0.2.1\n")
	for i := range records {
		fmt.Fprintf(w, "h%d A 10.%d.%d.%d\n", i, i>>16&255, i>>8&255, i&255)
	}

	require.NoError(t, w.Flush())
	require.NoError(t, f.Close())
}

// 10,000 piped lines are coalesced and applied in order, and each gets a response.
func TestPipedLinesKeepOrder(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	for try := 1; ; try++ { // an overloaded host may cause an election
		unavailable := pipeLines(t, c, fmt.Sprintf("order%d.zone.test", try))
		if unavailable == "" {
			return
		}
		t.Log(unavailable)
		require.NotEqual(t, MaxElectionRetries, try, "every attempt was interrupted by an election")
	}
}

// pipeLines pipes changes to one owner name into a node. It returns the first line that was
// UNAVAILABLE, if any.
func pipeLines(t *testing.T, c *eidertest.Cluster, owner string) (unavailable string) {
	t.Helper()
	const count = 10_000
	lines := make([]string, 0, count)
	for i := range count / 2 {
		// Add a record, then remove the previous one.
		lines = append(lines, fmt.Sprintf("ADD: %s A 10.0.%d.%d", owner, i>>8, i&255))
		if i == 0 {
			lines = append(lines, "REMOVE: "+owner+" A 10.9.9.9")
		} else {
			lines = append(lines, fmt.Sprintf("REMOVE: %s A 10.0.%d.%d", owner, (i-1)>>8, (i-1)&255))
		}
	}

	var before, after NodeStatus
	require.NoError(t, c.Nodes[1].Get("/v1/status", &before))
	start := time.Now()
	responses, err := c.Nodes[1].Lines(lines...)
	require.NoError(t, err)
	t.Logf("%d lines in %v", count, time.Since(start))
	require.NoError(t, c.Nodes[1].Get("/v1/status", &after))

	for i, response := range responses {
		if strings.HasPrefix(response, "UNAVAILABLE") {
			return lines[i] + ": " + response
		}
		if i != 1 {
			require.True(t, strings.HasPrefix(response, "OK"), "line %d %q: %s", i, lines[i], response)
		}
	}
	assert.LessOrEqual(t, after.Applied-before.Applied, uint64(count/10), "the lines should share log entries")

	i := count/2 - 1
	for _, node := range c.Nodes {
		WaitData(t, node, owner+".", dns.TypeA, fmt.Sprintf("10.0.%d.%d", i>>8, i&255))
	}
	return ""
}

// dig accepts the responses without warnings.
func TestDig(t *testing.T) {
	t.Parallel()
	dig, err := exec.LookPath("dig")
	if err != nil {
		t.Skip("dig is not installed (Debian: bind9-dnsutils)")
	}
	c := StartCluster(t, 1, nil)
	host, port, err := net.SplitHostPort(c.Nodes[0].Query)
	require.NoError(t, err)
	run := func(args ...string) string {
		out, err := exec.Command(dig, append([]string{"@" + host, "-p", port, "+norecurse", "+tries=1"}, args...)...).CombinedOutput()
		assert.NoError(t, err, "dig %v: %v\n%s", args, err, out)
		return string(out)
	}
	for _, tt := range []struct {
		name string
		args []string
		want []string
	}{
		{"a positive answer has aa and no warning", []string{"www.zone.test", "A"}, []string{
			"status: NOERROR", "flags: qr aa;", "192.0.2.80",
		}},
		{"NXDOMAIN has the SOA", []string{"nobody.zone.test", "A"}, []string{"status: NXDOMAIN", "AUTHORITY: 1", "hostmaster.zone.test."}},
		{"+nsid returns the node ID", []string{"+nsid", "www.zone.test", "A"}, []string{`NSID: 30 ("0")`}},
		{"CH id.server returns the node ID", []string{"CH", "TXT", "id.server"}, []string{`"0"`}},
		{"TCP", []string{"+tcp", "x.wild.zone.test", "TXT"}, []string{`"any"`}},
	} {
		t.Run(tt.name, func(t *testing.T) {
			out := run(tt.args...)
			missing := slices.DeleteFunc(slices.Clone(tt.want), func(w string) bool { return strings.Contains(out, w) })
			assert.Empty(t, missing)
			assert.NotContains(t, out, "WARNING")
		})
	}
}

// Without a leader, `zone load` prints a notice before it waits, and reports the failed file once.
func TestLoadWithoutQuorum(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	isolated := c.Nodes[(LeaderIndex(t, c)+1)%3]
	for _, n := range c.Nodes {
		if n != isolated {
			n.Kill()
		}
	}

	testenv.Until(t, "the node has no leader", func() bool {
		var st struct{ Leader string }
		return isolated.Get("/v1/status", &st) == nil && st.Leader == ""
	})

	out, err := c.Run("zone", "load", "--retry-for", "200ms", SocketOption(isolated), ZoneFile(c))
	lines := strings.Split(strings.TrimSpace(out), "\n")
	require.Error(t, err, out)
	require.Len(t, lines, 2)
	assert.Equal(t, "eider: no leader; retrying for 200ms (--retry-for)", lines[0])
	assert.True(t, strings.HasPrefix(lines[1], "eider: zone load: "+ZoneFile(c)+": zone zone.test.: "), out)
}
