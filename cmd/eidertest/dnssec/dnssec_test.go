package dnssec_test

import (
	"maps"
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// exampleSOA returns the SOA record that a node serves for example.org.
func exampleSOA(t *testing.T, n *eidertest.Node) *dns.SOA {
	t.Helper()
	r, err := n.Ask("udp", "example.org.", dns.TypeSOA)
	require.NoError(t, err)
	for _, rr := range r.Answer {
		if soa, ok := rr.(*dns.SOA); ok {
			return soa
		}
	}
	require.FailNow(t, "no SOA record", "node %s: %v", n.ID, r)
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
	c := StartSigningCluster(t, 3, "on,ed25519")
	file, dnskey := TrustAnchor(t, c, "example.org")
	delv := RequireProgram(t, "delv", "Debian: bind9-dnsutils")
	unbound := RequireProgram(t, "unbound", "Debian: unbound")

	for _, node := range c.Nodes {
		addr, port, err := net.SplitHostPort(node.Query)
		require.NoError(t, err)
		for _, q := range validationQueries {
			out, err := RunProgram(t, nil, "", delv, "@"+addr, "-p", port, "-a", file, "+root=example.org", q.name, q.qtype)
			require.NoError(t, err, "node %s, %s, delv: %s", node.ID, q.description, out)
			assert.Contains(t, out, "fully validated", "node %s, %s, delv", node.ID, q.description)
		}

		resolver := startResolverFor(t, unbound, node, "example.org", dnskey)
		for _, q := range validationQueries {
			m := new(dns.Msg)
			m.SetQuestion(q.name+".", dns.StringToType[q.qtype])
			m.SetEdns0(1232, true)
			m.AuthenticatedData = true
			r, _, err := (&dns.Client{Timeout: eidertest.Patience}).Exchange(m, resolver)
			require.NoError(t, err, "node %s, %s, unbound", node.ID, q.description)
			assert.NotEqual(t, dns.RcodeServerFailure, r.Rcode, "node %s, %s, unbound: %+v", node.ID, q.description, r)
			assert.True(t, r.AuthenticatedData, "node %s, %s, unbound: %+v", node.ID, q.description, r)
		}
	}
}

// startResolverFor starts unbound with one node as the server for a zone and the zone's key as its
// only trust anchor.
func startResolverFor(t *testing.T, unbound string, node *eidertest.Node, apex, dnskey string) (addr string) {
	t.Helper()
	return StartResolver(t, unbound, dnskey, [2]string{apex, node.Query})
}

// The leader, including a new one, renews signatures long before they expire, even while it
// constantly checks for key transitions (propagation=1s).
func TestSignaturesAreRenewed(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 3, "on,validity=1m,propagation=1s")
	first := SignatureOver(t, c.Nodes[0], "www.example.org.", dns.TypeA)
	testenv.Until(t, "the signature is renewed", func() bool {
		return SignatureOver(t, c.Nodes[0], "www.example.org.", dns.TypeA).Expiration > first.Expiration
	})
	c.Nodes[LeaderIndex(t, c)].Kill()
	second := SignatureOver(t, RunningFollower(t, c), "www.example.org.", dns.TypeA)
	testenv.Until(t, "a new leader renews the signature", func() bool {
		return SignatureOver(t, RunningFollower(t, c), "www.example.org.", dns.TypeA).Expiration > second.Expiration
	})
	VerifyZone(t, c, "renewed")
}

