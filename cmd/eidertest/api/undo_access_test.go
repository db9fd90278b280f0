package api_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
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

func TestTokenUndoesOnlyTheOwnersThatItCouldSet(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	token := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "ops", "admin")}
	post := func(path, body string, want int) {
		t.Helper()
		status, response, _ := token.DoWithRetry("POST", "/eider/v1"+path, body)
		assert.Equal(t, want, status, "%s: %s", path, response)
	}

	const head = "; zone d.test., serial 1\n@ 60 SOA ns.example.net. admin 1 2h 15m 2w 5m\n@ 60 NS ns.example.net.\n"
	const dump = head + "; owner=git\nshop 60 A 192.0.2.1\n; owner=k8s\napp 60 A 192.0.2.2\n"
	post("/zones/d.test/import", head, http.StatusOK)
	post("/zones/d.test/import", dump, http.StatusOK)
	post("/changes/"+LastChange(t, c)+"/undo", "", http.StatusOK)
	assert.NotContains(t, Run(t, c, "zone", "dump", "d.test"), "192.0.2.")

	post("/zones/d.test/import?confirm=1h", dump, http.StatusOK)
	_, pending, _ := token.DoWithRetry("GET", "/eider/v1/trials", "")
	id := regexp.MustCompile(`"([0-9a-f]{8})"`).FindStringSubmatch(pending)[1]
	post("/trials/"+id+"/undo", "", http.StatusOK)
	assert.NotContains(t, Run(t, c, "zone", "dump", "d.test"), "192.0.2.")

	// The records of an identity stay protected, also if a dump has added them.
	Run(t, c, "api", "POST", "/eider/v1/zones/d.test/import", head+"; owner=key:dhcp\npc 60 A 192.0.2.3\n")
	post("/changes/"+LastChange(t, c)+"/undo", "", http.StatusConflict)

	// So do the records that a writer has added for itself.
	for _, owner := range []string{"key:dhcp", "dhcp"} {
		Run(t, c, "record", "add", "--owner", owner, "laptop.d.test", "TXT", owner)
		post("/changes/"+LastChange(t, c)+"/undo", "", http.StatusConflict)
	}
}
