//go:build !linux

package scheduling

import "runtime"

// Yield lets other goroutines run, and leaves threads to the system.
func Yield() { runtime.Gosched() }
