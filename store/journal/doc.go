// Package journal implements the diffs in the journal of a zone: their encoding, merging them, and
// computing them from two versions of the zone.
//
// Package apply decides when diffs (RFC 1995) are written and dropped; package view searches them.
//
//   - Writer encodes a diff from the old and new values of RRsets. The encoding is replicated state.
//   - Encoded is a stored diff. Serials, index, time and flags have fixed offsets, so searches need not
//     decode records.
//   - A diff has the record.Attribution of its change, or one text for a change below version 7. Decode
//     returns fields for both.
//   - From feature level 7 on, a diff has the changes of attributes (attributes.go). They take no space in a
//     diff without such changes.
//   - The diffs of one change have consecutive sequence numbers, and link to each other (Part, Continued).
//     The first one gives the change its number.
//   - From level 11 on, a diff is marked if secondaries may have its first serial with other records
//     (Ambiguous).
//   - Condense merges consecutive diffs.
package journal
