package api_test

import (
	"crypto/tls"
	"crypto/x509"
	"io"
	"net"
	"net/http"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func trusting(t *testing.T, caFile string) *tls.Config {
	t.Helper()
	text, err := os.ReadFile(caFile)
	require.NoError(t, err)
	conf := &tls.Config{RootCAs: x509.NewCertPool()}
	conf.RootCAs.AppendCertsFromPEM(text)
	return conf
}

func healthOutput(c *eidertest.Cluster) func() string {
	return func() string {
		out, _ := c.Run("cluster", "health", "--json", "-c", c.Config)
		return out
	}
}

func TestRacedHTTPSListener(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}})
	node := c.Nodes[0]
	Run(t, c, "certificate", "init")
	require.NoError(t, node.Start("-z", WriteFile(t, ZoneFile(c), ZoneText)))
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")

	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	port := strconv.Itoa(ports[0])
	token := APIToken(t, c, "robot", "admin")
	base := "https://127.0.0.1:" + port
	conf := trusting(t, filepath.Join(c.Dir, "tls/ca.pem"))
	client := http.Client{Transport: &http.Transport{TLSClientConfig: conf, DisableKeepAlives: true}}

	want := func(token string, statuses map[string]int) { // status 0: no connection
		t.Helper()
		for path, status := range statuses {
			req, _ := http.NewRequestWithContext(t.Context(), http.MethodGet, base+path, http.NoBody)
			req.Header.Set("Authorization", "Bearer "+token)
			got := 0
			resp, err := client.Do(req)
			if err == nil {
				got = resp.StatusCode
				io.Copy(io.Discard, resp.Body)
				resp.Body.Close()
			}
			assert.Equal(t, status, got, "%s: %+v", path, err)
		}
	}

	RunAPISteps(t, c, token, []APIStep{
		{
			Rule:   "no token enables it",
			Method: "PUT",
			Path:   "/eider/v1/https",
			Body:   `{"cluster_ca": true}`,
			Status: 403,
			Want:   "admin socket",
		},
		{Rule: "no token disables it", Method: "DELETE", Path: "/eider/v1/https", Status: 403, Want: "admin socket"},
	})

	// A dry run enables nothing.
	enable := []string{"https", "enable", "dns.zone.test", "--cluster-ca", "--port", port, SocketOption(node)}
	WantTexts(t, RunEider(t, c, append(enable, "--dry-run")...), "https.name", "127.0.0.1")
	WantTexts(t, Run(t, c, "https", "status"), "HTTPS is disabled")

	// The node listens as soon as the port is free.
	other, err := net.Listen("tcp", "127.0.0.1:"+port)
	require.NoError(t, err)
	MustFail(t, c, "address already in use", enable...)
	WaitOutput(t, "https_not_listening", healthOutput(c))
	other.Close()
	WaitOutput(t, base, func() string { return Run(t, c, "https", "status") })
	WaitData(t, node, "dns.zone.test.", dns.TypeA, "127.0.0.1")
	WantTexts(t, Run(t, c, "changes", "--all"), "https.name")
	WantTexts(t, Run(t, c, "web"), base+"/ui/")
	WantTexts(t, Run(t, c, "user", "add", "alice", "--role", "read"), base+"/ui/")
	MustFail(t, c, "use `eider zone sync", "zone", "replace", "zone.test", ZoneFile(c), SocketOption(node))

	// Release 1.2.0 gave the address this TTL, so zone files have it.
	withAddress := WriteFile(t, filepath.Join(c.Dir, "earlier.zone"), ZoneText+"\ndns.zone.test. 300 A 127.0.0.1\n")
	RunEider(t, c, "zone", "replace", "zone.test", withAddress, SocketOption(node))
	RunEider(t, c, "zone", "load", "zone.test="+withAddress, SocketOption(node))
	WantTexts(t, Run(t, c, "record", "list", "dns.zone.test"), "\t20\t", "owner=https")

	want("", map[string]int{"/": 200, "/ready": 200, "/metrics": 401, "/eider/v1/zones": 401})
	want(token, map[string]int{"/metrics": 200, "/eider/v1/zones": 200, "/v1/status": 404, "/debug/pprof/heap": 404})

	// --serve and --allow limit the listener.
	Run(t, c, "https", "enable", "--serve", "dyndns")
	want(token, map[string]int{"/": 404, "/metrics": 404, "/eider/v1/zones": 404, "/nic/update": 401})
	Run(t, c, "https", "enable", "--serve", "web", "--allow", "192.0.2.0/24")
	want(token, map[string]int{"/": 0})
	Run(t, c, "https", "enable", "--allow", "192.0.2.0/24,127.0.0.0/8")
	want(token, map[string]int{"/": 200})

	Run(t, c, "https", "disable")
	want(token, map[string]int{"/": 0})
	WaitData(t, node, "dns.zone.test.", dns.TypeA)
	WantTexts(t, Run(t, c, "web"), "http://"+node.HTTP)

	t.Run("names that a CA cannot validate are refused", func(t *testing.T) {
		for reason, lines := range map[string][]string{
			"closed":    {"zone create closed.test", "acl add --zone closed.test --prefix 10.0.0.0/8 --allow query"},
			"secondary": {"zone create secondary.test primaries=" + node.Query},
			"view":      {"zone create view.test", "view set in 10.0.0.0/8", "record add _acme-challenge.dns.view.test@in TXT x"},
		} {
			for _, line := range lines {
				Run(t, c, strings.Fields(line)...)
			}
			MustFail(t, c, " "+reason+" ", "https", "enable", "dns."+reason+".test", "--agree-terms", "--directory", base,
				SocketOption(node))
		}

		WantTexts(t, Run(t, c, "https", "status"), "HTTPS is disabled")
	})

	t.Run("with an unreachable CA", func(t *testing.T) {
		MustFail(t, c, "cannot reach the CA",
			"https", "enable", "dns.zone.test", "--port", port, "--agree-terms", "--directory", base, SocketOption(node))
		if conn, err := net.Dial("tcp", "127.0.0.1:"+port); !assert.Error(t, err, "the port is open without a certificate") {
			conn.Close()
		}
		WantTexts(t, Run(t, c, "https", "enable", "--serve", "none"), "serve=none")
		MustFail(t, c, "cannot reach the CA", "https", "enable", "--serve", "web", SocketOption(node))
		WantTexts(t, Run(t, c, "config", "set", "query_acl.allow=127.0.0.0/8"), "queries of the CA")
		WantTexts(t, Run(t, c, "config", "set", "query_acl.deny=192.0.2.0/24"), "queries of the CA")
	})

	t.Run("an operator enables and disables it", func(t *testing.T) {
		operator := signInByLink(t, c, node)
		for _, r := range [][2]string{{"PUT", `{"name": "dns.zone.test", "cluster_ca": true, "port": ` + port + `}`}, {"DELETE", ""}} {
			status, text := operator.do(node, r[0], "/eider/v1/https", r[1])
			assert.Equal(t, http.StatusOK, status, "%s by an operator: %s", r[0], text)
		}
	})
}
