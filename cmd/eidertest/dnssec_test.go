package eidertest_test

import (
	"fmt"
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// startSigningCluster starts n nodes with a secret file and signs the example zone with a policy.
func startSigningCluster(t *testing.T, n int, policy string) *eidertest.Cluster {
	t.Helper()
	skipIfSigned(t, "it signs its own zones")
	c := startCluster(t, n, map[string]any{"secret_file": "secret.key"})
	run(t, c, "key", "init-secret")
	run(t, c, "zone", "load", "example.org="+exampleZoneFile(t))
	run(t, c, "zone", "set", "example.org", "dnssec="+policy)
	return c
}

func exampleZoneFile(t *testing.T) string {
	t.Helper()
	path, err := filepath.Abs("../../examples/example.org.zone")
	must(t, err)
	return path
}

// zoneVerifiers are third-party programs that verify a signed zone file.
var zoneVerifiers = []struct {
	name string
	args []string
}{
	{"ldns-verify-zone", nil},
	{"dnssec-verify", []string{"-q", "-z", "-o", "example.org"}},
	{"kzonecheck", []string{"-d", "on", "-o", "example.org"}},
}

// verifyZone verifies example.org on each running node, with Eider and with third-party tools.
func verifyZone(t *testing.T, c *eidertest.Cluster, stage string) {
	t.Helper()
	for _, node := range c.Nodes {
		if !node.Running() {
			continue
		}
		out, err := c.Run("dnssec", "check", "example.org", "-n", node.ID, "-c", c.Config)
		if err != nil || !strings.HasPrefix(out, "OK ") {
			t.Errorf("%s, node %s: %v %s", stage, node.ID, err, out)
		}
		path := filepath.Join(t.TempDir(), "example.org")
		must(t, os.WriteFile(path, []byte(run(t, c, "zone", "dump", "example.org", "--consistency", "linearizable", "-n", node.ID)), 0o600))
		for _, v := range zoneVerifiers {
			if _, err := exec.LookPath(v.name); err != nil {
				t.Logf("%s is missing", v.name)
				continue
			}
			if out, err := exec.Command(v.name, append(v.args, path)...).CombinedOutput(); err != nil {
				t.Errorf("%s, node %s: %s: %v\n%s", stage, node.ID, v.name, err, tail(string(out), 2000))
			}
		}
		if t.Failed() {
			text, _ := os.ReadFile(path)
			t.Fatalf("the zone:\n%s", text)
		}
	}
}

// trustAnchor returns a trust anchor file for delv and the DNSKEY record of a zone.
func trustAnchor(t *testing.T, c *eidertest.Cluster, apex string) (file, dnskey string) {
	t.Helper()
	m := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(apex) + `\. IN DNSKEY (\d+ \d+ \d+) (\S+)$`).FindStringSubmatch(run(t, c,
		"dnssec", "ds", apex))
	if m == nil {
		t.Fatal("dnssec ds printed no DNSKEY")
	}
	file = filepath.Join(t.TempDir(), "anchor")
	must(t, os.WriteFile(file, fmt.Appendf(nil, "trust-anchors { %s. static-key %s %q; };\n", apex, m[1], m[2]), 0o600))
	return file, apex + ". IN DNSKEY " + m[1] + " " + m[2]
}

// runningFollower returns a running node that is not the leader.
func runningFollower(t *testing.T, c *eidertest.Cluster) *eidertest.Node {
	t.Helper()
	leader := leaderIndex(t, c)
	for i, node := range c.Nodes {
		if i != leader && node.Running() {
			return node
		}
	}
	t.Fatal("no follower is running")
	return nil
}

