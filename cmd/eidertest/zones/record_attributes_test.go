package zones_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestAutomaticPTRReturnsWithItsComment(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	const ptr = "1." + AutoZone
	RunLines(t, c, "zone create "+AutoZone+" reverse=auto", "record add host.zone.test A 198.51.100.1")
	WaitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
	RunLines(t, c, "record comment "+ptr+" PTR ticket-7")
	for _, typ := range []string{"PTR", "CNAME"} {
		for _, command := range []string{"undo %[1]d", "zone rollback " + AutoZone + " %[2]d"} {
			RunLines(t, c, "record add "+ptr+" "+typ+" manual.zone.test")
			var last struct{ Change, From uint64 }
			require.NoError(t, json.Unmarshal([]byte(Run(t, c, "changes", "--json", "--limit", "1")), &last))
			RunLines(t, c, fmt.Sprintf(command, last.Change, last.From))
			WaitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
			require.Contains(t, Run(t, c, "record", "show", ptr), "ticket-7", "%s, %s: the comment is lost", typ, command)
		}
	}
	RunLines(t, c, "record remove host.zone.test A") // the record is still automatic
	WaitPTR(t, c.Nodes, "198.51.100.1")
}

func TestReplacementKeepsTheSpellingOfOtherOwners(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "record add --owner git _http._tcp.zone.test PTR Front-Desk.zone.test",
		"record set _http._tcp.zone.test PTR front-desk.zone.test")
	assert.Contains(t, fmt.Sprint(c.Nodes[0].Data("_http._tcp.zone.test.", dns.TypePTR)), "Front-Desk")
}

func TestDisablingKeepsGuardsAndAutomaticRecords(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "all", "admin")}
	RunLines(t, c, "zone create "+AutoZone+" reverse=auto", "record add host.zone.test A 198.51.100.1")
	WaitPTR(t, c.Nodes, "198.51.100.1", "host.zone.test.")
	for _, step := range []string{"enable", "disable", "enable"} {
		body := fmt.Sprintf(`{"ops":[{"do":%q,"name":"1.%s.","type":"PTR","records":["host.zone.test."]}]}`, step, AutoZone)
		admin.CheckOwnerRequests(OwnerRequest{step, "POST", "/eider/v1/changes", body, 200, ""})
	}
	RunLines(t, c, "record remove host.zone.test A", "record add host.zone.test A 192.0.2.7", "zone set zone.test guard=removals<90%")
	WaitPTR(t, c.Nodes, "198.51.100.1")

	const body = `{"rrsets":[{"name":"host.zone.test.","type":"A","ttl":60,"changetype":"REPLACE",
		"records":[{"content":"192.0.2.7","disabled":true}]}]}`
	status, text, _ := admin.Do("PATCH", OwnersZonePath+"?expires=1h", body)
	assert.GreaterOrEqual(t, status, 400)
	assert.Contains(t, text, "guard")
}

func TestShorterLeasesAreAppliedAndPreviewed(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	admin := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "all", "admin")}
	const step = `{"ops":[{"do":"add","name":"lab.zone.test.","type":"A","records":["192.0.2.1"],"expires":"2h"}]}`
	admin.CheckOwnerRequests(OwnerRequest{"a step overrides the parameter", "POST", "/eider/v1/changes?expires=30d", step, 200, ""})
	for lease, isShorter := range map[string]bool{"1h": true, "3h": false} {
		out := Run(t, c, "record", "add", "--dry-run", "--expires", lease, "lab.zone.test", "A", "192.0.2.1")
		assert.Equal(t, isShorter, strings.Contains(out, "expires earlier"), "a lease of %s after one of 2h", lease)
	}
}
