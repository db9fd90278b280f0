package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"sync"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// viewStep is a request to the views API of PowerDNS 5 and the expected response.
type viewStep struct {
	method, path, body string // path is relative to /api/v1/servers/localhost unless it starts with /eider
	status             int
	wantBody           string // substring of the response; a leading ! negates it
}

// sendViewSteps sends the requests in order, rotating over the nodes.
func sendViewSteps(t *testing.T, c *eidertest.Cluster, token string, steps []viewStep) {
	t.Helper()
	for i, s := range steps {
		path := s.path
		if !strings.HasPrefix(path, "/eider") {
			path = "/api/v1/servers/localhost" + path
		}
		status, text, _ := APIClient{T: t, Node: c.Nodes[i%len(c.Nodes)], Token: token}.Do(s.method, path, s.body)
		fragment, negated := strings.CutPrefix(s.wantBody, "!")
		assert.Equal(t, s.status, status, "%d. %s %s %s", i+1, s.method, s.path, s.body)
		assert.NotEqual(t, negated, strings.Contains(text, fragment), "%d. %s %s %s", i+1, s.method, s.path, s.body)
	}
}

func rrsetPatch(sets ...string) string { return `{"rrsets":[` + strings.Join(sets, ",") + `]}` }

func replaceRRsetJSON(name, rrtype, data string) string {
	return fmt.Sprintf(`{"name":%q,"type":%q,"ttl":300,"changetype":"REPLACE","records":[{"content":%q}]}`, name, rrtype, data)
}

func deleteRRsetJSON(name, rrtype string) string {
	return fmt.Sprintf(`{"name":%q,"type":%q,"changetype":"DELETE"}`, name, rrtype)
}

