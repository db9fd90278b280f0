package api_test

import (
	"encoding/json"
	"os"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// `eider api` reaches every route without a token, even on a node without http_loc.
func TestAPICommand(t *testing.T) {
	t.Parallel()
	c := NewCluster(t, 1, nil)
	text, err := os.ReadFile(c.Config)
	require.NoError(t, err)
	var conf map[string]any
	require.NoError(t, json.Unmarshal(text, &conf))
	for _, node := range conf["nodes"].(map[string]any) {
		delete(node.(map[string]any), "http_loc")
	}
	text, err = json.Marshal(conf)
	require.NoError(t, err)
	require.NoError(t, os.WriteFile(c.Config, text, 0o644))
	require.NoError(t, os.WriteFile(ZoneFile(c), []byte(ZoneText), 0o644))
	require.NoError(t, c.Nodes[0].Start("-z", ZoneFile(c)))
	RunEider(t, c, "cluster", "wait", "--leader", "--zone", "zone.test", "-c", c.Config)

	const change = `{"ops":[{"do":"add","name":"by.zone.test.","type":"A","records":["192.0.2.9"]}]}`
	for _, tt := range []struct {
		rule string
		args []string
		ok   bool
		want string
	}{
		{"a route of the admin socket", []string{"/v1/zones"}, true, `{"zone":"zone.test."`},
		{"a change", []string{"/eider/v1/changes", change}, true, `"status":"OK"`},
		{"an explicit method", []string{"get", "/eider/v1/zones/zone.test/rrsets?q=by.zone"}, true, `192.0.2.9`},
		{"an empty response", []string{"DELETE", "/eider/v1/session"}, true, ""},
		{"an unknown zone", []string{"/eider/v1/zones/none.test"}, false, "eider: api: Not Found: zone none.test. does not exist"},
		{"an unknown path", []string{"/v1/nothing"}, false, "unknown route /v1/nothing; `eider api` lists"},
		{"an unknown parameter", []string{"POST", "/eider/v1/changes?dryrun=1", change}, false, "use dry_run"},
	} {
		out, err := c.Run(append(append([]string{"api"}, tt.args...), "-c", c.Config)...)
		assert.Contains(t, WithoutTarget(out), tt.want, tt.rule)
		assert.Equal(t, tt.ok, err == nil, tt.rule)
	}
	history := RunEider(t, c, "zone", "history", "zone.test", "-c", c.Config)
	assert.Contains(t, history, "user ", "the history has no author")
}
