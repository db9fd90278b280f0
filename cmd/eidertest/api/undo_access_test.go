package api_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

func TestUndoRevealsNothingAboutHiddenZones(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "ops", "admin")}
	customer := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "customer", "rules")}
	RunLines(t, c, "zone create hidden.test", "acl add --zone zone.test --token customer --allow update")

	set := func(reason, address string, names ...string) string {
		var steps []string
		for _, name := range names {
			steps = append(steps, fmt.Sprintf(`{"do":"replace","name":"%s.","type":"A","ttl":60,"records":[%q]}`, name, address))
		}
		body := fmt.Sprintf(`{"reason":%q,"ops":[%s]}`, reason, strings.Join(steps, ","))
		admin.CheckOwnerRequests(OwnerRequest{Rule: reason, Method: "POST", Path: "/eider/v1/changes", Body: body, Status: 200})
		return LastChange(t, c)
	}

	check := func(method, path string, status int, want string) {
		t.Helper()
		got, body, _ := customer.DoWithRetry(method, "/eider/v1"+path, "")
		assert.Equal(t, status, got, "%s %s: %s", method, path, body)
		assert.Contains(t, body, want, "%s %s", method, path)
		assert.NotRegexp(t, `hidden\.test|merger`, body, "%s %s", method, path)
	}

	set("start", "192.0.2.9", "a.hidden.test", "a.zone.test", "b.zone.test")
	undo := "/changes/" + set("move", "192.0.2.1", "a.hidden.test", "a.zone.test", "b.zone.test") + "/undo"
	check("POST", undo, http.StatusForbidden, "no access")

	// After later changes in both zones, the undo names only the visible conflict.
	set("merger", "192.0.2.2", "a.hidden.test")
	set("repair", "192.0.2.2", "b.zone.test")
	check("POST", undo+"?dry_run=1", http.StatusOK, "b.zone.test A (token ops: repair)")
	check("POST", undo, http.StatusOK, "no access")
	check("POST", undo, http.StatusConflict, "b.zone.test A")

	// So does the history.
	check("GET", "/changes", http.StatusOK, "but for b.zone.test A")
	check("GET", "/changes?by=merg", http.StatusOK, `"changes":[]`)
	check("GET", "/zones/zone.test/history", http.StatusOK, "of token ops: move")
	check("GET", "/zones", http.StatusOK, "undo change")
	check("GET", "/zones/zone.test/diff?from="+regexp.MustCompile(`serial=(\d+)`).FindStringSubmatch(Run(t, c, "changes"))[1], 200, "undo")

	assert.Contains(t, Run(t, c, "changes"), "a.hidden.test A (token ops: merger)", "the operator does not see what was left alone")
}

func TestUndoKeepsZoneThatWasSignedAndDelegated(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "it creates an unsigned zone with --confirm")
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	RunLines(t, c, "key init-secret")
	created := Run(t, c, "zone", "create", "new.test", "--confirm", "1h")
	id := regexp.MustCompile(`confirm ([0-9a-f]{8})`).FindStringSubmatch(created)[1]
	Run(t, c, "zone", "set", "new.test", "dnssec=on,propagation=1s")
	tag := regexp.MustCompile(`IN DS (\d+) `).FindStringSubmatch(Run(t, c, "dnssec", "ds", "new.test"))[1]
	Run(t, c, "dnssec", "ds-seen", "new.test", tag)

	out, _ := c.Run("confirm", "--undo", id, "-c", c.Config)

	assert.NotEmpty(t, c.Nodes[0].Data("new.test.", dns.TypeDNSKEY), "the undo does not keep the zone: %s", out)
	assert.Contains(t, out, "the zone new.test.")
	assert.Contains(t, out, "DS")
	assert.Contains(t, Run(t, c, "changes"), "(partly undone)", "the history does not say partly undone")
}
