package promotion

import (
	"errors"
	"testing"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
)

// followingZone returns a signed zone that is ready for its promotion.
func followingZone(old *plan.Zone) *Zone {
	settings := map[string]string{"primaries": "192.0.2.1", "dnssec": "on"}
	return &Zone{Name: "z.test.", Status: Ready, apex: record.MustName("z.test"), settings: settings, follows: true, old: old}
}

func TestOldConfigurationCanPreventAPromotion(t *testing.T) {
	withViews := plan.Zone{File: "z", InViews: []plan.InView{{View: "office"}}}
	tests := []struct {
		name    string
		old     plan.Zone
		isNamed bool
		want    string
	}{
		{name: "a primary zone", old: plan.Zone{File: "z"}, want: Ready},
		{name: "a secondary zone", want: Skipped},
		{name: "several views", old: withViews, want: Ready},
		{name: "a named secondary zone", isNamed: true, want: Ready},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			zone := followingZone(&tt.old)
			run := promotion{named: map[record.Name]bool{zone.apex: tt.isNamed}}

			require.NoError(t, run.skipUnlessNamed(t.Context(), zone))

			assert.Equal(t, tt.want, zone.Status)
		})
	}
}

func TestSkippedZoneOfADeadServerIsNamed(t *testing.T) {
	zone := followingZone(nil)
	zone.set(Skipped, "it is a catalog")
	run := promotion{zones: Zones{zone}, silence: errors.New("no response")}

	err := run.explainSilence()

	require.ErrorContains(t, err, "z.test.: it is a catalog")
	assert.NotContains(t, err.Error(), "nothing left")
}

func TestZoneOfTheOldServerThatFollowsAnotherAddressFails(t *testing.T) {
	zone := followingZone(&plan.Zone{File: "z"})
	zone.follows = false
	zone.Status = Failed
	var run promotion

	run.addZone(zone)

	assert.Len(t, run.zones.With(Failed), 1)
}

func TestUnservedPrimaryZoneIsMentionedWithoutFailing(t *testing.T) {
	var run promotion

	run.addZone(&Zone{Name: "own.test.", Status: Failed})

	assert.Empty(t, run.zones)
	assert.Equal(t, []string{"own.test."}, run.unserved)
}

func TestDifferencesAreCountedAndCanBeReproduced(t *testing.T) {
	zone := followingZone(nil)
	zone.isListed = true
	run := promotion{opts: Options{DryRun: true}}
	first := compare.Difference{Question: compare.Question{Name: zone.apex}, Cause: compare.Rcode}

	text := run.describeDifferences(zone, compare.Options{}, first, 3)

	assert.Contains(t, text, "and 2 more")
	assert.Contains(t, text, "a real run first transfers")
	assert.Contains(t, text, "--transfer z.test.")
}

func TestFailedRefreshNamesTheKeyThatTheNodesLack(t *testing.T) {
	from, err := secondary.ParsePrimary("192.0.2.1%xfr")
	require.NoError(t, err)
	zone := followingZone(nil)
	run := promotion{from: from}

	run.failRefresh(zone, "REFUSED")

	assert.Contains(t, zone.Reason, "primaries='192.0.2.1%xfr'")
}
