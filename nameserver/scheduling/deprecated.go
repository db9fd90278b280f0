package scheduling

import "time"

// Stir is the former name of RecordActivity.
//
// Deprecated: use RecordActivity.
func Stir() { RecordActivity() }

// GiveWay is the former name of Yield.
//
// Deprecated: Use Yield.
func GiveWay() { Yield() }

// SpareRoom is the former name of SetExtraProcs.
//
// Deprecated: Use SetExtraProcs.
func SpareRoom(enabled bool) { SetExtraProcs(enabled) }

// Worker is the former name of PrioritizeWorker.
//
// Deprecated: Use PrioritizeWorker.
func Worker(nice int) (preference Preference) { return PrioritizeWorker(nice) }

// Next is the former name of UntilNextTick.
//
// Deprecated: Use UntilNextTick.
func Next(interval time.Duration) time.Duration { return UntilNextTick(interval) }
