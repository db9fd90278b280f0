package dnssec_test

import (
	"net"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// validateWithDelv validates each kind of signed response from a node with delv.
func validateWithDelv(t *testing.T, node *eidertest.Node, anchor, stage string) {
	t.Helper()
	addr, port, err := net.SplitHostPort(node.Query)
	require.NoError(t, err)
	for _, q := range validationQueries {
		out, err := RunProgram(t, nil, "", RequireProgram(t, "delv", "Debian: bind9-dnsutils"), "@"+addr,
			"-p", port, "-a", anchor, "+root=example.org", q.name, q.qtype)
		require.NoError(t, err, "%s: %s", stage, out)
		assert.Contains(t, out, "fully validated", stage)
	}
}

// A zone with NSEC3 and a ZONEMD digest validates, and still does after switching to NSEC.
func TestNSEC3AndBackToNSEC(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on,nsec3,propagation=1s")
	node := c.Nodes[0]

	denialType := func() uint16 {
		m := new(dns.Msg)
		m.SetQuestion("nowhere.example.org.", dns.TypeA)
		m.SetEdns0(1232, true)
		r, _, err := (&dns.Client{Net: "tcp", Timeout: eidertest.Patience}).Exchange(m, node.Query)
		require.NoError(t, err)

		for _, rr := range r.Ns {
			if t := rr.Header().Rrtype; t == dns.TypeNSEC || t == dns.TypeNSEC3 {
				return t
			}
		}
		return 0
	}

	file, _ := TrustAnchor(t, c, "example.org")
	Run(t, c, "zone", "set", "example.org", "zonemd=sha384")
	WantLine(t, node, "ADD: new.deep.er.example.org 300 A 192.0.2.9", "OK")
	assert.Equal(t, dns.TypeNSEC3, denialType())

	VerifyZone(t, c, "with NSEC3")
	validateWithDelv(t, node, file, "with NSEC3")

	t.Run("the digest is valid", func(t *testing.T) {
		path := WriteFile(t, filepath.Join(t.TempDir(), "zone"), Run(t, c, "zone", "dump", "example.org"))
		text, _ := os.ReadFile(path)
		assert.Contains(t, string(text), "ZONEMD", "the zone has no digest")
		if verifier, err := exec.LookPath("ldns-verify-zone"); err == nil {
			out, err := exec.Command(verifier, "-Z", path).CombinedOutput()
			assert.NoError(t, err, "verifying the digest: %s", out)
		}
	})

	Run(t, c, "zone", "set", "example.org", "dnssec=on,nsec,propagation=1s")
	testenv.Until(t, "responses use NSEC", func() bool { return denialType() == dns.TypeNSEC })
	validateWithDelv(t, node, file, "with NSEC")
	testenv.Until(t, "the NSEC3 chain is removed", func() bool {
		return !strings.Contains(Run(t, c, "zone", "dump", "example.org"), "NSEC3")
	})
	VerifyZone(t, c, "with NSEC")
}
