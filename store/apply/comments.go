package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// Notes are comments and disabled records that users store with RRsets. Queries never return them.
// They are separate content, whose id is a setting of the zone. They therefore stay when the data
// of the zone is replaced, and are deleted, retained and restored with the zone without being
// moved.

// setCommentsAndDisabled applies OpNote.
func (b *batchState) setCommentsAndDisabled(op *record.Op) error {
	if op.Type == 0 && len(op.Data) == 0 && op.Zone == "" {
		return b.dropComments(op.Owner)
	}
	if op.Type.Meta() && !op.Type.Local() || len(op.Data) == 0 || op.Flags != 0 {
		return refuse(record.ReasonBadNote, op.Kind)
	}
	if err := checkTTL(op.TTL); err != nil {
		return err
	}
	disabled, err := b.checkRData(op.Type, op.Data[1:])
	if err != nil {
		return err
	}
	b.name = op.Owner.AppendKey(b.name[:0])
	z, err := b.zoneFor(op.Zone, op.Owner, b.name, op.Type)
	if err != nil {
		return err
	}
	id, err := b.ensureAttributesID(z)
	if err != nil {
		return err
	}
	n := b.readCommentsAndDisabled(id, b.name, op.Type)
	if len(op.Data[0]) > 0 {
		if n.Comments, err = record.DecodeComments(op.Data[0]); err != nil {
			return refuse(record.ReasonBadComments, op.Owner, op.Type, err)
		}
		for i := range n.Comments {
			if c := &n.Comments[i]; c.Time == 0 {
				c.Time = uint64(max(b.time, 0)) / 1e9
			}
		}
	}
	if len(disabled) > 0 {
		n.TTL, n.Disabled = op.TTL, union(op.Type, n.Disabled, disabled)
	}
	z.writes |= clientAttributes
	if err := b.writeCommentsAndDisabled(id, op.Owner, b.name, op.Type, &n); err != nil || len(disabled) == 0 {
		return err
	}
	return b.ownDisabled(rrsetRef{z, op.Owner.Key(), op.Type}, op)
}

// ownDisabled gives the records that an OpNote disables the owner and the lease of the writer,
// like records that it adds.
func (b *batchState) ownDisabled(s rrsetRef, op *record.Op) error {
	w := &b.ch.writer
	if b.level < record.Level7 || *w == (record.Writer{}) || !record.Claimable(s.t, s.z.isApex(s.name)) {
		return nil
	}
	return b.assignOwnership(s, &record.Op{Kind: record.OpNote, Owner: op.Owner, Data: op.Data[1:]}, b.readOwnership(s))
}

// removesOnlyDisabled reports whether an op removes disabled records next to a POOL or an ALIAS,
// which would refuse any op on served ones.
func (b *batchState) removesOnlyDisabled(op *record.Op) bool {
	if b.level < record.Level7 || op.Kind != record.OpRemove || len(op.Data) == 0 || !b.excludedBySource(op.Type) {
		return false
	}
	s, err := b.resolveSet(op)
	if err != nil || !b.hasSource(s.z, s.name) {
		return false
	}
	_, err = b.checkRData(op.Type, op.Data)
	return err == nil && len(record.WithoutRDataFold(op.Type, op.Data, b.disabledRecords(s))) == 0
}

// updateDisabled applies the flag OpNoted after an op.
func (b *batchState) updateDisabled(op *record.Op) error {
	b.name = op.Owner.AppendKey(b.name[:0])
	z, err := b.zoneFor(op.Zone, op.Owner, b.name, op.Type)
	if err != nil {
		return err
	}
	id := b.attributesID(z)
	if id == 0 {
		return nil
	}
	b.key = layout.AppendSet(b.key[:0], layout.Note, id, b.name, op.Type)
	if val, ok := b.tree.Get(b.key); !ok || op.Kind != record.OpRemoveRRset && record.DisabledIn(val) == 0 {
		return nil // most RRsets have none, or only comments
	}
	z.writes |= clientAttributes
	n := b.readCommentsAndDisabled(id, b.name, op.Type)
	switch op.Kind {
	case record.OpRemoveRRset:
		n = record.Note{}
	case record.OpReplaceRRset:
		n.Disabled = nil
	case record.OpAdd, record.OpRemove:
		n.Disabled = slices.DeleteFunc(n.Disabled, func(d []byte) bool { return contains(op.Type, op.Data, d) })
	}
	return b.writeCommentsAndDisabled(id, op.Owner, b.name, op.Type, &n)
}

// dropComments removes all comments and disabled records of a zone.
func (b *batchState) dropComments(apex record.Name) error {
	z := b.zoneAt(apex.AppendKey(b.name[:0]))
	if z == nil {
		return refuse(record.ReasonNoSuchZone, apex)
	}
	id := b.attributesID(z)
	if id == 0 {
		b.ch.absentTargets++
		return nil
	}
	if b.level >= record.Level7 { // one by one, so that the history has them
		for key := range (scan.Reader{Root: b.tree.Freeze()}).Prefix(layout.AppendID(nil, layout.Note, id)) {
			z.writes |= clientAttributes
			b.ch.changed = b.delete(key)
			b.ch.removed++
		}
		return nil
	}
	b.savepoint()
	var c tree.Cursor
	if ownerships := layout.AppendID(nil, layout.Claim, id); c.Seek(b.tree.Root, ownerships) && c.HasPrefix(ownerships) {
		b.deleteSpace(layout.Note, id) // the ownerships keep the id
	} else {
		b.dropContent(id)
		b.delete(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneNotes))
	}
	b.ch.changed = true
	b.ch.removed++
	return nil
}
