package e2e

import (
	"encoding/json"
	"fmt"
	"io"
	"maps"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	"github.com/eider-dns/eider/store/util/testenv"
)

// APIClient sends requests with a token to the HTTP API of one node. It validates every request and
// response against the OpenAPI description (api_contract.go).
type APIClient struct {
	*testing.T
	Node  *eidertest.Node
	Token string
}

func (a APIClient) Do(method, path, body string, headers ...string) (status int, response string, header http.Header) {
	a.Helper()
	req, err := http.NewRequest(method, "http://"+a.Node.HTTP+path, strings.NewReader(body))
	require.NoError(a.T, err)
	req.Header.Set("X-API-Key", a.Token)
	for i := 0; i+1 < len(headers); i += 2 {
		req.Header.Set(headers[i], headers[i+1])
	}
	client := http.Client{Timeout: eidertest.Patience}
	res, err := client.Do(req)
	require.NoError(a.T, err)
	defer res.Body.Close()
	b, err := io.ReadAll(res.Body)
	require.NoError(a.T, err)
	if err := APIContractOf(a.T, a.Node).check(req.Method, req.URL, body, res, string(b)); err != nil {
		a.Errorf("%s %s: %v\nrequest: %s\nresponse: %s", method, path, err, body, b)
	}
	return res.StatusCode, string(b), res.Header
}

// DoWithRetry is like do, but retries when the request times out during an election. The request must
// be idempotent or have an Idempotency-Key.
func (a APIClient) DoWithRetry(method, path, body string, headers ...string) (status int, response string, header http.Header) {
	a.Helper()
	for range MaxElectionRetries {
		status, response, header = a.Do(method, path, body, headers...)
		if status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout {
			break
		}
		a.Logf("%s %s: %d %s", method, path, status, response)
	}
	return status, response, header
}

// APICluster starts three nodes and returns them with an admin token.
func APICluster(t *testing.T) (*eidertest.Cluster, string) {
	t.Helper()
	c := StartCluster(t, 3, nil)
	token := APIToken(t, c, "robot", "admin")
	return c, token
}

func APIToken(t *testing.T, c *eidertest.Cluster, name, role string) string {
	t.Helper()
	out, err := c.Run("token", "add", name, "--role", role, "-c", c.Config, "-n", "0")
	require.NoError(t, err)
	token := out[strings.Index(out, "eider_"):]
	token, _, _ = strings.Cut(token, "\n")
	for _, n := range c.Nodes {
		testenv.Until(t, "the token is replicated", func() bool {
			status, _, _ := APIClient{t, n, token}.Do("GET", "/api/v1/servers", "")
			return status == http.StatusOK
		})
	}
	return token
}

// APIStep is a request with its expected status and a substring of the expected response.
// It is an alias, so that go vet accepts table rows without field names.
type APIStep = struct {
	Rule, Method, Path, Body string
	Status                   int
	Want                     string
}

// RunAPISteps sends the requests to the nodes in turn.
func RunAPISteps(t *testing.T, c *eidertest.Cluster, token string, list []APIStep) {
	t.Helper()
	for i, s := range list {
		status, body, _ := APIClient{t, c.Nodes[i%len(c.Nodes)], token}.Do(s.Method, s.Path, s.Body)
		step := fmt.Sprintf("%s: %s %s %s", s.Rule, s.Method, s.Path, s.Body)
		assert.Equal(t, s.Status, status, "%s\n%s", step, body)
		assert.Contains(t, body, s.Want, step)
	}
}

const OwnersZonePath = "/api/v1/servers/localhost/zones/zone.test"

// OwnerRequest is a request and its expected response.
type OwnerRequest = struct {
	Rule, Method, Path, Body string
	Status                   int
	Want                     string // in the body or the warning
}

// AddressStep returns a request to /changes for an A record in zone.test.
func AddressStep(do, label, address string) string {
	return fmt.Sprintf(`{"ops":[{"do":%q,"name":"%s.zone.test.","type":"A","records":[%q]}]}`, do, label, address)
}

func (a APIClient) CheckOwnerRequests(requests ...OwnerRequest) {
	a.Helper()
	for _, r := range requests {
		status, text, header := a.Do(r.Method, r.Path, r.Body)
		text += header.Get("Eider-Warning")
		if status != r.Status || !strings.Contains(text, r.Want) {
			a.Errorf("%s: %s %s: %d %s, want %d %s", r.Rule, r.Method, r.Path, status, text, r.Status, r.Want)
		}
	}
}

// SyncLikeOctoDNS sends the requests of octoDNS and dnscontrol: it reads the zone, deletes the
// RRsets that are not wanted, and replaces those that differ. want has the content of each "name
// type". It returns the number of changed RRsets and the warning of the response.
func (a APIClient) SyncLikeOctoDNS(want map[string]string) (changed int, warning string) {
	a.Helper()
	var zone struct {
		RRsets []struct {
			Name, Type string
			Records    []struct{ Content string }
		}
	}
	_, text, _ := a.Do("GET", OwnersZonePath, "")
	require.NoError(a.T, json.Unmarshal([]byte(text), &zone))

	var sets []string
	change := func(changeType, key, content string) {
		name, typ, _ := strings.Cut(key, " ")
		sets = append(sets,
			fmt.Sprintf(`{"name":%q,"type":%q,"ttl":300,"changetype":%q,"records":[{"content":%q,"disabled":false}]}`,
				name, typ, changeType, content))
	}

	missing := maps.Clone(want)
	for _, set := range zone.RRsets {
		key := set.Name + " " + set.Type
		content := set.Records[0].Content
		switch {
		case set.Type == "SOA", set.Type == "NS":
		case want[key] == "":
			change("DELETE", key, content)
		case want[key] == content && len(set.Records) == 1:
			delete(missing, key)
		}
	}
	for key, content := range missing {
		change("REPLACE", key, content)
	}

	if len(sets) == 0 {
		return 0, ""
	}
	status, text, header := a.Do("PATCH", OwnersZonePath, `{"rrsets":[`+strings.Join(sets, ",")+`]}`)
	if status != http.StatusNoContent {
		a.Fatalf("PATCH: %d %s", status, text)
	}
	return len(sets), header.Get("Eider-Warning")
}
