package usertext

import (
	"testing"
	"time"
)

func TestDurationsMayHaveDays(t *testing.T) {
	for text, want := range map[string]time.Duration{
		"7d": 168 * time.Hour, "1d12h": 36 * time.Hour, "1.5d": 36 * time.Hour, "-1d": -24 * time.Hour, "90s": 90 * time.Second,
		"d": 0, "7": 0, "1d2": 0, "1d1d": 0, "999999d": 0, // invalid
	} {
		if got, err := ParseDuration(text); got != want || (err == nil) != (want != 0) {
			t.Errorf("%s: got %v, %v", text, got, err)
		}
	}
}
