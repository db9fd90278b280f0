// Package clustertest runs the nodes of a cluster in a test, on loopback or in memory, and simulates
// failures, wiped disks and network partitions.
//
// At the end of a test, all running nodes must have the same index and content; otherwise, the test
// fails. The package does not depend on the meaning of the content.
//
// Start(t, Options{}) returns three voters with a Ledger, a state machine that lists changes and counts
// repeated IDs. Options.Factory selects another one. Kill, Stop, Restart, Wipe, Partition, Cut, Hold and Heal
// simulate failures. WaitLeader, WaitVoters, WaitEqual and Until wait for a condition.
//
// Kill neither transfers leadership nor writes a checkpoint (it calls Shutdown with a canceled context).
// Unlike a killed process, it closes the files.
//
// A cut link closes connections and prevents new ones. A held link delivers its data when it is healed.
// Neither loses single packets. Package ports returns ports between 10000 and 32000, below the range for outgoing
// connections, so that a restarted node can use its port again. A process reserves blocks of 50 ports and
// listens on the first one of each, so that concurrent tests of other packages do not use them.
package clustertest
