package record

import (
	"encoding/binary"
	"time"
)

// ConflictRetention is the time for which a Conflict is reported after its last occurrence.
const ConflictRetention = 24 * time.Hour

// ConflictKind is the reason for a Conflict. The values are stored.
type ConflictKind uint8

// The kinds of conflicts.
const (
	ConflictTaken    ConflictKind = iota + 1 // records of others are in the way
	ConflictZoneData                         // the records belong to the zone (IsOwnable)
	ConflictDenied                           // no access rule allows the type (Grant.Denied)
)

// ConflictDetail distinguishes the cases of ConflictTaken by their remedies. The values are stored.
type ConflictDetail uint8

// The details of conflicts.
const (
	DetailExclusive ConflictDetail = iota // no access rule would allow the op
	DetailShareable                       // a rule that shares the name would allow it (Grant.Shared)
	DetailComment                         // it writes the comments of an RRset with records of others
	DetailRecord                          // it adds or removes a record that others have
	DetailShared                          // the writer shares the name, so the records of others must not become its own
	DetailOutdated                        // it has replaced its addresses, and ones without an owner remain; its ops were applied
)

// Conflict is an op of a limited writer because of which its ops on a name were skipped.
type Conflict struct {
	Kind       ConflictKind
	Writer     OwnerID
	Zone, Name Name
	Type       Type  // 0: the op removes the name
	Time       int64 // of the last occurrence, Unix seconds

	// With ConflictTaken: an RRset with the records of others.
	OtherName Name
	OtherType Type
	Detail    ConflictDetail
}

// IsRecent reports whether c is still reported at the time now, in Unix seconds.
func (c *Conflict) IsRecent(now int64) bool { return now-c.Time < int64(ConflictRetention/time.Second) }

// Append appends the encoding of c.
func (c *Conflict) Append(dst []byte) []byte {
	dst = binary.BigEndian.AppendUint64(append(dst, byte(c.Kind), byte(c.Detail)), uint64(c.Time))
	dst = binary.BigEndian.AppendUint16(binary.BigEndian.AppendUint16(dst, uint16(c.Type)), uint16(c.OtherType))
	for _, text := range [...]string{string(c.Writer), string(c.Zone), string(c.Name), string(c.OtherName)} {
		dst = append(append(dst, byte(len(text))), text...)
	}
	return dst
}

// DecodeConflict is the inverse of Conflict.Append. ok is false if the encoding is invalid.
func DecodeConflict(b []byte) (c Conflict, ok bool) {
	r := reader{b: b}
	text := func() string { return string(r.next(int(r.u8()))) }

	c.Kind = ConflictKind(r.u8())
	c.Detail = ConflictDetail(r.u8())
	c.Time = int64(r.u64())
	c.Type = Type(r.u16())
	c.OtherType = Type(r.u16())
	c.Writer = OwnerID(text())
	c.Zone = Name(text())
	c.Name = Name(text())
	c.OtherName = Name(text())
	if r.finish() != nil {
		return c, false
	}

	hasOtherName := c.Kind != ConflictTaken || c.OtherName.Valid()
	return c, c.Zone.Valid() && c.Name.Valid() && hasOtherName
}
