package record

import (
	"encoding/binary"
	"slices"
	"strings"
)

// OwnerID identifies the owner of a record; it is unrelated to the record's owner name. It is a
// name that was given with a change, or one of the prefixes below followed by the name of an
// identity. The empty ID means no owner.
type OwnerID string

// The prefixes of OwnerIDs.
const (
	OwnerKey   = "key:" // a TSIG key, in lower case and without the final dot
	OwnerToken = "token:"
	OwnerUser  = "user:"
	// OwnerPrincipal precedes a Kerberos principal with its realm.
	OwnerPrincipal = "principal:"
)

// OwnerReverse owns the PTR records that the leader maintains (ZoneReverse). Any other writer may
// change them or take them over.
const OwnerReverse OwnerID = "auto:reverse"

// The owners of the addresses that the leader keeps equal to those of the working nodes.
const (
	OwnerNodes OwnerID = "follow-nodes" // at any name
	OwnerHTTPS OwnerID = "https"        // only at the name of `eider https`
)

// NodesTTL is the maximum TTL of these addresses, in seconds. With the time after which a failed
// node leaves, it stays below a minute.
const NodesTTL = 20

// MaxOwnerID is the maximum length of an OwnerID in bytes.
const MaxOwnerID = 255

// Valid reports whether id consists of at most MaxOwnerID printable ASCII characters other than
// space.
func (id OwnerID) Valid() bool {
	return len(id) <= MaxOwnerID && !strings.ContainsFunc(string(id), func(r rune) bool { return r <= ' ' || r > '~' })
}

// Ownership holds the owner and the lease of one record. They are stored beside the zone like
// comments and disabled records: they are never served, and changing them changes no serial.
type Ownership struct {
	RData   []byte
	Owner   OwnerID
	Expires int64 // end of the lease in Unix seconds; 0: the record is permanent

	// Shared means that the record was added next to those of others (Grant.Shared). It gives its
	// owner no right to the name.
	Shared bool
}

// sharedBit is the bit for Ownership.Shared in the encoded end of a lease.
const sharedBit = 1 << 63

// IsAvailableTo reports whether a limited writer may change the record: it is its own or an
// automatic one.
func (c Ownership) IsAvailableTo(id OwnerID) bool { return c.Owner == id || c.Owner == OwnerReverse }

// Excludes reports whether the record belongs to another owner than the writer id, who therefore
// needs an override to change it.
func (c Ownership) Excludes(id OwnerID) bool {
	return c.Owner != "" && c.Owner != id && c.Owner != OwnerReverse
}

// Ownerships lists the ownerships of an RRset in the order of their rdata. Records with neither an owner
// nor a lease have no entry.
type Ownerships []Ownership

// Search returns the position of the ownership of a record of type t, or where it would be inserted.
func (cs Ownerships) Search(t Type, rdata []byte) (at int, found bool) {
	return slices.BinarySearchFunc(cs, rdata, func(c Ownership, d []byte) int { return CompareRData(t, c.RData, d) })
}

// Of returns the ownership of a record of type t. It has no owner and no lease if there is none.
func (cs Ownerships) Of(t Type, rdata []byte) Ownership {
	if at, found := cs.Search(t, rdata); found {
		return cs[at]
	}
	return Ownership{RData: rdata}
}

// OwnedBy returns the rdata of the records of one owner.
func (cs Ownerships) OwnedBy(id OwnerID) (data [][]byte) {
	for _, c := range cs {
		if c.Owner == id {
			data = append(data, c.RData)
		}
	}
	return data
}

// FirstExpiry returns the end of the lease that ends first, or 0 if there is no lease.
func (cs Ownerships) FirstExpiry() (first int64) {
	for _, c := range cs {
		if c.Expires != 0 && (first == 0 || c.Expires < first) {
			first = c.Expires
		}
	}
	return first
}

// Append appends the encoding of the list.
func (cs Ownerships) Append(dst []byte) []byte {
	for _, c := range cs {
		expires := uint64(c.Expires)
		if c.Shared {
			expires |= sharedBit
		}
		dst = binary.BigEndian.AppendUint64(dst, expires)
		dst = append(append(dst, byte(len(c.Owner))), c.Owner...)
		dst = append(binary.BigEndian.AppendUint16(dst, uint16(len(c.RData))), c.RData...)
	}
	return dst
}

// DecodeOwnerships is the inverse of Ownerships.Append. The rdata shares memory with b.
func DecodeOwnerships(b []byte) (list Ownerships, err error) {
	r := reader{b: b}
	for len(r.b) > 0 && r.err == nil {
		expires := r.u64()
		c := Ownership{Expires: int64(expires &^ sharedBit), Shared: expires&sharedBit != 0}
		c.Owner = OwnerID(r.next(int(r.u8())))
		c.RData = r.next(int(r.u16()))
		list = append(list, c)
	}
	if r.err != nil {
		return nil, r.err
	}
	return list, nil
}

// IsOwnable reports whether records of type t can have an owner or a lease. The SOA, the NS records
// at an apex and generated DNSSEC records belong to the zone. VIEW records are merged when they are
// written, so their rdata does not identify them.
func IsOwnable(t Type, atApex bool) bool {
	switch t {
	case TypeSOA, TypeRRSIG, TypeNSEC, TypeNSEC3, TypeNSEC3PARAM, TypeZONEMD, TypeView, TypeNoAddress:
		return false
	}
	return t != TypeNS || !atApex
}
