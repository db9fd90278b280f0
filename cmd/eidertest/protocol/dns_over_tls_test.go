package protocol_test

import (
	"fmt"
	"maps"
	"os"
	"path/filepath"
	"regexp"
	"strconv"
	"strings"
	"syscall"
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

// startEncryptedCluster starts n nodes with encrypted transports. They allow encrypted transfers of
// zone.test with xfrKey. The first n ports are for TLS and QUIC, the next n for HTTPS.
func startEncryptedCluster(t *testing.T, n int, cert *ServerCertificate, extra ...map[string]any) (c *eidertest.Cluster, ports []int) {
	t.Helper()
	settings := map[string]any{"secret_file": "secret.key"}
	for _, more := range extra {
		maps.Copy(settings, more)
	}
	c = NewCluster(t, n, settings)
	ports, err := eidertest.FreePorts(2 * n)
	require.NoError(t, err)
	for i, node := range c.Nodes {
		addr := fmt.Sprintf("127.0.0.1:%d", ports[i])
		require.NoError(t, node.Own(map[string]any{
			"query_tls_loc": addr, "query_quic_loc": addr, "query_https_loc": fmt.Sprintf("127.0.0.1:%d", ports[n+i]),
			"query_cert_file": cert.Cert, "query_key_file": cert.Key,
		}))
	}
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(secondaryZone), 0o644))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))
	for _, node := range c.Nodes {
		WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")
	}
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", xfrKey, "--secret", UpdateSecret)
	Run(t, c, "acl", "add", "--zone", "zone.test", "--key", xfrKey, "--tls", "--allow", "transfer")
	return c, ports
}

