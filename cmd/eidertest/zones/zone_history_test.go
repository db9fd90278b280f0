package zones_test

import (
	"encoding/binary"
	"encoding/json"
	"fmt"
	"math/rand/v2"
	"net"
	"os"
	"os/exec"
	"os/user"
	"path/filepath"
	"slices"
	"strconv"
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

// serialAt returns a node's serial of zone.test.
func serialAt(t *testing.T, n *eidertest.Node) uint32 {
	t.Helper()
	soa := n.Data("zone.test.", dns.TypeSOA)
	require.Len(t, soa, 1, "node %s: SOA %q", n.ID, soa)
	serial, err := strconv.ParseUint(strings.Fields(soa[0])[2], 10, 32)
	require.NoError(t, err)
	return uint32(serial)
}

// A serial policy applies on all nodes and is deleted with its zone. A re-created zone continues
// after its last serial.
func TestSerialPolicy(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	runOn := func(t *testing.T, node int, args ...string) string {
		t.Helper()
		return Run(t, c, append(args, "-n", strconv.Itoa(node))...)
	}

	t.Run("setting a policy does not change the serial", func(t *testing.T) {
		first := serialAt(t, c.Nodes[0])
		assert.Regexp(t, "^OK index=", runOn(t, 1, "zone", "set", "zone.test", "serial=dateserial"))
		assert.Regexp(t, "^UNCHANGED", runOn(t, 1, "zone", "set", "zone.test", "serial=dateserial"))

		out := runOn(t, 1, "zone", "show", "zone.test")
		assert.Contains(t, out, "* serial     dateserial")
		assert.Contains(t, out, "serial="+strconv.Itoa(int(first))+" ")
	})

	t.Run("invalid settings are refused", func(t *testing.T) {
		for _, bad := range [][]string{{"zone.test", "serial=lunar"}, {"zone.test", "colour=blue"}, {"zone.test"}} {
			out, err := c.Run(append(append([]string{"zone", "set"}, bad...), "-c", c.Config)...)
			assert.Error(t, err, "set %q: %s", bad, out)
		}
	})

	t.Run("an unknown zone is refused", func(t *testing.T) {
		out, err := c.Run("zone", "set", "none.test", "serial=unixtime", "-c", c.Config)
		require.Error(t, err, out)
		assert.Contains(t, out, "unknown zone none.test.")
	})

	t.Run("another node follows the policy", func(t *testing.T) {
		today := time.Now().UTC().Format("20060102")
		out := runOn(t, 2, "record", "add", "p.zone.test", "60", "A", "192.0.2.5")
		later := time.Now().UTC().Format("20060102")
		assert.Regexp(t, "serial=("+today+"|"+later+")", out)
	})
	dated := serialAt(t, c.Nodes[2])

	t.Run("without a policy, the serial is incremented", func(t *testing.T) {
		runOn(t, 0, "zone", "set", "zone.test", "serial=")
		out := runOn(t, 0, "record", "add", "q.zone.test", "60", "A", "192.0.2.5")
		assert.Contains(t, out, "serial="+strconv.Itoa(int(dated)+1))
	})

	t.Run("a re-created zone continues after the last serial, without the policy", func(t *testing.T) {
		runOn(t, 0, "zone", "set", "zone.test", "serial=unixtime")
		runOn(t, 0, "zone", "delete", "zone.test")
		out := runOn(t, 1, "zone", "create", "zone.test")
		assert.Contains(t, out, "serial="+strconv.Itoa(int(dated)+2))
		assert.Contains(t, runOn(t, 1, "zone", "show", "zone.test"), "  serial     increment",
			"the new zone has the settings of the old one")
	})
}

// zoneContent returns the dump of zone.test without the SOA and comments.
func zoneContent(t *testing.T, c *eidertest.Cluster, node int) string {
	t.Helper()
	_, content := zoneVersion(t, c, node)
	return content
}

// zoneVersion returns zoneContent with its serial. Both are from one dump, since a change with an
// unknown outcome can be applied between two reads.
func zoneVersion(t *testing.T, c *eidertest.Cluster, node int) (serial uint32, content string) {
	t.Helper()
	var lines []string
	for line := range strings.SplitSeq(Run(t, c, "zone", "dump", "zone.test", "-n", strconv.Itoa(node)), "\n") {
		switch {
		case strings.HasPrefix(line, ";"):
		case strings.Contains(line, "\tIN\tSOA\t"):
			soa, err := dns.NewRR(line)
			require.NoError(t, err)
			serial = soa.(*dns.SOA).Serial
		case strings.Contains(line, "SOA"): // its signature, or the NSEC record of the apex
		default:
			lines = append(lines, line)
		}
	}
	return serial, strings.Join(lines, "\n")
}

// A rollback of 1,000 random changes, sent to a follower, restores the content with a higher
// serial. The first round uses small batches with one serial per line, the second large batches
// that share serials.
func TestRacedRollbackOfManyChanges(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	WantLine(t, c.Nodes[0], "ADD: first.zone.test 60 A 192.0.2.1", "OK")
	first := serialAt(t, c.Nodes[0])
	firstContent := zoneContent(t, c, 0)
	r := rand.New(rand.NewPCG(20261121, 1))
	var middle uint32
	var middleContent string

	for round := range 2 {
		for i, node := range c.Nodes {
			var lines []string
			for range 167 {
				lines = append(lines, randomAddOrRemove(r))
			}

			for part := range slices.Chunk(lines, []int{50, len(lines)}[round]) {
				_, err := node.Lines(part...)
				require.NoError(t, err)
			}

			if round == 1 && i == 0 {
				middle, middleContent = zoneVersion(t, c, i)
			}
		}
	}

	last := serialAt(t, c.Nodes[2])
	require.GreaterOrEqual(t, last, first+200)

	follower := FollowerOf(t, c)
	id := slices.Index(c.Nodes, follower)
	testenv.Until(t, "the follower is current", func() bool { return serialAt(t, follower) == last })

	t.Run("each rollback restores the content with a higher serial", func(t *testing.T) {
		tests := []struct {
			serial uint32
			want   string
		}{
			{serial: first, want: firstContent},
			{serial: middle, want: middleContent},
			{serial: last, want: ""},
			{serial: first, want: firstContent},
		}

		for _, target := range tests {
			before := serialAt(t, follower)
			out := Run(t, c, "zone", "rollback", "zone.test", strconv.Itoa(int(target.serial)), "-n", follower.ID)
			now := serialAt(t, follower)
			require.Regexp(t, "^OK index=", out, "rollback to %d", target.serial)
			require.Contains(t, out, "serial="+strconv.Itoa(int(now)), "rollback to %d", target.serial)
			require.Greater(t, now, before, "rollback to %d", target.serial)

			got := zoneContent(t, c, id)
			if target.want != "" {
				require.Equal(t, target.want, got, "rollback to %d", target.serial)
			}
		}
	})

	t.Run("only the SOA record differs from the target", func(t *testing.T) {
		out := Run(t, c, "zone", "diff", "zone.test", strconv.Itoa(int(first)), "-n", follower.ID)
		assert.Equal(t, 2, strings.Count(out, "\n"), out)
		assert.Equal(t, 2, strings.Count(out, "SOA"), out)
	})

	t.Run("unknown serials and zones are refused", func(t *testing.T) {
		for _, args := range [][]string{
			{"rollback", "zone.test", "1"},
			{"diff", "zone.test", "1"},
			{"history", "none.test"},
			{"rollback", "zone.test", "x"},
		} {
			out, err := c.Run(append(append([]string{"zone"}, args...), "-c", c.Config)...)
			assert.Error(t, err, "zone %q: %s", args, out)
		}
	})

	t.Run("the history shows the rollbacks", func(t *testing.T) {
		type historyEntry struct {
			By      string `json:"by"`
			From    uint32 `json:"from"`
			To      uint32 `json:"to"`
			Changes []any  `json:"changes"`
		}
		var entries []historyEntry
		for line := range strings.Lines(Run(t, c, "zone", "history", "zone.test", "--limit", "5", "--json", "-n", follower.ID)) {
			var entry historyEntry
			require.NoError(t, json.Unmarshal([]byte(line), &entry))
			entries = append(entries, entry)
		}

		require.Len(t, entries, 5)
		assert.Equal(t, serialAt(t, follower), entries[0].To)
		assert.Equal(t, entries[0].From, entries[1].To)
		assert.Regexp(t, fmt.Sprintf(": rollback to %d$", first), entries[0].By)
		assert.GreaterOrEqual(t, len(entries[4].Changes), 3, "%+v", entries)
	})
}

func randomAddOrRemove(r *rand.Rand) string {
	owner := fmt.Sprintf("n%d.zone.test", r.IntN(40))
	line := fmt.Sprintf("ADD: %s %d A 192.0.2.%d", owner, 60*(1+r.IntN(3)), r.IntN(4))
	switch r.IntN(4) {
	case 0:
		line = fmt.Sprintf("REMOVE: %s A 192.0.2.%d", owner, r.IntN(4))
	case 1:
		line = "REMOVE: " + owner
	}
	return line
}

// The history names the author of a change, for every interface.
func TestHistoryNamesAuthors(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it compares the list of authors")
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	node := FollowerOf(t, c)
	me, err := user.Current()
	require.NoError(t, err)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.0/8", "--allow", "update", "--type", "AAAA")

	require.NoError(t, node.Type("ADD: console.zone.test 60 A 192.0.2.1\n"))
	WaitData(t, node, "console.zone.test.", dns.TypeA, "192.0.2.1")
	WantLine(t, node, "ADD: line.zone.test 60 A 192.0.2.1", "OK")
	Run(t, c, "record", "add", "command.zone.test", "60", "A", "192.0.2.1", "-n", node.ID)

	update := func(key, text string) {
		t.Helper()
		m := new(dns.Msg)
		m.SetUpdate("zone.test.")
		rr, err := dns.NewRR(text)
		require.NoError(t, err)
		m.Insert([]dns.RR{rr})
		client := dns.Client{Net: "tcp", Timeout: 20 * time.Second, TsigSecret: map[string]string{"ddns.": UpdateSecret}}
		if key != "" {
			m.SetTsig(key, dns.HmacSHA256, 300, time.Now().Unix())
		}

		testenv.Until(t, "an update "+text, func() bool {
			r, _, err := client.Exchange(m, node.Query)
			return err == nil && r.Rcode == dns.RcodeSuccess
		})
	}

	update("ddns.", "key.zone.test. 60 A 192.0.2.1")
	update("", "address.zone.test. 60 AAAA 2001:db8::1")

	out := Run(t, c, "zone", "history", "zone.test", "--limit", "0", "-n", node.ID)
	var authors []string
	for l := range strings.Lines(out) {
		_, by, _ := strings.Cut(l, "by=")
		by, err := strconv.QuotedPrefix(by)
		require.NoError(t, err)
		by, err = strconv.Unquote(by)
		require.NoError(t, err)
		authors = append(authors, by)
	}

	want := []string{"update from 127.0.0.1", "key ddns.", "user " + me.Username, "user " + me.Username, "console", "file " + ZoneFile(c)}
	assert.Equal(t, want, authors, out)

	out = Run(t, c, "zone", "history", "zone.test", "--limit", "1", "--diff", "-n", node.ID)
	assert.Contains(t, out, "   + address.zone.test. 60 IN AAAA 2001:db8::1\n", "with --diff")
}

// ZONEMD is correct at every serial and on every node, also according to ldns. A file that does not
// match its digest is rejected.
func TestZONEMD(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	ldnsVerify, ldnsErr := exec.LookPath("ldns-verify-zone")
	file := filepath.Join(c.Dir, "dumped.zone")

	verify := func(node int) {
		t.Helper()
		want := serialAt(t, c.Nodes[node])
		got := c.Nodes[node].Data("zone.test.", dns.TypeZONEMD)
		require.Len(t, got, 1, "ZONEMD at node %d", node)
		require.Regexp(t, fmt.Sprintf("^%d 1 ", want), got[0], "ZONEMD at node %d", node)

		Run(t, c, "zone", "dump", "zone.test", "-n", strconv.Itoa(node), "-o", file)
		out, err := exec.Command(c.Bin, "zone", "check", file).CombinedOutput()
		require.NoError(t, err, "zone check:\n%s", out)
		if ldnsErr == nil {
			out, err := exec.Command(ldnsVerify, "-Z", file).CombinedOutput()
			require.NoError(t, err, "ldns-verify-zone:\n%s", out)
		}
	}

	Run(t, c, "zone", "set", "zone.test", "zonemd=sha384")
	verify(0)
	for i := range 8 {
		node := c.Nodes[i%3]
		WantLine(t, node, fmt.Sprintf("ADD: N%d.Sub.zone.test %d TXT \"%d\" \"Two\"", i%7, 60+i, i), "OK")
		if i == 4 {
			Run(t, c, "zone", "set", "zone.test", "zonemd=sha512", "-n", node.ID)
		}
		verify(i % 3)
	}

	// An edited file is loaded only with --lenient.
	b, err := os.ReadFile(file)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(file, []byte(strings.Replace(string(b), "192.0.2.80", "192.0.2.81", 1)), 0o644))
	out, err := c.Run("zone", "load", file, "-c", c.Config)
	require.Error(t, err, out)
	assert.Contains(t, out, "does not match its ZONEMD record")

	Run(t, c, "zone", "load", "--lenient", file)
	verify(0) // recomputed

	Run(t, c, "zone", "set", "zone.test", "zonemd=off")
	assert.Empty(t, c.Nodes[0].Data("zone.test.", dns.TypeZONEMD), "with zonemd=off")
	if ldnsErr != nil {
		t.Log("ldns-verify-zone is not installed (Debian: ldnsutils); skipped the independent check")
	}
}

