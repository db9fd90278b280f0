package zonefile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/zonefile"
)

// A POOL or an ALIAS generates all addresses of its name. Other addresses at the name are rejected.
// In a file written by Eider, they are the generated ones.
func TestAddressesConflictWithPoolOrAlias(t *testing.T) {
	const zone = "$ORIGIN z.test.\n@ 60 SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n"
	tests := []struct{ rule, text, want string }{
		{
			rule: "an AAAA next to an ALIAS",
			text: "@ ALIAS lb.example.\n@ AAAA 2001:db8::1\n",
			want: ":6:1: the ALIAS of z.test. in line 5 generates all A and AAAA records of its name, so this AAAA would be lost",
		},
		{
			rule: "an address before a POOL, with another record between them",
			text: "www A 192.0.2.1\nother A 192.0.2.2\nWWW POOL 192.0.2.3\n",
			want: ":5:1: the POOL of WWW.z.test. in line 7",
		},
		{rule: "an address of the POOL", text: "www A 192.0.2.1\nwww POOL 192.0.2.1\n", want: ""},
		{rule: "an address of the target", text: "www ALIAS LB\nwww A 192.0.2.1\nlb A 192.0.2.1\n", want: ""},
		{rule: "an address that the target lacks", text: "www ALIAS ns\nwww A 192.0.2.1\n", want: "would be lost"},
		{rule: "other types", text: "@ ALIAS lb.example.\n@ TXT x\n", want: ""},
		{rule: "generated addresses", text: "www A 192.0.2.1\n;$ www POOL 192.0.2.1 192.0.2.2\n", want: ""},
		{rule: "another name", text: "www A 192.0.2.1\n@ ALIAS www\n", want: ""},
	}

	for _, tt := range tests {
		t.Run(tt.rule, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "zone")
			require.NoError(t, os.WriteFile(path, []byte(zone+tt.text), 0o600))

			_, strictErr := zonefile.ReadFile(path, zonefile.Options{}, nil)
			if tt.want == "" {
				assert.NoError(t, strictErr)
			} else {
				assert.ErrorContains(t, strictErr, tt.want)
			}

			warnings := ""
			lenient := zonefile.Options{Lenient: true, Warn: func(w zonefile.Warning) { warnings += w.String() }}
			_, err := zonefile.ReadFile(path, lenient, nil)
			require.NoError(t, err)
			assert.Contains(t, warnings, tt.want)

			report, err := zonefile.Check(path, zonefile.Options{})
			require.NoError(t, err)
			assert.Equal(t, tt.want != "", report.Errors() > 0, "findings: %v", report.Findings)
		})
	}
}

func TestAddressThatADumpCannotContainIsAWarning(t *testing.T) {
	const zone = "$ORIGIN z.test.\n@ 60 SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\nwww A 192.0.2.1\n"
	tests := []struct {
		name, text string
		warns      bool
	}{
		{name: "an address of the POOL", text: ";$ www POOL 192.0.2.2 else 192.0.2.1\n", warns: false},
		{name: "an address that the POOL lacks", text: "www AAAA 2001:db8::1\n;$ www POOL 192.0.2.1\n", warns: true},
		{name: "an address before the ALIAS", text: ";$ www ALIAS lb.example.\n", warns: false},
		{name: "an address after the ALIAS", text: ";$ www ALIAS lb.example.\nwww AAAA 2001:db8::1\n", warns: true},
	}

	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			path := filepath.Join(t.TempDir(), "zone")
			require.NoError(t, os.WriteFile(path, []byte(zone+tt.text), 0o600))

			warnings := ""
			_, err := zonefile.ReadFile(path, zonefile.Options{Warn: func(w zonefile.Warning) { warnings += w.String() }}, nil)

			require.NoError(t, err)
			assert.Equal(t, tt.warns, strings.Contains(warnings, "this AAAA would be lost"), warnings)
		})
	}
}
