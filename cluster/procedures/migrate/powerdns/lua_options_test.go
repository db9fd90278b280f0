package powerdns

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

// Options of a LUA record are converted or reported. A program that only assigns the arguments of
// one call is converted like the call.
func TestLUAOptions(t *testing.T) {
	tests := []struct{ name, content, want, warnings string }{
		{
			name:    "an empty backup",
			content: `A "ifportup(443, {'192.0.2.1'}, {backupSelector='empty'})"`,
			want:    "192.0.2.1 else nothing check=tcp:443",
		},
		{
			name:    "a backup group",
			content: `A "ifportup(443, {{'192.0.2.1'}, {'192.0.2.2'}}, {backupSelector='all'})"`,
			want:    "192.0.2.1 else 192.0.2.2 check=tcp:443",
		},
		{
			name:     "a backup by location",
			content:  `A "ifportup(443, {'192.0.2.1'}, {backupSelector='pickclosest'})"`,
			want:     "192.0.2.1 check=tcp:443",
			warnings: "the client's location is ignored",
		},
		{
			name: "options without an equivalent",
			content: `A "ifurlup('http://a.test/', {'192.0.2.1'}, ` +
				`{headers={['X-Probe']='1'}, minimumFailures=3, failOnIncompleteCheck='true', timeout=2})"`,
			want:     "192.0.2.1 check=http:/ name=a.test status=200 redirects=10",
			warnings: "option headers is ignored; option minimumFailures is ignored; option failOnIncompleteCheck is ignored",
		},
		{name: "a program with one call", content: `A ";return ifportup(443, {'192.0.2.1'})"`, want: "192.0.2.1 check=tcp:443"},
		{
			name:    "local variables",
			content: `A ";local servers = {'192.0.2.1', '192.0.2.2'} local port = 25 return ifportup(port, servers)"`,
			want:    "192.0.2.1 192.0.2.2 check=tcp:25",
		},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, answer, err := parseLUA(tt.content)

			require.NoError(t, err)
			pool := record.Pool{Groups: answer.groups, Weights: answer.weights, Nothing: answer.emptyIfDown, Check: answer.check}
			assert.Equal(t, tt.want, pool.String())
			assert.Equal(t, tt.warnings, answer.warnings)
		})
	}
}

func TestOtherLUAProgramsAreNotConverted(t *testing.T) {
	tests := []struct{ name, content string }{
		{name: "a condition", content: `A ";local a = {'192.0.2.1'} if country('CA') then a = {'192.0.2.2'} end return ifportup(443, a)"`},
		{name: "a global variable", content: `A ";a = {'192.0.2.1'} return ifportup(443, a)"`},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			_, _, err := parseLUA(tt.content)

			assert.Error(t, err)
		})
	}
}
