package protocol_test

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// On every node, the clients of a view get its records. Other clients cannot see them, even with a
// forged client subnet.
func TestViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	c, token := APICluster(t)
	out, err := c.Run("record", "set", "www.zone.test@office", "A", "10.0.0.10", "-c", c.Config)
	if err == nil || !strings.Contains(out, `unknown view "office"`) {
		t.Errorf("record for an unknown view: %v %s", err, out)
	}
	Run(t, c, "view", "set", "office", OfficeIP, "10.0.0.0/8")
	Run(t, c, "record", "set", "www.zone.test@office", "60", "A", "10.0.0.10", "10.0.0.11")
	WantLine(t, c.Nodes[1], "ADD: secret.zone.test@office 60 TXT hello", "OK")
	WantLine(t, c.Nodes[2], "SET: gone.zone.test@office NOTHING", "OK")
	Run(t, c, "record", "set", "*.wild.zone.test@office", "CNAME", "www.zone.test")
	Run(t, c, "record", "set", "alias.zone.test@office", "ALIAS", "ns1.zone.test")
	for _, tt := range []struct {
		name        string
		qtype       uint16
		code        string
		office      []string
		defaultCode string
		defaultData []string
	}{
		{"www.zone.test.", dns.TypeA, "NOERROR", []string{"10.0.0.10", "10.0.0.11"}, "NOERROR", []string{"192.0.2.80"}},
		{"secret.zone.test.", dns.TypeTXT, "NOERROR", []string{`"hello"`}, "NXDOMAIN", nil},
		{"gone.zone.test.", dns.TypeA, "NXDOMAIN", nil, "NOERROR", []string{"192.0.2.99"}},
		{"ns1.zone.test.", dns.TypeA, "NOERROR", []string{"192.0.2.1"}, "NOERROR", []string{"192.0.2.1"}},
		{"x.wild.zone.test.", dns.TypeA, "NOERROR", []string{"10.0.0.10", "10.0.0.11", "www.zone.test."}, "NOERROR", nil},
		{"alias.zone.test.", dns.TypeA, "NOERROR", []string{"192.0.2.1"}, "NXDOMAIN", nil},
		{"nothere.zone.test.", dns.TypeA, "NXDOMAIN", nil, "NXDOMAIN", nil},
	} {
		for _, node := range c.Nodes {
			Must(t, eidertest.Until(tt.name+" in the office", func() bool {
				code, data := QueryFromClient(t, node, OfficeIP, tt.name, tt.qtype)
				return code == tt.code && slices.Equal(data, tt.office)
			}))
			inside := &dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: 32, Address: net.IPv4(10, 0, 0, 1)}
			for _, options := range [][]dns.EDNS0{nil, {inside}} {
				code, data := QueryFromClient(t, node, OutsideIP, tt.name, tt.qtype, options...)
				if code != tt.defaultCode || !slices.Equal(data, tt.defaultData) {
					t.Errorf("%s for an outside client with options %v: %s %q, want %s %q",
						tt.name, options, code, data, tt.defaultCode, tt.defaultData)
				}
			}
		}
	}

	Run(t, c, "record", "remove", "--name", "alias.zone.test@office")

	// A secondary for the office receives the office's view of the zone.
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.3", "--allow", "transfer", "--view", "office")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.4", "--allow", "transfer")
	for from, want := range map[string]string{
		"127.0.0.3": "*.wild CNAME www.zone.test., ns1 A 192.0.2.1, secret TXT \"hello\", www A 10.0.0.10, www A 10.0.0.11",
		"127.0.0.4": "*.wild TXT \"any\", gone A 192.0.2.99, ns1 A 192.0.2.1, www A 192.0.2.80",
	} {
		if got := transferFrom(t, c.Nodes[2], from); got != want {
			t.Errorf("a transfer to %s:\n%s, want\n%s", from, got, want)
		}
	}

	// A dump is a standard zone file that also preserves the view.
	dump := Run(t, c, "zone", "dump", "zone.test")
	file := filepath.Join(c.Dir, "back.zone")
	Must(t, os.WriteFile(file, []byte(dump), 0o600))
	Run(t, c, "zone", "delete", "zone.test")
	Run(t, c, "zone", "load", "zone.test="+file)
	for _, node := range c.Nodes {
		Must(t, eidertest.Until("the view is restored", func() bool {
			_, data := QueryFromClient(t, node, OfficeIP, "www.zone.test.", dns.TypeA)
			return slices.Equal(data, []string{"10.0.0.10", "10.0.0.11"})
		}))
	}

	// A backup also preserves the view.
	backup := filepath.Join(c.Dir, "saved")
	Run(t, c, "backup", backup)
	Run(t, c, "zone", "delete", "zone.test")
	Run(t, c, "view", "remove", "office")
	Run(t, c, "restore", backup)
	Must(t, eidertest.Until("the view is restored from the backup", func() bool {
		_, data := QueryFromClient(t, c.Nodes[1], OfficeIP, "www.zone.test.", dns.TypeA)
		return slices.Equal(data, []string{"10.0.0.10", "10.0.0.11"})
	}))
	if out, err := c.Run("view", "remove", "office", "-c", c.Config); err == nil || !strings.Contains(out, "eider view list office") {
		t.Errorf("removing a view that has records: %v %s", err, out)
	}
	if list := Run(t, c, "view", "list", "office"); !strings.Contains(list, "www.zone.test.@office\t60\tIN\tA\t10.0.0.11") {
		t.Errorf("the view's records are not listed:\n%s", list)
	}
	type apiCase struct {
		method, path, body string
		want               int
		wantBody           string
	}
	a := APIClient{T: t, Node: c.Nodes[1], Token: token}
	checkAPI := func(list []apiCase) {
		t.Helper()
		for _, tt := range list {
			if status, text, _ := a.Do(tt.method, tt.path, tt.body); status != tt.want || !strings.Contains(text, tt.wantBody) {
				t.Errorf("%s %s %s: %d %s, want %d and %q", tt.method, tt.path, tt.body, status, text, tt.want, tt.wantBody)
			}
		}
	}
	checkAPI([]apiCase{
		{"GET", "/eider/v1/explain?name=www.zone.test&type=A&from=127.0.0.2", "", 200, `"rdata":"10.0.0.10","why":"view office"`},
		{
			"POST", "/eider/v1/changes",
			`{"expect":[{"name":"www.zone.test.","type":"VIEW","records":["office 60 A 10.0.0.10","office 60 A 10.0.0.11"]}],` +
				`"ops":[{"do":"replace","name":"www.zone.test.","type":"VIEW","records":["office 60 A 10.0.0.12"]}]}`,
			200, "",
		},
		{
			"GET", "/eider/v1/zones/zone.test./rrsets?name=www.zone.test.", "", 200,
			`"type":"VIEW","ttl":0,"records":["office 60 A 10.0.0.12"]`,
		},
		{"GET", "/eider/v1/views", "", 200, `{"name":"office","prefixes":["10.0.0.0/8","127.0.0.2/32"],"names":4}`},
		{"POST", "/eider/v1/views", `{"name":"office","prefixes":["10.0.0.0/8","127.0.0.2/32"],"names":4}`, 200, "office"},
		{"GET", "/eider/v1/explain?name=www.zone.test&from=192.0.2.1", "", 200, `"why":"all clients"`},
		{"GET", "/eider/v1/explain?name=gone.zone.test&from=10.0.0.1", "", 200, `"outcome":"NXDOMAIN"`},
		{"GET", "/eider/v1/explain?name=www.zone.test&from=office", "", 422, "invalid address"},
	})
	for _, name := range []string{"www.zone.test@office", "secret.zone.test@office", "gone.zone.test@office", "*.wild.zone.test@office"} {
		Run(t, c, "record", "remove", "--name", name)
	}
	checkAPI([]apiCase{
		{"POST", "/eider/v1/views", `{"name":"home","prefixes":["192.0.2.0/24"]}`, 200, "home"},
		{"POST", "/eider/v1/views", `{"name":"other","prefixes":["192.0.2.0/24"]}`, 422, "already in view home"},
		{"POST", "/eider/v1/views", `{"name":"Übersee"}`, 422, "invalid view name"},
		{"GET", "/eider/v1/views", "", 200, `"127.0.0.2/32"`},
		{"GET", "/eider/v1/views/home", "", 200, `"records":[]`},
		{"GET", "/eider/v1/views/none", "", 404, "view none does not exist"},
		{"DELETE", "/eider/v1/views/home", "", 204, ""},
		{"DELETE", "/eider/v1/views/home", "", 404, `"Not Found: view home"`},
	})
	Run(t, c, "view", "remove", "office")
	Must(t, eidertest.Until("the office gets the default records", func() bool {
		_, data := QueryFromClient(t, c.Nodes[0], OfficeIP, "www.zone.test.", dns.TypeA)
		return slices.Equal(data, []string{"192.0.2.80"})
	}))
}

// transferFrom transfers zone.test to the given address and returns the records below the apex.
func transferFrom(t *testing.T, node *eidertest.Node, from string) string {
	t.Helper()
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", node.Query)
	Must(t, err)
	defer conn.Close()
	m := new(dns.Msg)
	m.SetAxfr("zone.test.")
	envelopes, err := (&dns.Transfer{Conn: &dns.Conn{Conn: conn}}).In(m, node.Query)
	Must(t, err)
	var got []string
	for part := range envelopes {
		Must(t, part.Error)
		for _, rr := range part.RR {
			if owner, below := strings.CutSuffix(rr.Header().Name, ".zone.test."); below {
				got = append(got, owner+" "+dns.TypeToString[rr.Header().Rrtype]+" "+strings.TrimPrefix(rr.String(), rr.Header().String()))
			}
		}
	}
	slices.Sort(got)
	return strings.Join(got, ", ")
}
