// Package nameindex finds the zone of a name and the RRsets of that name, for queries.
//
// It maintains a hash table of all names in all zones, derived from the *tree*: the B-tree with the state of the store.
// The package does not depend on the rules for changes or on the store file.
//
// # Data flow
//
//   - Query: Index.Zone, Find → one bucket of a hash table → Entry.Get, Append. Ordered lookups, and RRsets
//     that are too large for a bucket, use the tree (tree_lookup.go).
//   - Commit: the state machine records the names and zones it writes in Written. Indexer.Update updates
//     their entries from the new root, and Freeze returns the next Index.
//   - Start: Of builds the index of a whole tree. Later does so in the background.
//
// # Guarantees
//
//   - An index matches its tree (TestIndexMatchesTree; for all kinds of changes, TestIndexFollowsTree in
//     store).
//   - Reads take no locks and do not allocate. A published index is immutable.
//   - The cost of a commit depends on the names it wrote, not on the size of the index.
//
// # Limits
//
// The index holds RRsets of up to 1 KiB, and up to 256 types and 4 KiB per name. Larger data is only in the
// tree.
//
// # Decisions
//
// Exact lookups use a hash table in addition to the tree. They take a quarter to half of the time. Each
// commit derives the entries from the resulting tree, so refused changes cannot affect them. Buckets average
// 256 bytes and contain no pointers. The table uses linear hashing and copies one bucket per changed name,
// which takes a quarter of the time of a commit. Open loads are not indexed, since queries cannot reach them;
// View.Content reads them.
//
// 64 buckets share one allocation (chunk.go). A large node allows little garbage, so it collects often, and
// marking each bucket would make the cost of signing grow faster than the zone.
//
// A content is indexed when a zone starts to refer to it, after a load, a restore or its creation. Its names
// are inserted together, in bucket order (batch.go). For a large content, a goroutine builds a separate
// index, which is then merged (large_content.go). This takes a second per million names, during which views
// use the tree, at about 1 us more per query. Nodes may finish at different times, since no replicated state
// depends on the index.
//
// A worker passes the names of a whole batch of queries to Warm, so that their cache misses overlap
// (prefetch, in assembly for amd64 and arm64).
package nameindex