// One command signs a zone. It stays validly signed on every node after changes through any
// interface.
func TestZoneStaysSigned(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	c := startSigningCluster(t, 3, "on")
	verifyZone(t, c, "signed")

	wantLine(t, followerOf(t, c), "ADD: new.deep.er.example.org 300 A 192.0.2.9", "OK")
	verifyZone(t, c, "an added record")

	run(t, c, "key", "add", "ddns", "--secret", updateSecret)
	run(t, c, "acl", "add", "--zone", "example.org", "--key", "ddns", "--allow", "update")
	addr, port, err := net.SplitHostPort(followerOf(t, c).Query)
	must(t, err)
	key := writeFile(t, filepath.Join(t.TempDir(), "key"), run(t, c, "key", "export", "ddns"))
	out, err := runProgram(t, nil, "server "+addr+" "+port+
		"\nzone example.org\nupdate add dyn.example.org 60 TXT \"by UPDATE\"\n"+
		"update delete www.example.org AAAA\nupdate delete mail.example.org\nsend\n",
		requireProgram(t, "nsupdate", "Debian: bind9-dnsutils"), "-k", key)
	if err != nil {
		t.Fatalf("nsupdate: %v %s", err, out)
	}
	verifyZone(t, c, "an UPDATE")

	wantLines(t, followerOf(t, c), "BEGIN", "ADD: a.example.org 60 A 192.0.2.1",
		"ADD: sub.example.org 60 NS ns1.example.org", "REMOVE: host.deep.example.org A", "COMMIT")
	verifyZone(t, c, "a transaction")
	serial := exampleSOA(t, c.Nodes[0]).Serial

	run(t, c, "zone", "load", "--force", "example.org="+exampleZoneFile(t))
	verifyZone(t, c, "a load")

	run(t, c, "zone", "rollback", "example.org", fmt.Sprint(serial))
	verifyZone(t, c, "a rollback")
	waitData(t, c.Nodes[1], "a.example.org.", dns.TypeA, "192.0.2.1")

	c.Nodes[leaderIndex(t, c)].Kill()
	wantLine(t, runningFollower(t, c), "ADD: later.example.org 300 A 192.0.2.9", "OK")
	verifyZone(t, c, "a record added under a new leader")

	run(t, c, "zone", "delete", "--force", "example.org")
	run(t, c, "zone", "create", "example.org")
	run(t, c, "zone", "rollback", "example.org", fmt.Sprint(serial))
	if out := run(t, c, "zone", "dump", "example.org"); !strings.Contains(out, "a.example.org.") ||
		strings.Contains(out, "RRSIG") || strings.Contains(out, "DNSKEY") {
		t.Errorf("recreated without DNSSEC and rolled back: %s", out)
	}
}

// exampleSOA returns the SOA record that a node serves for example.org.
func exampleSOA(t *testing.T, n *eidertest.Node) *dns.SOA {
	t.Helper()
	r, err := n.Ask("udp", "example.org.", dns.TypeSOA)
	must(t, err)
	for _, rr := range r.Answer {
		if soa, ok := rr.(*dns.SOA); ok {
			return soa
		}
	}
	t.Fatalf("node %s has no SOA: %v", n.ID, r)
	return nil
}

// validationQueries has one query for each kind of signed response.
var validationQueries = []struct{ name, qtype, description string }{
	{"www.example.org", "A", "data"},
	{"www.example.org", "MX", "no data"},
	{"deep.example.org", "A", "no data at an empty non-terminal"},
	{"nowhere.example.org", "A", "no such name"},
	{"any.apps.example.org", "A", "a wildcard"},
	{"any.apps.example.org", "AAAA", "no data at a wildcard"},
	{"shop.example.org", "A", "a CNAME chain"},
	{"example.org", "DNSKEY", "the keys"},
}

// Validators accept the responses of every node, with the zone's key as trust anchor.
func TestValidatorsAcceptResponses(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	c := startSigningCluster(t, 3, "on,ed25519")
	file, dnskey := trustAnchor(t, c, "example.org")
	delv, unbound := requireProgram(t, "delv", "Debian: bind9-dnsutils"), requireProgram(t, "unbound", "Debian: unbound")
	for _, node := range c.Nodes {
		addr, port, err := net.SplitHostPort(node.Query)
		must(t, err)
		for _, q := range validationQueries {
			out, err := runProgram(t, nil, "", delv, "@"+addr, "-p", port, "-a", file, "+root=example.org", q.name, q.qtype)
			if err != nil || !strings.Contains(out, "fully validated") {
				t.Errorf("node %s, %s, delv: %v %s", node.ID, q.description, err, out)
			}
		}
		resolver := startResolverFor(t, unbound, node, "example.org", dnskey)
		for _, q := range validationQueries {
			m := new(dns.Msg)
			m.SetQuestion(q.name+".", dns.StringToType[q.qtype])
			m.SetEdns0(1232, true)
			m.AuthenticatedData = true
			r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, resolver)
			if err != nil || r.Rcode == dns.RcodeServerFailure || !r.AuthenticatedData {
				t.Errorf("node %s, %s, unbound: %v %v", node.ID, q.description, err, r)
			}
		}
	}
}

// startResolverFor starts unbound with one node as the server for a zone and the zone's key as its
// only trust anchor.
func startResolverFor(t *testing.T, unbound string, node *eidertest.Node, apex, dnskey string) (addr string) {
	t.Helper()
	return startResolver(t, unbound, dnskey, [2]string{apex, node.Query})
}

