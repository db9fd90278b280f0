package api_test

import (
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"net/http"
	"os"
	"strings"
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// A node with a certificate for http_loc serves HTTPS, including TLS 1.2, to programs and browsers.
// It loads a renewed certificate without a restart.
func TestHTTPCertificate(t *testing.T) {
	t.Parallel()
	cert := NewServerCertificate(t)
	c := NewCluster(t, 1, nil)
	node := c.Nodes[0]

	b, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var conf map[string]any
	require.NoError(t, json.Unmarshal(b, &conf))
	nodeConf := conf["nodes"].(map[string]any)[node.ID].(map[string]any)
	nodeConf["http_cert_file"], nodeConf["http_key_file"] = cert.Cert, cert.Key
	b, err = json.Marshal(conf)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, b, 0o644))

	require.NoError(t, node.Start())
	RunEider(t, c, "cluster", "wait", "-c", c.Config)

	roots := x509.NewCertPool()
	ca, err := os.ReadFile(cert.CA)
	require.NoError(t, err)
	roots.AppendCertsFromPEM(ca)

	type response struct {
		status  int
		cookies []*http.Cookie
		cert    *x509.Certificate
	}

	request := func(method, path, body string) response {
		t.Helper()
		client := http.Client{Timeout: eidertest.Patience, Transport: &http.Transport{
			DisableKeepAlives: true, TLSClientConfig: &tls.Config{RootCAs: roots, ServerName: TLSServerName, MaxVersion: tls.VersionTLS12},
		}}
		req, err := http.NewRequest(method, "https://"+node.HTTP+path, strings.NewReader(body))
		require.NoError(t, err)
		res, err := client.Do(req)
		require.NoError(t, err)
		defer res.Body.Close()

		return response{status: res.StatusCode, cookies: res.Cookies(), cert: res.TLS.PeerCertificates[0]}
	}

	for path, status := range map[string]int{"/health": 200, "/metrics": 200, "/ui/": 200, "/api/v1/servers": 401} {
		assert.Equal(t, status, request("GET", path, "").status, "GET %s", path)
	}

	// The link has the address, because the name in the certificate does not lead to loopback.
	var created struct{ Link string }
	require.NoError(t, json.Unmarshal([]byte(Run(t, c, "web", "--json")), &created))
	base, link, _ := strings.Cut(created.Link, "/ui/#link=")
	assert.Equal(t, "https://"+node.HTTP, base, created.Link)

	cookies := request("POST", "/eider/v1/session", `{"link":"`+link+`"}`).cookies
	require.Len(t, cookies, 1, "cookies over TLS")
	assert.Equal(t, "__Host-eider", cookies[0].Name)
	assert.True(t, cookies[0].Secure)

	t.Run("plain HTTP is refused", func(t *testing.T) {
		if res, err := http.Get("http://" + node.HTTP + "/metrics"); err == nil {
			res.Body.Close()
			assert.NotEqual(t, http.StatusOK, res.StatusCode, "the node responded to plain HTTP")
		}
	})

	expires := cert.Renew(t, 6*time.Hour)
	testenv.Until(t, "the node presents the renewed certificate", func() bool {
		return request("GET", "/health", "").cert.NotAfter.Equal(expires)
	})

	// A reload reports a broken certificate.
	require.NoError(t, os.WriteFile(cert.Cert, []byte("broken"), 0o600))
	WantTexts(t, Run(t, c, "config", "reload", "-n", node.ID), "cannot reload http_cert_file")
}
