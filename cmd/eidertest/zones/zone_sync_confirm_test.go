package zones_test

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	. "github.com/eider-dns/eider/cmd/eidertest/helpers/e2e"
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

	tests := []struct {
		zone, existing, added, serial string
		severalChanges                bool
	}{
		{zone: "adoptions.test", existing: few, serial: "8"},
		{zone: "many-adoptions.test", existing: many, serial: "8", severalChanges: true},
		{zone: "change.test", existing: many, added: "x A 192.0.2.2\n", serial: "9"},
		{zone: "load.test", existing: few, added: load, serial: "9"},
		{zone: "load-and-many.test", existing: many, added: load, serial: "9", severalChanges: true},
	}

	for _, tt := range tests {
		t.Run(tt.zone, func(t *testing.T) {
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
			require.NotNil(t, result, Tail(out, 300))
			require.Equal(t, tt.serial, result[1], Tail(out, 300))
			require.Equal(t, tt.severalChanges, strings.Contains(result[2], " "), Tail(out, 300))

			Run(t, c, append([]string{"confirm", "--undo"}, strings.Fields(result[2])...)...)
			assert.Equal(t, before, records())
		})
	}
}