// kdig gets the same responses over TLS, QUIC and HTTPS as over TCP and verifies the certificate,
// also after a renewal. A zone transfer works over TLS and QUIC and is refused otherwise.
func TestKdigOverTLS(t *testing.T) {
	t.Parallel()
	kdig := RequireProgram(t, "kdig", "Debian: knot-dnsutils")
	cert := NewServerCertificate(t)
	c, ports := startEncryptedCluster(t, 1, cert)
	node := c.Nodes[0]

	runKdig := func(transport []string, args ...string) string {
		port := strconv.Itoa(ports[0])
		switch {
		case transport[0] == "+tcp":
			_, port = HostPort(t, node)
		case strings.HasPrefix(transport[0], "+https"):
			port = strconv.Itoa(ports[1])
		}

		out, err := RunProgram(t, nil, "", kdig,
			append(append([]string{"@127.0.0.1", "-p", port, "+retry=0", "+noidn"}, transport...), args...)...)
		if err != nil {
			t.Logf("kdig %v %v: %v", transport, args, err)
		}
		return out
	}

	// Kdig 3.2 cannot check certificates over QUIC.
	tls := []string{"+tls", "+tls-ca=" + cert.CA, "+tls-hostname=" + TLSServerName}
	quic := []string{"+quic"}
	tcp := []string{"+tcp"}
	https := [][]string{append([]string{"+https"}, tls[1:]...), append([]string{"+https-get"}, tls[1:]...)}

	// Every transport gives the responses of TCP.
	for _, query := range [][]string{
		{"www.zone.test", "A"},
		{"a.wild.zone.test", "TXT"},
		{"x.child.zone.test", "A"},
		{"none.zone.test", "A"},
		{"zone.test", "SOA", "+dnssec"},
	} {
		query = append(query, "+noall", "+header", "+answer", "+authority", "+additional", "+noheader")
		want := runKdig(tcp, query...)
		for _, transport := range append(https, tls, quic) {
			got := runKdig(transport, query...)
			assert.Equal(t, want, got, "%v %s", query, transport[0])
			assert.Contains(t, got, "zone.test.", "%v %s", query, transport[0])
		}
	}

	out := runKdig([]string{"+tls", "+tls-ca=" + cert.CA, "+tls-hostname=ns2.example.com"}, "www.zone.test")
	assert.NotContains(t, out, "192.0.2.80", "the certificate was accepted for a wrong name")

	// The commands of docs/proxies.md work.
	block := strings.NewReplacer(TLSServerName, TLSServerName, "kdig +tls",
		fmt.Sprintf("%s -p %d +tls +tls-ca=%s", kdig, ports[0], cert.CA), "kdig +quic", fmt.Sprintf("%s -p %d +quic", kdig, ports[0]),
		"kdig +https", fmt.Sprintf("%s -p %d +https +tls-ca=%s", kdig, ports[1], cert.CA), "192.0.2.1",
		"127.0.0.1", "example.com", "zone.test",
		"eider acl add", fmt.Sprintf("%s acl add -c %s", Binary, c.Config)).Replace(ManualBlock(t, "over tls: commands"))
	out, err := RunProgram(t, nil, "", "sh", "-euc", block)
	assert.NoError(t, err, out)
	assert.Equal(t, 3, strings.Count(out, "192.0.2.80"), out)
	assert.Contains(t, out, "OK index=")

	// Only TLS and QUIC carry transfers.
	axfr := []string{"zone.test", "AXFR", "-y", "hmac-sha256:" + xfrKey + ":" + UpdateSecret}
	for _, transport := range [][]string{tls, quic} {
		out := runKdig(transport, axfr...)
		assert.Contains(t, out, "192.0.2.80", "AXFR %s", transport[0])
		assert.Equal(t, 2, strings.Count(out, "\tSOA\t"), "AXFR %s:\n%s", transport[0], out)
		out = runKdig(transport, "zone.test", "IXFR=1", "-y", axfr[3])
		assert.Contains(t, out, "SOA", "IXFR %s", transport[0])
		assert.NotContains(t, out, "REFUSED", "IXFR %s", transport[0])
	}
	for _, transport := range append(https, tcp) {
		out := runKdig(transport, axfr...)
		assert.NotContains(t, out, "192.0.2.80", "AXFR %s", transport[0])
		assert.Contains(t, out, "REFUSED", "AXFR %s", transport[0])
	}

	// A renewed certificate is loaded, with or without a signal.
	var status struct {
		End   time.Time `json:"query_certificate_expires"`
		Addrs []string  `json:"query_tls_addrs"`
		QUIC  []string  `json:"query_quic_addrs"`
		HTTPS []string  `json:"query_https_addrs"`
	}

	for _, signal := range []bool{false, true} {
		expires := cert.Renew(t, 24*time.Hour+map[bool]time.Duration{true: time.Hour}[signal])
		if signal {
			node.Signal(syscall.SIGHUP)
		}
		testenv.Until(t, "the status reports the renewed certificate", func() bool {
			return node.Get("/v1/status", &status) == nil && status.End.Equal(expires)
		})
		addrs := []string{fmt.Sprintf("127.0.0.1:%d", ports[0])}
		assert.Equal(t, addrs, status.Addrs)
		assert.Equal(t, addrs, status.QUIC)
		assert.Len(t, status.HTTPS, 1)

		out := runKdig([]string{"+tls", "+tls-pin=" + strings.TrimPrefix(cert.Pin, "pin-sha256=")}, "www.zone.test")
		assert.Contains(t, out, "192.0.2.80", "with the pin of the renewed certificate")

		conn, err := newEncryptedClient(t, node, ports, cert, "127.0.0.1").dialQUIC(t.Context())
		require.NoError(t, err)
		assert.WithinDuration(t, expires, conn.ConnectionState().TLS.PeerCertificates[0].NotAfter, 0, "over QUIC")

		_ = conn.CloseWithError(0, "")
	}

	// Certificates are backdated by an hour.
	for lifetime, warned := range map[time.Duration]bool{24 * time.Hour: false, 10 * time.Minute: true} {
		expires := cert.Renew(t, lifetime)
		node.Signal(syscall.SIGHUP)
		testenv.Until(t, "the renewed certificate is loaded", func() bool {
			return node.Get("/v1/status", &status) == nil && status.End.Equal(expires)
		})
		out := Run(t, c, "cluster", "status")
		assert.Equal(t, warned, strings.Contains(out, "the certificate for DNS over TLS expires"), "%v before the certificate expires:\n%s",
			lifetime, out)
	}

	assert.GreaterOrEqual(t, MetricValue(t, node, `eider_dns_tls_connections_total{event="accepted"}`), 9)
	assert.Positive(t, MetricValue(t, node, `eider_dns_tls_connections_total{event="failed"}`))
	assert.GreaterOrEqual(t, MetricValue(t, node, `eider_dns_quic_connections_total{event="accepted"}`), 9)
}

// tlsSecondaries are third-party servers that can transfer zones over TLS, with the configuration
// that they need in addition to the manual's block.
var tlsSecondaries = []struct {
	*otherservers.Make
	options, config string
}{
	{otherservers.BIND, "  allow-transfer { 127.0.0.1; };\n  notify no;\n  min-retry-time 1;\n", ""},
	{otherservers.NSD, `  tls-cert-bundle: "/etc/ssl/certs/ca-certificates.crt"` + "\n", ""},
	{otherservers.Knot, "", `remote:
  - id: ns1
    address: 127.0.0.1@PORT
    key: xfr-key
    tls: on
acl:
  - id: from-eider
    key: xfr-key
    action: notify
zone:
  - domain: zone.test
    storage: "DIR"
    master: ns1
    acl: from-eider
`},
}

