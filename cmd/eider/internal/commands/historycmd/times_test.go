package historycmd

import (
	"testing"
	"time"

	"github.com/stretchr/testify/assert"
	"github.com/stretchr/testify/require"
)

func TestEveryPrintedTimeIsAccepted(t *testing.T) {
	now := time.Date(2026, 12, 21, 1, 0, 0, 0, time.FixedZone("JST", 9*3600))
	want := time.Date(2026, 12, 20, 15, 30, 0, 0, time.UTC)

	for text, wantLocal := range map[string]bool{
		"30m":                           false,
		"2026-12-20T15:30:00Z":          false,
		"2026-12-20T15:30Z":             false,
		"2026-12-20 15:30:00 UTC":       false,
		"2026-12-21 00:30 JST":          false,
		"2026-12-20 12:30 -03":          false,
		"2026-12-21T00:30:00.000+09:00": false,
		"20261220T153000Z":              false,
		"20261220153000":                false,
		"15:30Z":                        false,
		"2026-12-21T00:30:00":           true,
		"2026-12-21 00:30":              true,
		"00:30:00.000":                  true,
	} {
		t.Run(text, func(t *testing.T) {
			got, isLocal, err := parseTime(text, now)

			require.NoError(t, err)
			assert.WithinDuration(t, want, got, 0)
			assert.Equal(t, wantLocal, isLocal)
		})
	}
}

func TestNameOfAnotherTimeZoneIsRefused(t *testing.T) {
	now := time.Date(2026, 12, 21, 1, 0, 0, 0, time.FixedZone("JST", 9*3600))

	_, _, err := parseTime("2026-12-20 16:30 CET", now)

	assert.Error(t, err)
}
