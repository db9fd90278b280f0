package api_test

import (
	"encoding/json"
	"fmt"
	"strings"
)

// pdnsRequest is a request of a PowerDNS client, with the client's expectations of the response.
type pdnsRequest struct {
	method, path, body string // path is relative to /api/v1/servers/localhost unless it starts with /api
	status             int
	wantJSON           string // subset of the response; null matches any value
	pattern            string // regular expression whose first group the client extracts
	want               string // all extracted values, separated by spaces
}

// pdnsClient is a PowerDNS client with its typical header and its requests.
type pdnsClient struct {
	name   string
	header [2]string
	steps  []pdnsRequest
}

// pdnsClients lists the requests that each client sends to create, change, list and delete records
// in its own zone. They are derived from the sources: acme.sh dnsapi/dns_pdns.sh, octodns-powerdns
// 0.0.5, dnscontrol 5 with mittwald/go-powerdns, external-dns provider/pdns with
// ffledgling/pdns-go, terraform-provider-powerdns, PowerDNS-Admin models.
var pdnsClients = []pdnsClient{
	{"RDATA round trip", [2]string{"Accept", "application/json"}, rdataRoundTripRequests()},
	{"acme.sh", [2]string{"Content-Type", "application/x-www-form-urlencoded"}, []pdnsRequest{ // curl's default
		// Setup, not sent by the client.
		{"POST", "/zones", `{"name":"acme.test.","kind":"Native","nameservers":["ns1.acme.test."]}`, 201, "", "", ""},
		{"GET", "/zones", "", 200, "", `"name": ?"(acme\.test)\."`, "acme.test"},
		{"GET", "/zones/acme.test.", "", 200, "", `"name": ?"_acme-challenge.acme.test[^]]*content": ?"\\"([^\\]*)`, ""},
		{
			"PATCH", "/zones/acme.test.",
			`{"rrsets": [{"changetype": "REPLACE", "name": "_acme-challenge.acme.test.", "type": "TXT", ` +
				`"ttl": 60, "records": [{"content": "\"one\"", "disabled": false}]}]}`,
			204, "", "", "",
		},
		{"PUT", "/zones/acme.test./notify", "", 200, "", "", ""},
		{"GET", "/zones/acme.test.", "", 200, "", `"name": ?"_acme-challenge.acme.test[^]]*content": ?"\\"([^\\]*)`, "one"},
		{
			"PATCH", "/zones/acme.test.",
			`{"rrsets": [{"changetype": "REPLACE", "name": "_acme-challenge.acme.test.", "type": "TXT", "ttl": 60, ` +
				`"records": [{"content": "\"two\"", "disabled": false}, {"content": "\"one\"", "disabled": false}]}]}`,
			204, "", "", "",
		},
		{
			"PATCH", "/zones/acme.test.",
			`{"rrsets": [{"changetype": "DELETE", "name": "_acme-challenge.acme.test.", "type": "TXT"}]}`, 204, "", "", "",
		},
		{
			"PATCH", "/zones/acme.test.",
			`{"rrsets": [{"changetype": "REPLACE", "name": "_acme-challenge.acme.test.", "type": "TXT", ` +
				`"ttl": 60, "records": [{"content": "\"two\"", "disabled": false}]}]}`,
			204, "", "", "",
		},
		{"GET", "/zones/acme.test.", "", 200, "", `"name": ?"_acme-challenge.acme.test[^]]*content": ?"\\"([^\\]*)`, "two"},
		{"DELETE", "/zones/acme.test.", "", 204, "", "", ""},
	}},
	{"octoDNS", [2]string{"Content-Type", "application/json"}, []pdnsRequest{
		{"GET", "", "", 200, "", `"version": ?"\d+(\.)\d+\.\d+`, "."},
		{"GET", "/zones/octo.test.", "", 404, "", "", ""},
		{
			"PATCH", "/zones/octo.test.",
			`{"rrsets": [{"name": "www.octo.test.", "type": "A", "ttl": 300, "changetype": "REPLACE", "records": [` +
				`{"content": "192.0.2.1", "disabled": false}]}]}`,
			404, "", "", "",
		},
		{"POST", "/zones", `{"name": "octo.test.", "kind": "master", "masters": [], "nameservers": [], "rrsets": [` +
			`{"name": "octo.test.", "type": "NS", "ttl": 300, "changetype": "REPLACE", "records": [` +
			`{"content": "ns1.octo.test.", "disabled": false}]}, ` +
			`{"name": "www.octo.test.", "type": "A", "ttl": 300, "changetype": "REPLACE", "records": [` +
			`{"content": "192.0.2.1", "disabled": false}]}, ` +
			`{"name": "octo.test.", "type": "CAA", "ttl": 300, "changetype": "REPLACE", "records": [` +
			`{"content": "0 issue \"ca.example.net\"", "disabled": false}]}, ` +
			`{"name": "key._domainkey.octo.test.", "type": "TXT", "ttl": 300, "changetype": "REPLACE", "records": [` +
			`{"content": "\"v=DKIM1\\; k=rsa\\; p=MIIB\"", "disabled": false}]}, ` +
			`{"name": "octo.test.", "type": "LOC", "ttl": 300, "changetype": "REPLACE", "records": [` +
			`{"content": "31 58 52.100 S 115 49 11.700 E 20.00m 10.00m 10.00m 2.00m", "disabled": false}]}, ` +
			`{"name": "_sip._tcp.octo.test.", "type": "SRV", "ttl": 300, "changetype": "REPLACE", "records": [` +
			`{"content": "10 20 5060 www.octo.test.", "disabled": false}]}, ` +
			`{"name": "octo.test.", "type": "NAPTR", "ttl": 300, "changetype": "REPLACE", "records": [` +
			`{"content": "10 100 \"S\" \"SIP+D2U\" \"!^.*$!sip:info@octo.test!\" .", "disabled": false}]}` +
			`], "soa_edit_api": "default", "serial": 0}`, 201, "", "", ""},
		{"GET", "/zones", "", 200, `[{"name":"octo.test."}]`, "", ""},
		{
			"GET", "/zones/octo.test.", "", 200,
			`{"rrsets":[{"name":"www.octo.test.","type":"A","ttl":300,"records":[{"content":"192.0.2.1"}]},` +
				`{"type":"CAA","records":[{"content":"0 issue \"ca.example.net\""}]},` +
				`{"type":"LOC","records":[{"content":"31 58 52.100 S 115 49 11.700 E 20.00m 10.00m 10.00m 2.00m"}]},` +
				`{"type":"SRV","records":[{"content":"10 20 5060 www.octo.test."}]},` +
				`{"type":"NAPTR","records":[{"content":"10 100 \"S\" \"SIP+D2U\" \"!^.*$!sip:info@octo.test!\" ."}]}]}`, "", "",
		},
		{
			"PATCH", "/zones/octo.test.",
			`{"rrsets": [{"name": "octo.test.", "type": "ALIAS", "ttl": 300, "changetype": "REPLACE", "records": [` +
				`{"content": "www.octo.test.", "disabled": false}]}]}`,
			204, "", "", "",
		},
		// Otherwise it deletes the generated addresses.
		{
			"GET", "/zones/octo.test.", "", 200,
			`{"rrsets":[{"name":"octo.test.","type":"ALIAS","ttl":300,"records":[{"content":"www.octo.test."}]}]}`,
			apexAddressTypePattern("octo"), "ALIAS",
		},
		{
			"PATCH", "/zones/octo.test.",
			`{"rrsets": [{"name": "www.octo.test.", "type": "A", "ttl": 300, "changetype": "DELETE", "records": [` +
				`{"content": "192.0.2.1", "disabled": false}]}, {"name": "www.octo.test.", "type": "CNAME", ` +
				`"ttl": 300, "changetype": "REPLACE", "records": [{"content": "ns1.octo.test.", "disabled": false}]}]}`,
			204, "", "", "",
		},
		{"GET", "/zones/octo.test.", "", 200, `{"rrsets":[{"name":"www.octo.test.","type":"CNAME"}]}`, "", ""},
		{"DELETE", "/zones/octo.test.", "", 204, "", "", ""},
	}},
	{"dnscontrol", [2]string{"Content-Type", "application/json"}, []pdnsRequest{
		{"GET", "/zones/control.test.", "", 404, "", "", ""},
		{
			"POST", "/zones",
			`{"name":"control.test.","type":"Zone","kind":"Native","soa_edit_api":"NONE","nameservers":["ns1.control.test."]}`,
			201, `{"name":"control.test.","kind":"Native"}`, "", "",
		},
		{
			"PATCH", "/zones/control.test.",
			`{"name":"","type":"Zone","rrsets":[{"name":"www.control.test.","type":"A","ttl":300,` +
				`"changetype":"REPLACE","records":[{"content":"192.0.2.1"},{"content":"192.0.2.2"}]},` +
				`{"name":"control.test.","type":"SOA","ttl":3600,"changetype":"REPLACE","records":[` +
				`{"content":"ns1.control.test. hostmaster.control.test. 0 10800 3600 604800 3600"}]},` +
				`{"name":"control.test.","type":"HTTPS","ttl":300,"changetype":"REPLACE","records":[` +
				`{"content":"1 . alpn=h3,h2 ipv4hint=192.0.2.1"}]}],"nameservers":null}`,
			204, "", "", "",
		},
		{
			"GET", "/zones/control.test.", "", 200,
			`{"kind":"Native","soa_edit_api":null,"rrsets":[{"name":"www.control.test.","ttl":300,"records":[{"content":"192.0.2.1"},` +
				`{"content":"192.0.2.2"}]},{"type":"HTTPS","records":[{"content":"1 . alpn=h3,h2 ipv4hint=192.0.2.1"}]}]}`,
			"", "",
		},
		{
			"PATCH", "/zones/control.test.",
			`{"name":"","type":"Zone","rrsets":[{"name":"control.test.","type":"ALIAS","ttl":300,` +
				`"changetype":"REPLACE","records":[{"content":"www.control.test."}]}],"nameservers":null}`,
			204, "", "", "",
		},
		{"GET", "/zones/control.test.", "", 200, "", apexAddressTypePattern("control"), "ALIAS"},
		{"GET", "/zones/control.test./cryptokeys", "", 200, `[]`, "", ""},
		// AUTODNSSEC_ON.
		{
			"POST", "/zones/control.test./cryptokeys",
			`{"type":"","id":0,"keytype":"csk","active":true,"published":true,"dnskey":"","ds":null}`, 201, `{"keytype":"csk"}`, "", "",
		},
		{"GET", "/zones/control.test./cryptokeys", "", 200, `[{"active":true,"published":true,"flags":257,"bits":256}]`, "", ""},
		{"DELETE", "/zones/control.test./cryptokeys/{key}", "", 204, "", "", ""}, // AUTODNSSEC_OFF
		{"GET", "/zones/control.test./cryptokeys", "", 200, `[]`, "", ""},        // otherwise it deletes a key on each run
		{
			"PATCH", "/zones/control.test.",
			`{"name":"","type":"Zone","rrsets":[{"name":"www.control.test.","type":"A","ttl":0,"changetype":"DELETE","records":null}],` +
				`"nameservers":null}`,
			204, "", "", "",
		},
		{"GET", "/zones/control.test.", "", 200, "", `"name": ?"(www)\.control\.test\."`, ""},
		{"DELETE", "/zones/control.test.", "", 204, "", "", ""},
	}},
	{"external-dns", [2]string{"Accept", "application/json"}, []pdnsRequest{
		// Setup, not sent by the client.
		{"POST", "/zones", `{"name":"external.test.","kind":"Native","nameservers":["ns1.external.test."]}`, 201, "", "", ""},
		{"GET", "/zones", "", 200, `[{"id":"external.test.","name":"external.test.","url":null,"serial":null}]`, "", ""},
		{
			"PATCH", "/zones/external.test.",
			`{"id":"external.test.","name":"external.test.","url":"/api/v1/servers/localhost/zones/external.test.",` +
				`"kind":"Native","serial":2026122001,"notified_serial":2026122001,"rrsets":[` +
				`{"name":"app.external.test.","type":"A","ttl":300,"changetype":"REPLACE","records":[{"content":"192.0.2.1"}]},` +
				`{"name":"a-app.external.test.","type":"TXT","ttl":300,"changetype":"REPLACE","records":[` +
				`{"content":"\"heritage=external-dns,external-dns/owner=here,external-dns/resource=service/default/app\""}]}]}`,
			204, "", "", "",
		},
		{
			"GET", "/zones/external.test.", "", 200,
			`{"rrsets":[{"name":"app.external.test.","type":"A","ttl":300,"records":[{"content":"192.0.2.1","disabled":false}]},` +
				`{"name":"a-app.external.test.","records":[` +
				`{"content":"\"heritage=external-dns,external-dns/owner=here,external-dns/resource=service/default/app\""}]}]}`,
			"", "",
		},
		{
			"PATCH", "/zones/external.test.",
			`{"id":"external.test.","name":"external.test.","kind":"Native","rrsets":[` +
				`{"name":"external.test.","type":"ALIAS","ttl":300,"changetype":"REPLACE","records":[{"content":"app.external.test."}]}]}`,
			204, "", "", "",
		},
		{
			"GET", "/zones/external.test.", "", 200,
			`{"rrsets":[{"name":"external.test.","type":"ALIAS","ttl":300,"records":[{"content":"app.external.test.","disabled":false}]}]}`,
			apexAddressTypePattern("external"), "ALIAS",
		},
		{
			"PATCH", "/zones/external.test.",
			`{"id":"external.test.","name":"external.test.","kind":"Native","rrsets":[` +
				`{"name":"external.test.","type":"ALIAS","changetype":"DELETE","records":[{"content":"app.external.test."}]}]}`,
			204, "", "", "",
		},
		{
			"PATCH", "/zones/external.test.",
			`{"id":"external.test.","name":"external.test.","kind":"Native","rrsets":[` +
				`{"name":"app.external.test.","type":"A","changetype":"DELETE","records":[{"content":"192.0.2.1"}]}]}`,
			204, "", "", "",
		},
		{"GET", "/zones/external.test.", "", 200, "", `"name": ?"(app)\.external\.test\."`, ""},
		{"DELETE", "/zones/external.test.", "", 204, "", "", ""},
	}},
	{"terraform-provider-powerdns", [2]string{"Accept", "application/json"}, []pdnsRequest{
		{"GET", "/api/v1/servers", "", 200, `[{"id":"localhost","version":null}]`, "", ""},
		{
			"POST", "/zones",
			`{"id":"","name":"terraform.test.","url":"","kind":"Master","dnsssec":false,"serial":0,` +
				`"account":"team","nameservers":["ns1.terraform.test."],"soa_edit_api":"SOA-EDIT-INCREASE"}`,
			201,
			`{"name":"terraform.test.","kind":"Master"}`, "", "",
		},
		// Otherwise it plans a change on each run.
		{
			"GET", "/zones/terraform.test.", "", 200,
			`{"kind":"Master","account":"team","soa_edit_api":"SOA-EDIT-INCREASE","rrsets":[` +
				`{"name":"terraform.test.","type":"NS","records":[{"content":"ns1.terraform.test."}]}]}`,
			"", "",
		},
		{
			"PATCH", "/zones/terraform.test.",
			`{"rrsets":[{"name":"www.terraform.test.","type":"A","changetype":"REPLACE","ttl":300,"records":[` +
				`{"name":"www.terraform.test.","type":"A","content":"192.0.2.1","ttl":300,"disabled":false,"set-ptr":false}]}]}`,
			204, "", "", "",
		},
		{
			"GET", "/zones/terraform.test.", "", 200,
			`{"rrsets":[{"name":"www.terraform.test.","type":"A","ttl":300,"records":[{"content":"192.0.2.1"}]}]}`, "", "",
		},
		{
			"PATCH", "/zones/terraform.test.",
			`{"rrsets":[{"name":"terraform.test.","type":"ALIAS","changetype":"REPLACE","ttl":300,"records":[` +
				`{"name":"terraform.test.","type":"ALIAS","content":"www.terraform.test.","ttl":300,"disabled":false,"set-ptr":false}]}]}`,
			204, "", "", "",
		},
		// Otherwise it plans a change on each run.
		{
			"GET", "/zones/terraform.test.", "", 200,
			`{"rrsets":[{"name":"terraform.test.","type":"ALIAS","ttl":300,"records":[{"content":"www.terraform.test."}]}]}`,
			apexAddressTypePattern("terraform"), "ALIAS",
		},
		{"PUT", "/zones/terraform.test.", `{"name":"terraform.test.","kind":"Native","account":"other"}`, 204, "", "", ""},
		{"GET", "/zones/terraform.test.", "", 200, `{"kind":"Native","account":"other","soa_edit_api":"SOA-EDIT-INCREASE"}`, "", ""},
		{
			"PATCH", "/zones/terraform.test.",
			`{"rrsets":[{"name":"www.terraform.test.","type":"A","changetype":"DELETE","ttl":0}]}`, 204, "", "", "",
		},
		{"DELETE", "/zones/terraform.test.", "", 204, "", "", ""},
		{"GET", "/zones/terraform.test.", "", 404, "", "", ""},
	}},
	{"PowerDNS-Admin", [2]string{"Content-Type", "application/json"}, []pdnsRequest{
		{
			"POST", "/zones",
			`{"name": "admin.test.", "kind": "Native", "masters": [], "nameservers": [], "soa_edit_api": "DEFAULT", "account": null}`,
			201, `{"name":"admin.test."}`, "", "",
		},
		{
			"POST", "/zones",
			`{"name": "admin.test.", "kind": "Native", "masters": [], "nameservers": [], "soa_edit_api": "DEFAULT", "account": null}`,
			409, "", "", "",
		},
		{
			"GET", "/zones", "", 200,
			`[{"name":"admin.test.","account":"","masters":[],` +
				`"kind":"Native","serial":null,"notified_serial":null,"last_check":null,"dnssec":false}]`,
			"", "",
		},
		{
			"PATCH", "/zones/admin.test",
			`{"rrsets": [{"name": "www.admin.test.", "type": "A", "ttl": 3600, "records": [{"content": "192.0.2.1", "disabled": false}], ` +
				`"changetype": "REPLACE"}, {"name": "admin.test.", "type": "MX", "ttl": 3600, "records": [` +
				`{"content": "10 mail.admin.test.", "disabled": false}], "comments": [], "changetype": "REPLACE"}]}`,
			204, "", "", "",
		},
		// It compares whole RRsets, so an extra field would be a permanent difference.
		{
			"GET", "/zones/admin.test", "", 200,
			`{"rrsets":[{"name":"www.admin.test.","type":"A","ttl":3600,"records":[{"content":"192.0.2.1","disabled":false}],` +
				`"comments":[]}]}`,
			"", "",
		},
		{
			"PATCH", "/zones/admin.test",
			`{"rrsets": [{"name": "two.admin.test.", "type": "A", "ttl": 3600, "records": [{"content": "192.0.2.10", "disabled": false}, ` +
				`{"content": "192.0.2.11", "disabled": true}, {"content": "192.0.2.9", "disabled": false}], ` +
				`"comments": [{"content": "ten", "account": ""}, {"content": "", "account": ""}, ` +
				`{"content": "nine", "account": ""}], "changetype": "REPLACE"}]}`,
			204, "", "", "",
		},
		// It matches comments to records by position.
		{"GET", "/zones/admin.test", "", 200, "", `"content": ?"(192\.0\.2\.(?:9|1\d))"`, "192.0.2.10 192.0.2.11 192.0.2.9"},
		{"GET", "/zones/admin.test", "", 200, "", `"content": ?"(ten||nine)"`, "ten  nine"},
		{"PUT", "/zones/admin.test", `{"soa_edit_api": "EPOCH", "kind": "Native"}`, 204, "", "", ""},
		{"PUT", "/zones/admin.test", `{"kind": "Master", "masters": []}`, 204, "", "", ""},
		{"GET", "/statistics", "", 200, `[{"name":"uptime","value":null}]`, "", ""},
		{"PUT", "/zones/admin.test", `{"api_rectify": true}`, 204, "", "", ""}, // sent before it enables DNSSEC
		{"POST", "/zones/admin.test/cryptokeys", `{"keytype": "ksk", "active": true}`, 201, `{"active":true,"ds":[null]}`, "", ""},
		{"GET", "/zones/admin.test", "", 200, `{"dnssec":true,"api_rectify":true}`, "", ""},
		{"DELETE", "/zones/admin.test/cryptokeys/{key}", "", 204, "", "", ""},
		{"GET", "/zones/admin.test/cryptokeys", "", 200, `[]`, "", ""}, // otherwise it does not offer to enable DNSSEC again
		{"PATCH", "/zones/admin.test", `{"rrsets": [{"name": "www.admin.test.", "type": "A", "changetype": "DELETE"}]}`, 204, "", "", ""},
		{"DELETE", "/zones/admin.test", "", 204, "", "", ""},
	}},
}

