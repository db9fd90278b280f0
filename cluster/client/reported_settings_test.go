package client

import (
	"testing"

	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

func TestOnlyPrimaryZonesWithReverseAutoGeneratePTRRecords(t *testing.T) {
	for _, tt := range []struct {
		reverse           string
		isSecondary, want bool
	}{{"auto", false, true}, {"exclude", false, false}, {"auto", true, false}} {
		settings := reportedSettings{list: []zoneconfig.ZoneSettingInfo{
			{Key: "reverse", Value: tt.reverse, Set: true},
			{Key: "primaries", Value: "192.0.2.1", Set: tt.isSecondary},
		}}
		if got := record.NewClassifier(settings, record.Root).Reverse; got != tt.want {
			t.Errorf("%+v: got %v", tt, got)
		}
	}
}
