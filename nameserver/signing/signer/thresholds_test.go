package signer

import (
	"testing"
	_ "unsafe" // for go:linkname
)

// The thresholds of other packages are not exported, since nothing but tests may change them.

//go:linkname maxCompared github.com/eider-dns/eider/store/apply.maxCompared
var maxCompared int

//go:linkname maxReusedSets github.com/eider-dns/eider/store/apply.maxReusedSets
var maxReusedSets int

//go:linkname maxWalk github.com/eider-dns/eider/store/dnssec.maxWalk
var maxWalk int

// Thresholds are sizes that select another code path (README.md). Zero fields stay as they are.
type Thresholds struct {
	ComparedRRsets, ReusedRRsets, WalkedNames, ValidatedNames int
	Signatures, RRsetsPerLoadStep, NamesPerReuseStep          int
}

// Apply sets the thresholds until the end of a test, which must not be parallel.
func (th Thresholds) Apply(t *testing.T) {
	for threshold, value := range map[*int]int{
		&maxCompared: th.ComparedRRsets, &maxReusedSets: th.ReusedRRsets, &maxWalk: th.WalkedNames, &maxValidatedNames: th.ValidatedNames,
		&maxSignatures: th.Signatures, &rrsetsPerLoadStep: th.RRsetsPerLoadStep, &namesPerReuseStep: th.NamesPerReuseStep,
	} {
		previous := *threshold
		if previous == 0 {
			t.Fatal("a go:linkname directive names no variable")
		}
		if value != 0 {
			*threshold = value
			t.Cleanup(func() { *threshold = previous })
		}
	}
}
