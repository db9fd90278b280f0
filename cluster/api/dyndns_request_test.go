package api

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"net/netip"
	"strings"
	"testing"
)

func TestDynDNSClient(t *testing.T) {
	proxies := []netip.Prefix{netip.MustParsePrefix("10.0.0.0/24")}
	for _, tt := range []struct {
		rule, sender string
		headers      []string
		want         string
		isKnown      bool
	}{
		{"without a proxy", "[::ffff:192.0.2.1]:1", nil, "192.0.2.1", true},
		{"an unlisted proxy", "192.0.2.1:1", []string{"192.0.2.2"}, "192.0.2.1", false},
		{"a listed proxy", "10.0.0.1:1", []string{"2001:db8::1"}, "2001:db8::1", true},
		{"with a port", "10.0.0.1:1", []string{"192.0.2.2:9"}, "192.0.2.2", true},
		{"entries of the client do not count", "10.0.0.1:1", []string{"192.0.2.9, 192.0.2.2"}, "192.0.2.2", true},
		{"nor do its headers", "10.0.0.1:1", []string{"192.0.2.9", "192.0.2.2"}, "192.0.2.2", true},
		{"two proxies", "10.0.0.1:1", []string{"192.0.2.9, 192.0.2.2, 10.0.0.2"}, "192.0.2.2", true},
		{"no header", "10.0.0.1:1", nil, "10.0.0.1", false},
		{"an invalid entry", "10.0.0.1:1", []string{"192.0.2.9, unknown"}, "10.0.0.1", false},
	} {
		r := httptest.NewRequest(http.MethodGet, dynDNSPath, nil)
		r.RemoteAddr = tt.sender
		r.Header["X-Forwarded-For"] = tt.headers
		if got, err := forwardedClient(r, proxies); got.Addr().String() != tt.want || (err == nil) != tt.isKnown {
			t.Errorf("%s: got %v, %v", tt.rule, got, err)
		}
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
		if got != want {
			t.Errorf("%s: got %q, want %q", query, got, want)
		}
	}
}

// A request publishes exactly its usable addresses, and warns about the others.
func TestDynDNSAddresses(t *testing.T) {
	for _, tt := range []struct{ query, from, want, warning string }{
		{"myipv4=192.0.2.1&myipv6=2001:db8::1", "192.0.2.9", "192.0.2.1,2001:db8::1", ""},
		{"ip=192.0.2.1&myip6=2001:db8::1", "192.0.2.9", "192.0.2.1,2001:db8::1", ""},
		{"myipv4=192.0.2.1&myip=192.0.2.1", "192.0.2.9", "192.0.2.1", ""},
		{"myipv4=192.0.2&myipv6=2001:db8::1", "192.0.2.9", replyBadAgent, ""},
		{"myipv4=preserve&myipv6=2001:db8::1", "192.0.2.9", "2001:db8::1", ""},
		{"ip=auto", "192.0.2.9", "192.0.2.9", ""},
		{"myip=auto", "192.0.2.9", replyBadAgent, ""},
		{"myip=0.0.0.0,2001:db8::1", "192.0.2.9", "2001:db8::1", ""},
		{"myip=192.0.2.1&myipv6=::", "192.0.2.9", "192.0.2.1", ""},
		{"myip=0.0.0.0&myipv6=::", "192.0.2.9", replyBadAgent, ""},
		{"myip=192.0.2.1,fe80::1,fe80::2%25eth0", "192.0.2.9", "192.0.2.1", "link-local"},
		{"myip=169.254.0.1,::ffff:169.254.0.2,2001:db8::1", "192.0.2.9", "2001:db8::1", "link-local"},
		{"myip=fe80::1", "192.0.2.9", replyBadAgent, "link-local"},
		{"", "fe80::1", replyBadAgent, "link-local"},
		{"myip=192.0.2.1,2001:db8::1%25eth0", "192.0.2.9", replyBadAgent, ""},
		{"myip=255.255.255.255", "192.0.2.9", replyBadAgent, ""},
		{"myip=192.0.2.1,ff02::1", "192.0.2.9", replyBadAgent, ""},
		{"myip=192.0.2.1&ipv6=2001:db8::1", "192.0.2.9", "192.0.2.1", `"ipv6"`},
		{"address=192.0.2.1/24", "192.0.2.9", "192.0.2.9", `"address"`},
		{"system=dyndns&version=1.2", "192.0.2.9", "192.0.2.9", ""},
	} {
		r, err := parseDynDNSRequest("hostname=a&"+tt.query, netip.MustParseAddr(tt.from), nil)
		got := r.addressText()
		warnings := strings.Join(r.warnings, "; ")
		if err != nil {
			got = dynDNSReply(err)
		}
		if got != tt.want || !strings.Contains(warnings, tt.warning) || (warnings == "") != (tt.warning == "") {
			t.Errorf("%s from %s: got %q with warnings %q, want %q with %q", tt.query, tt.from, got, warnings, tt.want, tt.warning)
		}
	}
}