// knotBefore34 matches `knotd --version` of releases that cannot transfer zones over TLS.
var knotBefore34 = regexp.MustCompile(`version ([12]\.|3\.[0-3]\.)`)

// Secondaries configured as in the manual transfer a zone from a follower that allows only TLS, and
// follow its changes.
func TestSecondariesOverTLS(t *testing.T) {
	t.Parallel()
	cert := NewServerCertificate(t)
	c, ports := startEncryptedCluster(t, 3, cert)
	var many strings.Builder // about twenty messages per transfer
	for i := range 1200 {
		fmt.Fprintf(&many, "t%d.zone.test. 300 TXT \"%s\"\n", i, strings.Repeat("t", 230))
	}
	Run(t, c, "record", "add", "--split", "-f", WriteFile(t, filepath.Join(t.TempDir(), "many"), many.String()))

	for _, tool := range tlsSecondaries {
		t.Run(tool.Name, func(t *testing.T) {
			RequireServers(t, tool.Make)
			block := ""
			path, _ := tool.Path()
			if tool.Make != otherservers.Knot {
				block = ManualBlock(t, "over tls: "+tool.Name)
			} else if out, err := RunProgram(t, nil, "", path, "--version"); err != nil || knotBefore34.MatchString(out) {
				t.Skipf("%s cannot transfer over TLS; Knot 3.4 can (%v)", strings.TrimSpace(out), err)
			}

			follower := (LeaderIndex(t, c) + 1) % len(c.Nodes)
			dir := t.TempDir()
			replacer := strings.NewReplacer("DIR", dir, TLSServerName, TLSServerName, "192.0.2.1 port 853",
				fmt.Sprintf("127.0.0.1 port %d", ports[follower]), "AXFR 192.0.2.1", fmt.Sprintf("AXFR 127.0.0.1@%d", ports[follower]),
				"192.0.2.0/24", "127.0.0.1", "example.com", "zone.test", "/etc/ssl/certs/ca-certificates.crt",
				cert.CA, "PORT", strconv.Itoa(ports[follower]))

			server := tool.StartForTest(t, otherservers.Setup{
				Dir:     dir,
				Keys:    []otherservers.Key{{Name: xfrKey, Secret: UpdateSecret}},
				Options: replacer.Replace(tool.options),
				Config:  replacer.Replace(tool.config + block),
			})

			port := server.Addr[strings.LastIndexByte(server.Addr, ':')+1:]
			Run(t, c, "zone", "set", "zone.test", "notify=127.0.0.1@"+port+"%"+xfrKey)
			for i := range 12 { // NSD 4.6 hung in two transfers of seven
				serial := serialOf(c.Nodes[follower].Query)
				err := eidertest.Until(tool.Name+" has the zone", func() bool { return serialOf("127.0.0.1:"+port) == serial })
				if err != nil {
					t.Fatalf("%v: the secondary has serial %d, the node %d", err, serialOf("127.0.0.1:"+port), serial)
				}
				WantLine(t, c.Nodes[follower], fmt.Sprintf("ADD: %s%d.zone.test A 192.0.2.1", tool.Name, i), "OK")
			}
			assert.GreaterOrEqual(t, MetricValue(t, c.Nodes[follower], `eider_dns_tls_connections_total{event="accepted"}`), 2)
		})
	}
}

