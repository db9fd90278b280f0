// Package record defines the data that Eider stores, replicates and serves: names and their order,
// types, RRsets and changes.
//
// Each has one canonical encoding: a decoded value encodes to the same bytes, so nodes never store
// different forms of the same data.
//
// The package uses no files, sockets or clocks, and of Eider only package suggest.
//
// Start with change.go and op.go for writes, and with name.go, key.go and rrset.go for data.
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
