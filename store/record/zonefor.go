package record

// Zones finds the closest zone that encloses a name. Views of the store implement it.
type Zones interface {
	ZoneOf(name Name) (Zone, bool)
}

// ZoneFinder is like Zones, but takes the key of a name.
type ZoneFinder interface {
	Zone(key []byte) (ZoneRef, bool)
}

// ZoneFor returns the zone that an RRset belongs to: the closest one that encloses its owner. The
// DS RRset of an apex belongs to the parent zone, if that is also hosted (RFC 4035 section 2.4).
// Always use ZoneFor or ZoneForKey to find the zone of an RRset.
func ZoneFor(zones Zones, owner Name, t Type) (Zone, bool) {
	z, ok := zones.ZoneOf(owner)
	if belongsToParent(t, ok && z.Apex.Equal(owner), len(owner) > 1) {
		if parent, found := zones.ZoneOf(owner.Parent()); found {
			return parent, true
		}
	}
	return z, ok
}

// ZoneAt returns the zone with the given apex.
func ZoneAt(zones Zones, apex Name) (Zone, bool) {
	z, ok := zones.ZoneOf(apex)
	return z, ok && z.Apex.Equal(apex)
}

// ZoneForKey is like ZoneFor, but takes the key of the owner.
func ZoneForKey(zones ZoneFinder, ownerKey []byte, t Type) (ZoneRef, bool) {
	ref, ok := zones.Zone(ownerKey)
	if belongsToParent(t, ref.KeyLen == len(ownerKey), len(ownerKey) > 0) { // even if the child zone is hidden from the client
		if parent, found := zones.Zone(ParentKey(ownerKey)); found {
			return parent, true
		}
	}
	return ref, ok
}

// belongsToParent reports whether an RRset is data of the parent zone.
func belongsToParent(t Type, atApex, belowRoot bool) bool { return t == TypeDS && atApex && belowRoot }
