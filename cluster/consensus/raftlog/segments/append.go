package segments

import (
	"fmt"
	"path/filepath"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/store/util/disk"
)

// StoreLog appends one entry.
func (l *Log) StoreLog(e *raft.Log) error { return l.StoreLogs([]*raft.Log{e}) }

// StoreLogs appends entries durably and atomically. After a failed write, the state of the disk is
// unknown: all changes are rejected until the directory is reopened.
func (l *Log) StoreLogs(entries []*raft.Log) error {
	if len(entries) == 0 {
		return nil
	}
	l.writeMu.Lock()
	defer l.writeMu.Unlock()

	// nextIndex is 0 if the log may start at any index.
	continuesLog := entries[0].Index != 0 && (l.nextIndex == 0 || entries[0].Index == l.nextIndex)
	for i, e := range entries {
		if !continuesLog || e.Index != entries[0].Index+uint64(i) {
			return fmt.Errorf("append entry %d: expected entry %d", e.Index, l.nextIndex+uint64(i))
		}
	}

	b := append(l.buffer[:0], make([]byte, recordHeaderSize)...)
	ends := make([]int, len(entries))
	for i, e := range entries {
		b = appendEntry(b, e)
		ends[i] = len(b)
	}

	at, seg, err := l.writeRecord(record{kind: kindEntries, index: entries[0].Index, count: uint32(len(entries)), epoch: l.epoch}, b)
	if err != nil {
		return err
	}
	l.nextIndex = entries[0].Index + uint64(len(entries))

	l.mu.Lock()
	defer l.mu.Unlock()
	if len(l.locations) == 0 {
		l.first = entries[0].Index
	}
	from := recordHeaderSize
	for _, end := range ends {
		l.locations = append(l.locations, location{seg, uint32(at + int64(from)), uint32(end - from)})
		from = end
	}
	return nil
}

// writeRecord writes and syncs a record, and returns its offset and segment. b contains room for the
// header, followed by the body; it is overwritten, and may become l.buffer. The caller holds writeMu.
func (l *Log) writeRecord(r record, b []byte) (at int64, seg *segment, err error) {
	if l.writeErr != nil {
		return 0, nil, l.writeErr
	}

	b = append(b, make([]byte, recordMarkSize)...)
	l.buffer = b[:0]
	if cap(b) > DefaultSize {
		l.buffer = nil // such large batches are rare
	}

	seg = l.segments[len(l.segments)-1]
	if l.nextOffset+int64(len(b)) > int64(seg.header.size) {
		if err := l.startSegment(len(b)); err != nil {
			return 0, nil, err // nothing was written
		}
		seg = l.segments[len(l.segments)-1]
	}

	at = l.nextOffset
	r.previousCRC = l.lastCRC
	r.encode(b, seg.header.salt, at)
	if _, err = seg.file.WriteAt(b, at); err == nil { //chaos:segment-write
		err = syncData(seg.file) //chaos:segment-written
	}
	if err != nil {
		l.writeErr = fmt.Errorf("write to %s: %w", seg.name, err)
		return 0, nil, l.writeErr
	}

	l.nextOffset = at + int64(len(b))
	l.lastCRC = r.crc
	if l.nextOffset > int64(seg.header.size)/2 {
		l.spare.prepare(l.options.Disk, filepath.Join(l.dir, spareName), l.segmentSize(seg.header.seq+1), seg.header.seq)
	}
	return at, seg, nil
}

// segmentSize returns the size of a segment in bytes, unless a single append is larger.
func (l *Log) segmentSize(seq uint64) int {
	return min(l.options.Size, firstSize<<min(seq-1, 10)) // ten doublings reach maxSize
}