// The views, networks and zone variants of the PowerDNS API map to the cluster's views, however
// these were created.
func TestPowerDNSViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	c, token := APICluster(t)
	sendViewSteps(t, c, token, []viewStep{
		{"GET", "/views", "", 200, `{"views":[]}`},
		{"GET", "/networks", "", 200, `{"networks":[]}`},
		{"GET", "/views/office", "", 404, "view office does not exist"},
		{"GET", "/zones/zone.test..office", "", 404, "zone zone.test..office does not exist"},

		{"PUT", "/networks/127.0.0.2/32", `{"view":"office"}`, 204, ""},
		{"PUT", "/networks/10.1.2.3/8", `{"view":"office"}`, 204, ""},
		{"PUT", "/networks/2001:DB8:0::/32", `{"view":"lab"}`, 204, ""},
		{
			"GET", "/networks", "", 200,
			`{"networks":[{"network":"10.0.0.0/8","view":"office"},{"network":"127.0.0.2/32","view":"office"},` +
				`{"network":"2001:db8::/32","view":"lab"}]}`,
		},
		{
			"GET", "/networks/2001%3Adb8%3A%3A/32", "", 200,
			`{"network":"2001:db8::/32","view":"lab","networks":[{"network":"2001:db8::/32","view":"lab"}]}`,
		},
		{"GET", "/networks/10.0.0.0/9", "", 404, "no view contains the network 10.0.0.0/9"},
		{"PUT", "/networks/10.0.0.0/33", `{"view":"lab"}`, 422, "invalid network"},
		{"PUT", "/networks/office/8", `{"view":"lab"}`, 422, "invalid network"},
		{"PUT", "/networks/10.0.0.0/8", `{}`, 422, "Key 'view' is missing"},
		{"PUT", "/networks/10.0.0.0/8", `{"view":"The Lab"}`, 422, "invalid view name"},
		{"PUT", "/networks/10.0.0.0/8?dry_run=1", `{"view":"lab"}`, 422, "does not support dry runs"},
		{"PUT", "/networks/10.0.0.0/8", `{"view":"lab"}`, 204, ""}, // moves the network
		{
			"GET", "/eider/v1/views", "", 200,
			`[{"name":"lab","prefixes":["10.0.0.0/8","2001:db8::/32"],"names":0},{"name":"office","prefixes":["127.0.0.2/32"],"names":0}]`,
		},
		{"PUT", "/networks/10.0.0.0/8", `{"view":""}`, 204, ""},
		{"PUT", "/networks/10.0.0.0/8", `{"view":""}`, 204, ""},
		{"GET", "/views", "", 200, `{"views":["lab","office"]}`},
		{"PUT", "/networks/2001:db8::/32", `{"view":""}`, 204, ""}, // the last network of a view without zones
		{"GET", "/views", "", 200, `{"views":["office"]}`},
		{"GET", "/views/office", "", 200, `{"zones":[]}`},

		{
			"PATCH", "/zones/zone.test..office", rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.10")),
			404, "zone zone.test..office does not exist",
		},
		{
			"POST", "/zones",
			`{"name":"zone.test..office","kind":"Master","account":"team","soa_edit_api":"SOA-EDIT-INCREASE",` +
				`"nameservers":["ns1.zone.test."]}`,
			201,
			`"id":"zone.test..office","name":"zone.test..office","url":"/api/v1/servers/localhost/zones/zone.test..office","kind":"Master"`,
		},
		{"POST", "/zones", `{"name":"zone.test..office"}`, 409, "the zone zone.test..office already exists"},
		{"GET", "/views/office", "", 200, `{"zones":["zone.test..office"]}`},
		{"GET", "/zones", "", 200, `"name":"zone.test..office"`},
		{"GET", "/zones?zone=zone.test..office", "", 200, `"account":"team"`},
		{"GET", "/zones?zone=zone.test..lab", "", 200, `[]`},
		{"GET", "/zones/ZONE.test%2E%2EOffice", "", 200, `"soa_edit_api":"SOA-EDIT-INCREASE"`},
		// A new variant equals the zone.
		{"GET", "/zones/zone.test..office?rrset_name=www.zone.test.", "", 200, `"records":[{"content":"192.0.2.80","disabled":false}]`},
		// And has no records of its own.
		{"GET", "/eider/v1/views/office", "", 200, `"records":[]`},

		{
			"PATCH", "/zones/zone.test..office",
			rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.10"), replaceRRsetJSON("printer.zone.test.", "A", "10.0.0.20"),
				deleteRRsetJSON("gone.zone.test.", "A"), replaceRRsetJSON("ns1.zone.test.", "A", "192.0.2.1")),
			204, "",
		},
		{
			"GET", "/zones/zone.test..office?rrset_name=www.zone.test.", "", 200,
			`"records":[{"content":"10.0.0.10","disabled":false}],"comments":[]}]`,
		},
		{"GET", "/zones/zone.test..office?rrset_name=gone.zone.test.", "", 200, `"rrsets":[]`},
		{"GET", "/zones/zone.test.?rrset_name=gone.zone.test.", "", 200, `192.0.2.99`},
		{"GET", "/eider/v1/views/office", "", 200, `gone.zone.test.@office\t0\tIN\tNOTHING`},
	})
	WaitAddressesFrom(t, c, OfficeIP, "www.zone.test.", "10.0.0.10")
	WaitAddressesFrom(t, c, OfficeIP, "printer.zone.test.", "10.0.0.20")
	WaitAddressesFrom(t, c, OfficeIP, "gone.zone.test.")
	WaitAddressesFrom(t, c, OutsideIP, "www.zone.test.", "192.0.2.80")
	WaitAddressesFrom(t, c, OutsideIP, "printer.zone.test.")

	sendViewSteps(t, c, token, []viewStep{
		{
			"PATCH", "/zones/zone.test..office",
			rrsetPatch(`{"name":"www.zone.test.","type":"A","changetype":"EXTEND","records":[{"content":"10.0.0.11"}]}`), 204, "",
		},
		{
			"PATCH", "/zones/zone.test..office",
			rrsetPatch(`{"name":"www.zone.test.","type":"A","changetype":"PRUNE","records":[{"content":"10.0.0.10"}]}`), 204, "",
		},
		{"GET", "/eider/v1/zones/zone.test./rrsets?name=www.zone.test.&type=VIEW", "", 200, `"records":["office 300 A 10.0.0.11"]`},
		{
			"PATCH", "/zones/zone.test..office", rrsetPatch(replaceRRsetJSON("www.zone.test.", "CNAME", "ns1.zone.test.")),
			422, "www.zone.test. in view office: it would have a CNAME",
		},
		{
			"PATCH", "/zones/zone.test..office",
			rrsetPatch(deleteRRsetJSON("www.zone.test.", "A"), replaceRRsetJSON("www.zone.test.", "CNAME", "ns1.zone.test.")), 204, "",
		},
		{"GET", "/zones/zone.test..office?rrset_name=www.zone.test.", "", 200, `!"type":"A"`},
		{
			"PATCH", "/zones/zone.test..office",
			rrsetPatch(replaceRRsetJSON("zone.test.", "SOA", "ns1.zone.test. other.zone.test. 1 2 3 4 5")), 422,
			"the SOA is the same in all views",
		},
		{
			"PATCH", "/zones/zone.test..office",
			rrsetPatch(`{"name":"www.zone.test.","type":"A","changetype":"REPLACE","comments":[{"content":"rack 7"}]}`),
			422, "comments or disabled records",
		},
		{
			"PATCH", "/zones/zone.test..office",
			rrsetPatch(replaceRRsetJSON("www.zone.test.", "VIEW", "lab 60 A 10.0.0.1")), 422, "cannot contain VIEW records",
		},
		{
			"PATCH", "/zones/zone.test..office", rrsetPatch(replaceRRsetJSON("sub.zone.test.", "DS", "1 13 2 "+strings.Repeat("ab", 32))),
			422, "cannot add DS records to a view",
		},
		{"PATCH", "/zones/zone.test..office", rrsetPatch(replaceRRsetJSON("www.other.test.", "A", "10.0.0.1")), 422, "out of zone"},
		{"PATCH", "/zones/zone.test..office", `{}`, 422, "No rrsets given"},
		{
			"PATCH", "/zones/zone.test..office?dry_run=1",
			rrsetPatch(replaceRRsetJSON("x.zone.test.", "A", "10.0.0.1")), 200, `"rrsets":["x.zone.test.@office A"]`,
		},
		{"PUT", "/zones/zone.test..office", `{"kind":"Slave","masters":["192.0.2.1"]}`, 422, "the same in all views"},
		{"PUT", "/zones/zone.test..office", `{"dnssec":true}`, 422, "dnssec is the same in all views"},
		{"PUT", "/zones/zone.test..office", `{"kind":"Native","account":"other"}`, 204, ""},
		{"GET", "/zones/zone.test..office?rrsets=false", "", 200, `"account":"other"`},
		{"GET", "/zones/zone.test.?rrsets=false", "", 200, `"account":""`},
		{"GET", "/zones/zone.test..office/cryptokeys", "", 200, `[]`},
		{
			"POST", "/zones/zone.test..office/cryptokeys", `{"keytype":"csk","active":true}`, 422,
			"the same in all views; use the zone zone.test.",
		},
		{"GET", "/zones/zone.test..office/metadata", "", 200, `[]`},
		{"PUT", "/zones/zone.test..office/rectify", "", 200, "Rectified"},
		{"GET", "/eider/v1/zones/zone.test..office/rrsets", "", 422, "the same in all views"},

		// PUT replaces the whole content.
		{
			"PUT", "/zones/zone.test..office",
			rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.12"), replaceRRsetJSON("ns1.zone.test.", "A", "192.0.2.1")), 204, "",
		},
		{"GET", "/zones/zone.test..office", "", 200, `!gone.zone.test.`},
	})
	WaitAddressesFrom(t, c, OfficeIP, "www.zone.test.", "10.0.0.12")
	WaitAddressesFrom(t, c, OfficeIP, "printer.zone.test.")
	WaitAddressesFrom(t, c, OfficeIP, "ns1.zone.test.", "192.0.2.1")

	// View records written with the CLI are visible in the API.
	Run(t, c, "view", "set", "lab", "127.0.0.3")
	Run(t, c, "record", "set", "www.zone.test@lab", "60", "A", "10.0.0.30")
	sendViewSteps(t, c, token, []viewStep{
		{"GET", "/zones/zone.test..lab?rrset_name=www.zone.test.", "", 200, `10.0.0.30`},
		{"GET", "/zones", "", 200, `!zone.test..lab`}, // clients unaware of variants would see a separate zone
		{"GET", "/views/lab", "", 200, `{"zones":["zone.test..lab"]}`},
		{"POST", "/views/lab", `{"name":"zone.test."}`, 422, "its own records"},
		{"DELETE", "/zones/zone.test..lab", "", 204, ""},
		{"DELETE", "/zones/zone.test..lab", "", 404, "zone zone.test..lab does not exist"},
		{"GET", "/views/lab", "", 200, `{"zones":[]}`},
	})
	WaitAddressesFrom(t, c, "127.0.0.3", "www.zone.test.", "192.0.2.80")
	WaitAddressesFrom(t, c, OfficeIP, "www.zone.test.", "10.0.0.12")

	sendViewSteps(t, c, token, []viewStep{
		{"POST", "/views/guests", `{"name":"zone.test."}`, 204, ""},
		{"GET", "/views/guests", "", 200, `{"zones":["zone.test."]}`},
		{"POST", "/views/guests", `{"name":"zone.test..office"}`, 422, "use zone.test..guests"},
		{"POST", "/views/guests", `{"name":"none.test..guests"}`, 422, "zone none.test. does not exist"},
		{"POST", "/views/a%2Fb", `{"name":"zone.test."}`, 422, `invalid view name \"a/b\"`},
		{"GET", "/views/a%2Fb", "", 404, "view a/b does not exist"},
		{"POST", "/views/guests", `{"name":"zone.test"}`, 422, "is not canonical"},
		{"POST", "/views/guests", `{}`, 422, "is not canonical"},
		{"DELETE", "/views/guests/zone.test..guests", "", 204, ""}, // not in the view
		{"DELETE", "/views/guests/none.test.", "", 204, ""},
		{"GET", "/views/guests", "", 200, `{"zones":["zone.test."]}`},
		{"DELETE", "/views/guests/zone.test.", "", 204, ""},
		{"GET", "/views/guests", "", 404, "view guests does not exist"},
		{"DELETE", "/views/guests/zone.test.", "", 204, ""},

		// Terraform's sequence: create the zone, add it to the view, add the network; then the
		// reverse.
		{"POST", "/zones", `{"name":"none.test..1st_floor","kind":"Native"}`, 422, "zone none.test. does not exist; create it first"},
		{
			"POST", "/zones",
			`{"name":"zone.test..1st_floor","kind":"Native","rrsets":[` + replaceRRsetJSON("www.zone.test.", "A", "10.0.0.40") + `]}`,
			201, `"id":"zone.test..1st=5Ffloor","name":"zone.test..1st_floor"`,
		},
		{"POST", "/views/1st_floor", `{"name":"zone.test..1st_floor"}`, 204, ""},
		{"PUT", "/networks/127.0.0.4/32", `{"view":"1st_floor"}`, 204, ""},
		{"GET", "/zones/zone.test..1st=5Ffloor", "", 200, `!ns1.zone.test.","type":"A"`},
	})
	WaitAddressesFrom(t, c, "127.0.0.4", "www.zone.test.", "10.0.0.40")
	WaitAddressesFrom(t, c, "127.0.0.4", "gone.zone.test.")
	sendViewSteps(t, c, token, []viewStep{
		{"PUT", "/networks/127.0.0.4/32", `{"view":""}`, 204, ""},
		{"DELETE", "/views/1st_floor/zone.test..1st_floor", "", 204, ""},
		{"GET", "/views/1st_floor", "", 200, `{"zones":[]}`},
		{"DELETE", "/zones/zone.test..1st_floor", "", 204, ""},
		{"GET", "/zones/zone.test..1st_floor", "", 404, "does not exist"},
		{"GET", "/views/1st_floor", "", 404, "view 1st_floor does not exist"},
		{"GET", "/views", "", 200, `{"views":["lab","office"]}`},
	})
}

