package connect

import (
	"fmt"
	"net/netip"
	"strings"
	"testing"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func TestServerOfAClientThatSendsUpdates(t *testing.T) {
	type in = client.ConnectRequest
	const shared, mixed = "192.0.2.1:5353 192.0.2.2:5353", "192.0.2.1:53 192.0.2.2:54"
	name := record.MustName("all.z.test.")
	for _, tt := range []struct {
		request   in
		servers   string
		nodesName record.Name
		want      string // in the text, the usage or the error
	}{
		{in{Client: "lego"}, shared, name, "RFC2136_NAMESERVER=all.z.test:5353\n"},
		{in{Client: "lego"}, shared + " 192.0.2.1:53 192.0.2.2:53", name, "RFC2136_NAMESERVER=all.z.test:53\n"},
		{in{Client: "cert-manager"}, shared, name, `nameserver: "all.z.test:5353"`},
		{in{Client: "cert-manager"}, shared, name, "\n        waitInsteadOfSelfCheck: 10s\n"},
		{in{Client: "terraform"}, shared, name, "server        = \"all.z.test\"\n    port          = 5353\n"},
		{in{Client: "external-dns"}, shared, name, "HOST=all.z.test\nEXTERNAL_DNS_RFC2136_PORT=5353\n"},
		{in{Client: "lego"}, mixed, name, "RFC2136_NAMESERVER=192.0.2.1:53\n"},
		{in{Client: "lego"}, mixed, name, "needs a DNS port that they share"},
		{in{Client: "lego"}, shared, "", "`eider zone mname z.test update.z.test --follow-nodes`"},
		{in{Client: "lego"}, shared, "", "# Other addresses of the cluster: 192.0.2.2:5353\n"},

		{in{Client: "certbot"}, shared, name, "dns_rfc2136_server = 192.0.2.1\n"},
		{in{Client: "certbot"}, shared, name, "with --hooks"},
		{in{Client: "certbot", Hooks: true}, mixed, name, "servers='192.0.2.1@53 192.0.2.2@54'"},
		{in{Client: "certbot", Hooks: true}, shared, name, "servers='all.z.test@5353 192.0.2.1@5353 192.0.2.2@5353'"},
		{in{Client: "certbot", Hooks: true}, shared, name, "'www.z.test') zone='z.test'"},
		{in{Client: "lego", Hooks: true}, "", "", "only certbot has hooks"},

		{in{Client: "external-dns", Server: "Eider.dns.svc"}, "", name, "HOST=eider.dns.svc\nEXTERNAL_DNS_RFC2136_PORT=53\n"},
		{in{Client: "lego", Server: "2001:db8::1"}, "", name, "=[2001:db8::1]:53\n"},
		{in{Client: "lego", Server: "[2001:db8::1]:54"}, "", name, "=[2001:db8::1]:54\n"},
		{in{Client: "certbot", Server: "192.0.2.9@54"}, "", name, "server = 192.0.2.9\ndns_rfc2136_port = 54\n"},
		{in{Client: "certbot", Server: "lb.z.test", Hooks: true}, "", name, "servers='lb.z.test@53'"},
		{in{Client: "certbot", Server: "lb.z.test"}, "", "", "takes only an IP address"},
		{in{Client: "knot", Server: "lb.z.test", Address: "192.0.2.9"}, "", "", "omit --server"},
		{in{Client: "lego", Server: "a'b"}, "", "", "invalid server"},
		{in{Client: "lego", Server: "a.test\nX=1"}, "", "", "invalid server"},
		{in{Client: "lego", Server: "fe80::1%$x"}, "", "", "invalid server"},
		{in{Client: "lego", Server: "192.0.2.300"}, "", "", "invalid server"},
		{in{Client: "lego", Server: "a.test:0"}, "", "", "invalid server"},
	} {
		tt.request.Names = []string{"www.z.test"}
		r, err := parseRequest(tt.request)
		got := fmt.Sprint(err)
		if err == nil {
			c := configuration{Server: r.server}
			for at := range strings.FieldsSeq(tt.servers) {
				c.Servers = append(c.Servers, netip.MustParseAddrPort(at))
			}
			template, usage := c.completeForUpdates(r, []access.Rule{{Zone: record.MustName("z.test.")}}, tt.nodesName)
			got = fmt.Sprint(c.format(template)) + usage
		}
		if !strings.Contains(got, tt.want) {
			t.Errorf("%+v with %s: want %q in\n%s", tt.request, tt.servers, tt.want, got)
		}
	}
}
