package segments

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"syscall"

	"github.com/hashicorp/raft"
)

// scanner reads the files from the oldest to the newest and determines the content of the log. If a
// damaged part is followed by valid records, it marks the entries in between as unreadable, unless
// entries were deleted from the end of the log in that part. If the content cannot be determined,
// it returns ErrDamaged.
//
// A record is what one write has added to a file: some entries, or a deletion (format.go). Each
// record repeats the CRC and states the epoch that it follows, so the scanner notices missing ones.
type scanner struct {
	first      uint64 // index of locations[0]
	locations  []location
	nextIndex  uint64 // expected index of the next entry; 0: any
	epoch      uint32 // number of deletions from the end of the log so far
	lastCRC    uint32 // the CRC that the next record or file must have as previousCRC
	started    bool   // at least one file was read
	end        int64  // end of the last record in the newest file
	lastRecord int64  // start of that record; 0: the file has none
	tornEnd    int64  // end of an incomplete append; 0: none
}

// damaged returns an error with the position of the damage.
func (s *segment) damaged(at int, format string, args ...any) error {
	return fmt.Errorf("%w: %s at offset %d: %s", ErrDamaged, s.name, at, fmt.Sprintf(format, args...))
}

// readSegments reads all files. A file with an unreadable header has size 0.
func (s *scanner) readSegments(segs []*segment) error {
	for i, seg := range segs {
		var after *header
		if i+1 < len(segs) {
			after = &segs[i+1].header
		}

		// Without the salt in its header, a file cannot be decoded. The header of the next file
		// tells which entries it had.
		if seg.header.size == 0 {
			switch {
			case after == nil:
				return seg.damaged(0, "damaged header")
			case after.size == 0 || (s.started && !s.markUnreadable(after.firstIndex, after.epoch)):
				return seg.damaged(0, "damaged header, and its content cannot be determined")
			}
			s.lastCRC = after.previousCRC
			continue
		}
		if err := s.readSegment(seg, after); err != nil {
			return err
		}
	}
	return nil
}

// readSegment reads the records of one file. after is the header of the next file, or nil for the
// newest one.
func (s *scanner) readSegment(seg *segment, after *header) error {
	raw := make([]byte, seg.header.size)
	end, err := readData(seg.file, raw)
	if isDataLost(err) {
		return fmt.Errorf("%w: read %s: %w", ErrDamaged, seg.name, err)
	} else if err != nil {
		return fmt.Errorf("read %s: %w", seg.name, err)
	}

	if !s.started {
		s.started = true
		s.nextIndex = seg.header.firstIndex
		s.epoch = seg.header.epoch
		s.lastCRC = seg.header.previousCRC
	}
	if seg.header.previousCRC != s.lastCRC || seg.header.epoch != s.epoch || seg.header.firstIndex != s.nextIndex {
		return seg.damaged(0, "it does not continue the previous segment")
	}

	s.lastCRC = seg.header.crc
	s.lastRecord = 0
	s.tornEnd = 0
	at := sectorSize // the first sector holds the header
	var body []byte
	for {
		var r record
		var ok bool
		r, body, ok = decodeRecord(body, raw, at, seg.header.salt)
		if !ok { // the end of the records, or damage if a valid one follows
			found, hasNext := nextRecord(raw, at, end, seg.header.salt)
			if !hasNext {
				break
			}
			next, _ := decodeRecordHeader(raw, found, seg.header.salt)
			if err := s.skipDamaged(seg, at, next); err != nil {
				return err
			}
			at = found
			continue
		}

		if r.previousCRC != s.lastCRC {
			return seg.damaged(at, "the record does not continue the previous one")
		}
		if err := s.apply(seg, at, r, body); err != nil {
			return err
		}
		s.lastRecord = int64(at)
		s.lastCRC = r.crc
		at += r.size()
	}

	s.end = int64(at)
	if after != nil {
		return s.checkEnd(seg, at, after)
	}
	return s.checkTail(seg, raw, at, end)
}

// isDataLost reports whether a read failed because the file is truncated or the disk has lost data.
// Other errors, such as a lack of memory, do not depend on the content.
func isDataLost(err error) bool {
	return errors.Is(err, io.EOF) || errors.Is(err, io.ErrUnexpectedEOF) || errors.Is(err, syscall.EIO)
}

// readData reads a file into raw, which must contain zeros, up to the zeros at its end. It returns
// the offset of these zeros. A new file mostly consists of zeros, and unused memory costs nothing.
func readData(f io.ReaderAt, raw []byte) (end int, err error) {
	read := func(b []byte, at int) error {
		_, err := io.ReadFull(io.NewSectionReader(f, int64(at), int64(len(b))), b)
		return err
	}

	block := make([]byte, min(len(raw), len(zeros)))
	for end = len(raw); end > 0; end -= len(block) {
		block = block[:min(len(block), end)]
		if err := read(block, end-len(block)); err != nil {
			return 0, err
		}
		if n := dataLength(block); n > 0 {
			end -= len(block) - n
			break
		}
	}
	return end, read(raw[:end], 0)
}

// dataLength returns the length of raw without the zeros at its end.
func dataLength(raw []byte) int {
	var zeros [4096]byte
	end := len(raw)
	for end >= len(zeros) && bytes.Equal(raw[end-len(zeros):end], zeros[:]) { // much faster than byte by byte
		end -= len(zeros)
	}
	return len(bytes.TrimRight(raw[:end], "\x00"))
}

