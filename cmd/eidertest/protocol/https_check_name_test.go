package protocol_test

import (
	"crypto/tls"
	"errors"
	"fmt"
	"log/slog"
	"net"
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// An HTTPS check sends the owner name of the pool as the server name, since a server may host
// several sites. The record can still be removed without specifying that name.
func TestHTTPSCheckSendsServerName(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, loopbackAllowed)
	server := httptest.NewUnstartedServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) { fmt.Fprint(w, r.Host) }))
	server.Config.ErrorLog = slog.NewLogLogger(slog.DiscardHandler, slog.LevelError)
	server.TLS = &tls.Config{GetConfigForClient: func(hello *tls.ClientHelloInfo) (*tls.Config, error) {
		if hello.ServerName != "shop.zone.test" {
			return nil, errors.New("no certificate for this name")
		}
		return nil, nil
	}}
	server.StartTLS()
	t.Cleanup(server.Close)
	data := fmt.Sprintf("127.0.0.1 check=https:%d/ word=shop.zone.test every=2s", server.Listener.Addr().(*net.TCPAddr).Port)
	RunEider(t, c, append([]string{"record", "set", "shop.zone.test", "60", "POOL"}, strings.Fields(data)...)...)
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "monitoring", "admin")}
	testenv.Until(t, "the server is healthy", func() bool {
		list := healthChecks(a)
		return len(list) == 1 && len(list[0].Nodes) == 1 && list[0].Nodes[0].Up
	})
	out := RunEider(t, c, "record", "list", "shop.zone.test", "--type", "POOL")
	assert.Contains(t, out, " name=shop.zone.test ", "the record has no server name")
	WantLine(t, c.Nodes[0], "REMOVE: shop.zone.test POOL "+data, "OK")

	// The HTTP API returns the record as it was written.
	const path = "/api/v1/servers/localhost/zones/zone.test"
	body := fmt.Sprintf(`{"rrsets":[{"name":"shop.zone.test.","type":"POOL","ttl":60,"changetype":"REPLACE","records":[{"content":%q}]}]}`,
		data)
	status, text, _ := a.Do("PATCH", path, body)
	require.Equal(t, 204, status, "PATCH: %d %s", status, text)
	_, text, _ = a.Do("GET", path, "")
	assert.Contains(t, text, data)
}
