package zonefile_test

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"github.com/eider-dns/eider/zonefile"
)

// A POOL or an ALIAS generates all addresses of its name. Other addresses at the name are rejected.
// In a file written by Eider, they are the generated ones.
func TestAddressesConflictWithPoolOrAlias(t *testing.T) {
	const zone = "$ORIGIN z.test.\n@ 60 SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\n"
	for _, tt := range []struct{ rule, text, want string }{
		{
			"an AAAA next to an ALIAS", "@ ALIAS lb.example.\n@ AAAA 2001:db8::1\n",
			":6:1: the ALIAS of z.test. in line 5 generates all A and AAAA records of its name, so this AAAA would be lost",
		},
		{
			"an address before a POOL, with another record between them",
			"www A 192.0.2.1\nother A 192.0.2.2\nWWW POOL 192.0.2.3\n", ":5:1: the POOL of WWW.z.test. in line 7",
		},
		{"an address of the POOL", "www A 192.0.2.1\nwww POOL 192.0.2.1\n", ""},
		{"other types", "@ ALIAS lb.example.\n@ TXT x\n", ""},
		{"generated addresses", "www A 192.0.2.1\n;$ www POOL 192.0.2.1 192.0.2.2\n", ""},
		{"another name", "www A 192.0.2.1\n@ ALIAS www\n", ""},
	} {
		path := filepath.Join(t.TempDir(), "zone")
		if err := os.WriteFile(path, []byte(zone+tt.text), 0o600); err != nil {
			t.Fatal(err)
		}
		for _, lenient := range []bool{false, true} {
			warned := ""
			_, err := zonefile.ReadFile(path,
				zonefile.Options{Lenient: lenient, Warn: func(w zonefile.Warning) { warned += w.String() }}, nil)
			if lenient {
				if err != nil || !strings.Contains(warned, tt.want) {
					t.Errorf("%s, lenient: got %v and the warning %q, want %q", tt.rule, err, warned, tt.want)
				}
				continue
			}
			if (err == nil) != (tt.want == "") || (err != nil && !strings.Contains(err.Error(), tt.want)) {
				t.Errorf("%s: got %v, want %q", tt.rule, err, tt.want)
			}
			report, err := zonefile.Check(path, zonefile.Options{})
			if err != nil || report.Errors() > 0 != (tt.want != "") {
				t.Errorf("%s: Check found %v, %v", tt.rule, report.Findings, err)
			}
		}
	}
}

func TestAddressThatADumpCannotContainIsAWarning(t *testing.T) {
	const zone = "$ORIGIN z.test.\n@ 60 SOA ns admin 1 3600 600 86400 60\n@ NS ns\nns A 192.0.2.53\nwww A 192.0.2.1\n"
	for text, warns := range map[string]bool{
		";$ www POOL 192.0.2.2 else 192.0.2.1\n":           false,
		"www AAAA 2001:db8::1\n;$ www POOL 192.0.2.1\n":    true,
		";$ www ALIAS lb.example.\n":                       false,
		";$ www ALIAS lb.example.\nwww AAAA 2001:db8::1\n": true,
	} {
		path := filepath.Join(t.TempDir(), "zone")
		if err := os.WriteFile(path, []byte(zone+text), 0o600); err != nil {
			t.Fatal(err)
		}
		warned := ""
		_, err := zonefile.ReadFile(path, zonefile.Options{Warn: func(w zonefile.Warning) { warned += w.String() }}, nil)
		if err != nil || strings.Contains(warned, "this AAAA would be lost") != warns {
			t.Errorf("%q: got %v and the warning %q", text, err, warned)
		}
	}
}
