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
func (ss *signatureStore) keepSignatures() {
	if ss.level < record.Level7 || ss.counters.Signed == 0 {
		return
	}
	ss.ch.touched = slices.DeleteFunc(ss.ch.touched, func(u undo) bool {
		if !u.had || u.key[0] != layout.RRset || record.Set(u.old).SigCount() == 0 {
			return false
		}
		z := ss.ch.zoneByID(binary.BigEndian.Uint32(u.key[1:]))
		if z == nil || z.isNew() || z.isLoad() || z.signing.started || !ss.clusterSigns(z.apexKey) {
			return false
		}
		_, name, t, _ := layout.SplitSet(u.key)
		owner, _ := record.NameFromKey(name)
		ss.val = appendUnsigned(ss.val[:0], u.old, owner, t)
		val, has := ss.tree.Get(u.key)
		if !has || !record.Set(val).EqualFold(ss.val) {
			return false
		}
		ss.tree.Put(u.key, u.old)
		return true
	})
}
