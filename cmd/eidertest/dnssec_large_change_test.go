package eidertest_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
)

// The HTTP API applies changes and rollbacks that need more signatures than fit into one change,
// and a dry run predicts it.
func TestAPIChangeWithManySignatures(t *testing.T) {
	t.Parallel()
	skipIfShort(t)
	c := startSigningCluster(t, 1, "on")
	token := apiToken(t, c, "robot", "admin")
	serial := exampleSOA(t, c.Nodes[0]).Serial
	var ops []map[string]any
	for i := range 3000 {
		ops = append(ops, map[string]any{
			"do":      "add",
			"name":    fmt.Sprintf("h%d.example.org.", i),
			"type":    "A",
			"records": []string{"192.0.2.1"},
		})
	}
	body, err := json.Marshal(map[string]any{"ops": ops})
	must(t, err)
	runAPISteps(t, c, token, []apiStep{
		{"dry run", "POST", "/eider/v1/changes?dry_run=1", string(body), 200, `"dry_run":true`},
		{"apply", "POST", "/eider/v1/changes", string(body), 200, `"OK"`},
	})
	if got := c.Nodes[0].Data("h2999.example.org.", dns.TypeA); len(got) != 1 {
		t.Errorf("after the change: %q", got)
	}
	largeSerial := exampleSOA(t, c.Nodes[0]).Serial
	run(t, c, "zone", "load", "--force", "example.org="+exampleZoneFile(t))
	if len(c.Nodes[0].Data("h2999.example.org.", dns.TypeA)) != 0 {
		t.Error("the load did not remove the added names")
	}
	runAPISteps(t, c, token, []apiStep{
		{
			"roll back to the large zone", "POST",
			fmt.Sprintf("/eider/v1/zones/example.org/rollback?serial=%d", largeSerial), "", 200, `"OK"`,
		},
		{"roll back to the small zone", "POST", fmt.Sprintf("/eider/v1/zones/example.org/rollback?serial=%d", serial), "", 200, `"OK"`},
		{
			"roll back to the large zone again", "POST",
			fmt.Sprintf("/eider/v1/zones/example.org/rollback?serial=%d", largeSerial), "", 200, `"OK"`,
		},
	})
	if got := c.Nodes[0].Data("h0.example.org.", dns.TypeA); len(got) != 1 {
		t.Errorf("after the rollback: %q", got)
	}
	if out, err := c.Run("dnssec", "check", "example.org", "-c", c.Config); err != nil || !strings.HasPrefix(out, "OK ") {
		t.Errorf("%v %s", err, out)
	}
}