// startResolver starts unbound with one trust anchor. Each element of zones is a stub zone and the
// host:port of its server.
func startResolver(t *testing.T, unbound, dnskey string, zones ...[2]string) (addr string) {
	t.Helper()
	dir := t.TempDir()
	free, err := eidertest.FreePorts(1)
	must(t, err)
	var stubs strings.Builder
	for _, z := range zones {
		fmt.Fprintf(&stubs, "stub-zone:\n  name: %q\n  stub-addr: %s\n", z[0], strings.Replace(z[1], ":", "@", 1))
	}
	config := writeFile(t, filepath.Join(dir, "unbound.conf"), fmt.Sprintf(`server:
  interface: 127.0.0.1@%d
  directory: %q
  username: ""
  chroot: ""
  pidfile: ""
  use-syslog: no
  do-daemonize: no
  do-not-query-localhost: no
  local-zone: "test." nodefault
  num-threads: 1
  module-config: "validator iterator"
  ede: yes
  trust-anchor: %q
remote-control:
  control-enable: no
`, free[0], dir, dnskey)+stubs.String())
	startDaemon(t, nil, dir, unbound, "-d", "-c", config)
	addr = fmt.Sprintf("127.0.0.1:%d", free[0])
	must(t, eidertest.Until("unbound responds", func() bool {
		m := new(dns.Msg)
		m.SetQuestion(zones[0][0]+".", dns.TypeSOA)
		r, _, err := (&dns.Client{Timeout: time.Second}).Exchange(m, addr)
		return err == nil && r != nil
	}))
	return addr
}

// The leader, including a new one, renews signatures long before they expire, even while it
// constantly checks for key transitions (propagation=1s).
func TestSignaturesAreRenewed(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	c := startSigningCluster(t, 3, "on,validity=1m,propagation=1s")
	first := signatureOver(t, c.Nodes[0], "www.example.org.", dns.TypeA)
	must(t, eidertest.Until("the signature is renewed", func() bool {
		return signatureOver(t, c.Nodes[0], "www.example.org.", dns.TypeA).Expiration > first.Expiration
	}))
	c.Nodes[leaderIndex(t, c)].Kill()
	second := signatureOver(t, runningFollower(t, c), "www.example.org.", dns.TypeA)
	must(t, eidertest.Until("a new leader renews the signature", func() bool {
		return signatureOver(t, runningFollower(t, c), "www.example.org.", dns.TypeA).Expiration > second.Expiration
	}))
	verifyZone(t, c, "renewed")
}

// signatureOver returns the RRSIG record in a node's response.
func signatureOver(t *testing.T, n *eidertest.Node, name string, qtype uint16) *dns.RRSIG {
	t.Helper()
	m := new(dns.Msg)
	m.SetQuestion(name, qtype)
	m.SetEdns0(1232, true)
	r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, n.Query)
	must(t, err)
	for _, rr := range r.Answer {
		if sig, ok := rr.(*dns.RRSIG); ok {
			return sig
		}
	}
	t.Fatalf("no signature over %s: %v", name, r)
	return nil
}

// A zone signed by BIND moves to Eider with its keys and has valid signatures throughout.
func TestImportSignedZoneWithKeys(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	keygen := requireProgram(t, "dnssec-keygen", "Debian: bind9-utils")
	signzone := requireProgram(t, "dnssec-signzone", "Debian: bind9-utils")
	c := startCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	run(t, c, "key", "init-secret")
	dir := t.TempDir()
	args := []string{"zone", "load", "example.org=" + filepath.Join(dir, "signed")}
	imports := []string{"dnssec", "import", "example.org"}
	for _, kind := range [][]string{{"-f", "KSK"}, nil} {
		out, err := exec.Command(keygen, append(kind, "-q", "-K", dir, "-a", "ECDSAP256SHA256", "example.org")...).Output()
		must(t, err)
		imports = append(imports, filepath.Join(dir, strings.TrimSpace(string(out))+".private"))
	}
	if out, err := exec.Command(signzone, "-S", "-K", dir, "-d", dir, "-o", "example.org",
		"-f", filepath.Join(dir, "signed"), exampleZoneFile(t)).CombinedOutput(); err != nil {
		t.Fatalf("dnssec-signzone: %v %s", err, out)
	}
	run(t, c, args...)
	before := c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)
	if out, err := c.Run("zone", "set", "example.org", "dnssec=on", "-c", c.Config); err == nil ||
		!strings.Contains(out, "eider dnssec import") {
		t.Errorf("signing without importing the keys: %v %s", err, out)
	}
	if out, err := c.Run(append(imports[:4:4], "-c", c.Config)...); err != nil {
		t.Errorf("importing one of two keys: %v %s", err, out)
	}
	if out, err := c.Run("zone", "set", "example.org", "dnssec=on", "-c", c.Config); err == nil ||
		!strings.Contains(out, "publishes keys that were not imported") {
		t.Errorf("signing with one of two keys: %v %s", err, out)
	}
	run(t, c, imports...)
	run(t, c, "zone", "set", "example.org", "dnssec=on")
	verifyZone(t, c, "moved")
	after := c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)
	if !slices.Equal(slices.Sorted(slices.Values(before)), slices.Sorted(slices.Values(after))) {
		t.Errorf("the keys changed from %q to %q", before, after)
	}
	wantLine(t, c.Nodes[0], "ADD: new.example.org 300 A 192.0.2.9", "OK")
	verifyZone(t, c, "moved and changed")
	out := filepath.Join(dir, "out")
	run(t, c, "dnssec", "export", "example.org", out)
	for _, path := range imports[3:] {
		imported, err := os.ReadFile(path)
		must(t, err)
		exported, err := os.ReadFile(filepath.Join(out, filepath.Base(path)))
		must(t, err)
		key := regexp.MustCompile(`(?m)^PrivateKey: .*$`)
		if key.FindString(string(imported)) != key.FindString(string(exported)) {
			t.Errorf("the exported key %s differs from the imported one", filepath.Base(path))
		}
	}
}

