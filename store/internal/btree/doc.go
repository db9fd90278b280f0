// Package btree implements an ordered map from byte keys to byte values as a persistent B+tree with
// flat pages.
//
// A frozen root is immutable and safe for any number of readers. The cost of a write does not
// depend on the number of frozen roots. The package does not interpret keys and values, and uses no
// store file.
//
// # Data flow
//
//   - Write: Tree.Put, Delete, PutRun → descend copies the nodes on the path that belong to an earlier
//     generation → the page is modified in place if it belongs to the current generation, and copied
//     otherwise. Freeze ends a generation and returns the root. Revert reverts to an earlier root.
//   - Read: Node.Get or a Cursor, on any frozen root. Neither allocates nor locks.
//   - Compare: Diff skips the pages and subtrees that two roots share, so its cost depends on the size of the
//     difference.
//   - Build: Builder takes sorted keys and fills pages completely.
//
// # Guarantees
//
//   - The tree behaves like a sorted map (TestTreeIsASortedMap), and a frozen root never changes.
//   - A page is copied for writing once per generation, regardless of the number of writes.
//   - Deleting a range costs two deletes plus counting the deleted keys.
//
// # Limits
//
// Keys of up to 64 KiB and ten levels of nodes. A page has up to 4 KiB, unless its only entry is larger.
//
// # Decisions
//
// Flat copy-on-write pages. A page contains no pointers, so a million names are 20,000 objects for the
// garbage collector. A hash table would not suffice: empty non-terminals, NSEC and zone transfers need
// ranges.
//
// Generations instead of a copy per change. Copying the path costs 40 KB per change. To roll back, a caller
// saves the values it overwrites, or calls Freeze and Revert.
//
// The heap gets no huge pages and no compaction. Neither gains 5 % of time or memory, even in large zones.
package btree
