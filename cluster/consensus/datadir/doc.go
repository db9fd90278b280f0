// Package datadir manages the files that make a data directory that of a cluster member: it stores
// the identity of the node, checks that the identity, the log and the commit hint belong together,
// and moves unusable files to quarantine.
//
// It must not depend on a running Raft instance or on the files of the state machine.
//
// Commands use it for stopped nodes. Package consensus decides when the identity changes. The source files are:
//
//   - identity of the node and its disk: identity.go, identity_file.go
//   - the decision of a start (facts, plan, actions): disk_facts.go, start_plan.go, inspect.go, held_files.go,
//     quarantine.go, file_permissions.go
//   - files and directories that are replaced under a running node: path_guard.go, identity_repair.go
//   - read-only check, which reports what the next start would do: check_disk.go
//   - whether a cluster can be recovered from a stopped node, also by planStart: recovery.go
//
// # Files in the data directory
//
//   - identity.json: node ID, incarnation, cluster ID, epoch, incarnations of the other nodes, mark of the
//     latest start, checksum; the directory of the log, if it is a different one; the latest addresses of the
//     node; a larger cluster because of which it refuses changes
//   - raft.db, raft.wal/, commit-hint: the log (cluster/consensus/raftlog)
//   - quarantine/: damaged files and commit hints, named NAME-TIME; the oldest are removed
//   - quarantine/left-behind/: intact identities, stores and logs; never removed
//
// # Locks
//
// IdentityStore.writeMu comes before IdentityStore.mu and pathGuard.mu. The function passed to Change runs
// under writeMu.
//
// # Decisions
//
//   - One function decides (planStart). It does no I/O, so the start and `eider verify` share it, and a test
//     enumerates its cases. Damage of the store, or a gap in the log, may only show after they are opened;
//     JudgeStore and GiveUpLog then apply the same rules.
//   - Missing is not lost. Only damaged files are moved at once. Otherwise the node *holds* its identity and
//     log until a leader has admitted a new incarnation, since the volume may be late on every node. A node
//     without its log has no vote: if one of three nodes is down and the disk of a second one is damaged,
//     changes wait for the first.
//   - All files are read before any is opened. raft.db is read with store/util/boltfile, since bbolt panics
//     on some damage. It and the identity contain a mark of each start, which reveals that one of them was
//     restored from an older copy.
//   - Another directory at the same path is never repaired, since it may be the better copy. Each write by
//     path, and each append or vote, first calls pathGuard.Check: a periodic check would come after the next
//     checkpoint.
//   - If all files in a directory belong to another node, the node does not start, since the directory was
//     probably specified by mistake. The same applies to files without read permission.
package datadir