// apply adds the entries of a valid record, or performs its deletion. at is its offset in seg.
func (s *scanner) apply(seg *segment, at int, r record, body []byte) error {
	switch r.kind {
	case kindEntries:
		leavesGap := s.nextIndex != 0 && r.index != s.nextIndex
		if r.epoch != s.epoch || r.count == 0 || leavesGap {
			return seg.damaged(at, "entry %d of epoch %d instead of entry %d of epoch %d", r.index, r.epoch, s.nextIndex, s.epoch)
		}

		from := at + recordHeaderSize
		for i := range uint64(r.count) {
			var e raft.Log
			n, err := decodeEntry(body, &e)
			if err != nil || e.Index != r.index+i {
				return seg.damaged(at, "entry %d is missing in its record", r.index+i)
			}
			s.add(e.Index, location{seg, uint32(from), uint32(n)})
			body = body[n:]
			from = from + n
		}
	case kindTruncate, kindReset:
		if r.epoch != s.epoch+1 {
			return seg.damaged(at, "a deletion at epoch %d follows epoch %d", r.epoch, s.epoch)
		}
		s.epoch++
		if r.kind == kindReset {
			s.first = 0
			s.locations = nil
			s.nextIndex = 0
			return nil
		}
		s.truncate(r.index)
	default:
		return seg.damaged(at, "unknown record kind %d", r.kind)
	}
	return nil
}

func (s *scanner) add(index uint64, l location) {
	if len(s.locations) == 0 {
		s.first = index
	}
	s.locations = append(s.locations, l)
	s.nextIndex = index + 1
}

// truncate deletes the entries after index.
func (s *scanner) truncate(index uint64) {
	keep := uint64(0)
	if len(s.locations) > 0 && index >= s.first {
		keep = min(index-s.first+1, uint64(len(s.locations)))
	}
	s.locations = s.locations[:keep]
	s.nextIndex = index + 1
}

// skipDamaged accounts for the damaged part between the offset at and the valid record found. It
// returns an error if the effect of that part cannot be derived from found.
func (s *scanner) skipDamaged(seg *segment, at int, found record) error {
	var ok bool
	switch found.kind {
	case kindEntries:
		ok = s.markUnreadable(found.index, found.epoch)
	case kindTruncate: // the deleted entries need not be readable
		hasKeptEntries := s.nextIndex == 0 || found.index < s.nextIndex
		ok = found.epoch == s.epoch+1 && (hasKeptEntries || s.markUnreadable(found.index+1, s.epoch))
	default: // kindReset: the entries of the damaged part are deleted anyway
		ok = found.epoch == s.epoch+1
	}

	if !ok {
		return seg.damaged(at, "damaged record with unknown effect")
	}
	s.lastCRC = found.previousCRC
	return nil
}

// markUnreadable adds the entries from nextIndex up to, but excluding, index as unreadable. epoch is
// that after the damaged part. It returns false if entries were deleted from the end of the log in
// that part, since the earlier ones may be affected, or if index is implausible.
func (s *scanner) markUnreadable(index uint64, epoch uint32) bool {
	if epoch != s.epoch || index == 0 {
		return false
	}
	if s.nextIndex == 0 {
		s.nextIndex = index // the log was empty, so it starts here
		return true
	}

	if index <= s.nextIndex || index-s.nextIndex > maxSize/entryHeaderSize {
		return false
	}
	for i := s.nextIndex; i < index; i++ {
		s.add(i, location{})
	}
	return true
}

// checkEnd compares the end of a file with the header of the next one, and marks the entries that
// are missing between them as unreadable.
func (s *scanner) checkEnd(seg *segment, at int, after *header) error {
	if after.size == 0 || after.previousCRC == s.lastCRC {
		return nil
	}
	if !s.markUnreadable(after.firstIndex, after.epoch) {
		return seg.damaged(at, "damaged records at its end")
	}
	s.lastCRC = after.previousCRC
	return nil
}

// nextRecord returns the offset of the next valid record after at. The data ends at end.
func nextRecord(raw []byte, at, end int, salt uint64) (int, bool) {
	// Records start at multiples of 8, and have a mark at offset 40, which is not scrambled.
	for p := at + 8; p < end && p+recordHeaderSize+recordMarkSize <= len(raw); p += 8 {
		if binary.BigEndian.Uint64(raw[p+40:]) != mark {
			continue
		}
		if _, _, ok := decodeRecord(nil, raw, p, salt); ok {
			return p, true
		}
	}
	return 0, false
}

// checkTail checks the data after the last record in the newest file. Zeros were never written. If
// an append was interrupted by a crash or a full disk, it contains a sector of zeros or ends with
// zeros; it was never acknowledged, and checkTail sets tornEnd. Anything else was acknowledged and is
// damaged.
func (s *scanner) checkTail(seg *segment, raw []byte, at, end int) error {
	if end <= at {
		return nil
	}

	size := recordHeaderSize
	r, hasHeader := decodeRecordHeader(raw, at, seg.header.salt)
	if hasHeader {
		size = r.size()
	}
	size = min(size, len(raw)-at)

	hasDataAfterRecord := hasHeader && end-at > size
	if hasDataAfterRecord || (raw[at+size-1] != 0 && !hasZeroSector(raw, at, at+size)) {
		return seg.damaged(at, "the last record is damaged")
	}

	s.tornEnd = int64(end)
	return nil
}

// hasZeroSector reports whether [from, to) contains only zeros in at least one sector.
func hasZeroSector(raw []byte, from, to int) bool {
	for from < to {
		end := min(from/sectorSize*sectorSize+sectorSize, to)
		if len(bytes.TrimLeft(raw[from:end], "\x00")) == 0 {
			return true
		}
		from = end
	}
	return false
}