// Secondary zones are transferred over TLS from another cluster, BIND and NSD. The primary must
// match the configured name or key pin. NOTIFY is accepted in plain text.
func TestRacedTransferInOverTLS(t *testing.T) {
	t.Parallel()
	cert := NewServerCertificate(t)
	other := NewServerCertificate(t)
	source, ports := startEncryptedCluster(t, 1, cert)
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key", "primary_ca_file": cert.CA})
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte("own.test. SOA ns h 1 3600 900 1209600 60\nown.test. NS ns.example.\n"), 0o644))
	require.NoError(t, c.StartAll("-z", ZoneFile(c)))
	WaitRcode(t, c, "own.test", dns.RcodeSuccess)
	Run(t, c, "key", "init-secret")
	Run(t, c, "key", "add", xfrKey, "--secret", UpdateSecret)
	primary := fmt.Sprintf("tls://127.0.0.1@%d%%%s", ports[0], xfrKey)

	Run(t, c, "zone", "create", "zone.test", "primaries="+primary+"#ns2.example.com")
	tests := []struct{ rule, primary, want string }{
		{rule: "wrong name", primary: primary + "#ns2.example.com", want: "not ns2.example.com"},
		{rule: "wrong key", primary: primary + "#" + other.Pin, want: "wrong server key " + cert.Pin},
		{rule: "plain text", primary: fmt.Sprintf("%s%%%s", strings.Replace(source.Nodes[0].Query, ":", "@", 1), xfrKey), want: "REFUSED"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			Run(t, c, "zone", "set", "zone.test", "primaries="+tt.primary)
			err := eidertest.Until("the transfer error is reported", func() bool {
				return strings.Contains(ZoneDetails(t, c, c.Nodes[LeaderIndex(t, c)], "zone.test").Secondary.Error, tt.want)
			})
			if err != nil {
				t.Errorf("%v: the state is %+v, want the error %q",
					err, ZoneDetails(t, c, c.Nodes[LeaderIndex(t, c)], "zone.test").Secondary, tt.want)
			}

			r, err := c.Nodes[0].Ask("udp", "www.zone.test.", dns.TypeA)
			require.NoError(t, err)
			assert.Equal(t, dns.RcodeServerFailure, r.Rcode)
		})
	}

	// The right name, the right pin and no authentication all work.
	Run(t, source, "zone", "set", "zone.test", "notify="+strings.Replace(FollowerOf(t, c).Query, ":", "@", 1)+"%"+xfrKey)
	for i, server := range []string{"#" + TLSServerName, "#" + cert.Pin, ""} {
		Run(t, c, "zone", "set", "zone.test", "primaries="+primary+server)
		WaitRcode(t, c, "zone.test", dns.RcodeSuccess)
		name := fmt.Sprintf("n%d.zone.test.", i)
		WantLine(t, source.Nodes[0], "ADD: "+name+" A 192.0.2.1", "OK")
		for _, node := range c.Nodes {
			WaitData(t, node, name, dns.TypeA, "192.0.2.1") // REFRESH is an hour
		}
		out := Run(t, c, "zone", "show", "zone.test")
		assert.Equal(t, server == "", strings.Contains(out, "is not authenticated"), "zone show with %q:\n%s", server, out)
		assert.Contains(t, out, primary+server, "zone show with %q", server)
	}

	out, err := c.Run("zone", "load", "-c", c.Config, "copy.test", "--from-primary", primary+"#"+TLSServerName, "--ca-file", cert.CA)
	require.Error(t, err, "zone load of a zone that the primary lacks")
	assert.Contains(t, out, "NOTAUTH")

	for m, s := range map[*otherservers.Make]otherservers.Setup{
		otherservers.BIND: {
			Options: "  listen-on port OWN tls here { 127.0.0.1; };\n" +
				"  allow-transfer port OWN transport tls { key xfr-key; };\n  notify no;\n",
			Config: "tls here { cert-file \"CERT\"; key-file \"KEY\"; };\n",
		},
		otherservers.NSD: {
			Options: "  ip-address: 127.0.0.1@OWN\n  tls-port: OWN\n  tls-service-key: \"KEY\"\n  tls-service-pem: \"CERT\"\n",
			Zones:   []otherservers.Zone{{More: "  provide-xfr: 127.0.0.1 xfr-key\n"}},
		},
	} {
		t.Run(m.Name, func(t *testing.T) {
			free, err := eidertest.FreePorts(1)
			require.NoError(t, err)
			apex := m.Name + ".test"
			replacer := strings.NewReplacer("CERT", cert.Cert, "KEY", cert.Key, "OWN", strconv.Itoa(free[0]))
			s.Dir, s.Options, s.Config, s.Keys = t.TempDir(), replacer.Replace(s.Options),
				replacer.Replace(s.Config), []otherservers.Key{{Name: xfrKey, Secret: UpdateSecret}}
			if s.Zones == nil {
				s.Zones = make([]otherservers.Zone, 1)
			}
			s.Zones[0].Apex = apex
			s.Zones[0].File = "zone"
			require.NoError(t, os.WriteFile(filepath.Join(s.Dir, "zone"), fmt.Appendf(nil, ExternalZone, apex, 3600), 0o644))
			server := m.StartForTest(t, s)

			Run(t, c, "zone", "create", apex, fmt.Sprintf("primaries=tls://127.0.0.1@%d%%%s#%s", free[0], xfrKey, TLSServerName))
			WaitRcode(t, c, apex, dns.RcodeSuccess)
			lines, serial := TransferOf(server.Addr, apex, xfrKey+".")
			if m == otherservers.BIND { // the test proves nothing if the server allows plain text
				assert.Empty(t, lines, "transfer in plain text")
				assert.Zero(t, serial, "transfer in plain text")
			}
		})
	}
}
