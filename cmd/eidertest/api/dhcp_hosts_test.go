package api_test

import (
	"net/http"
	"testing"

	"github.com/miekg/dns"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
)

func TestRequestsThatReplaceAZoneKeepDHCPHosts(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	RunLines(t, c,
		"acl add --zone zone.test --prefix 192.0.2.53 --allow update",
		"record add pc.zone.test A 10.0.0.1",
		"record add pc.zone.test DHCID AAIBY2/AuCccgoJbsaxcQc9TUapptP69lOjxfNuVAA2kjEA=",
	)
	token := APIToken(t, c, "panel", "admin")

	const (
		withoutHost = `{"rrsets":[{"name":"zone.test.","type":"NS","ttl":60,"records":[{"content":"ns.example.net."}]}]}`
		importPath  = "/eider/v1/zones/zone.test/import"
		removal     = `{"rrsets":[{"name":"pc.zone.test.","type":"A","changetype":"DELETE"}]}`
	)
	RunAPISteps(t, c, token, []APIStep{
		{"a PUT with RRsets is refused", "PUT", OwnersZonePath, withoutHost, http.StatusConflict, "registered: pc.zone.test;"},
		{"an import is refused", "POST", importPath, ZoneText, http.StatusConflict, "registered: pc.zone.test;"},
		{"its refusal has the override for the web interface", "POST", importPath, ZoneText, http.StatusConflict, `"kind":"owner"`},
		{"a PUT of settings keeps the records", "PUT", OwnersZonePath, `{"account":"office"}`, http.StatusNoContent, ""},
	})
	WaitData(t, c.Nodes[0], "pc.zone.test.", dns.TypeA, "10.0.0.1")

	RunAPISteps(t, c, token, []APIStep{
		{"a PATCH names its records", "PATCH", OwnersZonePath, removal, http.StatusNoContent, ""},
	})
	WaitData(t, c.Nodes[0], "pc.zone.test.", dns.TypeA)
}
