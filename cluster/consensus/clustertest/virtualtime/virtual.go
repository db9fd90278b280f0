// Package virtualtime runs tests in virtual time, and reports those that hang.
package virtualtime

import (
	"fmt"
	"os"
	"runtime/debug"
	"sync/atomic"
	"testing"
	"testing/synctest"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/internal/nosync"
	"github.com/eider-dns/eider/store/util/atomicfile"
)

const (
	// maxStandstill is the real time for which a virtual second may last. The virtual clock stops while
	// a goroutine runs or waits for a mutex, so synctest does not detect a deadlock with a mutex.
	maxStandstill = time.Minute
	// maxDuration is the virtual time after which a test hangs. The tickers of nodes keep synctest
	// from detecting that.
	maxDuration = 3 * time.Hour
	// drainTime exceeds the timeouts after which the goroutines of stopped nodes exit.
	drainTime = 5 * time.Minute
)

// Run runs a test in virtual time. If the test hangs or leaves a goroutine, the process exits with
// the stacks and the result of describe, which must be safe for concurrent use, or nil.
func Run(t *testing.T, test func(*testing.T), describe func() string) {
	restoreSyncs := nosync.Begin()
	defer restoreSyncs()

	abort := func(reason any) {
		if describe != nil {
			fmt.Fprintln(os.Stderr, describe())
		}
		debug.SetTraceback("all")
		panic(fmt.Sprintf("%s: %v", t.Name(), reason))
	}
	var seconds atomic.Int64
	done := make(chan struct{})
	defer close(done)
	go watchClock(&seconds, done, abort)
	defer func() {
		if leak := recover(); leak != nil {
			abort(leak)
		}
	}()
	synctest.Test(t, func(t *testing.T) {
		cleanedUp := make(chan struct{})
		t.Cleanup(func() {
			close(cleanedUp)
			time.Sleep(drainTime)
		})
		go eachSecond(cleanedUp, func() { seconds.Add(1) })
		test(t)
	})
}

// watchClock calls abort if the number of virtual seconds stands still or gets too large.
func watchClock(seconds *atomic.Int64, done <-chan struct{}, abort func(any)) {
	var last, standstill time.Duration
	eachSecond(done, func() {
		now := time.Duration(seconds.Load()) * time.Second
		standstill += time.Second
		switch {
		case now > maxDuration:
			abort(fmt.Sprintf("the test still runs after %v of virtual time", now))
		case now != last:
			last = now
			standstill = 0
		case standstill > maxStandstill:
			abort(fmt.Sprintf("virtual time has stopped at %v: a goroutine waits for a mutex, or loops", now))
		}
	})
}

func eachSecond(done <-chan struct{}, f func()) {
	for tick := time.Tick(time.Second); ; f() {
		select {
		case <-tick:
		case <-done:
			return
		}
	}
}

// Dir is like TempDir, but prefers a file system in memory, which is faster.
func Dir(tb testing.TB) string {
	const memory = "/dev/shm"
	if free, _ := atomicfile.FreeSpace(memory); free < 2<<30 { // containers often have only 64 MiB
		return tb.TempDir()
	}
	dir, err := os.MkdirTemp(memory, "eider-test")
	if err != nil {
		return tb.TempDir()
	}
	tb.Cleanup(func() { os.RemoveAll(dir) })
	return dir
}
