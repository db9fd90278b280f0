// Package checks probes the addresses of pools and lets the cluster decide which of them are
// healthy.
//
// Each node probes addresses that its Guard allows (guard.go, probe.go), when the schedule assigns
// them to it (schedule.go). The leader collects the results (report.go) and decides about state
// changes (vote.go, flap_damping.go). A subject (record.Subject) is an address with its health
// check; an observation (record.Observation) is the replicated state of a subject.
//
// No connection is made that the Guard does not allow. A single node with wrong results changes
// nothing. The failure of a leader loses no decision, since each node keeps its results until the
// cluster has decided.
//
// The package reads pools through a small interface and passes changes to a function. It must not
// depend on how addresses are generated from the states, on the store, or on Raft.
package checks
