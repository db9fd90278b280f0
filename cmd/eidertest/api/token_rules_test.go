package api_test

import (
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// An access rule limits a token to the TXT records of one subtree. The permissions of all routes
// are tested separately.
func TestTokenRestrictedByAccessRule(t *testing.T) {
	t.Parallel()
	c, _ := APICluster(t)
	Run(t, c, "zone", "create", "other.test", "-n", "0")
	if text, err := c.Run("acl", "add", "--zone", "zone.test", "--token", "acme", "--allow", "update", "-c", c.Config); err == nil {
		t.Errorf("a rule for an unknown token was accepted: %s", text)
	}
	token := APIToken(t, c, "acme", "rules")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "acme", "--allow", "update",
		"--name", "subtree:_acme-challenge.zone.test", "--type", "TXT", "-n", "1")

	const zones = "/api/v1/servers/localhost/zones"
	patch := func(name, typ, data string) string {
		return `{"rrsets":[{"changetype":"REPLACE","name":"` + name + `","type":"` + typ +
			`","ttl":60,"records":[{"content":"` + data + `"}]}]}`
	}
	step := func(name, typ, data string) string {
		return `{"do":"replace","name":"` + name + `","type":"` + typ + `","records":["` + data + `"]}`
	}
	allowed := step("_acme-challenge.zone.test.", "TXT", `\"b\"`)
	for i, tt := range []struct {
		name, method, path, body string
		status                   int
	}{
		{"allowed change", "PATCH", zones + "/zone.test", patch("_acme-challenge.zone.test.", "TXT", `\"a\"`), 204},
		{"allowed change, native API", "POST", "/eider/v1/changes", `{"ops":[` + allowed + `]}`, 200},
		{"allowed dry run", "POST", "/eider/v1/changes?dry_run=1", `{"ops":[` + allowed + `]}`, 200},
		{"below the name", "PATCH", zones + "/zone.test", patch("www._acme-challenge.zone.test.", "TXT", `\"a\"`), 204},
		{"another type", "PATCH", zones + "/zone.test", patch("_acme-challenge.zone.test.", "A", "192.0.2.1"), 403},
		{"another name", "PATCH", zones + "/zone.test", patch("www.zone.test.", "TXT", `\"a\"`), 403},
		{
			"one forbidden operation of two", "POST", "/eider/v1/changes",
			`{"ops":[` + allowed + `,` + step("www.zone.test.", "TXT", `\"a\"`) + `]}`, 403,
		},
		{"forbidden dry run", "POST", "/eider/v1/changes?dry_run=1", `{"ops":[` + step("www.zone.test.", "A", "192.0.2.1") + `]}`, 403},
		{"its own zone", "GET", zones + "/zone.test", "", 200},
		{"zone without a rule", "GET", zones + "/other.test", "", 404},
		{"change in a zone without a rule", "PATCH", zones + "/other.test", patch("a.other.test.", "TXT", `\"a\"`), 404},
		{
			"change in a zone without a rule, native API", "POST", "/eider/v1/changes",
			`{"ops":[` + step("a.other.test.", "TXT", `\"a\"`) + `]}`, 404,
		},
		{
			"precondition on a zone without a rule", "POST", "/eider/v1/changes",
			`{"ops":[` + allowed + `],"expect":[{"name":"other.test.","type":"NS","records":null}]}`, 404,
		},
		{"a new zone", "POST", "/eider/v1/changes", `{"ops":[{"do":"create-zone","name":"new.test."}]}`, 403},
		{"deleting its zone", "POST", "/eider/v1/changes", `{"ops":[{"do":"delete-zone","name":"zone.test."}]}`, 403},
	} {
		if status, text, _ := (APIClient{T: t, Node: c.Nodes[i%3], Token: token}).Do(tt.method, tt.path, tt.body); status != tt.status {
			t.Errorf("%s: %s %s: %d %s, want %d", tt.name, tt.method, tt.path, status, text, tt.status)
		}
	}
	a := APIClient{T: t, Node: c.Nodes[2], Token: token}
	_, text, _ := a.Do("GET", "/eider/v1/session", "")
	if !strings.Contains(text, "--name subtree:_acme-challenge.zone.test. --type TXT") {
		t.Errorf("the session does not list the token's rule: %s", text)
	}
	for _, path := range []string{zones, "/eider/v1/zones"} {
		if _, text, _ := a.Do("GET", path, ""); !strings.Contains(text, "zone.test.") || strings.Contains(text, "other.test.") {
			t.Errorf("GET %s shows other zones than its own: %s", path, text)
		}
	}

	out := Run(t, c, "token", "add", "fast", "--wait", "all", "-n", "0")
	fast, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	if status, text, header := (APIClient{T: t, Node: c.Nodes[0], Token: fast}).Do("PATCH", zones+"/zone.test",
		patch("fast.zone.test.", "A", "192.0.2.3")); status != http.StatusNoContent || header.Get("Eider-Serving") != "0,1,2" {
		t.Errorf("a token that waits for all nodes: %d %s, served by %q", status, text, header.Get("Eider-Serving"))
	}

	Run(t, c, "acl", "remove", "1", "-n", "0")
	status, text, _ := a.Do("PATCH", zones+"/zone.test", patch("_acme-challenge.zone.test.", "TXT", `\"c\"`))
	if status != http.StatusNotFound {
		t.Errorf("without its rule: %d %s", status, text)
	}
	if got := c.Nodes[0].Data("_acme-challenge.zone.test.", dns.TypeTXT); len(got) != 1 || got[0] != `"b"` {
		t.Errorf("TXT data is %v", got)
	}
}
