//go:build !linux

package scheduling

// RelaxMonitor does nothing on this system: only Linux has a timer slack per thread.
func RelaxMonitor() error { return nil }

// ResetInheritedSlack does nothing on this system.
func ResetInheritedSlack() {}
