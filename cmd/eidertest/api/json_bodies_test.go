package api_test

import (
	"context"
	"encoding/json"
	"io"
	"net"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Every route that accepts JSON rejects input that encoding/json would silently change: duplicate
// members and text that is not valid UTF-8. The OpenAPI descriptions of the node list the routes.
func TestJSONBodies(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	token := APIToken(t, c, "robot", "admin")
	node := c.Nodes[0]
	Run(t, c, "key", "init-secret")
	RunEider(t, c, "zone", "set", "-c", c.Config, "zone.test", "dnssec=on")

	overSocket := &http.Client{Transport: &http.Transport{DialContext: func(ctx context.Context, _, _ string) (net.Conn, error) {
		return (&net.Dialer{}).DialContext(ctx, "unix", strings.TrimPrefix(SocketOption(node), "--socket="))
	}}}

	send := func(client *http.Client, method, url, body string) (int, string) {
		req, err := http.NewRequest(method, url, strings.NewReader(body))
		require.NoError(t, err)
		req.Header.Set("X-API-Key", token)
		res, err := client.Do(req)
		require.NoError(t, err)
		defer res.Body.Close()

		b, err := io.ReadAll(res.Body)
		require.NoError(t, err)
		return res.StatusCode, string(b)
	}

	parameters := strings.NewReplacer("{server}", "localhost", "{zone}", "zone.test.", "{name}", "robot", "{kind}",
		"ALLOW-AXFR-FROM", "{ip}/{prefixlen}", "10.0.0.0/8")
	endpoints := []struct {
		client            *http.Client
		base, spec, query string
	}{
		{client: http.DefaultClient, base: "http://" + node.HTTP, spec: "/eider/v1/openapi.json"},
		{client: overSocket, base: "http://eider", spec: "/v1/openapi.json", query: "?zone=zone.test"},
	}

	for _, endpoint := range endpoints {
		_, text := send(endpoint.client, "GET", endpoint.base+endpoint.spec, "")
		var spec struct {
			Paths map[string]map[string]struct {
				RequestBody struct {
					Content map[string]json.RawMessage
				}
			}
		}
		require.NoError(t, json.Unmarshal([]byte(text), &spec), "%s is not valid JSON: %.200s", endpoint.spec, text)

		requests := 0
		for path, methods := range spec.Paths {
			for method, route := range methods {
				// Tokens have no second factor.
				if route.RequestBody.Content["application/json"] == nil || strings.Contains(path, "/account/factor") {
					continue
				}

				for body, want := range map[string]string{
					"\ufeff{}":             "byte order mark",
					`{"a": "1", "a": "2"}`: "duplicate member",
					"{\"a\": \"Gr\xfcn\"}": "not UTF-8",
				} {
					requests++
					status, response := send(endpoint.client, strings.ToUpper(method),
						endpoint.base+parameters.Replace(path)+endpoint.query, body)
					assert.GreaterOrEqual(t, status, 400, "%s %s %q: %s", method, path, body, response)
					assert.Less(t, status, 500, "%s %s %q: %s", method, path, body, response)
					assert.Contains(t, response, want, "%s %s %q", method, path, body)
				}
			}
		}
		assert.NotZero(t, requests, "%s: no route accepts JSON: %.200s", endpoint.spec, text)
	}
}
