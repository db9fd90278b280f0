package api

import (
	"cmp"
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
)

func TestDynDNSClient(t *testing.T) {
	proxies := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
	tests := []struct {
		rule, sender string
		headers      []string
		want         string
		isKnown      bool
	}{
		{rule: "without a proxy", sender: "[::ffff:192.0.2.1]:1", want: "192.0.2.1", isKnown: true},
		{rule: "an unlisted proxy", sender: "192.0.2.1:1", headers: []string{"192.0.2.2"}, want: "192.0.2.1"},
		{rule: "a listed proxy", sender: "10.0.0.1:1", headers: []string{"2001:db8::1"}, want: "2001:db8::1", isKnown: true},
		{rule: "with a port", sender: "10.0.0.1:1", headers: []string{"192.0.2.2:9"}, want: "192.0.2.2", isKnown: true},
		{
			rule:    "entries of the client do not count",
			sender:  "10.0.0.1:1",
			headers: []string{"192.0.2.9, 192.0.2.2"},
			want:    "192.0.2.2",
			isKnown: true,
		},
		{rule: "nor do its headers", sender: "10.0.0.1:1", headers: []string{"192.0.2.9", "192.0.2.2"}, want: "192.0.2.2", isKnown: true},
		{rule: "two proxies", sender: "10.0.0.1:1", headers: []string{"192.0.2.9, 192.0.2.2, 10.0.0.2"}, want: "192.0.2.2", isKnown: true},
		{rule: "no header", sender: "10.0.0.1:1", want: "10.0.0.1"},
		{rule: "an invalid entry", sender: "10.0.0.1:1", headers: []string{"192.0.2.9, unknown"}, want: "10.0.0.1"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			r := httptest.NewRequest(http.MethodGet, dynDNSPath, nil)
			r.RemoteAddr = tt.sender
			r.Header["X-Forwarded-For"] = tt.headers

			got, err := forwardedClient(r, proxies)

			assert.Equal(t, tt.want, got.Addr().String())
			assert.Equal(t, tt.isKnown, err == nil)
		})
	}
}

func TestDynDNSParameters(t *testing.T) {
	for query, want := range map[string]string{
		"hostname=a":        "[a] 192.0.2.9",
		"hostname=a&myip=,": "[a] 192.0.2.9",
		"hostname=a,b&hostname=c&myip=2001:db8::1,192.0.2.1":             "[a b c] 192.0.2.1,2001:db8::1",
		"hostname=a&myip=::ffff:192.0.2.1,192.0.2.1&myipv6=2001:db8::1":  "[a] 192.0.2.1,2001:db8::1",
		"system=dyndns&hostname=a&wildcard=NOCHG&mx=&backmx=NO&offline=": "[a] 192.0.2.9",
		"myip=192.0.2.1":               replyNotFQDN,
		"hostname=a&myip=192.0.2":      replyBadAgent,
		"hostname=a&myip=0.0.0.0":      replyBadAgent,
		"hostname=a&myip=fe80::1%25lo": replyBadAgent,
		"hostname=a;myip=192.0.2.1":    replyBadAgent,
		"hostname=a&offline=YES":       replyUnsupported,
		"hostname=a&mx=mail.test":      replyUnsupported,
		"hostname=a&dry_run=1":         replyUnsupported,
	} {
		r, err := parseDynDNSRequest(query, netip.MustParseAddr("192.0.2.9"), nil)
		got := fmt.Sprint(r.hosts, " ", r.addressText())
		if err != nil {
			got = dynDNSReply(err)
		}
		assert.Equal(t, want, got, query)
	}
}

// A request publishes exactly its usable addresses, and warns about the others.
func TestDynDNSAddresses(t *testing.T) {
	tests := []struct{ name, query, from, want, warning string }{
		{name: "one for each family", query: "myipv4=192.0.2.1&myipv6=2001:db8::1", want: "192.0.2.1,2001:db8::1"},
		{name: "synonyms", query: "ip=192.0.2.1&myip6=2001:db8::1", want: "192.0.2.1,2001:db8::1"},
		{name: "a duplicate", query: "myipv4=192.0.2.1&myip=192.0.2.1", want: "192.0.2.1"},
		{name: "one is invalid", query: "myipv4=192.0.2&myipv6=2001:db8::1", want: replyBadAgent},
		{name: "one is preserved", query: "myipv4=preserve&myipv6=2001:db8::1", want: "2001:db8::1"},
		{name: "auto in ip", query: "ip=auto", want: "192.0.2.9"},
		{name: "auto in myip", query: "myip=auto", want: replyBadAgent},
		{name: "unspecified IPv4", query: "myip=0.0.0.0,2001:db8::1", want: "2001:db8::1"},
		{name: "unspecified IPv6", query: "myip=192.0.2.1&myipv6=::", want: "192.0.2.1"},
		{name: "both unspecified", query: "myip=0.0.0.0&myipv6=::", want: replyBadAgent},
		{name: "link-local IPv6", query: "myip=192.0.2.1,fe80::1,fe80::2%25eth0", want: "192.0.2.1", warning: "link-local"},
		{name: "link-local IPv4", query: "myip=169.254.0.1,::ffff:169.254.0.2,2001:db8::1", want: "2001:db8::1", warning: "link-local"},
		{name: "only link-local", query: "myip=fe80::1", want: replyBadAgent, warning: "link-local"},
		{name: "a link-local sender", from: "fe80::1", want: replyBadAgent, warning: "link-local"},
		{name: "a scoped address", query: "myip=192.0.2.1,2001:db8::1%25eth0", want: replyBadAgent},
		{name: "broadcast", query: "myip=255.255.255.255", want: replyBadAgent},
		{name: "multicast", query: "myip=192.0.2.1,ff02::1", want: replyBadAgent},
		{name: "an unknown parameter with an address", query: "myip=192.0.2.1&ipv6=2001:db8::1", want: "192.0.2.1", warning: `"ipv6"`},
		{name: "an unknown parameter with a prefix", query: "address=192.0.2.1/24", want: "192.0.2.9", warning: `"address"`},
		{name: "parameters without an address", query: "system=dyndns&version=1.2", want: "192.0.2.9"},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			sender := netip.MustParseAddr(cmp.Or(tt.from, "192.0.2.9"))

			r, err := parseDynDNSRequest("hostname=a&"+tt.query, sender, nil)

			got := r.addressText()
			if err != nil {
				got = dynDNSReply(err)
			}
			assert.Equal(t, tt.want, got)

			if tt.warning == "" {
				assert.Empty(t, r.warnings)
			} else {
				assert.Contains(t, strings.Join(r.warnings, "; "), tt.warning)
			}
		})
	}
}