// startSegment starts a segment with room for a record of the given size. If it fails, usually
// because the disk is full, the log remains unchanged.
func (l *Log) startSegment(need int) error {
	seq := uint64(1)
	if n := len(l.segments); n > 0 {
		seq = l.segments[n-1].header.seq + 1
	}
	size := max(l.segmentSize(seq), (sectorSize+need+sectorSize-1)/sectorSize*sectorSize) // header and record, in whole sectors
	if size > maxSize {
		return fmt.Errorf("append %d bytes: the limit is %d", need, maxSize-sectorSize)
	}

	h := header{
		size:        uint32(size),
		epoch:       l.epoch,
		seq:         seq,
		firstIndex:  l.nextIndex,
		salt:        newSalt(),
		id:          l.options.ID,
		previousCRC: l.lastCRC,
	}

	tmp := filepath.Join(l.dir, spareName)
	f, err := l.spare.get(l.options.Disk, tmp, size)
	if err != nil {
		return fmt.Errorf("create a segment of the log: %w", err)
	}

	name := fileName(h.seq)
	_, err = f.WriteAt(h.encode(), 0)
	if err == nil {
		err = f.Sync()
	}
	if err == nil {
		err = l.options.Disk.Rename(tmp, filepath.Join(l.dir, name))
	}
	if err != nil {
		f.Close()
		l.options.Disk.Remove(tmp)
		return fmt.Errorf("create a segment of the log: %w", err)
	}
	if err := disk.SyncDir(l.options.Disk, l.dir); err != nil { //chaos:segment-begun
		f.Close()
		l.writeErr = fmt.Errorf("create a segment of the log: %w", err) // the file may or may not exist after a crash
		return l.writeErr
	}

	l.nextOffset = sectorSize
	l.lastCRC = h.crc
	l.mu.Lock()
	defer l.mu.Unlock()
	l.segments = append(l.segments, &segment{name: name, file: f, header: h})
	return nil
}

// DeleteRange deletes entries from the end or the beginning of the log. Deletions from the end are
// durable. After deleting from the beginning, a crash may restore entries that share a segment with
// remaining ones. Entries in the middle cannot be deleted.
func (l *Log) DeleteRange(low, high uint64) error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()

	last := l.last()
	deletesNothing := last == 0 || low > high
	switch {
	case l.writeErr != nil:
		return l.writeErr
	case deletesNothing, high < l.first, low > last:
		return nil
	case high >= last && low <= l.first:
		return l.reset()
	case high >= last:
		return l.truncate(low - 1)
	case low <= l.first:
		return l.deletePrefix(high)
	}
	return fmt.Errorf("delete entries %d to %d: the log has entries %d to %d, and only its beginning or end can be deleted",
		low, high, l.first, last)
}

// truncate deletes the entries after index.
func (l *Log) truncate(index uint64) error {
	_, _, err := l.writeRecord(record{kind: kindTruncate, index: index, epoch: l.epoch + 1}, make([]byte, recordHeaderSize))
	if err != nil {
		return err
	}

	l.epoch = l.epoch + 1
	l.nextIndex = index + 1
	l.mu.Lock()
	defer l.mu.Unlock()
	l.locations = l.locations[:index-l.first+1]
	return nil
}

// reset deletes all entries.
func (l *Log) reset() error {
	if _, _, err := l.writeRecord(record{kind: kindReset, epoch: l.epoch + 1}, make([]byte, recordHeaderSize)); err != nil {
		return err
	}

	l.epoch = l.epoch + 1
	l.nextIndex = 0
	l.mu.Lock()
	l.first = 0
	l.locations = nil
	l.mu.Unlock()

	// The entries are deleted even if a file remains; the next deletion removes it. An error would
	// tell Raft otherwise.
	_ = l.removeSegmentsBefore(l.segments[len(l.segments)-1])
	return nil
}

// deletePrefix deletes the entries up to index, and the files that contain no others.
func (l *Log) deletePrefix(index uint64) error {
	l.mu.Lock()
	l.locations = append([]location(nil), l.locations[index-l.first+1:]...)
	l.first = index + 1

	i := 0
	for i < len(l.locations) && l.locations[i].seg == nil {
		i++ // in an unknown file, which is not newer than that of the next entry
	}
	keep := l.segments[len(l.segments)-1]
	switch {
	case i == 0:
		keep = l.locations[0].seg
	case i > 0: // the first entry is unreadable, so no file is removed
		keep = l.segments[0]
	}
	l.mu.Unlock()
	return l.removeSegmentsBefore(keep)
}

// removeSegmentsBefore removes the segments before keep, oldest first, so that there is never a gap
// between segments.
func (l *Log) removeSegmentsBefore(keep *segment) error {
	for l.segments[0] != keep {
		old := l.segments[0]
		if err := l.options.Disk.Remove(filepath.Join(l.dir, old.name)); err != nil {
			return fmt.Errorf("remove a segment of the log: %w", err)
		}
		l.mu.Lock()
		l.segments = l.segments[1:]
		l.mu.Unlock()
		if err := old.file.Close(); err != nil {
			return fmt.Errorf("close a segment of the log: %w", err)
		}
		if err := disk.SyncDir(l.options.Disk, l.dir); err != nil {
			return fmt.Errorf("remove a segment of the log: %w", err)
		}
	}
	return nil
}
