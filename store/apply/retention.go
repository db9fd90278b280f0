package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// Deleted zones, and content replaced by loads, are retained for a while. Their keys do not move,
// only the zone that refers to them is removed. Queries cannot find them, since they start at a
// zone.

const (
	// maxVersions is the maximum number of retained versions of one zone. Each deletion and load
	// reads all of them.
	maxVersions = 16
	// versionOverhead is the size in bytes that is added to each version, to limit the number of
	// small ones.
	versionOverhead = 512
	// maxExpired is the maximum number of versions that one entry removes because of their age.
	// Each takes about 20 microseconds.
	maxExpired = 1000
)

// retainedVersions stores former contents of zones within their limits. Each version has one key by
// apex and one by age, and counts in the total. Only a savepoint can revert its writes.
type retainedVersions struct {
	*transaction
	ch       *changeState
	journals *journalStore
}

// total returns the number and size of all retained versions.
func (rv *retainedVersions) total() codec.RetainedTotal {
	val, _ := rv.tree.Get([]byte{keyformat.RetainedAge})
	total, _ := codec.DecodeRetainedTotal(val)
	return total
}

func (rv *retainedVersions) setTotal(total codec.RetainedTotal) {
	if total.Count == 0 {
		rv.tree.Delete([]byte{keyformat.RetainedAge})
		return
	}
	rv.tree.Put([]byte{keyformat.RetainedAge}, total.Append(nil))
}

func (rv *retainedVersions) bounds() record.RetentionBounds {
	rv.key = codec.AppendSettingKey(rv.key[:0], record.SettingRetention)
	val, _ := rv.tree.Get(rv.key)
	bounds, _ := record.DecodeRetentionBounds(val)
	return bounds
}

// capacity returns the maximum size of a version in bytes.
func (rv *retainedVersions) capacity() uint64 {
	if bounds := rv.bounds(); bounds.Age > 0 {
		return bounds.Octets
	}
	return 0
}

// reportLoss records that the change has removed content that was not retained.
func (rv *retainedVersions) reportLoss() {
	rv.ch.contentLost = true
	if rv.bounds().Age > 0 && rv.ch.warning == nil {
		rv.ch.warning = record.NewReason(record.ReasonWarnNotStored)
	}
}

// retain stores a version that no zone refers to any more. It drops the oldest versions to meet the
// limits. If the version itself exceeds them, it is dropped. Call savepoint before, unless nothing
// can fail any more.
func (rv *retainedVersions) retain(apexKey []byte, version codec.Retained) (fits bool) {
	bounds := rv.bounds()
	maxBytes := rv.capacity()

	version.Index = rv.index
	version.Time = rv.time
	version.By = rv.ch.by.text
	version.Attribution = rv.ch.by.fields

	if rv.level >= record.RetainReplacedLevel { // otherwise the next entry may drop it
		maxBytes -= min(maxBytes, uint64(versionOverhead+len(version.Settings)))
	}
	version.Records, version.Bytes, fits = rv.measureContent(rv.tree.Root, version.ID, maxBytes)
	if fits && version.AttributesID() != 0 {
		var commentBytes uint64
		_, commentBytes, fits = rv.measureContent(rv.tree.Root, version.AttributesID(), maxBytes-version.Bytes)
		version.Bytes += commentBytes
	}

	if !fits {
		rv.dropContents(&version)
		return false
	}

	version.Bytes += uint64(versionOverhead + len(version.Settings))
	for list := rv.versionsOf(apexKey); len(list) >= maxVersions; list = list[1:] {
		rv.drop(apexKey, &list[0])
	}

	total := rv.total()
	for total.Count > 0 && total.Bytes+version.Bytes > bounds.Octets {
		rv.dropOldest()
		total = rv.total()
	}

	rv.tree.Put(codec.AppendRetainedKey(nil, apexKey, version.ID), version.Append(nil))
	rv.tree.Put(codec.AppendAgeKey(nil, version.Index, version.ID), apexKey)
	rv.setTotal(codec.RetainedTotal{Count: total.Count + 1, Bytes: total.Bytes + version.Bytes})
	rv.tree.written.Move(version.ID, apexKey)
	return true
}

