package powerdns

import (
	"testing"

	"github.com/eider-dns/eider/store/record"
)

// Options of a LUA record are converted or reported. A program that only assigns the arguments of
// one call is converted like the call.
func TestLUAOptions(t *testing.T) {
	for _, tt := range []struct{ content, want, loses string }{
		{`A "ifportup(443, {'192.0.2.1'}, {backupSelector='empty'})"`, "192.0.2.1 else nothing check=tcp:443", ""},
		{`A "ifportup(443, {{'192.0.2.1'}, {'192.0.2.2'}}, {backupSelector='all'})"`, "192.0.2.1 else 192.0.2.2 check=tcp:443", ""},
		{`A "ifportup(443, {'192.0.2.1'}, {backupSelector='pickclosest'})"`, "192.0.2.1 check=tcp:443", "the client's location is ignored"},
		{
			`A "ifurlup('http://a.test/', {'192.0.2.1'}, ` +
				`{headers={['X-Probe']='1'}, minimumFailures=3, failOnIncompleteCheck='true', timeout=2})"`,
			"192.0.2.1 check=http:/ name=a.test status=200 redirects=10",
			"option headers is ignored; option minimumFailures is ignored; option failOnIncompleteCheck is ignored",
		},
		{`A ";return ifportup(443, {'192.0.2.1'})"`, "192.0.2.1 check=tcp:443", ""},
		{
			`A ";local servers = {'192.0.2.1', '192.0.2.2'} local port = 25 return ifportup(port, servers)"`,
			"192.0.2.1 192.0.2.2 check=tcp:25", "",
		},
		{`A ";local a = {'192.0.2.1'} if country('CA') then a = {'192.0.2.2'} end return ifportup(443, a)"`, "", ""},
		{`A ";a = {'192.0.2.1'} return ifportup(443, a)"`, "", ""},
	} {
		_, c, err := parseLUA(tt.content)
		if tt.want == "" {
			if err == nil {
				t.Errorf("%s: accepted as %+v", tt.content, c)
			}
			continue
		}
		pool := record.Pool{Groups: c.groups, Weights: c.weights, Nothing: c.emptyIfDown, Check: c.check}
		if got := pool.String(); err != nil || got != tt.want || c.warnings != tt.loses {
			t.Errorf("%s:\ngot  %q, %q, %v\nwant %q, %q", tt.content, got, c.warnings, err, tt.want, tt.loses)
		}
	}
}