// With use_views, dnscontrol maps example.org!inside to example.org..inside. These are its requests
// through mittwald/go-powerdns. A second run finds no changes.
func TestDNSControlViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	c, token := APICluster(t)
	deleted := func(name, rrtype string) string {
		return fmt.Sprintf(`{"name":%q,"type":%q,"ttl":0,"changetype":"DELETE","records":null}`, name, rrtype)
	}
	patch := func(sets ...string) string {
		return `{"name":"","type":"Zone","rrsets":[` + strings.Join(sets, ",") + `],"nameservers":null}`
	}

	sendViewSteps(t, c, token, []viewStep{
		{
			method:   "PATCH",
			path:     "/zones/zone.test.",
			body:     patch(replaceRRsetJSON("zone.test.", "ALIAS", "www.zone.test.")),
			status:   204,
			wantBody: "",
		},
		{method: "GET", path: "/zones/zone.test..inside", status: 404, wantBody: ""},
		{
			method: "POST",
			path:   "/zones",
			body: `{"name":"zone.test..inside","type":"Zone","kind":"Native","soa_edit_api":"DEFAULT",` +
				`"nameservers":["ns1.zone.test."]}`,
			status:   201,
			wantBody: `"name":"zone.test..inside"`,
		},
		{
			method:   "GET",
			path:     "/zones/zone.test..inside",
			status:   200,
			wantBody: `"type":"ALIAS"`,
		}, // inherited, so dnscontrol deletes what is not in its configuration
		{
			method: "PATCH",
			path:   "/zones/zone.test..inside",
			body: patch(deleted("zone.test.", "ALIAS"), deleted("gone.zone.test.", "A"),
				deleted("*.wild.zone.test.", "TXT"), deleted("www.zone.test.", "A")),
			status:   204,
			wantBody: "",
		},
		{
			method:   "PATCH",
			path:     "/zones/zone.test..inside",
			body:     patch(replaceRRsetJSON("zone.test.", "A", "10.0.0.1"), replaceRRsetJSON("www.zone.test.", "CNAME", "zone.test.")),
			status:   204,
			wantBody: "",
		},
		{method: "GET", path: "/zones/zone.test..inside/cryptokeys", status: 200, wantBody: `[]`},
		{method: "PUT", path: "/networks/127.0.0.2/32", body: `{"view":"inside"}`, status: 204, wantBody: ""},
		{method: "GET", path: "/zones/zone.test.", status: 200, wantBody: `!VIEW`}, // dnscontrol fails on this type
	})

	t.Run("the variant has exactly the configured records", func(t *testing.T) {
		_, text, _ := APIClient{T: t, Node: c.Nodes[0], Token: token}.Do("GET", "/api/v1/servers/localhost/zones/zone.test..inside", "")
		var zone struct {
			RRsets []struct {
				Name, Type string
				Records    []struct{ Content string }
			}
		}

		require.NoError(t, json.Unmarshal([]byte(text), &zone))
		var got []string
		for _, s := range zone.RRsets {
			if s.Type != "SOA" {
				got = append(got, s.Name+" "+s.Type+" "+s.Records[0].Content)
			}
		}

		want := "zone.test. A 10.0.0.1, zone.test. NS ns1.zone.test., ns1.zone.test. A 192.0.2.1, www.zone.test. CNAME zone.test."
		assert.Equal(t, want, strings.Join(got, ", "))
	})

	WaitAddressesFrom(t, c, OfficeIP, "zone.test.", "10.0.0.1")
	WaitAddressesFrom(t, c, OfficeIP, "www.zone.test.", "10.0.0.1", "zone.test.")
	WaitAddressesFrom(t, c, OfficeIP, "gone.zone.test.")

	sendViewSteps(t, c, token, []viewStep{
		{
			method:   "GET",
			path:     "/zones/zone.test..inside/export",
			status:   200,
			wantBody: "www.zone.test.\t300\tIN\tCNAME\tzone.test.",
		},
		{method: "GET", path: "/zones/zone.test..inside/export", status: 200, wantBody: "!192.0.2.80"},
	})
}

