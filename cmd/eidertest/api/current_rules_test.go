package api_test

import (
	"encoding/json"
	"fmt"
	"regexp"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// allowUpdates adds an access rule for the token robot in zone.test, and returns its ID.
func allowUpdates(t *testing.T, c *eidertest.Cluster, args ...string) string {
	t.Helper()
	out := RunEider(t, c, append(strings.Fields("acl add --zone zone.test --token robot --allow update -n 0"), args...)...)
	return regexp.MustCompile(`rule=(\d+)`).FindStringSubmatch(out)[1]
}

func recordStep(do, label, rrtype, data string) string {
	return fmt.Sprintf(`{"ops":[{"do":%q,"name":"%s.zone.test.","type":%q,"ttl":60,"records":[%q]}]}`, do, label, rrtype, data)
}

// A POOL or ALIAS in a view needs an access rule for its type.
func TestAddressSourcesInViewsNeedTheirRule(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "rules")}
	Run(t, c, "view", "set", "office", "192.0.2.0/24", "-n", "0")
	allowUpdates(t, c, "--type", "VIEW")
	const changes = "/eider/v1/changes"
	pool := recordStep("add", "app", "VIEW", "office 60 POOL 192.0.2.1 192.0.2.2")
	a.CheckOwnerRequests(
		OwnerRequest{"an address", "POST", changes, recordStep("add", "pc", "VIEW", "office 60 A 192.0.2.1"), 200, ""},
		OwnerRequest{"a pool", "POST", changes, pool, 403, "app.zone.test. POOL"},
		OwnerRequest{"an alias", "POST", changes, recordStep("add", "app", "VIEW", "office 60 ALIAS www.zone.test."), 403, "ALIAS"},
	)
	rule := allowUpdates(t, c, "--type", "POOL")
	a.CheckOwnerRequests(OwnerRequest{"a pool with a rule", "POST", changes, pool, 200, ""})
	Run(t, c, "acl", "remove", rule, "-n", "0")
	a.CheckOwnerRequests(OwnerRequest{"an unchanged pool", "POST", changes, strings.Replace(pool, "add", "replace", 1), 200, ""})

	// The records of a view do not hide the default pool from the health checks.
	Run(t, c, "record", "add", "-n", "0", "both.zone.test", "60", "POOL", "192.0.2.7")
	Run(t, c, "record", "add", "-n", "0", "both.zone.test@office", "60", "ALIAS", "www.zone.test.")
	testenv.Until(t, "the only address of the pool is drained", func() bool {
		out, err := c.Run("check", "drain", "192.0.2.7", "-n", "0")
		return err == nil && strings.Contains(out, "both.zone.test")
	})
}

func TestOnlyItsAuthorIsReferredToTheUndoOfAPendingChange(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	robot := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "rules")}
	other := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "other", "admin")}
	allowUpdates(t, c, "--type", "A")
	for _, tt := range []struct {
		author     APIClient
		name, want string
	}{{robot, "own", "/trials/"}, {other, "foreign", "only its author"}} {
		step := recordStep("replace", tt.name, "A", "192.0.2.9")
		tt.author.CheckOwnerRequests(OwnerRequest{tt.name, "POST", "/eider/v1/changes?confirm=1h", step, 200, ""})
		_, rest, _ := strings.Cut(Run(t, c, "changes", "--limit", "1", "-n", "0"), " change=")
		number, _, _ := strings.Cut(rest, " ")
		robot.CheckOwnerRequests(OwnerRequest{tt.name, "POST", "/eider/v1/changes/" + number + "/undo", "", 409, tt.want})
	}
}

// Confirming or undoing a pending change needs the access rules for the reverse change.
func TestPendingChangeNeedsCurrentRules(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	Run(t, c, "zone", "set", "zone.test", "dnssec=on", "-n", "0")
	testenv.Until(t, "the zone is signed", func() bool { return len(c.Nodes[0].Data("zone.test.", dns.TypeDNSKEY)) > 0 })
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "rules")}

	start := func(step string) (path string) {
		t.Helper()
		a.CheckOwnerRequests(OwnerRequest{
			Rule:   "a pending change",
			Method: "POST",
			Path:   "/eider/v1/changes?confirm=1h",
			Body:   step,
			Status: 200,
		})
		var trials []struct{ ID string }
		_, text, _ := a.Do("GET", "/eider/v1/trials", "")
		require.NoError(t, json.Unmarshal([]byte(text), &trials))
		require.Len(t, trials, 1, "pending changes")
		return "/eider/v1/trials/" + trials[0].ID
	}

	rule := allowUpdates(t, c, "--type", "A")
	path := start(recordStep("replace", "www", "A", "192.0.2.9"))

	insufficientRules := []struct{ rule, want string }{
		{rule: "", want: "to change zone.test"},
		{rule: "--type TXT", want: "to change www.zone.test. A"},
		{rule: "--type A --own", want: "limited to its own records"},
	}

	for _, tt := range insufficientRules {
		Run(t, c, "acl", "remove", rule, "-n", "0")
		if tt.rule != "" {
			rule = allowUpdates(t, c, strings.Fields(tt.rule)...)
		}

		a.CheckOwnerRequests(
			OwnerRequest{Rule: tt.rule, Method: "POST", Path: path + "/undo", Status: 403, Want: tt.want},
			OwnerRequest{Rule: tt.rule, Method: "POST", Path: path + "/confirm", Status: 403, Want: tt.want},
		)

		if tt.rule == "" {
			rule = allowUpdates(t, c, "--type", "MX")
		}
	}

	// With its rule back, the token can undo the change.
	Run(t, c, "acl", "remove", rule, "-n", "0")
	rule = allowUpdates(t, c, "--type", "A")
	a.CheckOwnerRequests(OwnerRequest{Rule: "the rule is back", Method: "POST", Path: path + "/undo", Status: 200})
	WaitData(t, c.Nodes[0], "www.zone.test.", dns.TypeA, "192.0.2.80")

	// A rule for pools covers the addresses that a pool has replaced.
	Run(t, c, "acl", "remove", rule, "-n", "0")
	allowUpdates(t, c, "--type", "POOL")
	for _, action := range []string{"/undo", "/confirm"} {
		path = start(recordStep("replace", "www", "POOL", "192.0.2.1"))
		a.CheckOwnerRequests(OwnerRequest{
			Rule:   "a pool that replaced addresses",
			Method: "POST",
			Path:   path + action,
			Status: 200,
		})
	}
}

// The role read gets the number of queries, but not their names.
func TestReadRoleGetsNoQueryNames(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "viewer", "read")}
	done := make(chan struct{})
	go func() {
		defer close(done)
		for t.Context().Err() == nil {
			_, _ = c.Nodes[0].Ask("tcp", "laptop.zone.test.", dns.TypeA)
		}
	}()
	t.Cleanup(func() { <-done })
	var text string
	testenv.Until(t, "queries are counted", func() bool {
		_, text, _ = a.Do("GET", "/eider/v1/zones/zone.test/queries?for=200ms", "")
		return strings.Contains(text, "NXDOMAIN")
	})
	assert.Contains(t, text, `"names":[]`, "got %s, want an empty list of names", text)
}
