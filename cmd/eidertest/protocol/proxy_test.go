package protocol_test

import (
	"fmt"
	"net"
	"os"
	"path/filepath"
	"runtime"
	"strings"
	"testing"
	"time"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/otherservers"
	"github.com/eider-dns/eider/store/util/testenv"
)

// exchangeFromAddress sends m to server from a local source address.
func exchangeFromAddress(address, network, server string, m *dns.Msg, timeout time.Duration) (*dns.Msg, error) {
	var local net.Addr = &net.UDPAddr{IP: net.ParseIP(address)}
	if network == "tcp" {
		local = &net.TCPAddr{IP: net.ParseIP(address)}
	}
	c := dns.Client{Net: network, Dialer: &net.Dialer{LocalAddr: local, Timeout: timeout}, Timeout: timeout}
	r, _, err := c.Exchange(m, server)
	return r, err
}

// startDnsdist starts dnsdist and returns its address, which replaces FRONT in conf.
func startDnsdist(t *testing.T, dir, conf string) (proxyAddr string) {
	t.Helper()
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	proxyAddr = fmt.Sprintf("127.0.0.1:%d", ports[0])
	file := filepath.Join(dir, "dnsdist.conf")
	require.NoError(t, os.WriteFile(file, []byte(strings.ReplaceAll(conf, "FRONT", proxyAddr)+`setSecurityPollSuffix("")`+"\n"), 0o600))
	server, err := otherservers.Run("dnsdist", dir, proxyAddr, RequireProgram(t, "dnsdist", "Debian: dnsdist"),
		"-C", file, "--supervised", "--disable-syslog")
	require.NoError(t, err)
	t.Cleanup(func() {
		server.Stop()
		if t.Failed() {
			t.Log(server.Log())
		}
	})
	return proxyAddr
}

// Behind dnsdist, configured as in docs/proxies.md, the query ACL and update rules apply to the
// client's own address.
func TestBehindDnsdist(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("needs all of 127.0.0.0/8")
	}
	_, err := config.Parse([]byte(ManualBlock(t, "proxy: config")), "docs/proxies.md")
	require.NoError(t, err)
	RequireProgram(t, "dnsdist", "Debian: dnsdist")

	const proxy, client, denied = "127.0.0.53", "127.0.0.9", "127.0.0.66"
	c := StartCluster(t, 1, map[string]any{"proxy_from": []string{proxy}, "query_acl": map[string]any{"deny": []string{denied}}})
	node := c.Nodes[0]
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", client, "--allow", "update")
	proxyAddr := startDnsdist(t, c.Dir, strings.NewReplacer("192.0.2.5:53", "FRONT", "192.0.2.1:53", node.Query,
		"example.com.", "zone.test.", "useProxyProtocol=true", `useProxyProtocol=true, source="`+proxy+`"`).
		Replace(ManualBlock(t, "proxy: dnsdist")))

	for _, network := range []string{"udp", "tcp"} {
		var r *dns.Msg
		testenv.Until(t, "a response through dnsdist", func() bool {
			r, err = exchangeFromAddress(client, network, proxyAddr, NewQuery("www.zone.test.", ""), 5*time.Second)
			return err == nil && r.Rcode == dns.RcodeSuccess && len(r.Answer) == 1
		})

		testenv.Until(t, "a response to the denied client", func() bool {
			r, err = exchangeFromAddress(denied, network, proxyAddr, NewQuery("www.zone.test.", ""), 5*time.Second)
			return err == nil
		})
		assert.Equal(t, dns.RcodeRefused, r.Rcode, network)
	}

	// The update rule sees the client's address, too.
	for address, want := range map[string]int{client: dns.RcodeSuccess, "127.0.0.10": dns.RcodeRefused} {
		m := new(dns.Msg)
		m.SetUpdate("zone.test.")
		rr, err := dns.NewRR("new.zone.test. 60 A 192.0.2.99")
		require.NoError(t, err)
		m.Insert([]dns.RR{rr})
		var r *dns.Msg

		testenv.Until(t, "a response to the UPDATE", func() bool {
			r, err = exchangeFromAddress(address, "tcp", proxyAddr, m, 10*time.Second)
			return err == nil && r.Rcode != dns.RcodeServerFailure
		})
		assert.Equal(t, want, r.Rcode, "UPDATE from %s", address)
	}

	r, err := exchangeFromAddress(proxy, "udp", node.Query, NewQuery("www.zone.test.", ""), 100*time.Millisecond)
	assert.Error(t, err, "a query from the proxy without a PROXY header was answered:\n%v", r)
	testenv.Until(t, "the drop is counted and logged", func() bool {
		n, err := node.Figure(`eider_dns_dropped_total{reason="proxy"}`)
		return err == nil && n > 0 && strings.Contains(node.Log(), "the PROXY header is missing, but proxy_from contains the address")
	})
}

// The node also accepts the PROXY header that dnsdist sends inside TLS.
func TestBehindDnsdistOverTLS(t *testing.T) {
	t.Parallel()
	RequireProgram(t, "dnsdist", "Debian: dnsdist")
	cert := NewServerCertificate(t)
	c, ports := startEncryptedCluster(t, 1, cert)
	EditConfig(t, c, map[string]any{"proxy_from": []string{"127.0.0.1"}, "query_acl": map[string]any{"deny": []string{"127.0.0.66"}}}, nil)
	Run(t, c, "config", "reload")
	proxyAddr := startDnsdist(t, c.Dir,
		fmt.Sprintf("setLocal(\"FRONT\")\n"+
			"newServer({address=\"127.0.0.1:%d\", tls=\"openssl\", caStore=%q, subjectName=%q, "+
			"useProxyProtocol=true, checkName=\"zone.test.\", checkType=\"SOA\"})\n",
			ports[0], cert.CA, TLSServerName))
	for address, want := range map[string]int{"127.0.0.9": dns.RcodeSuccess, "127.0.0.66": dns.RcodeRefused} {
		var r *dns.Msg
		var err error
		testenv.Until(t, "a response through dnsdist", func() bool {
			r, err = exchangeFromAddress(address, "udp", proxyAddr, NewQuery("www.zone.test.", ""), 5*time.Second)
			return err == nil && r.Rcode != dns.RcodeServerFailure
		})
		assert.Equal(t, want, r.Rcode, "%s got %s", address, dns.RcodeToString[r.Rcode])
	}
}
