package consensus

import (
	"testing"
	"time"
)

func TestElectionTimeoutDoublesUpToItsLimit(t *testing.T) {
	for _, tt := range []struct {
		failed        int
		minimum, want time.Duration
	}{
		{0, time.Second, time.Second},
		{1, time.Second, time.Second},
		{3, time.Second, 4 * time.Second},
		{5, time.Second, maxElectionTimeout},
		{100, time.Second, maxElectionTimeout},
		{3, time.Minute, time.Minute},
	} {
		if got := (&failedElections{count: tt.failed}).backoff(tt.minimum); got != tt.want {
			t.Errorf("%d failed elections, at least %v: got %v, want %v", tt.failed, tt.minimum, got, tt.want)
		}
	}
}
