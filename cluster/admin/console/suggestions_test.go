package console

import (
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestResponsesSayWhatToType(t *testing.T) {
	for name, tt := range map[string]struct{ line, want string }{
		"record with tabs":       {line: "a.example.org.\t60\tA\t192.0.2.1", want: `"ADD: a.example.org. 60 A 192.0.2.1"?`},
		"tab within a text":      {line: "a.example.org TXT \"a\tb\"", want: "write ADD: before it"},
		"long record":            {line: "a.example.org TXT " + strings.Repeat("x", 400), want: "write ADD: before it"},
		"zone and name apart":    {line: "ADD: example.org a A 60 192.0.2.1", want: "`ADD: a.example.org 60 A 192.0.2.1`?"},
		"relative target":        {line: "ADD: example.org a CNAME b", want: "`ADD: a.example.org. CNAME b.example.org.`?"},
		"list":                   {line: "LIST example.org", want: "eider record list --zone"},
		"update of nsupdate":     {line: "update add a.example.org 60 A 192.0.2.1", want: "run it with nsupdate"},
		"delete without a colon": {line: "delete a.example.org A", want: "needs a colon; if this is a script for nsupdate"},
		"delete with a colon":    {line: "delete: a.example.org A", want: "NOT-FOUND"},
		"TTL after a tab":        {line: "ADD: a.example.org\tTXT\t900\tproof", want: "900 is part of the text"},
		"TTL after a text":       {line: `ADD: a.example.org TXT "proof" 900`, want: "900 is part of the text"},
		"host number":            {line: "ADD: 2.0.192.in-addr.arpa 17 PTR a.example.org", want: "the name 17.2.0.192.in-addr.arpa."},
		"numeric name":           {line: "ADD: example.org 25 A 192.0.2.1", want: "the name 25.example.org."},
		"top-level domain":       {line: "ADD: app A 192.0.2.1", want: "names are absolute; to undo this, run `eider zone delete app.`"},
	} {
		t.Run(name, func(t *testing.T) {
			c, _ := newStoreConsole(t, "example.org.")
			c.AutoZone.Store(true)
			var response strings.Builder

			require.NoError(t, c.Serve(t.Context(), "test", strings.NewReader(tt.line), &response))

			assert.Contains(t, response.String(), tt.want)
		})
	}
}
