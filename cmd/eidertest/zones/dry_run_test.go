package zones_test

import (
	"encoding/json"
	"net/http"
	"strconv"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// Every write of both HTTP APIs supports a dry run on any node. It changes nothing and predicts the
// result of the same request without dry_run.
func TestDryRun(t *testing.T) {
	t.Parallel()
	c, token := APICluster(t)
	const zones = "/api/v1/servers/localhost/zones"
	type result struct {
		Status string
		DryRun bool `json:"dry_run"`
		Zones  []struct {
			Zone   string
			Serial uint32
		}
		Diff []struct {
			Zone           string
			From, To       uint32
			Removed, Added int
			Start, Deleted bool
			Changes        []struct{ Sign, Owner, Type, RData string }
		}
	}
	listZones := func() string {
		out, err := c.Run("zone", "list", "-c", c.Config, "-n", "0")
		Must(t, err)
		return out
	}
	for i, tt := range []struct {
		rule, method, path, body string
		want                     string // first diff: zone, removed and added records
	}{
		{"create a zone", "POST", zones, `{"name":"dry.test.","kind":"Native","nameservers":["ns1.dry.test."]}`, "dry.test. -0 +1 start"},
		{
			"an RRset", "PATCH", zones + "/dry.test.",
			`{"rrsets":[{"changetype":"REPLACE","name":"www.dry.test.","type":"A","ttl":60,"records":[` +
				`{"content":"192.0.2.1"},{"content":"192.0.2.2"}]}]}`,
			"dry.test. -0 +2",
		},
		{
			"another TTL", "POST", "/eider/v1/changes",
			`{"ops":[{"do":"replace","name":"www.dry.test.","type":"A","ttl":90,"records":["192.0.2.1","192.0.2.2"]}]}`, "dry.test. -2 +2",
		},
		{"no change", "POST", "/eider/v1/changes", `{"ops":[{"do":"add","name":"www.dry.test.","type":"A","records":["192.0.2.1"]}]}`, ""},
		{"settings", "PUT", zones + "/dry.test.", `{"soa_edit_api":"EPOCH"}`, ""},
		{"delete a zone", "DELETE", zones + "/dry.test.", "", "dry.test. -3 +0 deleted"},
	} {
		a := APIClient{T: t, Node: c.Nodes[i%3], Token: token}
		before := listZones()
		status, body, _ := a.Do(tt.method, tt.path+"?dry_run=1", tt.body)
		var dryRun result
		if status != http.StatusOK || json.Unmarshal([]byte(body), &dryRun) != nil || !dryRun.DryRun {
			t.Fatalf("%s: the dry run returned %d %s, want 200 and dry_run", tt.rule, status, body)
		}
		summary := ""
		if len(dryRun.Diff) > 0 {
			d := dryRun.Diff[0]
			summary = d.Zone + " -" + strconv.Itoa(d.Removed) + " +" + strconv.Itoa(d.Added)
			if d.Start {
				summary += " start"
			}
			if d.Deleted {
				summary += " deleted"
			}
		}
		if summary != tt.want {
			t.Errorf("%s: got %q, want %q: %s", tt.rule, summary, tt.want, body)
		}
		if now := listZones(); now != before {
			t.Errorf("%s: the dry run changed the zones: %s, before %s", tt.rule, now, before)
		}
		if status, body, _ := a.Do(tt.method, tt.path, tt.body); status >= 300 {
			t.Fatalf("%s: the real request returned %d %s, want success", tt.rule, status, body)
		}
		for _, z := range dryRun.Zones {
			if now := listZones(); tt.method != "DELETE" && !strings.Contains(now, strconv.Itoa(int(z.Serial))) {
				t.Errorf("%s: predicted serial %d, got %s", tt.rule, z.Serial, now)
			}
		}
	}
	a := APIClient{T: t, Node: c.Nodes[1], Token: token}
	status, body, _ := a.Do("POST", "/eider/v1/changes?dry_run",
		`{"ops":[{"do":"add","name":"www.none.test.","type":"A","records":["192.0.2.1"]}]}`)
	if status != http.StatusNotFound {
		t.Errorf("a change that would be refused: %d %s", status, body)
	}
	status, body, _ = a.Do("PUT", zones+"/zone.test./notify?dry_run=1", "")
	if status != http.StatusUnprocessableEntity || !strings.Contains(body, "does not support dry runs") {
		t.Errorf("a route without dry runs: %d %s", status, body)
	}
}
