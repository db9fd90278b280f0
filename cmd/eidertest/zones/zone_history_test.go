package zones_test

import (
	"bytes"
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

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// serialAt returns a node's serial of zone.test.
func serialAt(t *testing.T, n *eidertest.Node) uint32 {
	t.Helper()
	soa := n.Data("zone.test.", dns.TypeSOA)
	if len(soa) != 1 {
		t.Fatalf("node %s: SOA %q", n.ID, soa)
	}
	serial, err := strconv.ParseUint(strings.Fields(soa[0])[2], 10, 32)
	Must(t, err)
	return uint32(serial)
}

// A serial policy applies on all nodes and is deleted with its zone. A re-created zone continues
// after its last serial.
func TestSerialPolicy(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 3, nil)
	runOn := func(node int, args ...string) string {
		t.Helper()
		return Run(t, c, append(args, "-n", strconv.Itoa(node))...)
	}
	first := serialAt(t, c.Nodes[0])
	if out := runOn(1, "zone", "set", "zone.test", "serial=dateserial"); !strings.HasPrefix(out, "OK index=") {
		t.Errorf("set: %q", out)
	}
	if out := runOn(1, "zone", "set", "zone.test", "serial=dateserial"); !strings.HasPrefix(out, "UNCHANGED") {
		t.Errorf("set again: %q", out)
	}
	out := runOn(1, "zone", "show", "zone.test")
	if !strings.Contains(out, "* serial     dateserial") || !strings.Contains(out, "serial="+strconv.Itoa(int(first))+" ") {
		t.Errorf("show: %q; a setting must not change the serial", out)
	}
	for _, bad := range [][]string{{"zone.test", "serial=lunar"}, {"zone.test", "colour=blue"}, {"zone.test"}} {
		if out, err := c.Run(append(append([]string{"zone", "set"}, bad...), "-c", c.Config)...); err == nil {
			t.Errorf("set %q: %s", bad, out)
		}
	}
	if out, err := c.Run("zone", "set", "none.test", "serial=unixtime", "-c", c.Config); err == nil ||
		!strings.Contains(out, "unknown zone none.test.") {
		t.Errorf("unknown zone: %q %v", out, err)
	}
	today := time.Now().UTC().Format("20060102")
	out = runOn(2, "record", "add", "p.zone.test", "60", "A", "192.0.2.5")
	if later := time.Now().UTC().Format("20060102"); !strings.Contains(out, "serial="+today) && !strings.Contains(out, "serial="+later) {
		t.Errorf("a change under dateserial: %q", out)
	}
	dated := serialAt(t, c.Nodes[2])
	runOn(0, "zone", "set", "zone.test", "serial=")
	out = runOn(0, "record", "add", "q.zone.test", "60", "A", "192.0.2.5")
	if !strings.Contains(out, "serial="+strconv.Itoa(int(dated)+1)) {
		t.Errorf("a change without policy after %d: %q", dated, out)
	}
	runOn(0, "zone", "set", "zone.test", "serial=unixtime")
	runOn(0, "zone", "delete", "zone.test")
	out = runOn(1, "zone", "create", "zone.test")
	if !strings.Contains(out, "serial="+strconv.Itoa(int(dated)+2)) {
		t.Errorf("created again after %d: %q", dated+1, out)
	}
	if out := runOn(1, "zone", "show", "zone.test"); !strings.Contains(out, "  serial     increment") {
		t.Errorf("the new zone has the settings of the old one: %q", out)
	}
}

