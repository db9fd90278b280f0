package view

import (
	"bytes"
	"encoding/binary"
	"iter"
	"math"
	"slices"
	"time"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

func (v *View) attributesID(apex record.Name) uint32 {
	return codec.AttributesID(v.ZoneSetting(apex, record.ZoneAttributesID))
}

// OwnershipsOf returns the owners and leases of the records of an RRset in the zone with that apex. They
// are valid while the View is open.
func (v *View) OwnershipsOf(apex, name record.Name, t record.Type) record.Ownerships {
	return v.ownershipIn(v.attributesID(apex), name, t)
}

// RetainedOwnershipsOf is OwnershipsOf for a deleted zone.
func (v *View) RetainedOwnershipsOf(zv *ZoneVersion, name record.Name, t record.Type) record.Ownerships {
	return v.ownershipIn(codec.AttributesID(zv.Setting(record.ZoneAttributesID)), name, t)
}

func (v *View) ownershipIn(id uint32, name record.Name, t record.Type) record.Ownerships {
	if id == 0 {
		return nil
	}
	val, _ := v.data.Get(keyformat.AppendSet(nil, keyformat.Ownership, id, name.Key(), t))
	list, _ := record.DecodeOwnerships(val)
	return list
}

// OwnedSet is an RRset with the ownerships of its records.
type OwnedSet struct {
	Name       record.Name // in lower case
	Type       record.Type
	Ownerships record.Ownerships
}

// Ownerships iterates over the RRsets of a zone that have owners or leases, in canonical order,
// starting at the name from, which may be empty.
func (v *View) Ownerships(apex, from record.Name) iter.Seq[OwnedSet] {
	return v.ownershipFrom(v.attributesID(apex), from)
}

// ownershipFrom is Ownerships for an attributes ID.
func (v *View) ownershipFrom(id uint32, from record.Name) iter.Seq[OwnedSet] {
	return func(yield func(OwnedSet) bool) {
		prefix := keyformat.AppendID(nil, keyformat.Ownership, id) // id 0 has no content
		start := prefix
		if from != "" {
			start = append(bytes.Clone(prefix), from.Key()...)
		}
		for key, val := range v.data.From(start, prefix) {
			_, nameKey, t, _ := keyformat.SplitSet(key)
			name, err := record.NameFromKey(nameKey)
			list, bad := record.DecodeOwnerships(val)
			if err == nil && bad == nil && !yield(OwnedSet{name, t, list}) {
				return
			}
		}
	}
}

// HasOwnerships reports whether any record of a zone has an owner or a lease.
func (v *View) HasOwnerships(apex record.Name) bool {
	for range v.Ownerships(apex, "") {
		return true
	}
	return false
}

// ZonesOfOwners returns the zones in which one of some owners has records. Owners have no index, so it
// passes over all stored ownerships. It decodes only those that contain the common prefix of the owners,
// such as "key:".
func (v *View) ZonesOfOwners(owners []record.OwnerID) (zones []record.Zone) {
	if len(owners) == 0 {
		return nil
	}

	isWanted := map[record.OwnerID]bool{}
	prefix := []byte(owners[0])
	for _, owner := range owners {
		isWanted[owner] = true
		prefix = prefix[:btree.CommonPrefix(prefix, []byte(owner))]
	}

	hasOwner := map[uint32]bool{} // by attributes ID, also of deleted zones
	for key, val := range v.data.Prefix([]byte{keyformat.Ownership}) {
		id, _, _, _ := keyformat.SplitSet(key)
		if !bytes.Contains(val, prefix) || hasOwner[id] {
			continue
		}

		list, _ := record.DecodeOwnerships(val) // an invalid value has no owners
		if slices.ContainsFunc(list, func(o record.Ownership) bool { return isWanted[o.Owner] }) {
			hasOwner[id] = true
		}
	}
	if len(hasOwner) == 0 {
		return nil
	}

	for zone := range v.Zones() {
		if hasOwner[v.attributesID(zone.Apex)] {
			zones = append(zones, zone)
		}
	}
	return zones
}

// LeasedSet is an RRset of which at least one record has a lease.
type LeasedSet struct {
	Zone, Name record.Name
	Type       record.Type
	Expires    int64 // end of its first lease, Unix seconds
}

// Leases iterates over the RRsets with a lease that ends at or before until, in Unix seconds: zone
// by zone, and within a zone by the end of the lease. Apart from the results, it costs one seek per
// zone that has leases.
func (v *View) Leases(until int64) iter.Seq[LeasedSet] {
	return func(yield func(LeasedSet) bool) {
		space := []byte{keyformat.Lease}
		for start := space; start != nil; {
			keys := v.data.From(start, space)
			start = nil
			var checked uint32
			for key, apex := range keys {
				id, expires, nameKey, t, _ := keyformat.SplitLease(key)
				if expires > until || (id != checked && v.attributesID(record.Name(apex)) != id) { // the latter: a deleted zone
					if id < math.MaxUint32 {
						start = binary.BigEndian.AppendUint32([]byte{keyformat.Lease}, id+1)
					}
					break
				}
				checked = id
				name, err := record.NameFromKey(nameKey)
				if err == nil && !yield(LeasedSet{record.Name(apex), name, t, expires}) {
					return
				}
			}
		}
	}
}

// Conflicts iterates over the unresolved conflicts of limited writers, writer by writer. A conflict
// is resolved when the writer has written the RRset, when the records of others are gone or its own,
// or when it has not occurred for record.ConflictRetention.
func (v *View) Conflicts(now time.Time) iter.Seq[record.Conflict] {
	return func(yield func(record.Conflict) bool) {
		for _, val := range v.data.Prefix([]byte{keyformat.Conflict}) {
			c, ok := record.DecodeConflict(val)
			isUnresolved := ok && c.IsRecent(now.Unix()) && v.hasObstacle(&c)
			if isUnresolved && !yield(c) {
				return
			}
		}
	}
}

// hasObstacle reports whether the cause of a conflict may still exist.
func (v *View) hasObstacle(c *record.Conflict) bool {
	zone, exists := v.FindZone(c.Zone)
	if !exists || c.Kind != record.ConflictTaken {
		return exists
	}
	name := c.OtherName
	t := c.OtherType
	data := v.AnnotationOf(c.Zone, name, t).Disabled
	if val, ok := v.data.Get(keyformat.AppendSet(nil, keyformat.Of(t), zone.ID, name.Key(), t)); ok {
		data = append(data, record.Set(val).RRset(name, t).Data...)
	}
	ownerships := v.OwnershipsOf(c.Zone, name, t)
	return slices.ContainsFunc(data, func(d []byte) bool { return !ownerships.Of(t, d).IsAvailableTo(c.Writer) })
}
