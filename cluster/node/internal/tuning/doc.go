// Package tuning adapts the Go runtime to the work of a node. All its settings apply to the whole
// process, so a process runs only one node.
//
//   - gc_tuning.go chooses the interval between garbage collections, and returns memory to the kernel
//     after a burst of work.
//   - query_activity.go measures whether the node receives queries. Garbage collection, GOMAXPROCS
//     and the pace of the signer depend on that. cpu_watcher.go notices when the CPUs change.
//   - unmap.go reduces the resident memory of a witness.
package tuning
