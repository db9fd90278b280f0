package zones_test

import (
	"encoding/json"
	"net/http"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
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
		require.NoError(t, err)
		return out
	}

	tests := []struct {
		rule, method, path, body string
		want                     string // first diff: zone, removed and added records
	}{
		{
			rule:   "create a zone",
			method: "POST",
			path:   zones,
			body:   `{"name":"dry.test.","kind":"Native","nameservers":["ns1.dry.test."]}`,
			want:   "dry.test. -0 +1 start",
		},
		{
			rule:   "an RRset",
			method: "PATCH",
			path:   zones + "/dry.test.",
			body: `{"rrsets":[{"changetype":"REPLACE","name":"www.dry.test.","type":"A","ttl":60,"records":[` +
				`{"content":"192.0.2.1"},{"content":"192.0.2.2"}]}]}`,
			want: "dry.test. -0 +2",
		},
		{
			rule:   "another TTL",
			method: "POST",
			path:   "/eider/v1/changes",
			body:   `{"ops":[{"do":"replace","name":"www.dry.test.","type":"A","ttl":90,"records":["192.0.2.1","192.0.2.2"]}]}`,
			want:   "dry.test. -2 +2",
		},
		{
			rule:   "no change",
			method: "POST",
			path:   "/eider/v1/changes",
			body:   `{"ops":[{"do":"add","name":"www.dry.test.","type":"A","records":["192.0.2.1"]}]}`,
			want:   "",
		},
		{rule: "settings", method: "PUT", path: zones + "/dry.test.", body: `{"soa_edit_api":"EPOCH"}`, want: ""},
		{rule: "delete a zone", method: "DELETE", path: zones + "/dry.test.", want: "dry.test. -3 +0 deleted"},
	}

	for i, tt := range tests {
		a := APIClient{T: t, Node: c.Nodes[i%3], Token: token}
		before := listZones()
		status, body, _ := a.Do(tt.method, tt.path+"?dry_run=1", tt.body)
		var dryRun result
		require.Equal(t, http.StatusOK, status, "%s: %s", tt.rule, body)
		require.NoError(t, json.Unmarshal([]byte(body), &dryRun), "%s: %s", tt.rule, body)
		require.True(t, dryRun.DryRun, "%s: %s", tt.rule, body)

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
		assert.Equal(t, tt.want, summary, "%s: %s", tt.rule, body)
		assert.Equal(t, before, listZones(), tt.rule)

		// The real request has the predicted result.
		status, body, _ = a.Do(tt.method, tt.path, tt.body)
		require.Less(t, status, 300, "%s: %s", tt.rule, body)

		for _, z := range dryRun.Zones {
			now := listZones()
			if tt.method != "DELETE" {
				assert.Contains(t, now, strconv.Itoa(int(z.Serial)), "%s: predicted serial %d", tt.rule, z.Serial)
			}
		}
	}

	t.Run("a refusal is predicted", func(t *testing.T) {
		a := APIClient{T: t, Node: c.Nodes[1], Token: token}
		status, body, _ := a.Do("POST", "/eider/v1/changes?dry_run",
			`{"ops":[{"do":"add","name":"www.none.test.","type":"A","records":["192.0.2.1"]}]}`)

		assert.Equal(t, http.StatusNotFound, status, body)
	})

	t.Run("a route without dry runs refuses them", func(t *testing.T) {
		a := APIClient{T: t, Node: c.Nodes[1], Token: token}
		status, body, _ := a.Do("PUT", zones+"/zone.test./notify?dry_run=1", "")

		assert.Equal(t, http.StatusUnprocessableEntity, status, body)
		assert.Contains(t, body, "does not support dry runs")
	})
}
