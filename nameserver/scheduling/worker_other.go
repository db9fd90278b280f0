//go:build !linux

package scheduling

// PrioritizeWorker does nothing on this system.
func PrioritizeWorker(int) Preference { return Preference{} }