// measureContent counts the records of some content and the bytes of its keys and values. complete
// is false if there are more than maxBytes.
func (rv *retainedVersions) measureContent(root *btree.Node, id uint32, maxBytes uint64) (records, size uint64, complete bool) {
	for _, space := range keyformat.OfContent {
		if space == keyformat.Journal || space == keyformat.AttributeJournal || space == keyformat.Archive {
			continue
		}

		prefix := keyformat.AppendID(rv.key[:0], space, id)
		var c btree.Cursor
		for ok := c.Seek(root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
			if keyformat.HoldsSet(space) {
				set := record.Set(c.Val())
				records += uint64(set.Count() + set.SigCount())
			}
			size += uint64(c.KeyLen() + len(c.Val()))
			if size > maxBytes {
				return records, size, false
			}
		}
	}
	return records, size, true
}

// versionsOf returns the versions of a zone, oldest first. They are valid until the next change.
func (rv *retainedVersions) versionsOf(apexKey []byte) (list []codec.Retained) {
	prefix := codec.AppendRetainedPrefix(nil, apexKey)
	var c btree.Cursor
	for ok := c.Seek(rv.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		version, _ := codec.DecodeRetained(bytes.Clone(c.Val()))
		list = append(list, version)
	}
	codec.SortRetained(list)
	return list
}

// unlist removes a version from the list, but not its content.
func (rv *retainedVersions) unlist(apexKey []byte, version *codec.Retained) {
	rv.tree.Delete(codec.AppendRetainedKey(nil, apexKey, version.ID))
	rv.tree.Delete(codec.AppendAgeKey(nil, version.Index, version.ID))
	total := rv.total()
	rv.setTotal(codec.RetainedTotal{Count: total.Count - 1, Bytes: total.Bytes - version.Bytes})
	rv.tree.written.Move(version.ID, apexKey)
}

// drop removes a version and its content.
func (rv *retainedVersions) drop(apexKey []byte, version *codec.Retained) {
	rv.unlist(apexKey, version)
	rv.dropContents(version)
}

// dropContents removes the content of a version and the comments deleted with it.
func (rv *retainedVersions) dropContents(version *codec.Retained) {
	rv.dropContent(version.ID)
	if id := version.AttributesID(); id != 0 {
		rv.dropContent(id)
	}
}

// oldest returns the oldest version.
func (rv *retainedVersions) oldest() (apexKey []byte, version codec.Retained, ok bool) {
	var c btree.Cursor
	if !c.Seek(rv.tree.Root, keyformat.AppendSeq(nil, keyformat.RetainedAge, 0)) || !c.HasPrefix([]byte{keyformat.RetainedAge}) {
		return nil, version, false
	}

	// The key ends with the content ID of the version, and its value is the key of the apex.
	key := c.AppendKey(nil)
	apexKey = bytes.Clone(c.Val())
	val, _ := rv.tree.Get(codec.AppendRetainedKey(nil, apexKey, binary.BigEndian.Uint32(key[len(key)-4:])))
	version, ok = codec.DecodeRetained(bytes.Clone(val))
	return apexKey, version, ok
}

func (rv *retainedVersions) dropOldest() {
	if apexKey, version, ok := rv.oldest(); ok {
		rv.drop(apexKey, &version)
	} else {
		rv.setTotal(codec.RetainedTotal{})
	}
}

// expire removes versions that have expired, and those that exceed new limits.
func (rv *retainedVersions) expire() {
	if _, kept := rv.tree.Get([]byte{keyformat.RetainedAge}); !kept {
		return
	}

	bounds := rv.bounds()
	for range maxExpired {
		apexKey, version, ok := rv.oldest()
		if !ok || (rv.time-version.Time < int64(bounds.Age)*1e9 && rv.total().Bytes <= bounds.Octets) {
			return
		}
		rv.drop(apexKey, &version)
	}
}

// dropContent removes all keys with a content id from the tree at once. Checkpoints remove them from
// the file in limited steps. Call savepoint before.
func (rv *retainedVersions) dropContent(id uint32) {
	rv.journals.drop(id, true)
	rv.tree.written.Drop(id)
	for _, space := range keyformat.OfContent {
		rv.deleteSpace(space, id)
	}
}
