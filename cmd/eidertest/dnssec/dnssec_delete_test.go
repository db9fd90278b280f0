package dnssec_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// No interface deletes a signed zone without force while resolvers may have its DS record.
func TestDeleteWithDSInParent(t *testing.T) {
	t.Parallel()
	c := StartSigningCluster(t, 1, "on,propagation=1s")
	token := APIToken(t, c, "robot", "admin")
	m := regexp.MustCompile(`IN DS (\d+) `).FindStringSubmatch(Run(t, c, "dnssec", "ds", "example.org"))
	require.NotNil(t, m, "dnssec ds printed no DS")

	Run(t, c, "dnssec", "ds-seen", "--ttl", "2s", "example.org", m[1])

	const step = `{"ops":[{"do":"delete-zone","name":"example.org."`
	wantRefused := func(reason string) {
		t.Helper()
		out, err := c.Run("zone", "delete", "example.org", "-c", c.Config)
		require.Error(t, err, out)
		assert.Contains(t, out, reason)
		assert.Contains(t, out, "--force")

		out, err = c.Run("zone", "delete", "--dry-run", "example.org", "-c", c.Config)
		require.Error(t, err, "CLI dry run: %s", out)
		assert.Contains(t, out, reason)
		assert.Contains(t, out, "--force")

		RunAPISteps(t, c, token, []APIStep{
			{
				Rule:   "the PowerDNS API would delete it",
				Method: "DELETE",
				Path:   "/api/v1/servers/localhost/zones/example.org.?dry_run=1",
				Status: 200,
			},
			{
				Rule:   "dry run of a transaction",
				Method: "POST",
				Path:   "/eider/v1/changes?dry_run=1",
				Body:   step + `}]}`,
				Status: 422,
				Want:   reason,
			},
			{Rule: "transaction", Method: "POST", Path: "/eider/v1/changes", Body: step + `}]}`, Status: 422, Want: reason},
		})
	}

	wantRefused("dnssec=off")

	t.Run("force deletes the zone", func(t *testing.T) {
		RunAPISteps(t, c, token, []APIStep{
			{
				Rule:   "the PowerDNS API needs no force",
				Method: "DELETE",
				Path:   "/api/v1/servers/localhost/zones/example.org.",
				Status: 204,
			},
			{Rule: "undelete", Method: "POST", Path: "/eider/v1/zones/example.org./undelete", Status: 200},
			{
				Rule:   "forced in a transaction",
				Method: "POST",
				Path:   "/eider/v1/changes",
				Body:   step + `,"force":true}]}`,
				Status: 200,
			},
		})

		Run(t, c, "zone", "undelete", "example.org")
		VerifyZone(t, c, "undeleted")
		Run(t, c, "zone", "delete", "--force", "example.org")
		Run(t, c, "zone", "undelete", "example.org")
	})

	// Resolvers keep a removed DS record for its TTL.
	Run(t, c, "dnssec", "ds-seen", "--ttl", "30s", "example.org", "none")
	wantRefused("resolvers may have the DS")

	// An unsigned zone needs no force.
	Run(t, c, "dnssec", "ds-seen", "--ttl", "1s", "example.org", m[1])
	Run(t, c, "zone", "set", "example.org", "dnssec=off,force")
	testenv.Until(t, "the zone is unsigned", func() bool { return len(c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)) == 0 })

	assert.Contains(t, Run(t, c, "zone", "delete", "example.org", "--dry-run"), "DRY-RUN")
	assert.Contains(t, Run(t, c, "zone", "delete", "example.org", "--dry-run", "--json"), "DRY-RUN")
	assert.Regexp(t, "^OK ", Run(t, c, "zone", "delete", "example.org"))

	out, err := c.Run("zone", "delete", "--dry-run", "example.org", "-c", c.Config)
	require.Error(t, err, "a deleted zone: %s", out)
	assert.Contains(t, out, "no such zone")
}

// If the cluster also serves the parent zone, the DS record that it added is deleted and undeleted
// with the child zone. A foreign DS record is kept and reported.
func TestDSIsDeletedWithItsZone(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it signs its own zones")
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	loadNestedZones(t, c)
	Run(t, c, "zone", "set", "top.test", "dnssec=on,propagation=1s")
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=on,propagation=1s")

	waitDSCount := func(n int) {
		t.Helper()
		testenv.Until(t, "every node has the expected DS records", func() bool {
			for _, node := range c.Nodes {
				if len(node.Data("sub.top.test.", dns.TypeDS)) != n {
					return false
				}
			}
			return true
		})

		Run(t, c, "dnssec", "check", "top.test")
	}

	waitDSCount(1)

	assert.Contains(t, Run(t, c, "zone", "delete", "--force", "sub.top.test"), "zone=top.test.",
		"the output does not name the changed parent zone")
	waitDSCount(0)

	Run(t, c, "zone", "undelete", "sub.top.test")
	waitDSCount(1)

	// A foreign DS record stays.
	Run(t, c, append([]string{"record", "add", "sub.top.test", "1", "DS"}, strings.Fields("1 13 2 "+strings.Repeat("AB", 32))...)...)
	out := Run(t, c, "zone", "delete", "--force", "sub.top.test")
	assert.Contains(t, out, "still has DS records for sub.top.test., of keys 1:", "the output does not name the foreign DS record")
	waitDSCount(1)
}
