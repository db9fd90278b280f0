package validator

import "github.com/eider-dns/eider/store/record"

// Shown is the former name of ApexState.
//
// Deprecated: Use ApexState.
type Shown = ApexState

// Fault is the former name of Problem.
//
// Deprecated: Use Problem.
type Fault = Problem

// LostDS is the former name of IsUnmatchedDS.
//
// Deprecated: Use IsUnmatchedDS.
func (p Problem) LostDS() bool { return p.IsUnmatchedDS() }

// Leads is the former name of MatchesDS.
//
// Deprecated: Use MatchesDS.
func Leads(apex record.Name, ds [][]byte, keys record.Set) bool { return MatchesDS(apex, ds, keys) }
