package storetest

import (
	"testing"

	"github.com/eider-dns/eider/store/internal/threshold"
)

// LowerThresholds makes stores treat a few hundred names as large data until the test ends: they
// index in the background, limit the writes in the meantime, read files in parallel, write
// checkpoints to new files, and remove garbage in many steps. Call it before opening them. It applies
// to all stores of the process, and changes neither their content nor any result.
func LowerThresholds(tb testing.TB) { tb.Cleanup(threshold.Lower()) }
