package api_test

import (
	"fmt"
	"io"
	"net/http"
	"net/http/httptrace"
	"os"
	"path/filepath"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/cmd/eidertest/helpers/mesh"
)

// A follower that has not applied the removal of a token or user, or a demotion, neither commits
// their changes nor reveals secrets to them.
func TestRevocationOnLaggingFollower(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	network, err := mesh.Between(c)
	require.NoError(t, err)
	t.Cleanup(network.Close)
	require.NoError(t, c.StartAll())
	WaitLeaderKnown(t, c)
	Run(t, c, "zone", "create", "zone.test", "-n", "0")
	Run(t, c, "key", "add", "transfer", "-n", "0")

	callers := []struct {
		header, value string
		want          int
	}{
		{header: "X-API-Key", value: APIToken(t, c, "robot", "admin"), want: http.StatusUnauthorized},
		{header: "Cookie", value: "eider=" + signInNewUser(t, c, "alice", "admin").cookies["eider"], want: http.StatusUnauthorized},
		{header: "Cookie", value: "eider=" + signInNewUser(t, c, "bob", "admin").cookies["eider"], want: http.StatusForbidden},
	}

	remaining := APIToken(t, c, "remaining", "admin") // all nodes have applied it, and thus the users

	// The follower stops receiving entries.
	leader := LeaderIndex(t, c)
	lagging := (leader + 1) % 3
	other := (leader + 2) % 3
	network.Shut(leader, lagging)
	network.Shut(other, lagging)
	defer network.Heal()

	at := c.Nodes[leader]
	Run(t, c, "token", "remove", "robot", "-n", at.ID)
	Run(t, c, "user", "remove", "alice", "-n", at.ID)
	status, text, _ := APIClient{T: t, Node: at, Token: remaining}.DoWithRetry("POST", "/eider/v1/people/bob/role", `{"role":"read"}`)
	require.Equal(t, http.StatusOK, status, "changing the role: %s", text)

	// The requests reach the follower before it catches up.
	var sent, answered sync.WaitGroup
	for i, caller := range callers {
		for _, r := range [][3]string{
			{"POST", "/eider/v1/tokens", fmt.Sprintf(`{"name":"forbidden%d","role":"admin"}`, i)},
			{"POST", "/eider/v1/changes", `{"ops":[{"do":"add","name":"forbidden.zone.test.","type":"A","records":["192.0.2.1"]}]}`},
			{
				"PATCH", "/api/v1/servers/localhost/zones/zone.test.",
				`{"rrsets":[{"changetype":"REPLACE","name":"forbidden.zone.test.","type":"AAAA","ttl":60,"records":[{"content":"::1"}]}]}`,
			},
			{"GET", "/eider/v1/keys/transfer", ""},
			{"POST", "/eider/v1/members/transfer", ""},
		} {
			sent.Add(1)
			markSent := sync.OnceFunc(sent.Done)
			trace := &httptrace.ClientTrace{WroteRequest: func(httptrace.WroteRequestInfo) { markSent() }}
			url := "http://" + c.Nodes[lagging].HTTP + r[1]

			answered.Go(func() {
				defer markSent()
				status := 0
				err := eidertest.Until("the follower has a leader", func() bool {
					req, _ := http.NewRequestWithContext(httptrace.WithClientTrace(t.Context(), trace), r[0], url, strings.NewReader(r[2]))
					req.Header.Set(caller.header, caller.value)
					res, err := http.DefaultClient.Do(req)
					if err != nil {
						return false
					}
					defer res.Body.Close()

					_, _ = io.Copy(io.Discard, res.Body)
					status = res.StatusCode
					return status != http.StatusServiceUnavailable && status != http.StatusGatewayTimeout
				})
				assert.NoError(t, err, "caller %d, %s %s", i, r[0], r[1])
				assert.Equal(t, caller.want, status, "caller %d, %s %s", i, r[0], r[1])
			})
		}
	}

	sent.Wait()
	status, text, _ = APIClient{T: t, Node: c.Nodes[lagging], Token: callers[0].value}.Do("GET", "/eider/v1/zones", "")
	assert.Equal(t, http.StatusOK, status, "the follower does not lag: %s", text)

	network.Heal()
	answered.Wait()
	out := Run(t, c, "token", "list", "-n", at.ID) + Run(t, c, "zone", "dump", "zone.test", "-n", at.ID)
	assert.NotContains(t, out, "forbidden", "a change was committed")
}

// Small zones are sent in changes that cannot have preconditions. They are loaded with a token, too.
func TestLoadManyZonesWithToken(t *testing.T) {
	t.Parallel()
	c, addrs := StartOperatorCluster(t)
	token, _, _ := strings.Cut(Run(t, c, "token", "add", "bulk", "-n", "0"), "\n")
	remote := []string{"--ca", "tls/ca.pem", "--token-file", WriteFile(t, filepath.Join(c.Dir, "token"), token), "--socket", addrs[0]}
	dir := filepath.Join(c.Dir, "zones")
	require.NoError(t, os.Mkdir(dir, 0o755))
	const zones = 40
	for i := range zones {
		text := fmt.Sprintf("$ORIGIN z%d.test.\n@ 60 SOA ns.zone.test. admin 7 60 60 60 60\n@ 60 NS ns.zone.test.\nwww 60 A 192.0.2.1\n", i)
		WriteFile(t, filepath.Join(dir, fmt.Sprintf("z%d.test.zone", i)), text)
	}
	RunEider(t, c, append([]string{"zone", "load", dir}, remote...)...)
	for i := range zones {
		WaitData(t, c.Nodes[1], fmt.Sprintf("www.z%d.test.", i), dns.TypeA, "192.0.2.1")
	}
}