// zoneContent returns the dump of zone.test without the SOA and comments.
func zoneContent(t *testing.T, c *eidertest.Cluster, node int) string {
	t.Helper()
	var lines []string
	for l := range strings.SplitSeq(Run(t, c, "zone", "dump", "zone.test", "-n", strconv.Itoa(node)), "\n") {
		if !strings.Contains(l, "SOA") && !strings.HasPrefix(l, ";") {
			lines = append(lines, l)
		}
	}
	return strings.Join(lines, "\n")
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
				owner := fmt.Sprintf("n%d.zone.test", r.IntN(40))
				line := fmt.Sprintf("ADD: %s %d A 192.0.2.%d", owner, 60*(1+r.IntN(3)), r.IntN(4))
				switch r.IntN(4) {
				case 0:
					line = fmt.Sprintf("REMOVE: %s A 192.0.2.%d", owner, r.IntN(4))
				case 1:
					line = "REMOVE: " + owner
				}
				lines = append(lines, line)
			}
			for part := range slices.Chunk(lines, []int{50, len(lines)}[round]) {
				if _, err := node.Lines(part...); err != nil {
					t.Fatal(err)
				}
			}
			if round == 1 && i == 0 {
				middle = serialAt(t, node)
				middleContent = zoneContent(t, c, i)
			}
		}
	}
	last := serialAt(t, c.Nodes[2])
	if last < first+200 {
		t.Fatalf("serial %d after 1000 changes from %d", last, first)
	}
	follower := FollowerOf(t, c)
	id := slices.Index(c.Nodes, follower)
	Must(t, eidertest.Until("the follower is current", func() bool { return serialAt(t, follower) == last }))
	for _, target := range []struct {
		serial uint32
		want   string
	}{{first, firstContent}, {middle, middleContent}, {last, ""}, {first, firstContent}} {
		before := serialAt(t, follower)
		out := Run(t, c, "zone", "rollback", "zone.test", strconv.Itoa(int(target.serial)), "-n", follower.ID)
		now := serialAt(t, follower)
		if !strings.HasPrefix(out, "OK index=") || !strings.Contains(out, "serial="+strconv.Itoa(int(now))) || now <= before {
			t.Fatalf("rollback to %d: %q, serial %d after %d", target.serial, out, now, before)
		}
		if got := zoneContent(t, c, id); target.want != "" && got != target.want {
			t.Fatalf("rollback to %d: got\n%s\nwant\n%s", target.serial, got, target.want)
		}
	}
	out := Run(t, c, "zone", "diff", "zone.test", strconv.Itoa(int(first)), "-n", follower.ID)
	if strings.Count(out, "\n") != 2 || strings.Count(out, "SOA") != 2 {
		t.Errorf("diff after the rollback:\n%s", out)
	}
	for _, args := range [][]string{
		{"rollback", "zone.test", "1"},
		{"diff", "zone.test", "1"},
		{"history", "none.test"},
		{"rollback", "zone.test", "x"},
	} {
		if out, err := c.Run(append(append([]string{"zone"}, args...), "-c", c.Config)...); err == nil {
			t.Errorf("zone %q succeeded, want a refusal: %s", args, out)
		}
	}
	var entries []struct {
		By      string `json:"by"`
		From    uint32 `json:"from"`
		To      uint32 `json:"to"`
		Changes []any  `json:"changes"`
	}
	for l := range strings.Lines(Run(t, c, "zone", "history", "zone.test", "--limit", "5", "--json", "-n", follower.ID)) {
		entries = append(entries, struct {
			By      string `json:"by"`
			From    uint32 `json:"from"`
			To      uint32 `json:"to"`
			Changes []any  `json:"changes"`
		}{})
		Must(t, json.Unmarshal([]byte(l), &entries[len(entries)-1]))
	}
	if len(entries) != 5 || entries[0].To != serialAt(t, follower) || entries[1].To != entries[0].From ||
		!strings.HasSuffix(entries[0].By, fmt.Sprintf(": rollback to %d", first)) || len(entries[4].Changes) < 3 {
		t.Errorf("history after the rollback: %+v", entries)
	}
}

