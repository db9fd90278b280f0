package nsd

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/plan/plantest"
)

// The placeholders in zonefile select the file that NSD reads.
func TestZoneFilePlaceholders(t *testing.T) {
	for _, tt := range []struct{ name, pattern, want string }{
		{"a.test", "db.%s", "db.a.test"},
		{"a.test.", "db.%s", "db.a.test."},
		{"a.test.", "%szone", "a.test.zone"},
		{".", "db%s%z", "db.."},
		{"Ab.Test.", "%s,%1,%2,%3,%z,%y,%x", "Ab.Test.,A,b,.,test,ab,."},
		{"x.0/26.a+b", "%z,%y,%x", `a\043b,0\04726,x`},
		{"0/26.test", "%s.zone", "0/26.test.zone"},
		{"0/26.test", "%s.zone", `0\04726.test.zone`},
	} {
		config := fmt.Sprintf("server:\n zonesdir: DIR\nzone:\n name: %q\n zonefile: %q\n", tt.name, tt.pattern)
		dir := plantest.Write(t, map[string]string{"nsd.conf": config, tt.want: ""})
		p, err := Read(filepath.Join(dir, "nsd.conf"), plan.Options{})
		if err != nil || len(p.Zones) != 1 || p.Zones[0].File != filepath.Join(dir, tt.want) {
			t.Errorf("%s with %s: want %s, got %s", tt.name, tt.pattern, tt.want, plantest.Text(p, err, dir))
		}
	}
}
