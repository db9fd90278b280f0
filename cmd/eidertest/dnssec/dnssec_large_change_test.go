package dnssec_test

import (
	"encoding/json"
	"fmt"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// The HTTP API applies changes and rollbacks that need more signatures than fit into one change,
// and a dry run predicts it.
func TestAPIChangeWithManySignatures(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on")
	token := APIToken(t, c, "robot", "admin")
	serial := exampleSOA(t, c.Nodes[0]).Serial

	t.Run("a large change", func(t *testing.T) {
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
		require.NoError(t, err)
		RunAPISteps(t, c, token, []APIStep{
			{Rule: "dry run", Method: "POST", Path: "/eider/v1/changes?dry_run=1", Body: string(body), Status: 200, Want: `"dry_run":true`},
			{Rule: "apply", Method: "POST", Path: "/eider/v1/changes", Body: string(body), Status: 200, Want: `"OK"`},
		})
		assert.Len(t, c.Nodes[0].Data("h2999.example.org.", dns.TypeA), 1, "after the change")
	})

	t.Run("large rollbacks", func(t *testing.T) {
		largeSerial := exampleSOA(t, c.Nodes[0]).Serial
		Run(t, c, "zone", "load", "--force", "example.org="+ExampleZoneFile(t))
		assert.Empty(t, c.Nodes[0].Data("h2999.example.org.", dns.TypeA), "the load did not remove the added names")

		RunAPISteps(t, c, token, []APIStep{
			{
				Rule:   "roll back to the large zone",
				Method: "POST",
				Path:   fmt.Sprintf("/eider/v1/zones/example.org/rollback?serial=%d", largeSerial),
				Status: 200,
				Want:   `"OK"`,
			},
			{
				Rule:   "roll back to the small zone",
				Method: "POST",
				Path:   fmt.Sprintf("/eider/v1/zones/example.org/rollback?serial=%d", serial),
				Status: 200,
				Want:   `"OK"`,
			},
			{
				Rule:   "roll back to the large zone again",
				Method: "POST",
				Path:   fmt.Sprintf("/eider/v1/zones/example.org/rollback?serial=%d", largeSerial),
				Status: 200,
				Want:   `"OK"`,
			},
		})
		assert.Len(t, c.Nodes[0].Data("h0.example.org.", dns.TypeA), 1, "after the rollback")
	})

	out, err := c.Run("dnssec", "check", "example.org", "-c", c.Config)
	require.NoError(t, err, out)
	assert.Regexp(t, "^OK ", out)
}
