package zonecmd

import (
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

func TestOnlyManualReverseZonesGetTheOfferOfAutomaticRecords(t *testing.T) {
	tests := []struct {
		name     string
		zone     string
		settings []string
		want     bool
	}{
		{name: "a reverse zone", zone: "10.in-addr.arpa", want: true},
		{name: "an automatic one", zone: "10.in-addr.arpa", settings: []string{"reverse=auto"}},
		{name: "a forward zone", zone: "a.test"},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			apex := record.MustName(tt.zone)
			settings, err := zoneconfig.ParseSettings(apex, tt.settings)
			require.NoError(t, err)

			var template zoneconfig.Template
			ops, err := template.Zone(apex, []record.Name{record.MustName("ns.b.test")}, "", settings...)
			require.NoError(t, err)

			assert.Equal(t, tt.want, createsManualReverseZone(ops))
		})
	}
}
