package record

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestParsePool(t *testing.T) {
	tests := []struct{ rule, text, want string }{
		{rule: "addresses", text: "192.0.2.10 192.0.2.11 2001:DB8:0::10", want: "192.0.2.10 192.0.2.11 2001:db8::10"},
		{
			rule: "a fallback group and a check",
			text: "192.0.2.10  192.0.2.11 ELSE 198.51.100.7 check=https:/health",
			want: "192.0.2.10 192.0.2.11 else 198.51.100.7 check=https:/health",
		},
		{rule: "else nothing", text: "192.0.2.10 else nothing check=tcp:443", want: "192.0.2.10 else nothing check=tcp:443"},
		{rule: "defaults are omitted", text: "192.0.2.10 check=https:443 status=200-299 every=10s", want: "192.0.2.10 check=https:/"},
		{
			rule: "options in canonical order",
			text: "192.0.2.10 check=HTTP:8080/x?a=b every=5s word=ok status=204 name=WWW.example.org.",
			want: "192.0.2.10 check=http:8080/x?a=b name=www.example.org status=204 word=ok every=5s",
		},
		{
			rule: "weights",
			text: "192.0.2.10*9 192.0.2.11*1 2001:db8::10*0 check=tcp:443",
			want: "192.0.2.10*9 192.0.2.11*1 2001:db8::10*0 check=tcp:443",
		},
		{
			rule: "the default weight is 1",
			text: "192.0.2.10*9 192.0.2.11 else 198.51.100.7",
			want: "192.0.2.10*9 192.0.2.11*1 else 198.51.100.7*1",
		},
		{rule: "a loopback address, which the configuration may allow", text: "127.0.0.1 check=http:/", want: "127.0.0.1 check=http:/"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			p, err := ParsePool(tt.text)
			require.NoError(t, err)
			assert.Equal(t, tt.want, p.String())

			again, err := ParsePool(tt.want)
			require.NoError(t, err)
			assert.Equal(t, p, again)

			// Only the canonical text is valid rdata.
			assert.NoError(t, CheckRData(TypePool, []byte(tt.want)))
			if tt.text != tt.want {
				assert.ErrorIs(t, CheckRData(TypePool, []byte(tt.text)), ErrRData)
			}
		})
	}
}

func TestInvalidPoolsAreRefused(t *testing.T) {
	tooManyGroups := strings.Repeat("192.0.2.1 else ", MaxPoolGroups) + "192.0.2.2"
	for i := range MaxPoolGroups {
		tooManyGroups = strings.Replace(tooManyGroups, "192.0.2.1 ", "198.51.100."+string(rune('0'+i))+" ", 1)
	}

	tests := []struct{ rule, text, wantErr string }{
		{rule: "invalid address", text: "", wantErr: "for example"},
		{rule: "a name", text: "www.example.org", wantErr: "invalid address"},
		{rule: "an address twice", text: "192.0.2.1 else 192.0.2.1", wantErr: "twice"},
		{rule: "else without anything before it", text: "else 192.0.2.1", wantErr: "precedes else"},
		{rule: "else without anything after it", text: "192.0.2.1 else", wantErr: "follows the last else"},
		{rule: "too many groups", text: tooManyGroups, wantErr: "at most 4"},
		{rule: "an address after nothing", text: "192.0.2.1 else nothing 192.0.2.2", wantErr: "invalid address"},
		{rule: "the address of a metadata service", text: "169.254.169.254 check=http:/", wantErr: "link-local"},
		{rule: "a link-local IPv6 address", text: "fe80::1", wantErr: "link-local"},
		{rule: "a multicast address", text: "224.0.0.1", wantErr: "single server"},
		{rule: "an IPv4-mapped address", text: "::ffff:169.254.169.254", wantErr: "use 169.254.169.254"},
		{rule: "a weight that is too large", text: "192.0.2.1*1001", wantErr: "0 to 1000"},
		{rule: "a fractional weight", text: "192.0.2.1*0.5", wantErr: "192.0.2.1*9"},
		{rule: "a negative weight", text: "192.0.2.1*-1", wantErr: "invalid weight"},
		{rule: "a star without a weight", text: "192.0.2.1* 192.0.2.2", wantErr: "invalid weight"},
		{rule: "a weight without an address", text: "*5", wantErr: "invalid address"},
		{rule: "an option without a check", text: "192.0.2.1 status=200", wantErr: "begin with check="},
		{rule: "an unknown check", text: "192.0.2.1 check=icmp", wantErr: "unknown health check"},
		{rule: "a TCP check without a port", text: "192.0.2.1 check=tcp", wantErr: "needs a port"},
		{rule: "a server in the check", text: "192.0.2.1 check=https://www.example.org/", wantErr: "name=www.example.org"},
		{rule: "a path that would end a line", text: "192.0.2.1 check=http:/a;b", wantErr: "%3B"},
		{rule: "too short an interval", text: "192.0.2.1 check=http:/ every=1s", wantErr: "2s to"},
		{rule: "a duplicate option", text: "192.0.2.1 check=http:/ word=a word=b", wantErr: "twice"},
		{rule: "an unknown option", text: "192.0.2.1 check=http:/ user=a", wantErr: "unknown option"},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			_, err := ParsePool(tt.text)

			assert.ErrorContains(t, err, tt.wantErr)
		})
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

		canonical := p.String()
		again, err := ParsePool(canonical)
		require.NoError(t, err)
		require.Equal(t, canonical, again.String())
		require.NoError(t, CheckRData(TypePool, []byte(canonical)))
		require.False(t, strings.ContainsAny(canonical, "\n\r\t;\"()\\"))
	})
}