// apexAddressTypePattern extracts the address types at the apex. A client must see its ALIAS, but
// not the generated addresses.
func apexAddressTypePattern(zone string) string {
	return `"name": ?"` + zone + `\.test\.", ?(?:"records": ?\[[^]]*\], ?"ttl": ?\d+, ?)?"type": ?"(A|AAAA|ALIAS)"`
}

// rdataRoundTripRequests writes RDATA in the format of PowerDNS and expects the same text back.
// Terraform and PowerDNS-Admin treat any other spelling as a change.
func rdataRoundTripRequests() []pdnsRequest {
	var sets []map[string]any
	for i, text := range [][2]string{
		{"AAAA", "2001:db8::1"},
		{"AFSDB", "1 a.texts.test."},
		{"APL", "1:192.0.2.0/24 !2:2001:db8::/32"},
		{"CAA", `0 issue "ca.example.net; account=230123"`},
		{"CDS", "12345 13 2 " + strings.Repeat("ab", 32)},
		{"CERT", "1 0 8 AQID"},
		{"CNAME", "WWW.texts.test."},
		{"DNAME", "b.texts.test."},
		{"DS", "12345 13 2 " + strings.Repeat("ab", 32)},
		{"EUI48", "00-00-5e-00-53-2a"},
		{"HINFO", `"a b" "c"`},
		{"HTTPS", `1 . alpn=h3,h2 ipv4hint=192.0.2.1,192.0.2.2 ech="AQIDBA==" ipv6hint=2001:db8::1`},
		{"LOC", "52 22 23.000 N 4 53 32.000 W -2.00m 0.00m 10000.00m 10.00m"},
		{"MX", "10 mail.texts.test."},
		{"NAPTR", `10 100 "S" "SIP+D2U" "!^.*$!sip:info@texts.test!" .`},
		{"NID", "10 0014:4FFF:FF20:EE64"},
		{"OPENPGPKEY", "AQIDBA=="},
		{"PTR", `a\.b.texts.test.`},
		{"RP", "a.texts.test. b.texts.test."},
		{"SRV", "1 2 3 a.texts.test."},
		{"SSHFP", "1 2 " + strings.Repeat("ab", 32)},
		{"SVCB", "1 a.texts.test. mandatory=alpn alpn=h2 no-default-alpn port=443"},
		{"TLSA", "3 1 1 " + strings.Repeat("ab", 32)},
		{"TXT", `"a\"b\\c" "v=spf1; -all"`},
		{"TXT", `"` + strings.Repeat("k", 400) + `"`},
		{"TXT", "\"ü\ta\" \"\\195\\188 v=DKIM1\\; k=rsa\""},
		{"URI", `10 1 "ftp://a/b"`},
	} {
		sets = append(sets, map[string]any{
			"name": fmt.Sprintf("n%d.texts.test.", i), "type": text[0], "ttl": 60, "changetype": "REPLACE",
			"records": []any{map[string]any{"content": text[1], "disabled": false}},
		})
	}
	write, err := json.Marshal(map[string]any{"rrsets": sets})
	if err != nil {
		panic(err) // only strings and numbers
	}
	for _, set := range sets {
		delete(set, "changetype")
	}
	read, err := json.Marshal(map[string]any{"rrsets": sets})
	if err != nil {
		panic(err)
	}
	return []pdnsRequest{
		{"POST", "/zones", `{"name":"texts.test.","kind":"Native","nameservers":["ns1.texts.test."]}`, 201, "", "", ""},
		{"PATCH", "/zones/texts.test.", string(write), 204, "", "", ""},
		{"GET", "/zones/texts.test.", "", 200, string(read), "", ""},
		{"DELETE", "/zones/texts.test.", "", 204, "", "", ""},
	}
}
