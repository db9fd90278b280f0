package api_test

import (
	"context"
	"crypto/tls"
	"fmt"
	"io"
	"net"
	"net/http"
	"path/filepath"
	"regexp"
	"runtime"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// startNginx runs a recipe of the manual at the address front.
func startNginx(t *testing.T, recipe, front string, node *eidertest.Node, cert *ServerCertificate) {
	t.Helper()
	dir := t.TempDir()
	server := strings.NewReplacer("listen 443", "listen "+front, "127.0.0.1:8080", node.HTTP,
		"/etc/ssl/dns.example.org.pem", cert.Cert, "/etc/ssl/dns.example.org.key", cert.Key).Replace(recipe)

	conf := "daemon off; master_process off; pid pid; error_log stderr; events {} http { access_log off;\n"
	for _, kind := range []string{"client_body", "proxy", "fastcgi", "uwsgi", "scgi"} {
		conf += kind + "_temp_path " + kind + ";\n"
	}
	file := WriteFile(t, filepath.Join(dir, "nginx.conf"), conf+server+"}\n")
	StartDaemon(t, nil, dir, RequireProgram(t, "nginx", "Debian: nginx-light"), "-p", dir, "-c", file, "-e", "stderr")
}

// startCaddy is like startNginx. Caddy gets the certificate of the test, and orders none.
func startCaddy(t *testing.T, recipe, front string, node *eidertest.Node, cert *ServerCertificate) {
	t.Helper()
	dir := t.TempDir()
	_, port, _ := strings.Cut(front, ":")
	head := fmt.Sprintf("https://:%s {\nbind 127.0.0.1\ntls %s %s", port, cert.Cert, cert.Key)
	site := strings.NewReplacer("dns.example.org {", head, "127.0.0.1:8080", node.HTTP).Replace(recipe)

	const options = "{\nadmin off\nauto_https off\nocsp_stapling off\nservers {\nprotocols h1\n}\n}\n"
	file := WriteFile(t, filepath.Join(dir, "Caddyfile"), options+site)
	env := []string{"XDG_DATA_HOME=" + dir, "XDG_CONFIG_HOME=" + dir}
	StartDaemon(t, env, dir, RequireProgram(t, "caddy", "Debian: caddy"), "run", "--config", file)
}

var reverseProxies = map[string]func(t *testing.T, recipe, front string, node *eidertest.Node, cert *ServerCertificate){
	"nginx": startNginx, "caddy": startCaddy,
}

// getFrom sends a request from a source address to a server, whatever host the URL names. The status
// is 0 if there is no response.
func getFrom(t *testing.T, source, server, url string, header ...string) (status int, body string) {
	t.Helper()
	dialer := net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(source)}}
	client := http.Client{Timeout: eidertest.Patience, Transport: &http.Transport{
		DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
			return dialer.DialContext(ctx, "tcp", server)
		},
		TLSClientConfig:   &tls.Config{InsecureSkipVerify: true, ServerName: TLSServerName},
		DisableKeepAlives: true,
	}}

	request, err := http.NewRequestWithContext(t.Context(), http.MethodGet, url, nil)
	require.NoError(t, err)
	for i := 0; i < len(header); i += 2 {
		request.Header.Set(header[i], header[i+1])
	}

	response, err := client.Do(request)
	if err != nil {
		return 0, err.Error()
	}
	defer response.Body.Close()

	text, err := io.ReadAll(response.Body)
	require.NoError(t, err)
	return response.StatusCode, string(text)
}

// With the changes that the manual gives, its proxies reach a node that has a certificate for http_loc.
func TestReverseProxiesReachANodeWithTLS(t *testing.T) {
	t.Parallel()
	cert := NewServerCertificate(t)
	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]
	require.NoError(t, node.Own(map[string]any{"http_cert_file": cert.Cert, "http_key_file": cert.Key}))
	require.NoError(t, node.Start())
	withTLS := strings.NewReplacer(
		"proxy_pass http://", "proxy_pass https://",
		"    reverse_proxy 127.0.0.1:8080\n", ManualBlock(t, "reverse proxy: tls"),
	)

	for name, start := range reverseProxies {
		t.Run(name, func(t *testing.T) {
			ports, err := eidertest.FreePorts(1)
			require.NoError(t, err)
			front := fmt.Sprintf("127.0.0.1:%d", ports[0])
			start(t, withTLS.Replace(ManualBlock(t, "reverse proxy: "+name)), front, node, cert)

			testenv.Until(t, "the node is ready behind the proxy", func() bool {
				status, _ := getFrom(t, "127.0.0.1", front, "https://dns.example.org/ready")
				return status == http.StatusOK
			})
		})
	}
}

