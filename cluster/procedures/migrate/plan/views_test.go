package plan

import (
	"net/netip"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
	"go4.org/netipx"

	"github.com/eider-dns/eider/store/record"
)

func TestSecondaryVersionIsLostUnlessItMirrorsTheServer(t *testing.T) {
	office := Addresses(netip.MustParsePrefix("10.0.0.0/8"))
	tests := []struct {
		name, primary string
		want          *netipx.IPSet
	}{
		{name: "the server itself", primary: "127.0.0.1"},
		{name: "another port", primary: "127.0.0.1@5300", want: office},
		{name: "another server", primary: "192.0.2.1", want: office},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			apex := record.MustName("z.test")
			inner := &Plan{Zones: []Zone{{Apex: apex, Settings: []string{"primaries=" + tt.primary}}}}
			inner.AddListener("", "")
			public := &Plan{Zones: []Zone{{Apex: apex, File: "z"}}}

			var merged Plan
			err := merged.Merge([]ClientView{
				{Plan: inner, Name: "office", Clients: office},
				{Plan: public, Name: "public", Clients: Addresses(netip.MustParsePrefix("128.0.0.0/1"))},
			})

			require.NoError(t, err)
			require.Len(t, merged.Zones, 1)
			assert.Equal(t, tt.want, merged.Zones[0].LostClients)
		})
	}
}
