package api_test

import (
	"encoding/json"
	"net/http"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

// These tests check that a request changes only what it names.

const powerDNSZones = "/api/v1/servers/localhost/zones/"

func TestReplaceWithoutTTLKeepsIt(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "record add w.zone.test 77 A 192.0.2.1")
	Run(t, c, "api", "POST", "/eider/v1/changes",
		`{"ops": [{"do": "replace", "name": "w.zone.test.", "type": "A", "records": ["192.0.2.2"]}]}`)
	WantTexts(t, Run(t, c, "record", "list", "w.zone.test", "A"), "\t77\t", "192.0.2.2")
}

func TestStepThatDependsOnAnEarlierOneIsRefused(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "record add w.zone.test A 192.0.2.1")
	const records = `, "records": ["192.0.2.1"]`
	for _, steps := range [][2]string{
		{`"disable"` + records, `"enable"` + records},
		{`"delete"`, `"disable"` + records},
		{`"delete"`, `"comment", "comments": ["x"]`},
	} {
		const step = `{"name": "w.zone.test.", "type": "A", "do": `
		out, err := c.Run("api", "-c", c.Config, "POST", "/eider/v1/changes", `{"ops": [`+step+steps[0]+`}, `+step+steps[1]+`}]}`)
		require.Error(t, err, out)
		assert.Contains(t, out, "an earlier step", "%s", steps)
	}
}

func TestPutKeepsCommentsAndGeneratedRecords(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	const ptr = "1." + AutoZone
	RunLines(t, c, "zone create "+AutoZone+" reverse=auto", "record add w.zone.test 60 A 198.51.100.1")
	WaitPTR(t, c.Nodes, "198.51.100.1", "w.zone.test.")
	RunLines(t, c, "record add p."+AutoZone+" 60 POOL 192.0.2.1", "record add t."+AutoZone+" 60 TXT x")
	commented := [][2]string{{ptr, "PTR"}, {"p." + AutoZone, "A"}, {"t." + AutoZone, "TXT"}}
	for _, set := range commented {
		Run(t, c, "record", "comment", set[0], set[1], "stays")
	}
	origin := strings.TrimSuffix(AutoZone, ".") + "."
	sets := strings.ReplaceAll(`{"name": "p.@", "type": "POOL", "ttl": 60, "records": [{"content": "192.0.2.1"}]},
		{"name": "t.@", "type": "TXT", "ttl": 60, "records": [{"content": "\"x\""}]}`, "@", origin)
	listed := `, {"name": "p.` + origin + `", "type": "A", "ttl": 60, "records": [], "comments": [{"content": "stays"}]}`
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	for _, body := range []string{sets, sets + listed} {
		status, out, _ := a.Do("PUT", powerDNSZones+AutoZone, `{"rrsets": [`+body+`]}`)
		require.Equal(t, http.StatusNoContent, status, "PUT returned %d %s, want 204", status, out)
		_, out, _ = a.Do("GET", powerDNSZones+AutoZone, "")
		assert.Len(t, strings.Split(out, `"stays"`)[1:], len(commented), "a comment was lost:\n%s", out)
	}
}

func TestPatchOfAVariantKeepsOtherTypes(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "all views of a signed zone have the same types")
	c := StartCluster(t, 1, nil)
	RunLines(t, c, "view set office 127.0.0.0/8", "record add w.zone.test 60 A 192.0.2.8", "record add w.zone.test@office 60 A 192.0.2.8",
		"record add --expires 1h l.zone.test A 192.0.2.9", "record add l.zone.test TXT x")
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	patch := func(set string, want int) string {
		status, out, header := a.Do("PATCH", powerDNSZones+"zone.test..office", `{"rrsets": [`+set+`]}`)
		require.Equal(t, want, status, "PATCH %s returned %d %s", set, status, out)
		return out + header.Get("Eider-Warning")
	}
	patch(`{"name": "w.zone.test.", "type": "TXT", "ttl": 60, "changetype": "REPLACE", "records": [{"content": "\"v\""}]}`, 204)
	_, listed, _ := a.Do("GET", powerDNSZones+"zone.test..office", "")
	var zone struct{ RRsets json.RawMessage }
	require.NoError(t, json.Unmarshal([]byte(listed), &zone))
	status, out, _ := a.Do("PUT", powerDNSZones+"zone.test..office", `{"rrsets": `+string(zone.RRsets)+`}`)
	require.Equal(t, 204, status, "PUT: %d: %s", status, out)
	RunLines(t, c, "record set w.zone.test A 192.0.2.99")
	WaitData(t, c.Nodes[0], "w.zone.test.", dns.TypeA, "192.0.2.8")
	WantTexts(t, patch(`{"name": "l.zone.test.", "type": "TXT", "changetype": "DELETE"}`, 422), "permanent copy of the A records")
	WantTexts(t, patch(`{"name": "l.zone.test.", "type": "A", "changetype": "DELETE"}`, 204), "copies of the other RRsets")
}
