package signer

import (
	"testing"
	"time"
)

func TestBusyStepShrinksWhenSigningIsSlow(t *testing.T) {
	for perRRset, want := range map[time.Duration]int{0: 128, 50 * time.Microsecond: 128, 400 * time.Microsecond: 20, time.Second: 8} {
		if got := busyRRsets(perRRset); got != want {
			t.Errorf("%v per RRset: a step has %d, want %d", perRRset, got, want)
		}
	}
}
