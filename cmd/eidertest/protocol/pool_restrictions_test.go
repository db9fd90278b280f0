package protocol_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

func TestForbiddenPoolInUndeleteAndDryRun(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"check_allow": []string{"127.0.0.1/32"}})
	node := c.Nodes[0]
	ports, err := eidertest.FreePorts(1)
	require.NoError(t, err)
	pool := fmt.Sprintf("127.0.0.1 check=tcp:%d", ports[0])
	WantLine(t, node, "ADD: p.zone.test. 60 POOL "+pool, "OK")
	Run(t, c, "zone", "delete", "zone.test")
	require.NoError(t, node.Top(map[string]any{"check_allow": []string{}}))
	RunEider(t, c, "config", "reload")

	assert.Contains(t, Run(t, c, "zone", "undelete", "zone.test"), "the POOL of p.zone.test. is not probed")
	var out string
	testenv.Until(t, "the node has skipped a probe", func() bool {
		out = Run(t, c, "check", "--json")
		return strings.Contains(out, "not probed: check_allow")
	})
	out = Run(t, c, "check")
	assert.NotContains(t, out, "addressnot", "check")

	a := APIClient{T: t, Node: node, Token: APIToken(t, c, "robot", "admin")}
	for path, body := range map[string]string{
		"/eider/v1/changes?dry_run=1": `{"ops":[{"do":"add","name":"q.zone.test.","type":"POOL","records":["` +
			pool + `"]}]}`,
		"/eider/v1/zones/zone.test/import?dry_run=1&mode=merge": "q.zone.test. 60 POOL " + pool + "\n",
	} {
		status, text, _ := a.Do("POST", path, body)
		assert.Equal(t, http.StatusUnprocessableEntity, status, path)
		assert.Contains(t, text, "check_allow", path)
	}
}
