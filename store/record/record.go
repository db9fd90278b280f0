// Package record defines the data that Eider stores, replicates and serves: names and their order,
// types, RRsets and changes.
//
// Each has one canonical encoding: a decoded value encodes to the same bytes, so nodes never store
// different forms of the same data.
//
// The package uses no files, sockets or clocks, and of Eider only package suggest.
//
// # Terms
//
// Start with change.go and op.go for writes, and with name.go, key.go and rrset.go for data. Exported
// names cannot change, so some differ from the terms of the manual:
//
//	Claim     the owner and the lease of a record (its ownership)
//	Note      the comments and disabled records of an RRset; in the name of a reason, a warning
//	Each      independent ops
//	Kept      a retained version of a zone
//	Sealed    encrypted
//
// A field Owner of type Name is the domain name of a record. One of type OwnerID is the writer that
// the record belongs to.
package record

// Zone holds the metadata of a stored zone.
type Zone struct {
	Apex   Name   // in its original case
	ID     uint32 // content ID; changes when the zone is replaced or created again
	Serial uint32 // SOA serial
}

// ZoneRef is the zone that a query belongs to. KeyLen is the length of the key of the apex, which
// is a prefix of the key of the query name.
type ZoneRef struct {
	ID     uint32
	KeyLen int
	Depths Depths
	Down   bool // the zone exists but must not be served
}

// TypeSet is one RRset of a name.
type TypeSet struct {
	Type Type
	Set  Set
}
