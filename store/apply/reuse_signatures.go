package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// New content of a signed zone by a load or rollback has no signatures or old ones. The signatures
// of the previous content are still valid for all unchanged RRsets. A small load thus needs as few
// new signatures as a small change.

// maxReusedSets is the maximum number of RRsets in a zone whose signatures one change reuses. Each
// takes about 2 microseconds, during which other changes wait. Larger loads reuse signatures in
// steps while they are open. Only tests change it: all nodes need the same value.
var maxReusedSets = 100_000

// MaxReusedNames is the maximum number of names for which one op reuses signatures in an open load.
// This takes about 20 ms.
const MaxReusedNames = 5000

// reuseSignatures copies the published keys of the previous content to that of z. If both are small
// enough to be compared, it also copies the NSEC or NSEC3 records and the signatures of unchanged
// RRsets.
func (ss *signatureStore) reuseSignatures(z *zoneState) {
	before := ss.tree.Freeze()
	for _, t := range [...]record.Type{record.TypeDNSKEY, record.TypeCDS, record.TypeCDNSKEY, record.TypeNSEC3PARAM} {
		key := keyformat.AppendSet(nil, keyformat.RRset, z.id, z.apexKey, t)
		if set := nameindex.SetIn(before, z.previous.id, z.apexKey, t); set != nil {
			ss.tree.Put(key, set)
		} else {
			ss.tree.Delete(key)
		}
	}

	if hasChain(before, z.id) {
		return // it was signed when it was retained, or while the load was open
	}

	if hasMoreThan(before, z.previous.id, maxReusedSets) || hasMoreThan(before, z.id, maxReusedSets) {
		return
	}

	for _, space := range chainSpaces {
		ss.deleteSpace(space, z.id)
		for key, set := range scan.SetsIn(before, space, z.previous.id) {
			ss.tree.Put(keyInContent(key, z.id), set)
		}
	}

	for key, set := range scan.SetsIn(before, keyformat.RRset, z.previous.id) {
		if set.SigCount() == 0 {
			continue
		}
		key = keyInContent(key, z.id)
		if val, has := ss.tree.Get(key); has {
			ss.copySignatures(key, val, set)
		}
	}
}

// copySignatures copies the signatures of an RRset to the one at key, if both have the same
// records.
func (ss *signatureStore) copySignatures(key []byte, val, signed record.Set) {
	_, name, t, _ := keyformat.SplitSet(key)
	if val.TTL() != signed.TTL() || !sameRecords(t, val, signed) {
		return
	}

	owner, _ := record.NameFromKey(name)
	next := val.RRset(owner, t)
	next.Sigs = signed.RRset(owner, t).Sigs
	ss.val = next.Append(ss.val[:0])
	ss.tree.Put(key, ss.val)
}

// reuseInLoad is reuseSignatures for up to n names of an open load, starting at from. It uses the
// current signatures of the zone. The signer replaces those that are invalid or expire soon. The
// caller has set a savepoint.
func (ss *signatureStore) reuseInLoad(z *zoneState, servedID uint32, from []byte, n int) {
	before := ss.tree.Freeze()
	var param []byte
	if set := nameindex.SetIn(before, servedID, z.apexKey, record.TypeNSEC3PARAM); set != nil && set.Count() == 1 {
		param = set.First()
	}

	var last []byte
	left := 4 * n // a name may have many RRsets
	for key, set := range scan.SetsFrom(before, keyformat.RRset, z.id, from) {
		_, name, t, _ := keyformat.SplitSet(key)
		if !bytes.Equal(name, last) {
			n--
			if n < 0 {
				return
			}
			ss.reuseDenials(before, servedID, z, name, last, param)
			last = append(last[:0], name...)
		}

		left--
		if left < 0 {
			return
		}

		if signed := nameindex.SetIn(before, servedID, name, t); signed != nil && signed.SigCount() > 0 && set.SigCount() == 0 {
			ss.copySignatures(key, set, signed)
		}
	}
}

// reuseDenials copies the NSEC or NSEC3 record of a name from other content to an open load. It
// does the same for names above it without data, if this is the first name below them. last is the
// previous name.
func (ss *signatureStore) reuseDenials(before *btree.Node, previousID uint32, z *zoneState, name, last, param []byte) {
	copyRRset := func(key []byte, t record.Type) {
		if set := nameindex.SetIn(before, previousID, key, t); set != nil && nameindex.SetIn(before, z.id, key, t) == nil {
			ss.tree.Put(keyformat.AppendSet(nil, keyformat.Of(t), z.id, key, t), set)
		}
	}
	copyRRset(name, record.TypeNSEC)

	// With NSEC3, empty non-terminals have records, too. Those above the previous name are done.
	isPending := func(at []byte) bool { return len(at) == len(name) || !bytes.HasPrefix(last, at) }
	for at := name; param != nil && len(at) >= len(z.apexKey) && isPending(at); at = record.ParentKey(at) {
		if key := dnssec.NSEC3Key(z.apexKey, at, param); key != nil {
			copyRRset(key, record.TypeNSEC3)
		}
		if len(at) == 0 {
			return
		}
	}
}

// hasMoreThan reports whether some content has more than n RRsets, without NSEC and NSEC3.
func hasMoreThan(root *btree.Node, id uint32, n int) bool {
	return root.Count(keyformat.AppendID(nil, keyformat.RRset, id), keyformat.AppendID(nil, keyformat.RRset, id+1)) > n
}

// keyInContent returns the key of an RRset for another content id.
func keyInContent(key []byte, id uint32) []byte {
	return append(keyformat.AppendID(make([]byte, 0, len(key)), key[0], id), key[keyformat.IDLen:]...)
}

// sameRecords reports whether two sets have the same records of type t, regardless of case.
func sameRecords(t record.Type, a, b record.Set) bool {
	if a.Count() != b.Count() {
		return false
	}
	other := b.Data()
	for it := a.Data(); it.Next(); {
		other.Next()
		if !bytes.Equal(it.RData(), other.RData()) && !record.EqualRData(t, it.RData(), other.RData()) {
			return false
		}
	}
	return true
}

// keepSignatures restores the cluster's signatures of the RRsets that a change has removed and added
// again as they were, so that they do not count as modified. Clients refresh a lease this way, which
// must not change the serial (RFC 9664 section 5.3). Call it after collectTouched.
func (ss *signatureStore) keepSignatures() {
	if ss.level < leaseRefreshLevel || ss.counters.Signed == 0 {
		return
	}
	ss.ch.touched = slices.DeleteFunc(ss.ch.touched, func(u undoEntry) bool {
		if !u.had || u.key[0] != keyformat.RRset || record.Set(u.old).SigCount() == 0 {
			return false
		}

		z := ss.ch.zoneByID(u.contentID())
		if z == nil || z.isNew() || z.isLoad() {
			return false
		}
		if z.signing.started || !ss.clusterSigns(z.apexKey) {
			return false
		}

		_, name, t, _ := keyformat.SplitSet(u.key)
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
