package exit

import (
	"context"
	"os"
	"os/signal"
	"sync"
	"syscall"
)

// releaseKey is the key under which a context has the function for ReleaseSignals.
type releaseKey struct{}

// SignalContext returns a context that is canceled on SIGINT or SIGTERM. If the same signal arrives
// again, it kills the process; the other signal is ignored. On Ctrl-C, a node receives SIGINT from
// the terminal and often SIGTERM from the script that started it, and must still stop cleanly.
func SignalContext() (ctx context.Context, stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	signals := make(chan os.Signal, 1)
	signal.Notify(signals, os.Interrupt, syscall.SIGTERM)

	var receiver sync.WaitGroup
	receiver.Go(func() {
		if first, ok := <-signals; ok {
			signal.Reset(first)
			cancel()
		}
	})

	release := sync.OnceFunc(func() {
		signal.Stop(signals)
		close(signals)
		receiver.Wait()
	})
	stop = func() {
		cancel()
		release()
	}
	return context.WithValue(ctx, releaseKey{}, release), stop
}

// ReleaseSignals ends the handling of signals for a context of SignalContext, without losing one: an
// earlier signal has canceled ctx when it returns, and a later one kills the process.
func ReleaseSignals(ctx context.Context) {
	if release, ok := ctx.Value(releaseKey{}).(func()); ok {
		release()
	}
}
