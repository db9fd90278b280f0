package apply

import (
	"bytes"
	"encoding/binary"
	"math"
	"slices"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/journal"
	"github.com/eider-dns/eider/store/record"
)

// checkNamesUnchanged evaluates PreNamesUnchanged. It reads the journals backwards to the log index in
// the precondition, and refuses the change if a diff affects one of the names of its ops.
func (pr *preconditionRules) checkNamesUnchanged(p *record.Precondition, z *zoneState) error {
	if z == nil {
		return refuse(record.ReasonNoSuchZone, p.Name)
	}
	if len(p.Data) != 1 || len(p.Data[0]) != 8 {
		return refuse(record.ReasonUnknownPre, p.Kind)
	}

	index := binary.BigEndian.Uint64(p.Data[0])
	scope := scopeOf(pr.ch.ops, z.apex)
	scope.ignoresSerial = pr.level >= record.UndoLevel
	serial := z.serial
	budget := maxUnchangedDiffs

	for _, space := range [...]byte{keyformat.Journal, keyformat.AttributeJournal} {
		prefix := keyformat.AppendID(nil, space, z.id)
		var c btree.Cursor
		c.Seek(pr.tree.Root, binary.BigEndian.AppendUint64(bytes.Clone(prefix), math.MaxUint64))
		for c.Prev() && c.HasPrefix(prefix) {
			isHead := c.KeyLen() <= len(prefix)
			if isHead || journal.Encoded(c.Val()).Index() <= index {
				break
			}

			d, ok := journal.Encoded(c.Val()).Decode()
			budget--
			if budget < 0 || !ok || scope.isAffectedBy(&d) {
				return refuse(record.ReasonNamesChanged, p.Name)
			}

			if space == keyformat.Journal {
				serial = d.From
			}
		}
	}

	if serial != p.Serial { // the journal lacks later changes
		return refuse(record.ReasonNamesChanged, p.Name)
	}
	return nil
}

// changeScope is the part of a zone that a change affects.
type changeScope struct {
	names map[record.Name]bool // in lower case
	soa   bool                 // it writes the SOA record
	all   bool                 // it deletes the zone or returns it to a retained version

	ignoresSerial bool // a new serial alone does not affect the SOA record
}

// scopeOf returns the part of the zone apex that ops affect. Ops on records count only if they name
// their zone.
func scopeOf(ops []record.Op, apex record.Name) changeScope {
	s := changeScope{names: map[record.Name]bool{}}
	for i := range ops {
		switch op := &ops[i]; {
		case op.Kind == record.OpZoneReturn, op.Kind == record.OpZoneDelete:
			s.all = s.all || op.Name.Equal(apex)
		case op.Zone.Equal(apex):
			s.names[op.Name.Lower()] = true
			s.soa = s.soa || op.Type == record.TypeSOA
		}
	}
	return s
}

func (s *changeScope) isAffectedBy(d *journal.Diff) bool {
	d.DropSignatures()
	isAffected := func(set record.RRset) bool {
		if set.Type == record.TypeSOA || set.Type == record.TypeZONEMD { // they change with each serial
			return s.soa && (!s.ignoresSerial || d.ChangesSOA())
		}
		return s.all || s.names[set.Name.Lower()]
	}
	affectsAttributes := func(a journal.AttributeDiff) bool { return s.all || s.names[a.Name] }

	if d.Start || d.Deleted {
		return true
	}
	return slices.ContainsFunc(d.Removed, isAffected) || slices.ContainsFunc(d.Added, isAffected) ||
		slices.ContainsFunc(d.Attributes, affectsAttributes)
}