// Behind the proxies of the manual, on another port than 443, access rules see the client, and
// strangers get no metrics.
func TestReverseProxyRecipes(t *testing.T) {
	t.Parallel()
	if runtime.GOOS != "linux" {
		t.Skip("needs all of 127.0.0.0/8")
	}
	const proxy, office, stranger = "127.0.0.1", "127.0.0.9", "127.0.0.66"
	c := StartCluster(t, 1, nil)
	node := c.Nodes[0]
	cert := NewServerCertificate(t)

	addToken := func(name, prefix string) string {
		token := regexp.MustCompile(`eider_[\w-]+`).FindString(Run(t, c, "token", "add", name, "--role", "rules"))
		Run(t, c, "acl", "add", "--zone", "zone.test", "--token", name, "--prefix", prefix, "--allow", "update")
		return token
	}
	officeToken := addToken("office", office)
	localToken := addToken("local", proxy)

	for name, start := range reverseProxies {
		t.Run(name, func(t *testing.T) {
			ports, err := eidertest.FreePorts(1)
			require.NoError(t, err)
			front := fmt.Sprintf("127.0.0.1:%d", ports[0])
			external := fmt.Sprintf("https://dns.example.org:%d", ports[0])
			RunShell(t, c, strings.Replace(ManualBlock(t, "reverse proxy: settings"), "https://dns.example.org", external, 1))
			start(t, ManualBlock(t, "reverse proxy: "+name), front, node, cert)

			testenv.Until(t, "the web interface behind the proxy", func() bool {
				status, _ := getFrom(t, office, front, external+"/ui/")
				return status == http.StatusOK
			})

			const zone = "/eider/v1/zones/zone.test"
			for _, tt := range []struct {
				rule, source, path, token string
				want                      int
			}{
				{"the client of the rule", office, zone, officeToken, 200},
				{"a client that writes the header itself", stranger, zone, officeToken, 404},
				{"a rule for the address of the proxy", stranger, zone, localToken, 404},
				{"the metrics", stranger, "/metrics", "", 403},
			} {
				status, body := getFrom(t, tt.source, front, external+tt.path, "X-API-Key", tt.token, "X-Forwarded-For", office)
				assert.Equal(t, tt.want, status, "%s: status %d, want %d: %s", tt.rule, status, tt.want, body)
			}
		})
	}

	// The node protects the metrics even if a proxy forwards them, and still serves the proxy's host.
	Run(t, c, "config", "set", "external_url=https://dns.example.org", "http_proxy_from="+proxy)
	metrics := "http://" + node.HTTP + "/metrics"
	testenv.Until(t, "forwarded metrics need a token", func() bool {
		status, _ := getFrom(t, proxy, node.HTTP, metrics, "X-Forwarded-For", stranger)
		return status == http.StatusUnauthorized
	})
	status, body := getFrom(t, proxy, node.HTTP, metrics)
	assert.Equal(t, http.StatusOK, status, "a local scraper: status %d, want 200: %s", status, body)
	WaitData(t, node, "www.zone.test.", dns.TypeA, "192.0.2.80")

	// With proxy_from alone, a rule matches the proxy, and the operator is warned.
	WantTexts(t, Run(t, c, "config", "set", "proxy_from="+office), "rule 1 matches an address in proxy_from")
	WantTexts(t, Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "local", "--prefix", "127.0.0.0/8", "--allow", "update"),
		"rule 3 matches an address in proxy_from")
	WaitOutput(t, "rule_matches_proxy: rule 3", func() string {
		out, _ := c.Run("cluster", "health", "-c", c.Config) // fails because of the problem
		return out
	})
}
