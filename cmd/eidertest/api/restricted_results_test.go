package api_test

import (
	"fmt"
	"net/http"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestRestrictedCallerLearnsThatRecordIsHidden(t *testing.T) {
	t.Parallel()

	c := StartCluster(t, 1, nil)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "script", "rules")}
	RunLines(t, c, "zone create child.zone.test", "acl add --zone zone.test --token script --allow update --type A,NS,TXT")

	steps := []struct {
		name, recordName, rrType, data string
		isHidden                       bool
	}{
		{name: "a name of the parent zone", recordName: "new", rrType: "A", data: "192.0.2.7"},
		{name: "a name of the child zone", recordName: "www.child", rrType: "A", data: "192.0.2.7", isHidden: true},
		{name: "the delegation", recordName: "child", rrType: "NS", data: "ns.child.zone.test."},
		{name: "its glue", recordName: "ns.child", rrType: "A", data: "192.0.2.7"},
		{name: "the hidden name again", recordName: "www.child", rrType: "A", data: "192.0.2.8", isHidden: true},
	}
	for _, step := range steps {
		const format = `{"ops":[{"do":"replace","name":"%s.zone.test.","type":%q,"records":[%q]}]}`
		status, response, _ := api.DoWithRetry("POST", "/eider/v1/changes", fmt.Sprintf(format, step.recordName, step.rrType, step.data))

		require.Equal(t, http.StatusOK, status, "%s: %s", step.name, response)
		if step.isHidden {
			assert.Contains(t, response, "but hidden", step.name)
		} else {
			assert.NotContains(t, response, "but hidden", step.name)
		}
	}
}

func TestLookupShowsLimitedCallerOnlyItsRecords(t *testing.T) {
	t.Parallel()

	c := StartCluster(t, 1, nil)
	api := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "script", "rules")}
	RunLines(t, c, "acl add --zone zone.test --token script --allow update --own",
		"record add shared.zone.test A 203.0.113.66",
		"record add --owner token:script shared.zone.test A 203.0.113.7",
		"record add --owner token:script *.apps.zone.test CNAME shared.zone.test.")

	status, response, _ := api.DoWithRetry("GET", "/eider/v1/lookup?name=a.apps.zone.test.", "")

	require.Equal(t, http.StatusOK, status, response)
	assert.Contains(t, response, `"rdata":"shared.zone.test."`)
	assert.Contains(t, response, "203.0.113.7")
	assert.NotContains(t, response, "203.0.113.66")
}
