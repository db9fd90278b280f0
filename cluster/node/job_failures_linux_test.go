package node

import (
	"context"
	"syscall"
	"testing"
	"testing/synctest"
	"time"
)

// The limit applies to the process, so this test must not be parallel.
func TestNodeThatIsNoFollowerProbesDescriptors(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		n := newConstructedNode(t)
		ctx, cancel := context.WithTimeout(t.Context(), 3*time.Second)
		defer cancel()
		var limit syscall.Rlimit
		if err := syscall.Getrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
			t.Fatal(err)
		}
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &syscall.Rlimit{Max: limit.Max}); err != nil {
			t.Fatal(err)
		}
		n.conditions.sample(ctx)
		if err := syscall.Setrlimit(syscall.RLIMIT_NOFILE, &limit); err != nil {
			t.Fatal(err)
		}
		if n.conditions.descriptors.Failure() == "" {
			t.Error("a lack of descriptors between two requests for the status is not reported")
		}
	})
}
