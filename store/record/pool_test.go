package record

import (
	"errors"
	"reflect"
	"strings"
	"testing"
)

func TestParsePool(t *testing.T) {
	for _, tt := range []struct{ rule, text, want string }{
		{"addresses", "192.0.2.10 192.0.2.11 2001:DB8:0::10", "192.0.2.10 192.0.2.11 2001:db8::10"},
		{
			"a fallback group and a check", "192.0.2.10  192.0.2.11 ELSE 198.51.100.7 check=https:/health",
			"192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
		},
		{"else nothing", "192.0.2.10 else nothing check=tcp:443", "192.0.2.10 else nothing check=tcp:443"},
		{"defaults are omitted", "192.0.2.10 check=https:443 status=200-299 every=10s", "192.0.2.10 check=https:/"},
		{
			"options in canonical order", "192.0.2.10 check=HTTP:8080/x?a=b every=5s word=ok status=204 name=WWW.example.org.",
			"192.0.2.10 check=http:8080/x?a=b name=www.example.org status=204 word=ok every=5s",
		},
		{"weights", "192.0.2.10*9 192.0.2.11*1 2001:db8::10*0 check=tcp:443", "192.0.2.10*9 192.0.2.11*1 2001:db8::10*0 check=tcp:443"},
		{"the default weight is 1", "192.0.2.10*9 192.0.2.11 else 198.51.100.7", "192.0.2.10*9 192.0.2.11*1 else 198.51.100.7*1"},
		{"a loopback address, which the configuration may allow", "127.0.0.1 check=http:/", "127.0.0.1 check=http:/"},
	} {
		p, err := ParsePool(tt.text)
		if err != nil || p.String() != tt.want {
			t.Errorf("%s: %q gave %q, %v", tt.rule, tt.text, p.String(), err)
		}
		again, err := ParsePool(tt.want)
		if err != nil || !reflect.DeepEqual(p, again) {
			t.Errorf("%s: read back as %+v, %v, not %+v", tt.rule, again, err, p)
		}
		if err := CheckRData(TypePool, []byte(tt.want)); err != nil {
			t.Errorf("%s: CheckRData rejects the pool: %v", tt.rule, err)
		}
		if tt.text != tt.want && !errors.Is(CheckRData(TypePool, []byte(tt.text)), ErrRData) {
			t.Errorf("%s: non-canonical rdata %q was accepted", tt.rule, tt.text)
		}
	}
}

func TestInvalidPoolsAreRefused(t *testing.T) {
	many := strings.Repeat("192.0.2.1 else ", MaxPoolGroups) + "192.0.2.2"
	for i := range MaxPoolGroups {
		many = strings.Replace(many, "192.0.2.1 ", "198.51.100."+string(rune('0'+i))+" ", 1)
	}
	for _, tt := range []struct{ rule, text, wantErr string }{
		{"invalid address", "", "for example"},
		{"a name", "www.example.org", "invalid address"},
		{"an address twice", "192.0.2.1 else 192.0.2.1", "twice"},
		{"else without anything before it", "else 192.0.2.1", "precedes else"},
		{"else without anything after it", "192.0.2.1 else", "follows the last else"},
		{"too many groups", many, "at most 4"},
		{"an address after nothing", "192.0.2.1 else nothing 192.0.2.2", "invalid address"},
		{"the address of a metadata service", "169.254.169.254 check=http:/", "link-local"},
		{"a link-local IPv6 address", "fe80::1", "link-local"},
		{"a multicast address", "224.0.0.1", "single server"},
		{"an IPv4-mapped address", "::ffff:169.254.169.254", "use 169.254.169.254"},
		{"a weight that is too large", "192.0.2.1*1001", "0 to 1000"},
		{"a fractional weight", "192.0.2.1*0.5", "192.0.2.1*9"},
		{"a negative weight", "192.0.2.1*-1", "invalid weight"},
		{"a star without a weight", "192.0.2.1* 192.0.2.2", "invalid weight"},
		{"a weight without an address", "*5", "invalid address"},
		{"an option without a check", "192.0.2.1 status=200", "begin with check="},
		{"an unknown check", "192.0.2.1 check=icmp", "unknown health check"},
		{"a TCP check without a port", "192.0.2.1 check=tcp", "needs a port"},
		{"a server in the check", "192.0.2.1 check=https://www.example.org/", "name=www.example.org"},
		{"a path that would end a line", "192.0.2.1 check=http:/a;b", "%3B"},
		{"too short an interval", "192.0.2.1 check=http:/ every=1s", "2s to"},
		{"a duplicate option", "192.0.2.1 check=http:/ word=a word=b", "twice"},
		{"an unknown option", "192.0.2.1 check=http:/ user=a", "unknown option"},
	} {
		if _, err := ParsePool(tt.text); err == nil || !strings.Contains(err.Error(), tt.wantErr) {
			t.Errorf("%s: %q: got error %v, want %q", tt.rule, tt.text, err, tt.wantErr)
		}
	}
}

// A parsed pool has one canonical text, which needs no escaping in a zone file.
func FuzzParsePool(f *testing.F) {
	f.Add("192.0.2.10*9 192.0.2.11*0 2001:db8::1 else nothing")
	f.Add("192.0.2.10 192.0.2.11 else 198.51.100.7 else nothing check=https:8443/h?a=b name=a.example status=200-399 word=ok every=5s")
	f.Fuzz(func(t *testing.T, text string) {
		p, err := ParsePool(text)
		if err != nil {
			return
		}
		s := p.String()
		again, err := ParsePool(s)
		if err != nil || again.String() != s || CheckRData(TypePool, []byte(s)) != nil {
			t.Fatalf("%q is stored as %q, which is read as %q, %v", text, s, again.String(), err)
		}
		if strings.ContainsAny(s, "\n\r\t;\"()\\") {
			t.Fatalf("%q needs escaping in a zone file", s)
		}
	})
}
