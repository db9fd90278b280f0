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

func (b *batchState) retainedTotal() codec.RetainedTotal {
	val, _ := b.tree.Get([]byte{layout.KeptAge})
	s, _ := codec.DecodeRetainedTotal(val)
	return s
}

func (b *batchState) setRetainedTotal(s codec.RetainedTotal) {
	if s.Count == 0 {
		b.tree.Delete([]byte{layout.KeptAge})
		return
	}
	b.tree.Put([]byte{layout.KeptAge}, s.Append(nil))
}

func (b *batchState) retentionBounds() record.KeptBounds {
	b.key = codec.AppendSettingKey(b.key[:0], record.SettingKept)
	val, _ := b.tree.Get(b.key)
	bounds, _ := record.DecodeKeptBounds(val)
	return bounds
}

// retain stores a version that no zone refers to any more. It drops the oldest versions to meet the
// limits. If the version itself exceeds them, it is dropped. Call savepoint before, unless nothing
// can fail any more.
func (b *batchState) retain(apexKey []byte, k codec.Retained) {
	bounds := b.retentionBounds()
	k.Index, k.Time, k.By, k.Attribution = b.index, b.time, b.by.text, b.by.fields
	maxBytes := uint64(0)
	if bounds.Age > 0 {
		maxBytes = bounds.Octets
	}
	var fits bool
	k.Records, k.Bytes, fits = b.measureContent(k.ID, maxBytes)
	if fits && k.NotesID() != 0 {
		var commentBytes uint64
		_, commentBytes, fits = b.measureContent(k.NotesID(), maxBytes-k.Bytes)
		k.Bytes += commentBytes
	}
	if !fits {
		b.ch.contentLost = true
		if bounds.Age > 0 && b.ch.warning == nil {
			b.ch.warning = record.NewReason(record.ReasonNoteNotStored)
		}
		b.dropContents(&k)
		return
	}
	k.Bytes += uint64(versionOverhead + len(k.Settings))
	for list := b.retainedOf(apexKey); len(list) >= maxVersions; list = list[1:] {
		b.dropRetained(apexKey, &list[0])
	}
	s := b.retainedTotal()
	for s.Count > 0 && s.Bytes+k.Bytes > bounds.Octets {
		b.dropOldestRetained()
		s = b.retainedTotal()
	}
	b.tree.Put(codec.AppendRetainedKey(nil, apexKey, k.ID), k.Append(nil))
	b.tree.Put(codec.AppendAgeKey(nil, k.Index, k.ID), apexKey)
	b.setRetainedTotal(codec.RetainedTotal{Count: s.Count + 1, Bytes: s.Bytes + k.Bytes})
	b.tree.written.Move(k.ID, apexKey)
}

// measureContent counts the records of some content and the bytes of its keys and values. complete
// is false if there are more than maxBytes.
func (b *batchState) measureContent(id uint32, maxBytes uint64) (records, size uint64, complete bool) {
	for _, space := range layout.OfContent {
		if space == layout.Journal || space == layout.AttributeJournal {
			continue
		}
		prefix := layout.AppendID(b.key[:0], space, id)
		var c tree.Cursor
		for ok := c.Seek(b.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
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

// retainedOf returns the versions of a zone, oldest first. They are valid until the next change.
func (b *batchState) retainedOf(apexKey []byte) (list []codec.Retained) {
	prefix := codec.AppendRetainedPrefix(nil, apexKey)
	var c tree.Cursor
	for ok := c.Seek(b.tree.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		k, _ := codec.DecodeRetained(bytes.Clone(c.Val()))
		list = append(list, k)
	}
	codec.SortRetained(list)
	return list
}

// unlistRetained removes a version from the list, but not its content.
func (b *batchState) unlistRetained(apexKey []byte, k *codec.Retained) {
	b.tree.Delete(codec.AppendRetainedKey(nil, apexKey, k.ID))
	b.tree.Delete(codec.AppendAgeKey(nil, k.Index, k.ID))
	s := b.retainedTotal()
	b.setRetainedTotal(codec.RetainedTotal{Count: s.Count - 1, Bytes: s.Bytes - k.Bytes})
	b.tree.written.Move(k.ID, apexKey)
}

// dropRetained removes a version and its content.
func (b *batchState) dropRetained(apexKey []byte, k *codec.Retained) {
	b.unlistRetained(apexKey, k)
	b.dropContents(k)
}

// dropContents removes the content of a version and the comments deleted with it.
func (b *batchState) dropContents(k *codec.Retained) {
	b.dropContent(k.ID)
	if id := k.NotesID(); id != 0 {
		b.dropContent(id)
	}
}

// oldestRetained returns the oldest version.
func (b *batchState) oldestRetained() (apexKey []byte, k codec.Retained, ok bool) {
	var c tree.Cursor
	if !c.Seek(b.tree.Root, layout.AppendSeq(nil, layout.KeptAge, 0)) || !c.HasPrefix([]byte{layout.KeptAge}) {
		return nil, k, false
	}
	key := c.AppendKey(nil)
	apexKey = bytes.Clone(c.Val())
	val, _ := b.tree.Get(codec.AppendRetainedKey(nil, apexKey, binary.BigEndian.Uint32(key[len(key)-4:])))
	k, ok = codec.DecodeRetained(bytes.Clone(val))
	return apexKey, k, ok
}

func (b *batchState) dropOldestRetained() {
	if apexKey, k, ok := b.oldestRetained(); ok {
		b.dropRetained(apexKey, &k)
	} else {
		b.setRetainedTotal(codec.RetainedTotal{})
	}
}

// expireRetained removes versions that have expired, and those that exceed new limits.
func (b *batchState) expireRetained() {
	if _, kept := b.tree.Get([]byte{layout.KeptAge}); !kept {
		return
	}
	bounds := b.retentionBounds()
	for range maxExpired {
		apexKey, k, ok := b.oldestRetained()
		if !ok || b.time-k.Time < int64(bounds.Age)*1e9 && b.retainedTotal().Bytes <= bounds.Octets {
			return
		}
		b.dropRetained(apexKey, &k)
	}
}

// dropContent removes all keys with a content id from the tree at once. Fold removes them from the
// file in limited steps. Call savepoint before.
func (b *batchState) dropContent(id uint32) {
	b.dropJournal(id)
	b.tree.written.Drop(id)
	for _, space := range layout.OfContent {
		b.deleteSpace(space, id)
	}
}
