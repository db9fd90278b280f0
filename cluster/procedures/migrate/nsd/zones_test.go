package nsd

import (
	"fmt"
	"path/filepath"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan/plantest"
)

// The placeholders in zonefile select the file that NSD reads.
func TestZoneFilePlaceholders(t *testing.T) {
	tests := []struct{ name, pattern, want string }{
		{name: "a.test", pattern: "db.%s", want: "db.a.test"},
		{name: "a.test.", pattern: "db.%s", want: "db.a.test."},
		{name: "a.test.", pattern: "%szone", want: "a.test.zone"},
		{name: ".", pattern: "db%s%z", want: "db.."},
		{name: "Ab.Test.", pattern: "%s,%1,%2,%3,%z,%y,%x", want: "Ab.Test.,A,b,.,test,ab,."},
		{name: "x.0/26.a+b", pattern: "%z,%y,%x", want: `a\043b,0\04726,x`},
		{name: "0/26.test", pattern: "%s.zone", want: "0/26.test.zone"},
		{name: "0/26.test", pattern: "%s.zone", want: `0\04726.test.zone`},
	}

	for _, tt := range tests {
		t.Run(tt.want, func(t *testing.T) {
			config := fmt.Sprintf("server:\n zonesdir: DIR\nzone:\n name: %q\n zonefile: %q\n", tt.name, tt.pattern)
			dir := plantest.Write(t, map[string]string{"nsd.conf": config, tt.want: ""})

			p, err := Read(filepath.Join(dir, "nsd.conf"), plan.Options{})

			require.NoError(t, err)
			require.Len(t, p.Zones, 1)
			assert.Equal(t, filepath.Join(dir, tt.want), p.Zones[0].File)
		})
	}
}
