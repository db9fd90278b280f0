package bind

import (
	"testing"

	"github.com/stretchr/testify/assert"

	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
)

func TestZonesInheritGlobalOptions(t *testing.T) {
	const zone = `zone "z.test" { type slave; masters { 192.0.2.1; }; };`
	tests := []struct{ name, options, want string }{
		{name: "the port of primaries", options: "port 5300;", want: "primaries=192.0.2.1@5300"},
		{name: "no explicit targets", options: "notify explicit; also-notify { };", want: "notify=off"},
		{
			name:    "those of members are reported",
			options: `allow-transfer { 10/8; }; catalog-zones { zone "z.test"; };`,
			want:    "of its member zones",
		},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			text := planText(t, "options { "+tt.options+" }; "+zone, plan.Options{})

			assert.Contains(t, text, tt.want)
			assert.NotContains(t, text, "unknown server list")
		})
	}
}

func TestGrantForAllKeysSkipsThoseOutsideTheZone(t *testing.T) {
	const conf = keys + `zone "a" { type master; file "z"; update-policy { grant * selfsub * A; }; };`

	text := planText(t, conf, plan.Options{})

	assert.Contains(t, text, "--key a.")
	assert.NotContains(t, text, "--key b.")
}