// RFC 9660: the ZONEVERSION option contains the serial that the last change returned.
func TestZoneVersionOption(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	for i := range 3 {
		reply, err := c.Nodes[0].Line(fmt.Sprintf("ADD: v%d.zone.test 60 A 192.0.2.1", i))
		require.NoError(t, err)

		m := new(dns.Msg)
		m.SetQuestion(fmt.Sprintf("v%d.zone.test.", i), dns.TypeA)
		m.SetEdns0(1232, false)
		const zoneVersion = 19
		m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_LOCAL{Code: zoneVersion})
		response := exchangeUnparsed(t, c.Nodes[0], m)

		_, serial, _ := strings.Cut(reply, "serial=")
		want, err := strconv.ParseUint(strings.Fields(serial)[0], 10, 32)
		require.NoError(t, err)
		option := binary.BigEndian.AppendUint32([]byte{0, zoneVersion, 0, 6, 2, 0}, uint32(want))
		assert.Contains(t, string(response), string(option), "after %q", reply)
	}
}

// exchangeUnparsed sends a query over UDP and returns the bytes of the response.
func exchangeUnparsed(t *testing.T, node *eidertest.Node, m *dns.Msg) []byte {
	t.Helper()
	p, err := m.Pack()
	require.NoError(t, err)

	conn, err := net.Dial("udp", node.Query)
	require.NoError(t, err)
	require.NoError(t, conn.SetDeadline(time.Now().Add(eidertest.Patience)))
	_, err = conn.Write(p)
	require.NoError(t, err)

	buf := make([]byte, 4096)
	n, err := conn.Read(buf)
	require.NoError(t, err)
	require.NoError(t, conn.Close())
	return buf[:n]
}

// A rollback does not restore an old ZONEMD. It would belong to another serial, and with zonemd off
// it would never be updated.
func TestRollbackDoesNotRestoreZONEMD(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	Run(t, c, "zone", "set", "zone.test", "zonemd=sha384")
	WantLine(t, c.Nodes[0], "ADD: one.zone.test A 192.0.2.1", "OK")
	target := serialAt(t, c.Nodes[0])
	Run(t, c, "zone", "set", "zone.test", "zonemd=")
	WantLine(t, c.Nodes[0], "ADD: two.zone.test A 192.0.2.1", "OK")

	Run(t, c, "zone", "rollback", "zone.test", strconv.Itoa(int(target)))
	dump := Run(t, c, "zone", "dump", "zone.test")
	assert.NotContains(t, dump, "ZONEMD")
	assert.NotContains(t, dump, "two")
	assert.Contains(t, dump, "one")
}
