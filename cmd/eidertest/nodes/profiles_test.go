package nodes_test

import (
	"encoding/json"
	"io"
	"net"
	"net/http"
	"os"
	"strconv"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// Administrators can read profiles at the admin socket and at operator_loc. They are not available
// at http_loc, where a reverse proxy on the same host could expose them to all clients.
func TestProfiles(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, map[string]any{"tls": map[string]any{"ca_file": "tls/ca.pem"}})
	ports, err := eidertest.FreePorts(4)
	require.NoError(t, err)
	operators := net.JoinHostPort("127.0.0.1", strconv.Itoa(ports[3]))
	text, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var conf map[string]any
	require.NoError(t, json.Unmarshal(text, &conf))
	conf["nodes"].(map[string]any)["0"].(map[string]any)["operator_loc"] = operators
	text, err = json.Marshal(conf)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, text, 0o644))
	RunEider(t, c, "certificate", "init", "-c", c.Config)
	RunEider(t, c, "certificate", "operator", "alice", "-c", c.Config)
	require.NoError(t, c.Nodes[0].Start())
	RunEider(t, c, "cluster", "wait", "--leader", "-c", c.Config)
	reader, _, _ := strings.Cut(RunEider(t, c, "token", "add", "reader", "--role", "read", "-c", c.Config), "\n")
	require.NoError(t, os.WriteFile(c.Dir+"/reader", []byte(reader), 0o600))

	const heap = "/debug/pprof/heap?debug=1"
	alice := []string{"--socket", operators, "--ca", "tls/ca.pem", "--cert", "tls/operator-alice.pem"}
	for _, tt := range []struct {
		name string
		args []string
		ok   bool
	}{
		{"at the admin socket", []string{"-c", c.Config}, true},
		{"at operator_loc, as an operator", alice, true},
		{"at operator_loc, with a read token", []string{"--socket", operators, "--ca", "tls/ca.pem", "--token-file", "reader"}, false},
	} {
		out, err := c.Run(append([]string{"api", heap}, tt.args...)...)
		served := strings.Contains(out, "heap profile:")
		assert.Equal(t, tt.ok, served, tt.name)
		assert.Equal(t, tt.ok, err == nil, tt.name)
	}
	for _, path := range []string{heap, "/debug/pprof/", "/debug/pprof/cmdline"} {
		r, err := http.Get("http://" + c.Nodes[0].HTTP + path)
		require.NoError(t, err)
		body, err := io.ReadAll(r.Body)
		require.NoError(t, err)
		r.Body.Close()
		assert.Equal(t, http.StatusNotFound, r.StatusCode, "%s at http_loc", path)
		assert.Contains(t, string(body), "eider api /debug/pprof/heap", "%s at http_loc", path)
	}
}
