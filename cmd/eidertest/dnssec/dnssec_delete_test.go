package dnssec_test

import (
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// No interface deletes a signed zone without force while resolvers may have its DS record.
func TestDeleteWithDSInParent(t *testing.T) {
	t.Parallel()
	SkipIfShort(t)
	c := StartSigningCluster(t, 1, "on,propagation=1s")
	token := APIToken(t, c, "robot", "admin")
	m := regexp.MustCompile(`IN DS (\d+) `).FindStringSubmatch(Run(t, c, "dnssec", "ds", "example.org"))
	if m == nil {
		t.Fatal("dnssec ds printed no DS")
	}
	Run(t, c, "dnssec", "ds-seen", "--ttl", "2s", "example.org", m[1])
	const step = `{"ops":[{"do":"delete-zone","name":"example.org."`
	wantRefused := func(reason string) {
		t.Helper()
		out, err := c.Run("zone", "delete", "example.org", "-c", c.Config)
		if err == nil || !strings.Contains(out, reason) || !strings.Contains(out, "--force") {
			t.Errorf("CLI: %v %s", err, out)
		}
		out, err = c.Run("zone", "delete", "--dry-run", "example.org", "-c", c.Config)
		if err == nil || !strings.Contains(out, reason) || !strings.Contains(out, "--force") {
			t.Errorf("CLI dry run: %v %s", err, out)
		}
		RunAPISteps(t, c, token, []APIStep{
			{"dry run in the PowerDNS API", "DELETE", "/api/v1/servers/localhost/zones/example.org.?dry_run=1", "", 422, reason},
			{"dry run of a transaction", "POST", "/eider/v1/changes?dry_run=1", step + `}]}`, 422, reason},
			{"PowerDNS API", "DELETE", "/api/v1/servers/localhost/zones/example.org.", "", 422, reason},
			{"transaction", "POST", "/eider/v1/changes", step + `}]}`, 422, reason},
		})
	}
	wantRefused("dnssec=off")
	RunAPISteps(t, c, token, []APIStep{
		{"forced", "DELETE", "/api/v1/servers/localhost/zones/example.org.?force=1", "", 204, ""},
		{"undelete", "POST", "/eider/v1/zones/example.org./undelete", "", 200, ""},
		{"forced in a transaction", "POST", "/eider/v1/changes", step + `,"force":true}]}`, 200, ""},
	})
	Run(t, c, "zone", "undelete", "example.org")
	VerifyZone(t, c, "undeleted")
	Run(t, c, "zone", "delete", "--force", "example.org")
	Run(t, c, "zone", "undelete", "example.org")

	Run(t, c, "dnssec", "ds-seen", "--ttl", "30s", "example.org", "none")
	wantRefused("resolvers may have the DS")
	Run(t, c, "dnssec", "ds-seen", "--ttl", "1s", "example.org", m[1])
	Run(t, c, "zone", "set", "example.org", "dnssec=off,force")
	Must(t, eidertest.Until("the zone is unsigned", func() bool { return len(c.Nodes[0].Data("example.org.", dns.TypeDNSKEY)) == 0 }))
	for _, args := range [][]string{{"--dry-run"}, {"--dry-run", "--json"}, nil} { // the dry runs predict the real deletion
		out := Run(t, c, append([]string{"zone", "delete", "example.org"}, args...)...)
		if (args != nil && !strings.Contains(out, "DRY-RUN")) || (args == nil && !strings.HasPrefix(out, "OK ")) {
			t.Errorf("zone delete %v printed %s, want DRY-RUN for a dry run, otherwise OK", args, out)
		}
	}
	out, err := c.Run("zone", "delete", "--dry-run", "example.org", "-c", c.Config)
	if err == nil || !strings.Contains(out, "no such zone") {
		t.Errorf("a deleted zone: %v %s", err, out)
	}
}

// If the cluster also serves the parent zone, the DS record that it added is deleted and undeleted
// with the child zone. A foreign DS record is kept and reported.
func TestDSIsDeletedWithItsZone(t *testing.T) {
	t.Parallel()
	SkipIfShort(t)
	SkipIfSigned(t, "it signs its own zones")
	c := StartCluster(t, 3, map[string]any{"secret_file": "secret.key"})
	loadNestedZones(t, c)
	Run(t, c, "zone", "set", "top.test", "dnssec=on,propagation=1s")
	Run(t, c, "zone", "set", "sub.top.test", "dnssec=on,propagation=1s")
	waitDSCount := func(n int) {
		t.Helper()
		Must(t, eidertest.Until("every node has the expected DS records", func() bool {
			for _, node := range c.Nodes {
				if len(node.Data("sub.top.test.", dns.TypeDS)) != n {
					return false
				}
			}
			return true
		}))
		Run(t, c, "dnssec", "check", "top.test")
	}
	waitDSCount(1)
	if out := Run(t, c, "zone", "delete", "--force", "sub.top.test"); !strings.Contains(out, "zone=top.test.") {
		t.Errorf("the output does not name the changed parent zone: %s", out)
	}
	waitDSCount(0)
	Run(t, c, "zone", "undelete", "sub.top.test")
	waitDSCount(1)
	Run(t, c, append([]string{"record", "add", "sub.top.test", "1", "DS"}, strings.Fields("1 13 2 "+strings.Repeat("AB", 32))...)...)
	out := Run(t, c, "zone", "delete", "--force", "sub.top.test")
	if !strings.Contains(out, "still has DS records for sub.top.test., of keys 1:") {
		t.Errorf("the output does not name the foreign DS record: %s", out)
	}
	waitDSCount(1)
}
