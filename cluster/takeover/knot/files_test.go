package knot

import (
	"math"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/eider-dns/eider/cluster/takeover/plan"
	"github.com/eider-dns/eider/cluster/takeover/plan/plantest"
)

// Names of zone files contain the zone name in lower case, with "_" instead of "/".
func TestFileNames(t *testing.T) {
	for _, tt := range []struct{ zone, pattern, want string }{
		{"0/25.2.0.192.in-addr.arpa", "%s.zone", "0_25.2.0.192.in-addr.arpa.zone"},
		{"0/25.2.0.192.in-addr.arpa", "%l[5].zone", "0_25.zone"},
		{"0/25.2.0.192.in-addr.arpa", "%c[0-3].zone", "0_25.zone"},
		{"Example.ORG", "%s", "example.org"},
		{"example.org", "%c[0-" + strconv.Itoa(math.MaxInt) + "]zone", "example.org.zone"},
	} {
		dir := plantest.Write(t, map[string]string{
			"knot.conf": "template:\n  - id: default\n    file: \"" + tt.pattern + "\"\nzone:\n  - domain: " + tt.zone + "\n",
		})
		p, err := Read(filepath.Join(dir, "knot.conf"), plan.Options{})
		if err != nil || len(p.Zones) != 1 || p.Zones[0].File != "/var/lib/knot/"+tt.want {
			t.Errorf("%s in %q: %+v, %v", tt.zone, tt.pattern, p, err)
		}
	}
}

// `clear` removes the preceding sections.
func TestClear(t *testing.T) {
	for _, tt := range []struct{ pattern, want string }{
		{"zone", "b. b.zone\n"},
		{"\"[!s]*\"", "b. b.zone\n"},
		{"\"@(template|zone)\"", "b. b.zone\n"},
		{"\"!(zone)\"", "a. a.zone\nb. b.zone\n"},
		{"mod-*", "a. a.zone\nb. b.zone\n"},
	} {
		dir := plantest.Write(t, map[string]string{"knot.conf": "zone:\n  - domain: a\nclear: " + tt.pattern + "\nzone:\n  - domain: b\n"})
		p, err := Read(filepath.Join(dir, "knot.conf"), plan.Options{})
		if got := plantest.Text(p, err, dir); got != tt.want {
			t.Errorf("clear: %s\ngot\n%s\nwant\n%s", tt.pattern, got, tt.want)
		}
	}
}
