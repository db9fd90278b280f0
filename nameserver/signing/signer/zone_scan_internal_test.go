package signer

import (
	"testing"
	"time"
)

func TestScanPause(t *testing.T) {
	t.Parallel()
	for _, c := range []struct {
		name       string
		took, want time.Duration
	}{
		{"a short scan is repeated every second", 20 * time.Millisecond, time.Second},
		{"a long scan leaves CPU time to other work", 4 * time.Second, 12 * time.Second},
		{"the pause is at most a minute", time.Hour, time.Minute},
	} {
		t.Run(c.name, func(t *testing.T) {
			t.Parallel()
			if got := scanPause(c.took); got != c.want {
				t.Errorf("after %v: pause of %v, want %v", c.took, got, c.want)
			}
		})
	}
}