// The history names the author of a change, for every interface.
func TestHistoryNamesAuthors(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it compares the list of authors")
	c := StartUpdateCluster(t)
	WaitRules(t, c)
	node := FollowerOf(t, c)
	me, err := user.Current()
	Must(t, err)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.0/8", "--allow", "update", "--type", "AAAA")
	Must(t, node.Type("ADD: console.zone.test 60 A 192.0.2.1\n"))
	WaitData(t, node, "console.zone.test.", dns.TypeA, "192.0.2.1")
	WantLine(t, node, "ADD: line.zone.test 60 A 192.0.2.1", "OK")
	Run(t, c, "record", "add", "command.zone.test", "60", "A", "192.0.2.1", "-n", node.ID)
	update := func(key, text string) {
		t.Helper()
		m := new(dns.Msg)
		m.SetUpdate("zone.test.")
		rr, err := dns.NewRR(text)
		Must(t, err)
		m.Insert([]dns.RR{rr})
		client := dns.Client{Net: "tcp", Timeout: 20 * time.Second, TsigSecret: map[string]string{"ddns.": UpdateSecret}}
		if key != "" {
			m.SetTsig(key, dns.HmacSHA256, 300, time.Now().Unix())
		}
		Must(t, eidertest.Until("an update "+text, func() bool {
			r, _, err := client.Exchange(m, node.Query)
			return err == nil && r.Rcode == dns.RcodeSuccess
		}))
	}
	update("ddns.", "key.zone.test. 60 A 192.0.2.1")
	update("", "address.zone.test. 60 AAAA 2001:db8::1")
	out := Run(t, c, "zone", "history", "zone.test", "--limit", "0", "-n", node.ID)
	var authors []string
	for l := range strings.Lines(out) {
		_, by, _ := strings.Cut(l, "by=")
		by, err := strconv.QuotedPrefix(by)
		Must(t, err)
		by, err = strconv.Unquote(by)
		Must(t, err)
		authors = append(authors, by)
	}
	want := []string{"update from 127.0.0.1", "key ddns.", "user " + me.Username, "user " + me.Username, "console", "file " + ZoneFile(c)}
	if !slices.Equal(authors, want) {
		t.Errorf("got  %q\nwant %q\n%s", authors, want, out)
	}
	out = Run(t, c, "zone", "history", "zone.test", "--limit", "1", "--diff", "-n", node.ID)
	if !strings.Contains(out, "   + address.zone.test. 60 IN AAAA 2001:db8::1\n") {
		t.Errorf("with --diff:\n%s", out)
	}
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
		if len(got) != 1 || !strings.HasPrefix(got[0], strconv.Itoa(int(want))+" 1 ") {
			t.Fatalf("ZONEMD at node %d: %q, the serial is %d", node, got, want)
		}
		Run(t, c, "zone", "dump", "zone.test", "-n", strconv.Itoa(node), "-o", file)
		if out, err := exec.Command(c.Bin, "zone", "check", file).CombinedOutput(); err != nil {
			t.Fatalf("zone check: %v\n%s", err, out)
		}
		if ldnsErr == nil {
			if out, err := exec.Command(ldnsVerify, "-Z", file).CombinedOutput(); err != nil {
				t.Fatalf("ldns-verify-zone: %v\n%s", err, out)
			}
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
	b, err := os.ReadFile(file)
	Must(t, err)
	Must(t, os.WriteFile(file, []byte(strings.Replace(string(b), "192.0.2.80", "192.0.2.81", 1)), 0o644))
	if out, err := c.Run("zone", "load", file, "-c", c.Config); err == nil || !strings.Contains(out, "does not match its ZONEMD record") {
		t.Errorf("an edited file was loaded: %v\n%s", err, out)
	}
	Run(t, c, "zone", "load", "--lenient", file)
	verify(0) // recomputed
	Run(t, c, "zone", "set", "zone.test", "zonemd=off")
	if got := c.Nodes[0].Data("zone.test.", dns.TypeZONEMD); len(got) != 0 {
		t.Errorf("with zonemd=off: %q", got)
	}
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
		Must(t, err)
		m := new(dns.Msg)
		m.SetQuestion(fmt.Sprintf("v%d.zone.test.", i), dns.TypeA)
		m.SetEdns0(1232, false)
		const zoneVersion = 19
		m.IsEdns0().Option = append(m.IsEdns0().Option, &dns.EDNS0_LOCAL{Code: zoneVersion})
		p, err := m.Pack()
		Must(t, err)
		conn, err := net.Dial("udp", c.Nodes[0].Query)
		Must(t, err)
		Must(t, conn.SetDeadline(time.Now().Add(eidertest.Patience)))
		_, err = conn.Write(p)
		Must(t, err)
		buf := make([]byte, 4096)
		n, err := conn.Read(buf)
		Must(t, err)
		Must(t, conn.Close())
		_, serial, _ := strings.Cut(reply, "serial=")
		want, err := strconv.ParseUint(strings.Fields(serial)[0], 10, 32)
		Must(t, err)
		option := binary.BigEndian.AppendUint32([]byte{0, zoneVersion, 0, 6, 2, 0}, uint32(want))
		if !bytes.Contains(buf[:n], option) {
			t.Errorf("after %q the response is\n% x\nwithout % x", reply, buf[:n], option)
		}
	}
}

// A rollback does not restore an old ZONEMD. It would belong to another serial, and with zonemd off
// it would never be updated.
func TestRollbackDoesNotRestoreZONEMD(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	runOn := func(args ...string) string { t.Helper(); return Run(t, c, args...) }
	runOn("zone", "set", "zone.test", "zonemd=sha384")
	WantLine(t, c.Nodes[0], "ADD: one.zone.test A 192.0.2.1", "OK")
	target := serialAt(t, c.Nodes[0])
	runOn("zone", "set", "zone.test", "zonemd=")
	WantLine(t, c.Nodes[0], "ADD: two.zone.test A 192.0.2.1", "OK")
	runOn("zone", "rollback", "zone.test", strconv.Itoa(int(target)))
	dump := runOn("zone", "dump", "zone.test")
	if strings.Contains(dump, "ZONEMD") || strings.Contains(dump, "two") || !strings.Contains(dump, "one") {
		t.Errorf("rolled back to\n%s", dump)
	}
}