// In a signed zone, a view may change data but not the set of types. Other changes are refused with
// a reason.
func TestVariantsOfSignedZones(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, map[string]any{"secret_file": "secret.key"})
	Run(t, c, "key", "init-secret")
	token := APIToken(t, c, "robot", "admin")
	Run(t, c, "zone", "set", "zone.test", "dnssec=on")
	Run(t, c, "view", "set", "office", OfficeIP)
	testenv.Until(t, "the zone is signed", func() bool { return FirstAnswer(c.Nodes[0].Query, "zone.test.", dns.TypeDNSKEY) != "" })
	sendViewSteps(t, c, token, []viewStep{
		{"POST", "/zones", `{"name":"zone.test..office","dnssec":true,"nameservers":["ns1.zone.test."]}`, 201, `"dnssec":true`},
		{"PATCH", "/zones/zone.test..office", rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.10")), 204, ""},
		{
			"PATCH", "/zones/zone.test..office", rrsetPatch(deleteRRsetJSON("gone.zone.test.", "A")), 422,
			"cannot hide gone.zone.test. in view office if zone.test. is signed",
		},
		{
			"PATCH", "/zones/zone.test..office", rrsetPatch(replaceRRsetJSON("printer.zone.test.", "A", "10.0.0.20")),
			422, "zone.test. is signed, a name has the same types in all views",
		},
		{"PUT", "/zones/zone.test..office", rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.11")), 422, "is signed"},
		{"GET", "/zones/zone.test..office?rrset_name=www.zone.test.", "", 200, "10.0.0.10"},
		{"GET", "/zones/zone.test..office/cryptokeys", "", 200, `"active":true`},
	})
	WaitAddressesFrom(t, c, OfficeIP, "www.zone.test.", "10.0.0.10")
}

// Variants support idempotency keys, dry runs and If-Match. Access rules for VIEW records apply to
// them.
func TestVariantConditionalRequests(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	c := StartCluster(t, 1, nil)
	const zones = "/api/v1/servers/localhost/zones"
	a := APIClient{T: t, Node: c.Nodes[0], Token: APIToken(t, c, "robot", "admin")}
	expect := func(a APIClient, method, path, body string, want int, fragment string, headers ...string) {
		t.Helper()
		status, text, _ := a.Do(method, path, body, headers...)
		assert.Equal(t, want, status, method)
		assert.Contains(t, text, fragment, method)
	}
	body := `{"name":"zone.test..office","rrsets":[` + replaceRRsetJSON("www.zone.test.", "A", "10.0.0.10") + `]}`
	expect(a, "POST", zones+"?dry_run=1", body, 200, `"rdata":"10.0.0.10"`)
	expect(a, "GET", zones+"/zone.test..office", "", 404, "")
	expect(a, "POST", zones, body, 201, "10.0.0.10", "Idempotency-Key", "job-1")
	expect(a, "POST", zones, body, 201, "10.0.0.10", "Idempotency-Key", "job-1")
	expect(a, "POST", zones, body, 409, "", "Idempotency-Key", "job-2")

	_, _, header := a.Do("GET", zones+"/zone.test..office", "")
	patch := rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.11"))
	expect(a, "PATCH", zones+"/zone.test..office", patch, 204, "", "If-Match", header.Get("ETag"))
	expect(a, "PATCH", zones+"/zone.test..office", rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.12")),
		412, "has serial", "If-Match", header.Get("ETag"))

	out := Run(t, c, "token", "add", "few", "--role", "rules", "-n", "0")
	token, _, _ := strings.Cut(out[strings.Index(out, "eider_"):], "\n")
	restricted := APIClient{T: t, Node: c.Nodes[0], Token: token}
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "few", "--allow", "update", "--name", "www.zone.test", "--type", "A")
	expect(restricted, "PATCH", zones+"/zone.test..office",
		rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.13")), 403, "www.zone.test. VIEW")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--token", "few", "--allow", "update", "--name", "www.zone.test", "--type", "VIEW")
	expect(restricted, "PATCH", zones+"/zone.test..office", rrsetPatch(replaceRRsetJSON("www.zone.test.", "A", "10.0.0.13")), 204, "")
	expect(restricted, "PATCH", zones+"/zone.test..office",
		rrsetPatch(replaceRRsetJSON("x.zone.test.", "A", "10.0.0.13")), 403, "x.zone.test. VIEW")
	expect(restricted, "GET", zones+"/zone.test..office?rrset_name=www.zone.test.", "", 200, "10.0.0.13")
	expect(restricted, "DELETE", zones+"/zone.test..office", "", 403, "")
}

