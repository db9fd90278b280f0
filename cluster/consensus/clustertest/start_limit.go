package clustertest

import (
	"strings"
	"sync"
	"testing"
	"time"
)

// Tests of clusters mostly wait, so many run concurrently. On a busy host, however, messages would
// be so slow that no cluster keeps its leader. Therefore, further clusters only start while the
// host is responsive.

// maxWakeupDelay is the maximum delay of a sleeping goroutine at which another cluster may start. A
// message takes several wake-ups, and an election several messages.
const maxWakeupDelay = 10 * time.Millisecond

var clusters struct {
	sync.Mutex
	running int            // number of running clusters
	of      map[string]int // by test, since a test must not wait for itself
}

// waitToStart waits until another cluster may start, and counts it until the test ends.
func waitToStart(tb testing.TB) {
	test, _, _ := strings.Cut(tb.Name(), "/")
	for !tryStart(test) {
	}
	tb.Cleanup(func() {
		clusters.Lock()
		defer clusters.Unlock()
		clusters.running--
		clusters.of[test]--
	})
}

func tryStart(test string) bool {
	late := wakeupDelay()
	clusters.Lock()
	defer clusters.Unlock()
	if clusters.running > 0 && clusters.of[test] == 0 && late > maxWakeupDelay {
		return false
	}
	if clusters.of == nil {
		clusters.of = map[string]int{}
	}
	clusters.running++
	clusters.of[test]++
	return true
}

// wakeupDelay returns the average time by which a goroutine sleeps too long.
func wakeupDelay() time.Duration {
	const times, pause = 20, 5 * time.Millisecond
	begin := time.Now()
	for range times {
		time.Sleep(pause)
	}
	return time.Since(begin)/times - pause
}
