//go:build !linux

package scheduling

// PrioritizeWorker does nothing on this system.
func PrioritizeWorker(int) Preference { return Preference{} }

// maySignalThreads reports true: only Linux has workers that depend on the signal.
func maySignalThreads() bool { return true }
