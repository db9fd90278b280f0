package record

import (
	"bytes"
	"encoding/binary"
	"slices"
)

// Attributes holds everything that is stored with an RRset except its served records. From
// AttributesLevel on, a record is either served or disabled, and has its ownership in both states.
type Attributes struct {
	Ownerships Ownerships
	Annotation Annotation
}

// Empty reports whether a has no ownerships, comments or disabled records.
func (a *Attributes) Empty() bool { return len(a.Ownerships) == 0 && a.Annotation.Empty() }

// DecodeAttributes decodes the stored attributes of an RRset. Either part may be nil. The rdata
// shares memory with them.
func DecodeAttributes(ownerships, commentsAndDisabled []byte) (a Attributes, err error) {
	if a.Ownerships, err = DecodeOwnerships(ownerships); err == nil && len(commentsAndDisabled) > 0 {
		a.Annotation, err = DecodeAnnotation(commentsAndDisabled)
	}
	return a, err
}

// SameTerms reports whether two ownerships have the same owner and rights, and are both leased or
// both permanent. Ownerships that differ only by a renewal have the same terms.
func (c Ownership) SameTerms(other Ownership) bool {
	return c.Owner == other.Owner && c.Shared == other.Shared && (c.Expires == 0) == (other.Expires == 0)
}

// Restored returns c as it replaces the current ownership of its record: a renewed lease stays.
func (c Ownership) Restored(current Ownership) Ownership {
	if c.Expires != 0 {
		c.Expires = max(c.Expires, current.Expires)
	}
	return c
}

// Without returns the ownerships for which other has none with the same terms.
func (cs Ownerships) Without(t Type, other Ownerships) (out Ownerships) {
	for _, c := range cs {
		if !c.SameTerms(other.Of(t, c.RData)) {
			out = append(out, c)
		}
	}
	return out
}

// With returns the list with c in place of the ownership of the same record. It may modify the list.
func (cs Ownerships) With(t Type, c Ownership) Ownerships {
	at, found := cs.Search(t, c.RData)
	if !found {
		return slices.Insert(cs, at, c)
	}
	cs[at] = c
	return cs
}

// Equal reports whether both have the same comments and disabled records.
func (n *Annotation) Equal(other *Annotation) bool {
	return n.TTL == other.TTL && slices.Equal(n.Comments, other.Comments) && slices.EqualFunc(n.Disabled, other.Disabled, bytes.Equal)
}

// SetAttributes returns the op that replaces the attributes of an RRset.
func SetAttributes(zone, name Name, t Type, a *Attributes) (Op, error) {
	op := Op{Kind: OpAttributes, Zone: zone, Name: name, Type: t, Data: [][]byte{{}}}
	if !a.Annotation.Empty() {
		commentsAndDisabled, err := a.Annotation.Append(nil)
		if err != nil {
			return op, err
		}
		op.Data[0] = commentsAndDisabled
	}

	for i := range a.Ownerships {
		op.Data = append(op.Data, a.Ownerships[i:i+1].Append(nil))
	}
	return op, nil
}

// SetOwnership returns the op that gives one served or disabled record exactly the ownership c, except that
// a later end of its lease stays. The change must not have OpRestoring. The owner must be that of
// the Writer, unless the change overrides owners.
func SetOwnership(zone, name Name, t Type, c Ownership) Op {
	return Op{Kind: OpAttributes, Zone: zone, Name: name, Type: t, Data: [][]byte{{}, Ownerships{c}.Append(nil)}}
}

// OwnershipIfNew is SetOwnership for a record that the same change adds, and has no effect on any other. Such a
// record takes nothing from anybody, so it can get any owner without an override. The node that
// accepts the change checks whether its caller may act as that owner.
func OwnershipIfNew(zone, name Name, t Type, c Ownership) Op {
	return SetOwnership(zone, name, t, c).WithFlags(OpIfAbsent)
}

// IsOwnershipIfNew reports whether o is a result of OwnershipIfNew.
func (o *Op) IsOwnershipIfNew() bool { return o.Kind == OpAttributes && o.HasFlag(OpIfAbsent) }

// HasOwnershipsIfNew reports whether c has a result of OwnershipIfNew.
func (c *Change) HasOwnershipsIfNew() bool {
	return slices.ContainsFunc(c.Ops, func(op Op) bool { return op.IsOwnershipIfNew() })
}

// Attributes is the inverse of SetAttributes.
func (o *Op) Attributes() (Attributes, error) {
	if len(o.Data) == 0 {
		return Attributes{}, NewReason(ReasonBadAnnotation, o.Kind)
	}
	return DecodeAttributes(bytes.Join(o.Data[1:], nil), o.Data[0])
}

// ReturnAttributes returns the op that gives the records of the retained version with that serial
// the attributes that they had. It precedes the op that restores these records.
func ReturnAttributes(apex Name, serial uint32) Op {
	return Op{Kind: OpAttributes, Zone: apex, Name: apex}.WithSerial(serial)
}

// Restoring returns the marker of an undo or a rollback.
func Restoring() Op { return Op{Kind: OpRestoring, Name: Root} }

// RestoringFor is Restoring for the undo of a change that has added records for other owners than its own, as the
// load of a dump does. The undo may remove records of these owners without an override. The node that
// accepts it keeps only the owners that its caller may act as. Any owner needs OwnershipIfNewLevel.
func RestoringFor(owners []OwnerID) Op {
	op := Restoring()
	for _, owner := range owners {
		op.Data = append(op.Data, []byte(owner))
	}
	return op
}

// RestoringOwners returns the owners of the marker RestoringFor, if c has it.
func (c *Change) RestoringOwners() (owners []OwnerID) {
	if op := c.marker(OpRestoring); op != nil {
		for _, data := range op.Data {
			owners = append(owners, OwnerID(data))
		}
	}
	return owners
}

// NamesUnchanged returns the precondition that the names which a change affects in a zone have not
// changed after the log entry index, when the zone had its given serial.
func NamesUnchanged(zone Zone, index uint64) Precondition {
	data := [][]byte{binary.BigEndian.AppendUint64(nil, index)}
	return Precondition{Kind: PreNamesUnchanged, Name: zone.Apex, Serial: zone.Serial, Data: data}
}
