package zonefile

import (
	"strings"
	"testing"

	"github.com/eider-dns/eider/store/record"
)

func TestOriginWithoutFinalDot(t *testing.T) {
	const soa = "@ SOA ns. h. 1 1 1 1 1\n"
	for _, tt := range []struct {
		rule, given, text, want string
		warnings                int
	}{
		{"the name of the zone", "a.test", "$ORIGIN A.test\n" + soa, "www.a.test", 1},
		{"a single label", "lan", "$ORIGIN lan\n" + soa, "www.lan", 1},
		{"later origins of such a file", "a.test", "$ORIGIN a.test\n" + soa + "$ORIGIN b.a.test\n", "www.b.a.test", 2},
		{"relative origins of such a file", "a.test", "$ORIGIN a.test\n" + soa + "$ORIGIN b\n", "www.b.a.test", 1},
		{"a file with another name", "export", "$ORIGIN a.test\n" + soa, "www.a.test.export", 1},
		{"relative below the apex", "a.test", soa + "$ORIGIN c.b\n", "www.c.b.a.test", 0},
		{"RFC 1035: the apex twice below it", "a.test", soa + "$ORIGIN a.test\n", "www.a.test.a.test", 0},
		{"relative to the root", "a.test", "$ORIGIN .\n$ORIGIN a.test\n" + soa, "www.a.test", 0},
		{"the current origin", "a.test", "$ORIGIN @\n" + soa, "www.a.test", 0},
	} {
		var last record.Name
		o := Options{Form: RFC1035, Origin: record.MustName(tt.given)}
		sum, err := Read(strings.NewReader(tt.text+"www A 192.0.2.1\n"), o, func(rr RR) error {
			last = rr.Owner
			return nil
		})
		if err != nil || !last.Equal(record.MustName(tt.want)) || sum.Warnings != tt.warnings {
			t.Errorf("%s: %v with %d warnings, want %s with %d: %v", tt.rule, last, sum.Warnings, tt.want, tt.warnings, err)
		}
	}
}
