package nodecmd

import (
	"testing"
	"time"
)

func TestAPITimeoutCoversTheRequestedDuration(t *testing.T) {
	for path, want := range map[string]time.Duration{
		"/debug/pprof/profile?seconds=45":               45 * time.Second,
		"/debug/pprof/profile":                          30 * time.Second,
		"/debug/pprof/trace?seconds=90.5":               90500 * time.Millisecond,
		"/eider/v1/zones/example.org/arrived?within=5m": 5 * time.Minute,
		"/v1/wait?leader=1&timeout=2m":                  2 * time.Minute,
		"/v1/status?seconds=x":                          0,
	} {
		if got := requestedDuration(path); got != want {
			t.Errorf("%s: %v, want %v", path, got, want)
		}
	}
}
