package apply

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// Most RRsets of a large zone arrive as OpLoadSets in canonical order. RRsets after all others of
// the load need no comparison with these. They are checked together, as for a zone import, and
// stored as whole pages.

// loadSets applies OpLoadSets.
func (b *batchState) loadSets(op *record.Op) error {
	z, err := b.findLoad(op.Load)
	if err != nil {
		return err
	}
	if !op.Owner.Equal(z.apex) {
		return refuse(record.ReasonOtherLoad, op.Owner, z.apex)
	}
	if b.appendToLoad(z, op) {
		return nil
	}
	for _, d := range op.Data {
		relative, t, set, err := record.ImportedSet(d).Split()
		if err != nil {
			return refuseError(record.CauseFormat, err)
		}
		add := record.Op{Kind: record.OpLoadAdd, Flags: op.Flags, Load: op.Load, Type: t, TTL: set.TTL()}
		add.Owner = set.Owner(record.Name(relative) + z.apex.Lower())
		for it := set.Data(); it.Next(); {
			add.Data = append(add.Data, it.RData())
		}
		if err := b.loadAdd(&add); err != nil {
			return err
		}
	}
	return nil
}

// appendToLoad applies an OpLoadSets if its RRsets are valid, sorted and after all others of the
// load. Otherwise it does nothing and returns false.
func (b *batchState) appendToLoad(z *zoneState, op *record.Op) bool {
	if len(op.Data) == 0 || b.level < record.Level4 || z.loadInfo.Flags&record.OpSigner != 0 || b.hasOrphanSignatures(z) {
		return false
	}
	in, records, hasSources := &b.importing, 0, scan.HasSets(b.tree.Root, layout.Maker, z.id)
	in.reset()
	for i, d := range op.Data {
		relative, t, set, err := record.ImportedSet(d).Split()
		if err != nil || in.appendRRset(z.apex, relative, t, set) != nil {
			return false
		}
		if i == 0 && !b.isAfterLoad(z, in.keys[:len(in.keys)-3]) {
			return false
		}
		if hasSources && b.excludedBySource(t) && b.hasSource(z, in.lastOwner()) {
			return false
		}
		records += set.Count()
	}
	b.savepoint()
	prefix := layout.AppendID(nil, layout.RRset, z.id)
	items, start := make([]tree.Item, len(in.ends)), 0
	for i, end := range in.ends {
		items[i] = tree.Item{Prefix: prefix, Suffix: in.keys[start:end], Val: in.sets[i]}
		start = end
	}
	b.tree.PutRun(items)
	b.ch.changed = true
	z.loadInfo.Count += uint64(records)
	z.known.withoutDNAME = nil // there may be a DNAME record
	return true
}

// isAfterLoad reports whether a name sorts after all names of a load and is not below a DNAME
// record.
func (b *batchState) isAfterLoad(z *zoneState, name []byte) bool {
	var c tree.Cursor
	c.Seek(b.tree.Root, binary.BigEndian.AppendUint32([]byte{layout.RRset}, z.id+1))
	if c.Prev() && c.HasPrefix(layout.AppendID(b.key[:0], layout.RRset, z.id)) {
		b.key = c.AppendKey(b.key[:0])
		if last := b.key[layout.IDLen : len(b.key)-3]; string(last) >= string(name) {
			return false
		}
	}
	for len(name) > len(z.apexKey) {
		name = record.ParentKey(name)
		b.key = layout.AppendSet(b.key[:0], layout.RRset, z.id, name, record.TypeDNAME)
		if _, hidden := b.tree.Get(b.key); hidden {
			return false
		}
	}
	return true
}
