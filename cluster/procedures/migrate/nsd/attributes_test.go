package nsd

import (
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

func TestMaskWithAGapIsInvalid(t *testing.T) {
	_, isValid := parseAddresses("10.0.5.0&255.0.255.0")

	assert.False(t, isValid)
}

func TestLastOfRepeatedAttributesWins(t *testing.T) {
	dir := plantest.Write(t, map[string]string{
		"nsd.conf": "server:\n zonesdir: DIR/old\n zonesdir: DIR/new\nzone:\n name: z.test\n zonefile: z\n",
		"old/z":    "",
		"new/z":    "",
	})

	p, err := Read(filepath.Join(dir, "nsd.conf"), plan.Options{})

	require.NoError(t, err)
	require.Len(t, p.Zones, 1)
	assert.Equal(t, "new", filepath.Base(filepath.Dir(p.Zones[0].File)))
}

func TestLossesOfCatalogMembersAreReported(t *testing.T) {
	const conf = "pattern:\n name: m\n provide-xfr: 192.0.2.7 NOKEY\nzone:\n name: c.test\n catalog: consumer\n catalog-member-pattern: m\n"
	tests := []struct{ name, source, want string }{
		{name: "a local catalog", source: " zonefile: z\n", want: "the members of catalog c.test."},
		{name: "a transferred catalog", source: " request-xfr: 192.0.2.1 NOKEY\n", want: "NOTIFY targets of its member zones"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			dir := plantest.Write(t, map[string]string{"nsd.conf": conf + tt.source})

			p, err := Read(filepath.Join(dir, "nsd.conf"), plan.Options{})

			assert.Contains(t, plantest.Text(p, err, dir), tt.want)
		})
	}
}