// A signed zone keeps its keys when a backup is restored into another cluster.
func TestBackupOfSignedZone(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	c := startSigningCluster(t, 1, "on")
	keys := c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)
	file := filepath.Join(t.TempDir(), "eider.backup")
	run(t, c, "backup", file)
	other := newCluster(t, 1, map[string]any{"secret_file": filepath.Join(c.Dir, "secret.key")})
	must(t, other.StartAll())
	leaderIndex(t, other)
	run(t, other, "restore", file)
	verifyZone(t, other, "restored")
	if got := other.Nodes[0].Data("example.org.", dns.TypeDNSKEY); !slices.Equal(got, keys) {
		t.Errorf("the keys changed from %q to %q", keys, got)
	}
	wantLine(t, other.Nodes[0], "ADD: new.example.org 300 A 192.0.2.9", "OK")
	verifyZone(t, other, "restored and changed")
}

// A secondary that requests IXFR from the nodes in turn always has the same content as an AXFR.
func TestIXFROfSignedZone(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	c := startSigningCluster(t, 3, "on")
	run(t, c, "acl", "add", "--zone", "example.org", "--prefix", "127.0.0.1", "--allow", "transfer")
	incremental := transferExampleZone(t, c.Nodes[0], 0, nil)
	for i, line := range []string{
		"ADD: a.example.org 60 A 192.0.2.1", "REMOVE: mail.example.org", "ADD: b.a.example.org 60 TXT x",
		"ADD: cut.example.org 60 NS ns.elsewhere.test", "REMOVE: a.example.org A", "ADD: *.wild.example.org 60 A 192.0.2.2",
	} {
		wantLine(t, c.Nodes[i%3], line, "OK")
		node := c.Nodes[(i+1)%3]
		serial := exampleSOA(t, c.Nodes[i%3]).Serial
		must(t, eidertest.Until("the node has the new serial", func() bool { return exampleSOA(t, node).Serial == serial }))
		incremental = transferExampleZone(t, node, incremental.serial, incremental.records)
		full := transferExampleZone(t, node, 0, nil)
		if incremental.serial != full.serial || !maps.Equal(incremental.records, full.records) {
			t.Fatalf("after %q, node %s: IXFR and AXFR yield different zones", line, node.ID)
		}
	}
}

type transferredZone struct {
	serial  uint32
	records map[string]bool
}

// transferExampleZone transfers example.org by AXFR if records is nil, or else applies an IXFR to
// records.
func transferExampleZone(t *testing.T, n *eidertest.Node, serial uint32, records map[string]bool) transferredZone {
	t.Helper()
	m := new(dns.Msg)
	if records == nil {
		m.SetAxfr("example.org.")
	} else {
		m.SetIxfr("example.org.", serial, "ns1.example.org.", "hostmaster.example.org.")
	}
	in, err := new(dns.Transfer).In(m, n.Query)
	must(t, err)
	var list []dns.RR
	for e := range in {
		must(t, e.Error)
		list = append(list, e.RR...)
	}
	last := list[0].(*dns.SOA).Serial
	if records == nil {
		records = make(map[string]bool)
		for _, rr := range list {
			records[rr.String()] = true
		}
		return transferredZone{last, records}
	}
	if len(list) > 1 {
		if _, isIncremental := list[1].(*dns.SOA); !isIncremental {
			t.Fatalf("node %s sent the whole zone for an IXFR from serial %d", n.ID, serial)
		}
	}
	records = maps.Clone(records)
	adding := true
	for _, rr := range list[1 : len(list)-1] {
		if rr.Header().Rrtype == dns.TypeSOA {
			adding = !adding
		}
		if adding {
			records[rr.String()] = true
		} else {
			delete(records, rr.String())
		}
	}
	return transferredZone{last, records}
}
