//go:build !linux

package scheduling

import (
	"runtime"
	"time"
)

// Yield lets other goroutines run, and leaves threads to the system.
func Yield() { runtime.Gosched() }

// processCPUTime returns 0: the CPU time of the process is unknown.
func processCPUTime() time.Duration { return 0 }
