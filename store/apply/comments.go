package apply

import (
	"bytes"
	"encoding/binary"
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

// attributesID returns the content id of the attributes of a zone, or 0.
func (b *batchState) attributesID(z *zoneState) uint32 {
	return codec.NotesID(b.zoneSettingValue(z.apexKey, record.ZoneNotes))
}

// ensureAttributesID is like attributesID, but allocates an id for a zone without one.
func (b *batchState) ensureAttributesID(z *zoneState) (id uint32, err error) {
	id = b.attributesID(z)
	if id != 0 {
		return id, nil
	}
	if id, err = b.newContentID(); err == nil {
		b.put(codec.AppendZoneSettingKey(nil, z.apexKey, record.ZoneNotes), binary.BigEndian.AppendUint32(nil, id))
	}
	return id, err
}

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
	z.annotated = true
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

// disabledRecords returns the disabled records of an RRset that can have owners or leases: none
// below level 7.
func (b *batchState) disabledRecords(s rrsetRef) [][]byte {
	if b.level < record.Level7 {
		return nil
	}
	return b.readCommentsAndDisabled(b.attributesID(s.z), s.name, s.t).Disabled
}

// ttlOfDisabled returns the TTL of the disabled records of an RRset, or that of tg if it has none.
func (b *batchState) ttlOfDisabled(tg *target) uint32 {
	if b.level < record.Level7 || tg.z.isLoad || tg.transferred {
		return tg.ttl
	}
	if id := b.attributesID(tg.z); id != 0 {
		if stored := b.readCommentsAndDisabled(id, tg.name, tg.t); len(stored.Disabled) > 0 {
			return stored.TTL
		}
	}
	return tg.ttl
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
	z.annotated = true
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

// readCommentsAndDisabled returns the comments and disabled records of an RRset.
func (b *batchState) readCommentsAndDisabled(id uint32, name []byte, t record.Type) record.Note {
	b.key = layout.AppendSet(b.key[:0], layout.Note, id, name, t)
	val, _ := b.tree.Get(b.key)
	n, _ := record.DecodeNote(bytes.Clone(val)) // empty if there is none
	return n
}

// writeCommentsAndDisabled stores the comments and disabled records of an RRset, or deletes them if
// n is empty.
func (b *batchState) writeCommentsAndDisabled(id uint32, owner record.Name, name []byte, t record.Type, n *record.Note) error {
	if len(n.Disabled) == 0 {
		n.TTL = 0
	}
	key := layout.AppendSet(nil, layout.Note, id, name, t)
	if n.Empty() {
		b.ch.changed = b.delete(key) || b.ch.changed
		return nil
	}
	val, err := n.Append(nil)
	if err == nil && len(val) > record.MaxNote {
		return refuse(record.ReasonNoteSize, owner, t, len(val), record.MaxNote)
	}
	if err != nil {
		return refuse(record.ReasonBadDisabled, owner, t, err)
	}
	b.ch.changed = b.put(key, val) || b.ch.changed
	return nil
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
			z.annotated, b.ch.changed = true, b.delete(key)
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
