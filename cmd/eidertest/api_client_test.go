package eidertest_test

import (
	"io"
	"net/http"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cmd/eidertest"
)

// apiClient sends requests with a token to the HTTP API of one node. It validates every request and
// response against the OpenAPI description (api_contract_test.go).
type apiClient struct {
	*testing.T
	node  *eidertest.Node
	token string
}

func (a apiClient) do(method, path, body string, headers ...string) (status int, response string, header http.Header) {
	a.Helper()
	req, err := http.NewRequest(method, "http://"+a.node.HTTP+path, strings.NewReader(body))
	must(a.T, err)
	req.Header.Set("X-API-Key", a.token)
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	client := http.Client{Timeout: eidertest.Patience}
	res, err := client.Do(req)
	must(a.T, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	must(a.T, err)
	if err := apiContractOf(a.T, a.node).check(req.Method, req.URL, body, res, string(b)); err != nil {
		a.Errorf("%s %s: %v\nrequest: %s\nresponse: %s", method, path, err, body, b)
	}
	return res.StatusCode, string(b), res.Header
}

// doWithRetry is like do, but retries when the request times out during an election. The request must
// be idempotent or have an Idempotency-Key.
func (a apiClient) doWithRetry(method, path, body string, headers ...string) (status int, response string, header http.Header) {
	a.Helper()
	for range maxElectionRetries {
		status, response, header = a.do(method, path, body, headers...)
		if status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout {
			break
		}
		a.Logf("%s %s: %d %s", method, path, status, response)
	}
	return status, response, header
}

// apiCluster starts three nodes and returns them with an admin token.
func apiCluster(t *testing.T) (*eidertest.Cluster, string) {
	t.Helper()
	c := startCluster(t, 3, nil)
	token := apiToken(t, c, "robot", "admin")
	return c, token
}

func apiToken(t *testing.T, c *eidertest.Cluster, name, role string) string {
	t.Helper()
	out, err := c.Run("token", "add", name, "--role", role, "-c", c.Config, "-n", "0")
	must(t, err)
	token := out[strings.Index(out, "eider_"):]
	token, _, _ = strings.Cut(token, "\n")
	for _, n := range c.Nodes {
		must(t, eidertest.Until("the token is replicated", func() bool {
			status, _, _ := apiClient{t, n, token}.do("GET", "/api/v1/servers", "")
			return status == http.StatusOK
		}))
	}
	return token
}
