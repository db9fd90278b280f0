package zonefile

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/store/record"
)

func TestOriginWithoutFinalDot(t *testing.T) {
	const soa = "@ SOA ns. h. 1 1 1 1 1\n"
	tests := []struct {
		rule, origin, text, wantOwner string
		wantWarnings                  int
	}{
		{rule: "the name of the zone", origin: "a.test", text: "$ORIGIN A.test\n" + soa, wantOwner: "www.a.test", wantWarnings: 1},
		{rule: "a single label", origin: "lan", text: "$ORIGIN lan\n" + soa, wantOwner: "www.lan", wantWarnings: 1},
		{
			rule:         "later origins of such a file",
			origin:       "a.test",
			text:         "$ORIGIN a.test\n" + soa + "$ORIGIN b.a.test\n",
			wantOwner:    "www.b.a.test",
			wantWarnings: 2,
		},
		{
			rule:         "relative origins of such a file",
			origin:       "a.test",
			text:         "$ORIGIN a.test\n" + soa + "$ORIGIN b\n",
			wantOwner:    "www.b.a.test",
			wantWarnings: 1,
		},
		{
			rule:         "a file with another name",
			origin:       "export",
			text:         "$ORIGIN a.test\n" + soa,
			wantOwner:    "www.a.test.export",
			wantWarnings: 1,
		},
		{rule: "relative below the apex", origin: "a.test", text: soa + "$ORIGIN c.b\n", wantOwner: "www.c.b.a.test", wantWarnings: 0},
		{
			rule:         "RFC 1035: the apex twice below it",
			origin:       "a.test",
			text:         soa + "$ORIGIN a.test\n",
			wantOwner:    "www.a.test.a.test",
			wantWarnings: 0,
		},
		{
			rule:         "relative to the root",
			origin:       "a.test",
			text:         "$ORIGIN .\n$ORIGIN a.test\n" + soa,
			wantOwner:    "www.a.test",
			wantWarnings: 0,
		},
		{rule: "the current origin", origin: "a.test", text: "$ORIGIN @\n" + soa, wantOwner: "www.a.test", wantWarnings: 0},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			var last record.Name
			o := Options{Form: RFC1035, Origin: record.MustName(tt.origin)}

			sum, err := Read(strings.NewReader(tt.text+"www A 192.0.2.1\n"), o, func(rr RR) error {
				last = rr.Name
				return nil
			})

			require.NoError(t, err)
			assert.Equal(t, tt.wantOwner+".", last.Lower().String())
			assert.Equal(t, tt.wantWarnings, sum.Warnings)
		})
	}
}
