package knot

import (
	"math"
	"path/filepath"
	"strconv"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
	"github.com/eider-dns/eider/store/record"
)

// Names of zone files contain the zone name in lower case, with "_" instead of "/".
func TestFileNames(t *testing.T) {
	tests := []struct{ zone, pattern, want string }{
		{zone: "0/25.2.0.192.in-addr.arpa", pattern: "%s.zone", want: "0_25.2.0.192.in-addr.arpa.zone"},
		{zone: "0/25.2.0.192.in-addr.arpa", pattern: "%l[5].zone", want: "0_25.zone"},
		{zone: "0/25.2.0.192.in-addr.arpa", pattern: "%c[0-3].zone", want: "0_25.zone"},
		{zone: "Example.ORG", pattern: "%s", want: "example.org"},
		{zone: "example.org", pattern: "%c[0-" + strconv.Itoa(math.MaxInt) + "]zone", want: "example.org.zone"},
	}

	for _, tt := range tests {
		t.Run(tt.pattern, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{
				"knot.conf": "template:\n  - id: default\n    file: \"" + tt.pattern + "\"\nzone:\n  - domain: " + tt.zone + "\n",
			})

			p, err := Read(filepath.Join(dir, "knot.conf"), plan.Options{})

			require.NoError(t, err)
			require.Len(t, p.Zones, 1)
			assert.Equal(t, "/var/lib/knot/"+tt.want, p.Zones[0].File)
		})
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
		got := plantest.Text(p, err, dir)
		assert.Equal(t, tt.want, got, "clear: %s\ngot\n%s\nwant\n%s", tt.pattern, got, tt.want)
	}
}

func TestOptOutAloneDoesNotEnableNSEC3(t *testing.T) {
	const conf = "policy:\n  - id: p\n    nsec3-opt-out: on\nzone:\n  - domain: z.test\n    dnssec-signing: on\n    dnssec-policy: p\n"
	dir := plantest.Write(t, map[string]string{"knot.conf": conf})

	p, err := Read(dir+"/knot.conf", plan.Options{})

	require.NoError(t, err)
	require.Len(t, p.Zones, 1)
	assert.Empty(t, p.Zones[0].DNSSEC)
}

func TestJournalResolvesIncludesLikeItsZone(t *testing.T) {
	dir := plantest.Write(t, map[string]string{"z": "@ 60 SOA ns h 1 2 3 4 5\n$INCLUDE /etc/part\n", "etc/part": "www 60 A 192.0.2.1\n"})
	belowRoot := func(name string) string { return dir + name }
	changes := journal{apex: record.MustName("z.test"), file: dir + "/z", include: belowRoot, index: map[string]int{}}

	require.NoError(t, changes.read())

	assert.Len(t, changes.records, 2)
}
