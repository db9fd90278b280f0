//go:build race

package e2e

// RaceEnabled reports whether the tests and the binary use the race detector.
const RaceEnabled = true
