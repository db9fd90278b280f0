package api_test

import (
	"fmt"
	"net/http"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"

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
		admin.CheckOwnerRequests(OwnerRequest{reason, "POST", "/eider/v1/changes", body, 200, ""})
		return LastChange(t, c)
	}
	check := func(method, path string, status int, want string) {
		t.Helper()
		got, body, _ := customer.DoWithRetry(method, "/eider/v1"+path, "")
		if got != status || !strings.Contains(body, want) || regexp.MustCompile(`hidden\.test|merger`).MatchString(body) {
			t.Errorf("%s %s: %d %s\nwant %d with %q, and nothing about the hidden zone", method, path, got, body, status, want)
		}
	}
	set("start", "192.0.2.9", "a.hidden.test", "a.zone.test", "b.zone.test")
	undo := "/changes/" + set("move", "192.0.2.1", "a.hidden.test", "a.zone.test", "b.zone.test") + "/undo"
	check("POST", undo, http.StatusForbidden, "no access")
	set("merger", "192.0.2.2", "a.hidden.test")
	set("repair", "192.0.2.2", "b.zone.test")
	check("POST", undo+"?dry_run=1", http.StatusOK, "b.zone.test A (token ops: repair)")
	check("POST", undo, http.StatusOK, "no access")
	check("POST", undo, http.StatusConflict, "b.zone.test A")
	check("GET", "/changes", http.StatusOK, "but for b.zone.test A")
	check("GET", "/changes?by=merg", http.StatusOK, `"changes":[]`)
	check("GET", "/zones/zone.test/history", http.StatusOK, "of token ops: move")
	check("GET", "/zones", http.StatusOK, "undo change")
	check("GET", "/zones/zone.test/diff?from="+regexp.MustCompile(`serial=(\d+)`).FindStringSubmatch(Run(t, c, "changes"))[1], 200, "undo")
	if out := Run(t, c, "changes"); !strings.Contains(out, "a.hidden.test A (token ops: merger)") {
		t.Errorf("the operator does not see what was left alone: %s", out)
	}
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
	isServed := len(c.Nodes[0].Data("new.test.", dns.TypeDNSKEY)) > 0
	if !isServed || !strings.Contains(out, "the zone new.test.") || !strings.Contains(out, "DS") {
		t.Errorf("the undo does not keep and name the zone: %s", out)
	}
	if out := Run(t, c, "changes"); !strings.Contains(out, "(partly undone)") {
		t.Errorf("the history does not say partly undone: %s", out)
	}
}
