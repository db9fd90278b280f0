package powerdns

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// LUA records with known functions are converted to pools; others are rejected.
func TestLUA(t *testing.T) {
	for _, tt := range []struct{ rule, content, want string }{
		{"a port", `A "ifportup(443, {'192.0.2.1', '192.0.2.2'})"`, "192.0.2.1 192.0.2.2 check=tcp:443"},
		{"IPv6", `AAAA "ifportup(25, {'2001:db8::1'}, {selector='all', timeout=5})"`, "2001:db8::1 check=tcp:25"},
		{
			"URL, groups and stringmatch in several strings",
			`A ( "ifurlup('https://www.lua.org/', " "{{'192.0.2.1', '192.0.2.2'}, {'198.51.100.1'}}, " ` +
				`"{stringmatch='Lua', interval=30})" )`,
			"192.0.2.1 192.0.2.2 else 198.51.100.1 check=https:/ name=www.lua.org status=200 word=Lua redirects=10 every=30s",
		},
		{
			"a path, a port and a status", `a "ifurlup('http://192.0.2.1:8080/up?x=1', {'192.0.2.1'}, {httpcode=204})"`,
			"192.0.2.1 check=http:8080/up?x=1 status=204 redirects=10",
		},
		{
			"stringmatch with spaces", `A "ifurlup('http://a.test/', {'192.0.2.1'}, {stringmatch='all is well'})"`,
			"192.0.2.1 check=http:/ name=a.test status=200 redirects=10 but option stringmatch=\"all is well\" is ignored",
		},
		{
			"pickclosest", `A "ifportup(443, {'192.0.2.1'}, {selector='pickclosest'})"`,
			"192.0.2.1 check=tcp:443 but the client's location is ignored",
		},
		{"pickrandom", `A "pickrandom({'192.0.2.1','192.0.2.2'})"`, "192.0.2.1 192.0.2.2"},
		{"pickwrandom", `A "pickwrandom({{15, '192.0.2.1'}, {100, \"198.51.100.5\"}})"`, "192.0.2.1*15 198.51.100.5*100"},
		{"pickwhashed", `AAAA "pickwhashed({{0, '2001:db8::1'}, {7, '2001:db8::2'}})"`, "2001:db8::1*0 2001:db8::2*7"},
		{
			"large weights are scaled", `A "pickwhashed({{1, '192.0.2.1'}, {2500, '192.0.2.2'}, {7500, '192.0.2.3'}})"`,
			"192.0.2.1*1 192.0.2.2*333 192.0.2.3*1000 but weights are scaled to at most 1000 and rounded",
		},
		{"a weight that is computed", `A "pickwrandom({{1+1, '192.0.2.1'}})"`, "! can run its code"},
		{"a program", `A ";if country('US') then return '192.0.2.1' end"`, "! can run its code"},
		{"another function", `A "createForward()"`, "! can run its code"},
		{"a variable", `A "ifportup(443, addresses)"`, "! can run its code"},
		{"another type", `CNAME "pickrandom({'a.test','b.test'})"`, "! can run its code"},
		{"an address of the other family", `A "ifportup(443, {'2001:db8::1'})"`, "! type A"},
		{"syntax error", `A "ifportup(443, {"`, "! can run its code"},
		{"no quotes", `A ifportup(443)`, "! can run its code"},
		{"empty", ``, "! can run its code"},
	} {
		t.Run(tt.rule, func(t *testing.T) {
			_, la, err := parseLUA(tt.content)
			if bad, ok := strings.CutPrefix(tt.want, "! "); ok {
				assert.ErrorContains(t, err, bad, "got %v, want an error with %q", err, bad)
				return
			}
			pool := record.Pool{Groups: la.groups, Weights: la.weights, Check: la.check}
			got := pool.String()
			if la.warnings != "" {
				got += " but " + la.warnings
			}
			require.NoError(t, err)
			assert.Equal(t, tt.want, got)
		})
	}
}

func FuzzLUA(f *testing.F) {
	f.Add(`A "ifportup(443, {'192.0.2.1'})"`)
	f.Add(`A "pickwhashed({{15, '192.0.2.1'}, {9999999999, '192.0.2.2'}})"`)
	f.Add(`A "ifurlup('http://a/', {{'192.0.2.1'}}, {a=b})"`)

	f.Fuzz(func(t *testing.T, content string) {
		_, answer, err := parseLUA(content)
		if err != nil || len(answer.groups) == 0 {
			return
		}

		pool := record.Pool{Groups: answer.groups, Weights: answer.weights, Check: answer.check}
		if _, err := record.ParsePool(pool.String()); err != nil {
			assert.Regexp(t, "POOL|address", err.Error())
		}
	})
}
