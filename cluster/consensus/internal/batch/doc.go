// Package batch queues the changes that are proposed at a leader and combines those of several
// callers into log entries.
//
// It determines the order of the changes and limits the size of the queue. If a change fails with
// an error that does not wrap ErrUnknown, it is in no log entry.
//
// The package does not depend on the meaning of changes, cluster membership or leadership: the
// caller provides a function that reports whether this node may append entries.
//
// # Path of a change
//
// Propose queues the changes of one caller → Run takes as many from the queue as fit into an entry →
// raft.Apply → the results of the state machine are returned to the callers. In the meantime, further changes
// are queued.
//
// # Guarantees
//
//   - The changes of a caller are made in order: while some are pending, no others of that caller are
//     proposed.
//   - Changes that are abandoned in the queue are in no entry. If an entry has no results, the outcome of its
//     changes is ErrUnknown.
//   - An entry has the lowest feature level that its changes allow.
//   - An entry has the time that Batcher.Now returns. Times increase, unless that clock steps back by more
//     than two seconds: the time of a clock that was ahead must not persist.
//   - After Drain, no entry is pending as long as the node must not append.
//
// # Locks
//
// Batcher.mu comes before proposal.mu.
//
// # Limits
//
//   - 64 KiB per entry, or one larger change.
//   - 64 MiB and 200,000 changes in the queue, then ErrBusy.
//
// # Decisions
//
//   - The next entry is proposed when the last one is committed, or after twice the duration of its local
//     write (pending_entries.go). Under load, entries thus become larger instead of slower, and callers do
//     not wait for each other if nodes are distant.
//   - Additions of the state machine must be independent of pending entries (complete.go). This is the case
//     for signatures of different zones. Otherwise, the entry waits, and the next ones are proposed
//     sequentially for a while. A new leader need not have applied all earlier entries before its first
//     change, unless the state machine modifies or rejects the entry.
//   - The next entry waits for callers to return (gather.go): for 7/8 of those in the last one, up to three
//     times its duration and at most 6 ms. Entries are then larger, and there are fewer of them. It never
//     waits for fewer than four callers, and each unsuccessful wait makes the next one rarer.
//   - Changes can be retried while their ID is remembered (pending_entries.go): 65,536 IDs, which is one
//     second at full load. The leader only accepts a retry if the ID must still be known. Otherwise, the
//     outcome is unknown.
package batch
