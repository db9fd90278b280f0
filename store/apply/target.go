package apply

import (
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
)

// target is the RRset that an op changes.
type target struct {
	z           *zoneState
	owner       record.Name
	name        []byte // key of owner
	t           record.Type
	data        [][]byte // checked
	ttl         uint32
	keepTTL     bool
	lenient     bool
	update      bool // according to the rules of RFC 2136, section 3.4.2
	transferred bool // from the primary of a secondary zone
	replace     bool // the records replace the existing ones, including their case
	replaceAll  bool // the VIEW records replace all others of the name

	neighbors *neighbors // result of findNeighbors, if nothing was written since
}

// hasOrphanSignatures reports whether z has signatures without the RRset that they cover.
func (b *batchState) hasOrphanSignatures(z *zoneState) bool {
	if !z.noOrphans {
		b.key = layout.AppendID(b.key[:0], layout.Orphan, z.id)
		var c tree.Cursor
		z.noOrphans = !c.Seek(b.tree.Root, b.key) || !c.HasPrefix(b.key)
	}
	return !z.noOrphans
}

// findRRset returns an RRset. If it does not exist, it may return only signatures, as an orphan.
// The Set is valid until the next write.
func (b *batchState) findRRset(z *zoneState, name []byte, t record.Type) (set record.Set, had, orphan bool) {
	b.setData, b.setSigs = b.setData[:0], b.setSigs[:0]
	b.key = layout.AppendSet(b.key[:0], layout.Of(t), z.id, name, t)
	if val, ok := b.tree.Get(b.key); ok {
		return val, true, false
	}
	b.key[0] = layout.Orphan
	val, ok := b.tree.Get(b.key)
	return val, false, ok
}

// unpack copies a set to setData and setSigs.
func (b *batchState) unpack(set record.Set) {
	b.setData, b.setSigs = b.setData[:0], b.setSigs[:0]
	it := set.Data()
	for it.Next() {
		b.setData = append(b.setData, it.RData())
	}
	it = set.Sigs()
	for it.Next() {
		b.setSigs = append(b.setSigs, it.RData())
	}
}
