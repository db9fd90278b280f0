package apply

import (
	"encoding/binary"
	"slices"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// keepSignatures restores the cluster's signatures of the RRsets that a change has removed and added
// again as they were, so that they do not count as modified. Clients refresh a lease this way, which
// must not change the serial (RFC 9664 section 5.3). Call it after collectTouched.
func (b *batchState) keepSignatures() {
	if b.level < record.Level7 || b.counters.Signed == 0 {
		return
	}
	b.ch.touched = slices.DeleteFunc(b.ch.touched, func(u undo) bool {
		if !u.had || u.key[0] != layout.RRset || record.Set(u.old).SigCount() == 0 {
			return false
		}
		z := b.ch.zoneByID(binary.BigEndian.Uint32(u.key[1:]))
		if z == nil || z.isNew() || z.isLoad() || z.signing.started || !b.clusterSigns(z.apexKey) {
			return false
		}
		_, name, t, _ := layout.SplitSet(u.key)
		owner, _ := record.NameFromKey(name)
		b.val = appendUnsigned(b.val[:0], u.old, owner, t)
		val, has := b.tree.Get(u.key)
		if !has || !record.Set(val).EqualFold(b.val) {
			return false
		}
		b.tree.Put(u.key, u.old)
		return true
	})
}