// A zone signed by BIND moves to Eider with its keys and has valid signatures throughout.
func TestImportSignedZoneWithKeys(t *testing.T) {
	t.Parallel()
	keygen := RequireProgram(t, "dnssec-keygen", "Debian: bind9-utils")
	signzone := RequireProgram(t, "dnssec-signzone", "Debian: bind9-utils")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	dir := t.TempDir()
	load := []string{"zone", "load", "example.org=" + filepath.Join(dir, "signed")}
	imports := []string{"dnssec", "import", "example.org"}

	for _, kind := range [][]string{{"-f", "KSK"}, nil} {
		out, err := exec.Command(keygen, append(kind, "-q", "-K", dir, "-a", "ECDSAP256SHA256", "example.org")...).Output()
		require.NoError(t, err)
		imports = append(imports, filepath.Join(dir, strings.TrimSpace(string(out))+".private"))
	}

	output, err := exec.Command(signzone, "-S", "-K", dir, "-d", dir, "-o", "example.org",
		"-f", filepath.Join(dir, "signed"), ExampleZoneFile(t)).CombinedOutput()
	require.NoError(t, err, "dnssec-signzone: %s", output)
	Run(t, c, load...)
	before := c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)

	t.Run("signing needs all published keys", func(t *testing.T) {
		out, err := c.Run("zone", "set", "example.org", "dnssec=on", "-c", c.Config)
		require.Error(t, err, "signing without importing the keys: %s", out)
		assert.Contains(t, out, "eider dnssec import")

		out, err = c.Run(append(imports[:4:4], "-c", c.Config)...)
		assert.NoError(t, err, "importing one of two keys: %s", out)
		out, err = c.Run("zone", "set", "example.org", "dnssec=on", "-c", c.Config)
		require.Error(t, err, "signing with one of two keys: %s", out)
		assert.Contains(t, out, "publishes keys that were not imported")
	})

	t.Run("the zone is signed with the imported keys", func(t *testing.T) {
		Run(t, c, imports...)
		Run(t, c, "zone", "set", "example.org", "dnssec=on")
		VerifyZone(t, c, "moved")
		after := c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)
		assert.ElementsMatch(t, before, after)

		WantLine(t, c.Nodes[0], "ADD: new.example.org 300 A 192.0.2.9", "OK")
		VerifyZone(t, c, "moved and changed")
	})

	t.Run("the exported keys equal the imported ones", func(t *testing.T) {
		exportDir := filepath.Join(dir, "out")
		Run(t, c, "dnssec", "export", "example.org", exportDir)

		for _, path := range imports[3:] {
			imported, err := os.ReadFile(path)
			require.NoError(t, err)
			exported, err := os.ReadFile(filepath.Join(exportDir, filepath.Base(path)))
			require.NoError(t, err)
			key := regexp.MustCompile(`(?m)^PrivateKey: .*$`)
			assert.Equal(t, key.FindString(string(imported)), key.FindString(string(exported)), filepath.Base(path))
		}
	})
}

// A signed zone keeps its keys when a backup is restored into another cluster.
func TestBackupOfSignedZone(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on")
	keys := c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)
	file := filepath.Join(t.TempDir(), "eider.backup")
	Run(t, c, "backup", file)
	other := NewCluster(t, 1, map[string]any{"secret_file": filepath.Join(c.Dir, "secret.key")})
	require.NoError(t, other.StartAll())
	LeaderIndex(t, other)
	Run(t, other, "restore", file)
	VerifyZone(t, other, "restored")
	assert.Equal(t, keys, other.Nodes[0].Data("example.org.", dns.TypeDNSKEY))
	WantLine(t, other.Nodes[0], "ADD: new.example.org 300 A 192.0.2.9", "OK")
	VerifyZone(t, other, "restored and changed")
}

// A secondary that requests IXFR from the nodes in turn always has the same content as an AXFR.
func TestIXFROfSignedZone(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 3, "on")
	Run(t, c, "acl", "add", "--zone", "example.org", "--prefix", "127.0.0.1", "--allow", "transfer")
	incremental := transferExampleZone(t, c.Nodes[0], 0, nil)
	for i, line := range []string{
		"ADD: a.example.org 60 A 192.0.2.1", "REMOVE: mail.example.org", "ADD: b.a.example.org 60 TXT x",
		"ADD: cut.example.org 60 NS ns.elsewhere.test", "REMOVE: a.example.org A", "ADD: *.wild.example.org 60 A 192.0.2.2",
	} {
		WantLine(t, c.Nodes[i%3], line, "OK")
		node := c.Nodes[(i+1)%3]
		serial := exampleSOA(t, c.Nodes[i%3]).Serial
		testenv.Until(t, "the node has the new serial", func() bool { return exampleSOA(t, node).Serial == serial })
		incremental = transferExampleZone(t, node, incremental.serial, incremental.records)
		full := transferExampleZone(t, node, 0, nil)
		require.Equal(t, full.serial, incremental.serial, "AXFR and IXFR after %q, node %s", line, node.ID)
		require.Equal(t, full.records, incremental.records, "AXFR and IXFR after %q, node %s", line, node.ID)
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
	require.NoError(t, err)
	var list []dns.RR

	for e := range in {
		require.NoError(t, e.Error)
		list = append(list, e.RR...)
	}

	last := list[0].(*dns.SOA).Serial
	if records == nil {
		records = make(map[string]bool)
		for _, rr := range list {
			records[rr.String()] = true
		}
		return transferredZone{serial: last, records: records}
	}

	if len(list) > 1 {
		_, isIncremental := list[1].(*dns.SOA)
		require.True(t, isIncremental, "node %s sent the whole zone for an IXFR from serial %d", n.ID, serial)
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

	return transferredZone{serial: last, records: records}
}
