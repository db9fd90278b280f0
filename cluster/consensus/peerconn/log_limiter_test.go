package peerconn

import (
	"testing"
	"testing/synctest"
	"time"
)

func TestLogLimiter(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		real := startTime
		startTime = time.Now()
		defer func() { startTime = real }()
		var l LogLimiter
		for i, want := range []bool{true, false, false, true, false} {
			if got := l.Allow(); got != want {
				t.Errorf("after %d s: %v, want %v", 4*i, got, want)
			}
			time.Sleep(4 * time.Second)
		}
	})
}
