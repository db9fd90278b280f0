package zones_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	. "github.com/eider-dns/eider/cmd/eidertest/internal/e2e"
)

// The printed IDs undo everything that a sync did, in the order in which they expire.
func TestZoneSyncUndoIncludesAdoptions(t *testing.T) {
	t.Parallel()
	c := StartCluster(t, 1, nil)
	const (
		apex = "$TTL 3600\n@ SOA ns.zone.test. h 7 2h 15m 2w 5m\n@ NS ns.zone.test.\n"
		few  = "x A 192.0.2.1\n"
		many = few + "$GENERATE 1-1000 x$ A 192.0.2.1\n"
		load = "x A 192.0.2.2\n$GENERATE 1-5000 h$ A 192.0.2.1\n"
	)
	for _, tt := range []struct {
		zone, existing, added, serial string
		severalChanges                bool
	}{
		{"adoptions.test", few, "", "8", false},
		{"many-adoptions.test", many, "", "8", true},
		{"change.test", many, "x A 192.0.2.2\n", "9", false},
		{"load.test", few, load, "9", false},
		{"load-and-many.test", many, load, "9", true},
	} {
		file := func(records string) string {
			return tt.zone + "=" + WriteFile(t, filepath.Join(c.Dir, tt.zone), apex+records)
		}
		records := func() string {
			return regexp.MustCompile(`(?m)^.*(\tSOA\t|serial).*$`).ReplaceAllString(Run(t, c, "zone", "dump", tt.zone), "")
		}
		Run(t, c, "zone", "load", file(tt.existing))
		Run(t, c, "record", "add", "--expires", "1h", "pc."+tt.zone, "3600", "A", "192.0.2.7")
		before := records() // with the marks of owners and leases
		out := Run(t, c, "zone", "sync", "--owner", "git", "--yes", "--confirm", "1h", file(tt.existing+tt.added+"pc A 192.0.2.7\n"))
		result := regexp.MustCompile(`(?m)^OK .* serial=(\d+) .*eider confirm ([0-9a-f ]+)"$`).FindStringSubmatch(out)
		if result == nil || result[1] != tt.serial || strings.Contains(result[2], " ") != tt.severalChanges {
			t.Fatalf("%s: want the serial %s (several IDs: %v) in\n%s", tt.zone, tt.serial, tt.severalChanges, Tail(out, 300))
		}
		Run(t, c, append([]string{"confirm", "--undo", "--timeout", "2m"}, strings.Fields(result[2])...)...)
		if after := records(); after != before {
			t.Errorf("%s: before the sync:\n%s\nafter the undo:\n%s", tt.zone, Tail(before, 500), Tail(after, 500))
		}
	}
}
