package apply

import (
	"bytes"
	"encoding/binary"

	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/tree"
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

func (rv *retainedVersions) total() codec.RetainedTotal {
	val, _ := rv.tree.Get([]byte{layout.KeptAge})
	s, _ := codec.DecodeRetainedTotal(val)
	return s
}

func (rv *retainedVersions) setTotal(s codec.RetainedTotal) {
	if s.Count == 0 {
		rv.tree.Delete([]byte{layout.KeptAge})
		return
	}
	rv.tree.Put([]byte{layout.KeptAge}, s.Append(nil))
}

func (rv *retainedVersions) bounds() record.KeptBounds {
	rv.key = codec.AppendSettingKey(rv.key[:0], record.SettingKept)
	val, _ := rv.tree.Get(rv.key)
	bounds, _ := record.DecodeKeptBounds(val)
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
		rv.ch.warning = record.NewReason(record.ReasonNoteNotStored)
	}
}

// retain stores a version that no zone refers to any more. It drops the oldest versions to meet the
// limits. If the version itself exceeds them, it is dropped. Call savepoint before, unless nothing
// can fail any more.
func (rv *retainedVersions) retain(apexKey []byte, k codec.Retained) (fits bool) {
	bounds := rv.bounds()
	maxBytes := rv.capacity()
	k.Index = rv.index
	k.Time = rv.time
	k.By = rv.ch.by.text
	k.Attribution = rv.ch.by.fields
	if rv.level >= record.RetainReplacedLevel { // otherwise the next entry may drop it
		maxBytes -= min(maxBytes, uint64(versionOverhead+len(k.Settings)))
	}
	k.Records, k.Bytes, fits = rv.measureContent(rv.tree.Root, k.ID, maxBytes)
	if fits && k.NotesID() != 0 {
		var commentBytes uint64
		_, commentBytes, fits = rv.measureContent(rv.tree.Root, k.NotesID(), maxBytes-k.Bytes)
		k.Bytes += commentBytes
	}
	if !fits {
		rv.dropContents(&k)
		return false
	}
	k.Bytes += uint64(versionOverhead + len(k.Settings))
	for list := rv.versionsOf(apexKey); len(list) >= maxVersions; list = list[1:] {
		rv.drop(apexKey, &list[0])
	}
	s := rv.total()
	for s.Count > 0 && s.Bytes+k.Bytes > bounds.Octets {
		rv.dropOldest()
		s = rv.total()
	}
	rv.tree.Put(codec.AppendRetainedKey(nil, apexKey, k.ID), k.Append(nil))
	rv.tree.Put(codec.AppendAgeKey(nil, k.Index, k.ID), apexKey)
	rv.setTotal(codec.RetainedTotal{Count: s.Count + 1, Bytes: s.Bytes + k.Bytes})
	rv.tree.written.Move(k.ID, apexKey)
	return true
}

// measureContent counts the records of some content and the bytes of its keys and values. complete
// is false if there are more than maxBytes.
func (rv *retainedVersions) measureContent(root *tree.Node, id uint32, maxBytes uint64) (records, size uint64, complete bool) {
	for _, space := range layout.OfContent {
		if space == layout.Journal || space == layout.AttributeJournal {
			continue
		}
		prefix := layout.AppendID(rv.key[:0], space, id)
		var c tree.Cursor
		for ok := c.Seek(root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
			if layout.HoldsSet(space) {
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
	var c tree.Cursor
	for ok := c.Seek(rv.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		k, _ := codec.DecodeRetained(bytes.Clone(c.Val()))
		list = append(list, k)
	}
	codec.SortRetained(list)
	return list
}

// unlist removes a version from the list, but not its content.
func (rv *retainedVersions) unlist(apexKey []byte, k *codec.Retained) {
	rv.tree.Delete(codec.AppendRetainedKey(nil, apexKey, k.ID))
	rv.tree.Delete(codec.AppendAgeKey(nil, k.Index, k.ID))
	s := rv.total()
	rv.setTotal(codec.RetainedTotal{Count: s.Count - 1, Bytes: s.Bytes - k.Bytes})
	rv.tree.written.Move(k.ID, apexKey)
}

// drop removes a version and its content.
func (rv *retainedVersions) drop(apexKey []byte, k *codec.Retained) {
	rv.unlist(apexKey, k)
	rv.dropContents(k)
}

// dropContents removes the content of a version and the comments deleted with it.
func (rv *retainedVersions) dropContents(k *codec.Retained) {
	rv.dropContent(k.ID)
	if id := k.NotesID(); id != 0 {
		rv.dropContent(id)
	}
}

// oldest returns the oldest version.
func (rv *retainedVersions) oldest() (apexKey []byte, k codec.Retained, ok bool) {
	var c tree.Cursor
	if !c.Seek(rv.tree.Root, layout.AppendSeq(nil, layout.KeptAge, 0)) || !c.HasPrefix([]byte{layout.KeptAge}) {
		return nil, k, false
	}
	key := c.AppendKey(nil)
	apexKey = bytes.Clone(c.Val())
	val, _ := rv.tree.Get(codec.AppendRetainedKey(nil, apexKey, binary.BigEndian.Uint32(key[len(key)-4:])))
	k, ok = codec.DecodeRetained(bytes.Clone(val))
	return apexKey, k, ok
}

func (rv *retainedVersions) dropOldest() {
	if apexKey, k, ok := rv.oldest(); ok {
		rv.drop(apexKey, &k)
	} else {
		rv.setTotal(codec.RetainedTotal{})
	}
}

// expire removes versions that have expired, and those that exceed new limits.
func (rv *retainedVersions) expire() {
	if _, kept := rv.tree.Get([]byte{layout.KeptAge}); !kept {
		return
	}
	bounds := rv.bounds()
	for range maxExpired {
		apexKey, k, ok := rv.oldest()
		if !ok || (rv.time-k.Time < int64(bounds.Age)*1e9 && rv.total().Bytes <= bounds.Octets) {
			return
		}
		rv.drop(apexKey, &k)
	}
}

// dropContent removes all keys with a content id from the tree at once. Fold removes them from the
// file in limited steps. Call savepoint before.
func (rv *retainedVersions) dropContent(id uint32) {
	rv.journals.drop(id)
	rv.tree.written.Drop(id)
	for _, space := range layout.OfContent {
		rv.deleteSpace(space, id)
	}
}
