package history

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Some programs only change records that have their marker: a DHCID record at the same name
// (RFC 4703), or the TXT record of external-dns. They rewrite the records and keep the marker, so an
// undo record by record could separate them, and lock the program out of its name.

// typeDHCID is the type of the record that identifies a DHCP client (RFC 4701).
const typeDHCID record.Type = 49

// dhcpTypes are the types that a DHCID record marks.
var dhcpTypes = []record.Type{record.TypeA, record.TypeAAAA, record.TypePTR}

// keepMarked changes the wanted state of an RRset so that the undo leaves no owned record without
// its marker. It reports whether it had to.
func (c *contentUndo) keepMarked(name record.Name, u *rrsetUndo) (changed bool) {
	lostMarker := map[record.OwnerID]bool{}
	for _, data := range rdataOf(u.t, &u.current, &u.wanted) {
		is := u.current.written(u.t, data)
		wanted := u.wanted.written(u.t, data)
		stays := false
		switch {
		case is.Owner != "" && !wanted.exists && isMarker(u.t, data):
			stays = !u.wanted.hasMarker(u.t) && c.marksLaterRecords(name, u.t, is.Owner)
		case wanted.Owner != "" && !is.exists:
			if _, known := lostMarker[wanted.Owner]; !known {
				lostMarker[wanted.Owner] = c.hasLostMarker(name, u.t, wanted.Owner)
			}
			stays = lostMarker[wanted.Owner]
		}
		if stays {
			u.wanted.put(u.t, data, is)
			changed = true
		}
	}
	if changed && len(u.before.records) == 0 { // the undo would have removed the RRset
		u.wanted.owner = u.current.owner
		u.wanted.ttl = u.current.ttl
		u.wanted.comments = u.current.comments
	}
	if changed && len(u.wanted.records) == 0 {
		u.wanted.comments = nil
	}
	return changed
}

// marksLaterRecords reports whether a marker belongs to records of its owner that are newer than the
// state before the change, and remain after the undo.
func (c *contentUndo) marksLaterRecords(name record.Name, t record.Type, owner record.OwnerID) bool {
	types := dhcpTypes
	if t == record.TypeTXT {
		name, t = record.MarkedRRset(name)
		types = []record.Type{t}
	}
	return name != "" && slices.ContainsFunc(types, func(t record.Type) bool {
		marked := c.undoOf(name, t)
		return marked.wanted.hasOwner(owner) && !marked.before.hasOwner(owner)
	})
}

// hasLostMarker reports whether the owner's records of an RRset had a marker before the change, and
// have none after the undo.
func (c *contentUndo) hasLostMarker(name record.Name, t record.Type, owner record.OwnerID) bool {
	isLost := func(name record.Name, t record.Type) bool {
		if before := c.before.at(name)[rrsetID{t: t}]; !before.hasOwner(owner) || !before.hasMarker(t) {
			return false
		}
		return !c.undoOf(name, t).wanted.hasMarker(t)
	}

	if slices.Contains(dhcpTypes, t) && isLost(name, typeDHCID) {
		return true
	}

	marker := record.MarkerName(name, t)
	return marker != "" && isLost(marker, record.TypeTXT)
}

// undoOf returns the undo of an RRset outside of views.
func (c *contentUndo) undoOf(name record.Name, t record.Type) *rrsetUndo {
	return c.undoRRset(name, rrsetID{t: t}, c.before.at(name), c.after.at(name), c.restore.current.at(name))
}

func isMarker(t record.Type, rdata []byte) bool {
	return t == typeDHCID || (t == record.TypeTXT && record.IsMarkerText(rdata))
}

func (s *rrsetState) hasMarker(t record.Type) bool {
	return slices.ContainsFunc(s.records, func(r recordState) bool { return isMarker(t, r.RData) })
}

func (s *rrsetState) hasOwner(owner record.OwnerID) bool {
	return slices.ContainsFunc(s.records, func(r recordState) bool { return r.Owner == owner })
}
