package record

import (
	"encoding/binary"
	"slices"
	"time"
)

// Grant holds the terms that access rules set for one op of a limited writer: a client that may
// change only the records that it owns ([Writer.Limited]).
type Grant struct {
	Shared bool         // the op may add records next to those of others
	Denied bool         // no rule allows the type of the op, so all ops at its name are skipped ([Conflict])
	Leases []LeaseLimit // for the writer's records at the name of the op

	// ReplacesPTR lets an OpRemoveRRset of PTR records remove those of others, before all other ops.
	// It has no effect if others also have disabled records or other types at the name.
	ReplacesPTR bool
}

// LeaseLimit is the default and the maximum lease of records.
type LeaseLimit struct {
	Type    Type // 0: all types except POOL and ALIAS
	Seconds uint32
}

// MaxLease returns the shortest limit for records of type t in seconds, or 0 if there is none.
func (g *Grant) MaxLease(t Type) (seconds uint32) {
	for _, l := range g.Leases {
		if l.Type == t || (l.Type == 0 && !t.Local()) {
			seconds = ShorterLease(seconds, l.Seconds)
		}
	}
	return seconds
}

// ShorterLease returns the shorter of two leases. 0 means that there is no lease.
func ShorterLease(a, b uint32) uint32 {
	if a == 0 || b == 0 {
		return max(a, b)
	}
	return min(a, b)
}

// Grants is the encoding of one [Grant] for each op of a change: the distinct grants, and then an
// index for each op. It is empty if all grants are zero. Ops that only set options of the whole
// change ([OpKind.Marker]) have no grant.
type Grants string

const (
	grantShared = 1 << iota
	grantDenied
	grantReplacesPTR
)

// EncodeGrants returns the encoding of a list.
func EncodeGrants(list []Grant) Grants {
	if !slices.ContainsFunc(list, Grant.hasTerms) {
		return ""
	}

	var table, indexes, encoded []byte
	indexOf := map[string]uint16{}
	for i := range list {
		encoded = list[i].append(encoded[:0])
		index, known := indexOf[string(encoded)]
		if !known {
			index = uint16(len(indexOf))
			indexOf[string(encoded)] = index
			table = append(table, encoded...)
		}
		indexes = binary.BigEndian.AppendUint16(indexes, index)
	}

	count := binary.BigEndian.AppendUint16(nil, uint16(len(indexOf)))
	return Grants(slices.Concat(count, table, indexes))
}

// hasTerms reports whether g differs from the zero Grant.
func (g Grant) hasTerms() bool {
	hasFlags := g.Shared || g.Denied || g.ReplacesPTR
	return hasFlags || len(g.Leases) > 0
}

func (g *Grant) append(dst []byte) []byte {
	var flags byte
	if g.Shared {
		flags |= grantShared
	}
	if g.Denied {
		flags |= grantDenied
	}
	if g.ReplacesPTR {
		flags |= grantReplacesPTR
	}

	dst = binary.BigEndian.AppendUint16(append(dst, flags), uint16(len(g.Leases)))
	for _, l := range g.Leases {
		dst = binary.BigEndian.AppendUint32(binary.BigEndian.AppendUint16(dst, uint16(l.Type)), l.Seconds)
	}
	return dst
}

// Decode is the inverse of EncodeGrants. ok is false if the encoding is invalid.
func (g Grants) Decode() (list []Grant, ok bool) {
	if g == "" {
		return nil, true
	}

	r := reader{b: []byte(g)}
	var table []Grant
	for n := r.u16(); n > 0 && r.err == nil; n-- {
		grant, ok := r.grant()
		if !ok {
			return nil, false
		}
		table = append(table, grant)
	}

	for len(r.b) > 0 && r.err == nil {
		index := int(r.u16())
		if index >= len(table) {
			return nil, false
		}
		list = append(list, table[index])
	}
	return list, r.err == nil
}

// grant is the inverse of Grant.append. ok is false for an unknown flag or a lease that is too long.
func (r *reader) grant() (g Grant, ok bool) {
	flags := r.u8()
	if flags&^(grantShared|grantDenied|grantReplacesPTR) != 0 {
		return g, false
	}
	g.Shared = flags&grantShared != 0
	g.Denied = flags&grantDenied != 0
	g.ReplacesPTR = flags&grantReplacesPTR != 0

	for n := r.u16(); n > 0 && r.err == nil; n-- {
		limit := LeaseLimit{Type: Type(r.u16()), Seconds: r.u32()}
		if time.Duration(limit.Seconds)*time.Second > MaxLease {
			return g, false
		}
		g.Leases = append(g.Leases, limit)
	}
	return g, true
}

// hasLeases reports whether any grant imposes a lease.
func (g Grants) hasLeases() bool {
	list, _ := g.Decode()
	return slices.ContainsFunc(list, func(g Grant) bool { return len(g.Leases) > 0 })
}
