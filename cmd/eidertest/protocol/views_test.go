package protocol_test

import (
	"net"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	"github.com/miekg/dns"
	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cmd/eidertest"
	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
	"github.com/eider-dns/eider/store/util/testenv"
)

// On every node, the clients of a view get its records. Other clients cannot see them, even with a
// forged client subnet.
func TestViews(t *testing.T) {
	t.Parallel()
	SkipIfSigned(t, "a signed zone has the same names in all views")
	c, token := APICluster(t)
	out, err := c.Run("record", "set", "www.zone.test@office", "A", "10.0.0.10", "-c", c.Config)
	require.Error(t, err, "record for an unknown view")
	assert.Contains(t, out, `unknown view "office"`)

	Run(t, c, "view", "set", "office", OfficeIP, "10.0.0.0/8")
	Run(t, c, "record", "set", "www.zone.test@office", "60", "A", "10.0.0.10", "10.0.0.11")
	WantLine(t, c.Nodes[1], "ADD: secret.zone.test@office 60 TXT hello", "OK")
	WantLine(t, c.Nodes[2], "SET: gone.zone.test@office NOTHING", "OK")
	Run(t, c, "record", "set", "*.wild.zone.test@office", "CNAME", "www.zone.test")
	Run(t, c, "record", "set", "alias.zone.test@office", "ALIAS", "ns1.zone.test")

	tests := []struct {
		name        string
		qtype       uint16
		code        string
		office      []string
		defaultCode string
		defaultData []string
	}{
		{
			name:        "www.zone.test.",
			qtype:       dns.TypeA,
			code:        "NOERROR",
			office:      []string{"10.0.0.10", "10.0.0.11"},
			defaultCode: "NOERROR",
			defaultData: []string{"192.0.2.80"},
		},
		{name: "secret.zone.test.", qtype: dns.TypeTXT, code: "NOERROR", office: []string{`"hello"`}, defaultCode: "NXDOMAIN"},
		{name: "gone.zone.test.", qtype: dns.TypeA, code: "NXDOMAIN", defaultCode: "NOERROR", defaultData: []string{"192.0.2.99"}},
		{
			name:        "ns1.zone.test.",
			qtype:       dns.TypeA,
			code:        "NOERROR",
			office:      []string{"192.0.2.1"},
			defaultCode: "NOERROR",
			defaultData: []string{"192.0.2.1"},
		},
		{
			name:        "x.wild.zone.test.",
			qtype:       dns.TypeA,
			code:        "NOERROR",
			office:      []string{"10.0.0.10", "10.0.0.11", "www.zone.test."},
			defaultCode: "NOERROR",
		},
		{name: "alias.zone.test.", qtype: dns.TypeA, code: "NOERROR", office: []string{"192.0.2.1"}, defaultCode: "NXDOMAIN"},
		{name: "nothere.zone.test.", qtype: dns.TypeA, code: "NXDOMAIN", defaultCode: "NXDOMAIN"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			for _, node := range c.Nodes {
				testenv.Until(t, tt.name+" in the office", func() bool {
					code, data := QueryFromClient(t, node, OfficeIP, tt.name, tt.qtype)
					return code == tt.code && slices.Equal(data, tt.office)
				})

				inside := &dns.EDNS0_SUBNET{Code: dns.EDNS0SUBNET, Family: 1, SourceNetmask: 32, Address: net.IPv4(10, 0, 0, 1)}
				for _, options := range [][]dns.EDNS0{nil, {inside}} {
					code, data := QueryFromClient(t, node, OutsideIP, tt.name, tt.qtype, options...)
					assert.Equal(t, tt.defaultCode, code, "outside client with options %v", options)
					assert.ElementsMatch(t, tt.defaultData, data, "outside client with options %v", options)
				}
			}
		})
	}

	Run(t, c, "record", "remove", "--name", "alias.zone.test@office")

	// A secondary for the office receives the office's view of the zone.
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.3", "--allow", "transfer", "--view", "office")
	Run(t, c, "acl", "add", "--zone", "zone.test", "--prefix", "127.0.0.4", "--allow", "transfer")
	RequireSameStores(t, c) // a node catches up only for signed requests
	for from, want := range map[string]string{
		"127.0.0.3": "*.wild CNAME www.zone.test., ns1 A 192.0.2.1, secret TXT \"hello\", www A 10.0.0.10, www A 10.0.0.11",
		"127.0.0.4": "*.wild TXT \"any\", gone A 192.0.2.99, ns1 A 192.0.2.1, www A 192.0.2.80",
	} {
		assert.Equal(t, want, transferFrom(t, c.Nodes[2], from), "a transfer to %s", from)
	}

	// A dump is a standard zone file that also preserves the view.
	dump := Run(t, c, "zone", "dump", "zone.test")
	file := filepath.Join(c.Dir, "back.zone")
	require.NoError(t, os.WriteFile(file, []byte(dump), 0o600))
	Run(t, c, "zone", "delete", "zone.test")
	Run(t, c, "zone", "load", "zone.test="+file)

	for _, node := range c.Nodes {
		testenv.Until(t, "the view is restored", func() bool {
			_, data := QueryFromClient(t, node, OfficeIP, "www.zone.test.", dns.TypeA)
			return slices.Equal(data, []string{"10.0.0.10", "10.0.0.11"})
		})
	}

	// A backup also preserves the view.
	backup := filepath.Join(c.Dir, "saved")
	Run(t, c, "backup", backup)
	Run(t, c, "zone", "delete", "zone.test")
	Run(t, c, "view", "remove", "office")
	Run(t, c, "restore", backup, "--with-credentials") // the view was removed on purpose
	testenv.Until(t, "the view is restored from the backup", func() bool {
		_, data := QueryFromClient(t, c.Nodes[1], OfficeIP, "www.zone.test.", dns.TypeA)
		return slices.Equal(data, []string{"10.0.0.10", "10.0.0.11"})
	})

	out, err = c.Run("view", "remove", "office", "-c", c.Config)
	require.Error(t, err, "removing a view that has records")
	assert.Contains(t, out, "eider view list office")

	list := Run(t, c, "view", "list", "office")
	assert.Contains(t, list, "www.zone.test.@office\t60\tIN\tA\t10.0.0.11", "the view's records are not listed")

	type apiCase struct {
		method, path, body string
		want               int
		wantBody           string
	}
	a := APIClient{T: t, Node: c.Nodes[1], Token: token}
	checkAPI := func(list []apiCase) {
		t.Helper()
		for _, tt := range list {
			status, text, _ := a.Do(tt.method, tt.path, tt.body)
			assert.Equal(t, tt.want, status, "%s %s %s", tt.method, tt.path, tt.body)
			assert.Contains(t, text, tt.wantBody, "%s %s %s", tt.method, tt.path, tt.body)
		}
	}

	checkAPI([]apiCase{
		{
			method:   "GET",
			path:     "/eider/v1/explain?name=www.zone.test&type=A&from=127.0.0.2",
			want:     200,
			wantBody: `"rdata":"10.0.0.10","why":"view office"`,
		},
		{
			method: "POST",
			path:   "/eider/v1/changes",
			body: `{"expect":[{"name":"www.zone.test.","type":"VIEW","records":["office 60 A 10.0.0.10","office 60 A 10.0.0.11"]}],` +
				`"ops":[{"do":"replace","name":"www.zone.test.","type":"VIEW","records":["office 60 A 10.0.0.12"]}]}`,
			want: 200,
		},
		{
			method:   "GET",
			path:     "/eider/v1/zones/zone.test./rrsets?name=www.zone.test.",
			want:     200,
			wantBody: `"type":"VIEW","ttl":0,"records":["office 60 A 10.0.0.12"]`,
		},
		{
			method:   "GET",
			path:     "/eider/v1/views",
			want:     200,
			wantBody: `{"name":"office","prefixes":["10.0.0.0/8","127.0.0.2/32"],"names":4}`,
		},
		{
			method:   "POST",
			path:     "/eider/v1/views",
			body:     `{"name":"office","prefixes":["10.0.0.0/8","127.0.0.2/32"],"names":4}`,
			want:     200,
			wantBody: "office",
		},
		{method: "GET", path: "/eider/v1/explain?name=www.zone.test&from=192.0.2.1", want: 200, wantBody: `"why":"all clients"`},
		{method: "GET", path: "/eider/v1/explain?name=gone.zone.test&from=10.0.0.1", want: 200, wantBody: `"outcome":"NXDOMAIN"`},
		{method: "GET", path: "/eider/v1/explain?name=www.zone.test&from=office", want: 422, wantBody: "invalid address"},
	})

	for _, name := range []string{"www.zone.test@office", "secret.zone.test@office", "gone.zone.test@office", "*.wild.zone.test@office"} {
		Run(t, c, "record", "remove", "--name", name)
	}
	checkAPI([]apiCase{
		{method: "POST", path: "/eider/v1/views", body: `{"name":"home","prefixes":["192.0.2.0/24"]}`, want: 200, wantBody: "home"},
		{
			method:   "POST",
			path:     "/eider/v1/views",
			body:     `{"name":"other","prefixes":["192.0.2.0/24"]}`,
			want:     422,
			wantBody: "already in view home",
		},
		{method: "POST", path: "/eider/v1/views", body: `{"name":"Übersee"}`, want: 422, wantBody: "invalid view name"},
		{method: "GET", path: "/eider/v1/views", want: 200, wantBody: `"127.0.0.2/32"`},
		{method: "GET", path: "/eider/v1/views/home", want: 200, wantBody: `"records":[]`},
		{method: "GET", path: "/eider/v1/views/none", want: 404, wantBody: "view none does not exist"},
		{method: "DELETE", path: "/eider/v1/views/home", want: 204},
		{method: "DELETE", path: "/eider/v1/views/home", want: 404, wantBody: `"Not Found: view home"`},
	})

	Run(t, c, "view", "remove", "office")
	testenv.Until(t, "the office gets the default records", func() bool {
		_, data := QueryFromClient(t, c.Nodes[0], OfficeIP, "www.zone.test.", dns.TypeA)
		return slices.Equal(data, []string{"192.0.2.80"})
	})
}

// transferFrom transfers zone.test to the given address and returns the records below the apex.
func transferFrom(t *testing.T, node *eidertest.Node, from string) string {
	t.Helper()
	conn, err := (&net.Dialer{LocalAddr: &net.TCPAddr{IP: net.ParseIP(from)}}).Dial("tcp", node.Query)
	require.NoError(t, err)
	defer conn.Close()
	m := new(dns.Msg)
	m.SetAxfr("zone.test.")
	envelopes, err := (&dns.Transfer{Conn: &dns.Conn{Conn: conn}}).In(m, node.Query)
	require.NoError(t, err)
	var got []string
	for part := range envelopes {
		require.NoError(t, part.Error)
		for _, rr := range part.RR {
			if owner, below := strings.CutSuffix(rr.Header().Name, ".zone.test."); below {
				got = append(got, owner+" "+dns.TypeToString[rr.Header().Rrtype]+" "+strings.TrimPrefix(rr.String(), rr.Header().String()))
			}
		}
	}
	slices.Sort(got)
	return strings.Join(got, ", ")
}
