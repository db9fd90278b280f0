package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// Users store comments and disabled records with RRsets. Queries never return them.
// They are separate content, whose id is a setting of the zone. They therefore stay when the data
// of the zone is replaced, and are deleted, retained and restored with the zone without being
// moved.

// setCommentsAndDisabled applies OpNote.
func (ar *attributeRules) setCommentsAndDisabled(op *record.Op) error {
	if op.Type == 0 && len(op.Data) == 0 && op.Zone == "" {
		return ar.dropComments(op.Owner)
	}
	if (op.Type.Meta() && !op.Type.Local()) || len(op.Data) == 0 || op.Flags != 0 {
		return refuse(record.ReasonBadNote, op.Kind)
	}
	if err := checkTTL(op.TTL); err != nil {
		return err
	}
	disabled, err := ar.rrsets.checkRData(op.Type, op.Data[1:])
	if err != nil {
		return err
	}
	ar.name = op.Owner.AppendKey(ar.name[:0])
	z, err := ar.ch.zoneFor(op.Zone, op.Owner, ar.name, op.Type)
	if err != nil {
		return err
	}
	id, err := ar.attributes.ensureID(z)
	if err != nil {
		return err
	}
	n := ar.attributes.readCommentsAndDisabled(id, ar.name, op.Type)
	if len(op.Data[0]) > 0 {
		if n.Comments, err = record.DecodeComments(op.Data[0]); err != nil {
			return refuse(record.ReasonBadComments, op.Owner, op.Type, err)
		}
		for i := range n.Comments {
			if c := &n.Comments[i]; c.Time == 0 {
				c.Time = uint64(max(ar.time, 0)) / 1e9
			}
		}
	}
	if len(disabled) > 0 {
		n.TTL, n.Disabled = op.TTL, union(op.Type, n.Disabled, disabled)
	}
	z.writes |= clientAttributes
	if err := ar.attributes.writeCommentsAndDisabled(id, op.Owner, ar.name, op.Type, &n); err != nil || len(disabled) == 0 {
		return err
	}
	return ar.ownDisabled(rrsetRef{z, op.Owner.Key(), op.Type}, op)
}

// ownDisabled gives the records that an OpNote disables the owner and the lease of the writer,
// like records that it adds.
func (ar *attributeRules) ownDisabled(s rrsetRef, op *record.Op) error {
	w := &ar.ch.writer
	if ar.level < ownedValueLevel || *w == (record.Writer{}) || !record.Claimable(s.t, s.z.isApex(s.name)) {
		return nil
	}
	return ar.assignOwnership(s, &record.Op{Kind: record.OpNote, Owner: op.Owner, Data: op.Data[1:]}, ar.attributes.readOwnership(s))
}

// removesOnlyDisabled reports whether an op removes disabled records next to a POOL or an ALIAS,
// which would refuse any op on served ones.
func (ar *attributeRules) removesOnlyDisabled(op *record.Op) bool {
	if ar.level < record.AttributesLevel || op.Kind != record.OpRemove || len(op.Data) == 0 || !ar.rrsets.excludedBySource(op.Type) {
		return false
	}
	s, err := ar.ch.resolveSet(op)
	if err != nil || !ar.rrsets.hasSource(s.z, s.name) {
		return false
	}
	_, err = ar.rrsets.checkRData(op.Type, op.Data)
	return err == nil && len(record.WithoutRDataFold(op.Type, op.Data, ar.attributes.disabledRecords(s))) == 0
}

// updateDisabled applies the flag OpNoted after an op.
func (ar *attributeRules) updateDisabled(op *record.Op) error {
	ar.name = op.Owner.AppendKey(ar.name[:0])
	z, err := ar.ch.zoneFor(op.Zone, op.Owner, ar.name, op.Type)
	if err != nil {
		return err
	}
	id := ar.attributes.idOf(z)
	if id == 0 {
		return nil
	}
	ar.key = layout.AppendSet(ar.key[:0], layout.Note, id, ar.name, op.Type)
	if val, ok := ar.tree.Get(ar.key); !ok || (op.Kind != record.OpRemoveRRset && record.DisabledIn(val) == 0) {
		return nil // most RRsets have none, or only comments
	}
	z.writes |= clientAttributes
	n := ar.attributes.readCommentsAndDisabled(id, ar.name, op.Type)
	switch op.Kind {
	case record.OpRemoveRRset:
		n = record.Note{}
	case record.OpReplaceRRset:
		n.Disabled = nil
	case record.OpAdd, record.OpRemove:
		n.Disabled = slices.DeleteFunc(n.Disabled, func(d []byte) bool { return contains(op.Type, op.Data, d) })
	}
	return ar.attributes.writeCommentsAndDisabled(id, op.Owner, ar.name, op.Type, &n)
}

// dropComments removes all comments and disabled records of a zone.
func (ar *attributeRules) dropComments(apex record.Name) error {
	z := ar.ch.zoneAt(apex.AppendKey(ar.name[:0]))
	if z == nil {
		return refuse(record.ReasonNoSuchZone, apex)
	}
	id := ar.attributes.idOf(z)
	if id == 0 {
		ar.ch.absentTargets++
		return nil
	}
	if ar.level >= record.AttributesLevel { // one by one, so that the history has them
		for key := range (scan.Reader{Root: ar.tree.Freeze()}).Prefix(layout.AppendID(nil, layout.Note, id)) {
			z.writes |= clientAttributes
			ar.ch.changed = ar.delete(key)
			ar.ch.removed++
		}
		return nil
	}
	ar.savepoint()
	var c tree.Cursor
	if ownerships := layout.AppendID(nil, layout.Claim, id); c.Seek(ar.tree.Root, ownerships) && c.HasPrefix(ownerships) {
		ar.deleteSpace(layout.Note, id) // the ownerships keep the id
	} else {
		ar.retained.dropContent(id)
		ar.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneNotes))
	}
	ar.ch.changed = true
	ar.ch.removed++
	return nil
}
