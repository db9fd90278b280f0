package dnssec_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// The HTTP API applies changes and rollbacks that need more signatures than fit into one change,
// and a dry run predicts it.
func TestAPIChangeWithManySignatures(t *testing.T) {
	t.Parallel()
	SkipIfShort(t)
	c := StartSigningCluster(t, 1, "on")
	token := APIToken(t, c, "robot", "admin")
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
	Must(t, err)
	RunAPISteps(t, c, token, []APIStep{
		{"dry run", "POST", "/eider/v1/changes?dry_run=1", string(body), 200, `"dry_run":true`},
		{"apply", "POST", "/eider/v1/changes", string(body), 200, `"OK"`},
	})
	if got := c.Nodes[0].Data("h2999.example.org.", dns.TypeA); len(got) != 1 {
		t.Errorf("after the change: %q", got)
	}
	largeSerial := exampleSOA(t, c.Nodes[0]).Serial
	Run(t, c, "zone", "load", "--force", "example.org="+ExampleZoneFile(t))
	if len(c.Nodes[0].Data("h2999.example.org.", dns.TypeA)) != 0 {
		t.Error("the load did not remove the added names")
	}
	RunAPISteps(t, c, token, []APIStep{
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
		t.Errorf("dnssec check returned %v, %s; want OK", err, out)
	}
}
