// Package draft replaces the content of a zone: by a diff if that fits in one change, otherwise by
// loading the whole zone.
//
// Content collects a zone in memory, Diff computes the ops between two versions, and Loader sends
// whole zones to the cluster. All sources of zones, such as files and primaries, use this package,
// so they follow the same rules, the journal gets a diff, and secondaries get an IXFR. The package
// uses no files or sockets.
//
// # Data flow
//
// Content.Add (checks the limits, the owner, the type and that there is one SOA) → Of (the sorted
// Content.RRsets and the current zone, both without Generated records) → Compare → Draft.Commit (Diff.Change
// or Draft.Load).
//
// Draft.Load (convert.go) is the only place where a change becomes a load. A writer that has only ops gets
// its draft from OfChange, which reads the states around a preview. Whatever the content cannot express
// follows the commit as ops.
//
// Zones that do not fit in memory are read from a Source, which can return its records in order repeatedly
// (OnSource). A difference of up to one change is proposed as such. Otherwise the whole zone is loaded in
// parts.
//
// A Loader sends whole zones, both from memory (Load) and from files of any size, whose reader provides the
// records in canonical order:
//
//   - Loader.Add: a small zone takes one change. If it is new, it shares one with hundreds of others
//     (record.ImportZone).
//   - Loader.InParts: a larger zone is sent in parts of 30 KiB, with many RRsets per op (record.LoadSets). It
//     is invisible until the last part.
//   - Sender.Propose: each change is retried with the same ID until it has a result.
//
// # Guarantees
//
//   - The change yields exactly the new content, including signatures, with one serial and one diff in the
//     journal (TestDiffYieldsNewContent: 300 random pairs).
//   - If the records of an RRset have different TTLs, the first wins. A TTL above 2^31-1 becomes 0 (RFC 2181
//     sections 5.2 and 8).
//   - Addresses that a POOL or an ALIAS generates are not part of the difference, even if the new content
//     lists them (generated_addresses.go, TestGeneratedAddressesFollowTheirSource).
//   - Other generated records of the current version stay if their source remains, and an equal PTR record of
//     the new content replaces an automatic one (generated_records.go). For whole zones, the state machine
//     does the same.
//   - The load of a difference keeps the case of the names of existing RRsets (Draft.StoredName).
//   - Records that were stored leniently do not block the load of a difference (stored_records.go). The
//     checks of its commit are an exception: name servers with a POOL or an ALIAS, and views that conflict
//     with a CNAME or a DNAME.
//
// # Limits
//
// 10 million records and 1 GiB of names and rdata, plus about 50 bytes per record. A difference above 256 KiB
// is loaded as a whole zone.
//
// # Decisions
//
//   - A separate package that only imports store/record and the validator, for which Content.Indexed provides
//     lookups. Zone files, transfers and operator commands all need it, and must not depend on each other.
//   - Sorted records, not a map of RRsets. The store returns RRsets in the same order, so a comparison takes
//     one pass and no second copy. Records have no pointers (arena.go), and sorting merges the runs in which
//     they arrived (sort.go).
//   - A zone that needs too many signatures for one change is loaded in parts, even if it is small, since
//     open loads are signed incrementally.
package draft