// Terraform sends one request per RRset, all concurrently. No change is lost, even at the same
// name.
func TestVariantConcurrentChanges(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	c, token := APICluster(t)
	const zones = "/api/v1/servers/localhost/zones"
	client := APIClient{T: t, Node: c.Nodes[0], Token: token}
	status, text, _ := client.Do("POST", zones, `{"name":"zone.test..office"}`)
	require.Equal(t, 201, status, "creating the variant: %s", text)

	var wg sync.WaitGroup
	const changes = 30
	for i := range changes {
		name := fmt.Sprintf("h%d.zone.test.", i)
		rrtype := "A"
		data := "10.0.0.1"
		if i%5 == 0 {
			name = "many.zone.test."
			rrtype = fmt.Sprintf("TYPE%d", 65300+i)
			data = `\# 1 00`
		}

		wg.Go(func() {
			a := APIClient{T: t, Node: c.Nodes[i%3], Token: token}
			status, text, _ := a.Do("PATCH", zones+"/zone.test..office", rrsetPatch(replaceRRsetJSON(name, rrtype, data)))
			assert.Equal(t, 204, status, "replacing %s %s: %s", name, rrtype, text)
		})
	}

	wg.Wait()
	_, text, _ = APIClient{T: t, Node: c.Nodes[0], Token: token}.Do("GET", zones+"/zone.test..office", "")
	applied := strings.Count(text, `"content":"10.0.0.1"`) + strings.Count(text, `"content":"\\# 1 00"`)
	assert.Equal(t, changes, applied, text)
}
