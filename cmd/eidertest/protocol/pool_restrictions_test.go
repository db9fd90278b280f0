package protocol_test

import (
	"fmt"
	"net/http"
	"strings"
	"testing"

	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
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

	if out := Run(t, c, "zone", "undelete", "zone.test"); !strings.Contains(out, "the POOL of p.zone.test. is not probed") {
		t.Errorf("zone undelete: %s", out)
	}
	var out string
	require.NoError(t, eidertest.Until("the node has skipped a probe", func() bool {
		out = Run(t, c, "check", "--json")
		return strings.Contains(out, "not probed: check_allow")
	}))
	out = Run(t, c, "check")
	if strings.Contains(out, "addressnot") {
		t.Errorf("check: %s", out)
	}

	a := APIClient{T: t, Node: node, Token: APIToken(t, c, "robot", "admin")}
	for path, body := range map[string]string{
		"/eider/v1/changes?dry_run=1": `{"ops":[{"do":"add","name":"q.zone.test.","type":"POOL","records":["` +
			pool + `"]}]}`,
		"/eider/v1/zones/zone.test/import?dry_run=1&mode=merge": "q.zone.test. 60 POOL " + pool + "\n",
	} {
		if status, text, _ := a.Do("POST", path, body); status != http.StatusUnprocessableEntity || !strings.Contains(text, "check_allow") {
			t.Errorf("%s: got %d %s, want 422 that names check_allow", path, status, text)
		}
	}
}
