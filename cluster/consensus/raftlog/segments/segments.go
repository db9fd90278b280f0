// Package segments stores the entries of a Raft log in files of a fixed size, in a separate
// directory.
//
// An append is a single write to preallocated space, followed by a sync of the data, so that the
// file system need not update metadata. It is durable when StoreLogs returns. Deleting entries from
// the end writes a record and is just as durable; deleting them from the beginning removes whole
// files. An interrupted append has no effect after the next Open. Open and GetLog detect any other
// difference from the written data.
//
// The package does not depend on the meaning of entries, the owner of the log, or other state of
// Raft, such as terms and votes. The caller must prevent concurrent access by other processes.
package segments

import (
	"crypto/rand"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"os"
	"path/filepath"
	"strconv"
	"strings"
	"sync"

	"github.com/hashicorp/raft"

	"github.com/eider-dns/eider/cluster/consensus/internal/nosync"
	"github.com/eider-dns/eider/store/util/disk"
)

// ErrDamaged means that the files differ from what was written, and not because of a crash.
var ErrDamaged = errors.New("damaged segments of the log")

var errClosed = errors.New("the log is closed")

const (
	suffix    = ".seg"
	spareName = "spare.tmp" // the next segment while it is being filled with zeros
)

// Options configures Open and Create.
type Options struct {
	ID       [16]byte  // ID of the log, which is part of each segment
	ReadOnly bool      // never write, not even to repair an interrupted append
	Size     int       // size of a segment in bytes; default: DefaultSize
	Disk     disk.Disk // default: the disk of the system

	// Newest and Last are the minimum extent of the log, as known from another source: the number
	// of the newest segment and the index of the last entry. If less is found, the log is damaged.
	Newest, Last uint64
}

// Log is an open log. It implements raft.LogStore. Reads are concurrent with each other and with an
// append.
type Log struct {
	dir     string
	options Options

	writeMu sync.Mutex // held while changing the log
	// The following fields are protected by writeMu.
	epoch      uint32 // number of deletions from the end of the log
	lastCRC    uint32 // of the last record or file header; the next record repeats it
	nextIndex  uint64 // expected index of the next entry; 0: any
	nextOffset int64  // offset of the next record
	writeErr   error  // error of a write; until the directory is reopened, all writes fail
	checked    uint64 // last index at the previous CheckPaths
	buffer     []byte
	spare      spareSegment

	mu        sync.RWMutex // protects the fields below
	segments  []*segment   // oldest first
	first     uint64       // index of locations[0]
	locations []location   // of all entries
	closed    bool
}

// segment is a file of the log.
type segment struct {
	name   string
	file   disk.File
	header header
}

// location is the position of an entry. seg is nil if the entry is unreadable.
type location struct {
	seg            *segment
	offset, length uint32
}

// Create creates a directory with an empty log. If it fails, it does not remove created files.
func Create(dir string, o Options) (*Log, error) {
	if err := os.Mkdir(dir, 0o700); err != nil {
		return nil, err
	}
	l := newLog(dir, o)
	if err := l.startSegment(0); err != nil {
		return nil, err
	}
	return l, nil
}

func newLog(dir string, o Options) *Log {
	if o.Size == 0 {
		o.Size = DefaultSize
	}
	if o.Disk == nil {
		o.Disk = nosync.Disk()
	}
	return &Log{dir: dir, options: o}
}

// Open opens a directory. Errors about its content wrap ErrDamaged.
func Open(dir string, o Options) (*Log, error) {
	l := newLog(dir, o)
	if err := l.open(); err != nil {
		for _, s := range l.segments {
			s.file.Close()
		}
		return nil, err
	}
	return l, nil
}

func (l *Log) open() error {
	if err := l.openFiles(); err != nil {
		return err
	}

	var s scanner
	if err := s.readSegments(l.segments); err != nil {
		return err
	}

	l.first = s.first
	l.locations = s.locations
	l.nextIndex = s.nextIndex
	l.epoch = s.epoch
	l.lastCRC = s.lastCRC
	l.nextOffset = s.end

	newest := l.segments[len(l.segments)-1]
	switch last := l.last(); {
	case newest.header.seq < l.options.Newest:
		return fmt.Errorf("%w: segment %d is missing, the newest one is %s", ErrDamaged, l.options.Newest, newest.name)
	case last < l.options.Last:
		return fmt.Errorf("%w: the log ends with entry %d, but it contained entry %d", ErrDamaged, last, l.options.Last)
	}

	if l.options.ReadOnly {
		return nil
	}
	if err := l.repairTail(newest, s); err != nil {
		return fmt.Errorf("sync the log: %w", err)
	}
	return nil
}

// openFiles opens all segments and reads their headers. It returns an error if a segment belongs to
// another log, has the wrong size, or is missing between two others.
func (l *Log) openFiles() error {
	entries, err := os.ReadDir(l.dir)
	if err != nil {
		return err
	}

	for _, e := range entries { // sorted by name, and thus by number
		hex, ok := strings.CutSuffix(e.Name(), suffix)
		if !ok {
			continue
		}
		seq, err := strconv.ParseUint(hex, 16, 64)
		if err != nil || fileName(seq) != e.Name() {
			continue
		}
		if n := len(l.segments); n > 0 && l.segments[n-1].header.seq+1 != seq {
			return fmt.Errorf("%w: segment %d is missing", ErrDamaged, l.segments[n-1].header.seq+1)
		}

		s := &segment{name: e.Name(), header: header{seq: seq}}
		mode := os.O_RDWR
		if l.options.ReadOnly {
			mode = os.O_RDONLY
		}
		if s.file, err = l.options.Disk.OpenFile(filepath.Join(l.dir, s.name), mode, 0); err != nil {
			return err
		}
		l.segments = append(l.segments, s)
		if err := s.readHeader(l.options.ID); err != nil {
			return err
		}
	}

	if len(l.segments) == 0 {
		return fmt.Errorf("%w: no segments in %s", ErrDamaged, l.dir)
	}
	return nil
}

// readHeader reads and verifies the header of a file. An unreadable header is no error here:
// s.header.size remains 0, and the scanner decides whether the log is usable.
func (s *segment) readHeader(id [16]byte) error {
	var b [headerSize]byte
	if _, err := s.file.ReadAt(b[:], 0); isDataLost(err) {
		return nil
	} else if err != nil {
		return fmt.Errorf("read the header of %s: %w", s.name, err)
	}

	h, ok := decodeHeader(b[:])
	if !ok {
		return nil
	}

	info, err := s.file.Stat()
	switch {
	case err != nil:
		return err
	case h.seq != s.header.seq:
		return s.damaged(0, "the header has number %d", h.seq)
	case h.id != id:
		return s.damaged(0, "it belongs to another log")
	case h.size > maxSize || info.Size() != int64(h.size) || h.size < sectorSize:
		return s.damaged(0, "the file has %d bytes, but the header says %d", info.Size(), h.size)
	}
	s.header = h
	return nil
}

// repairTail ensures that the scanned data is on disk. The previous process may have stopped
// between a write and its sync, or a sync may have failed, after which the system regards the data
// as written. This only affects the last record, so repairTail writes it again. It also overwrites
// an interrupted append with zeros.
func (l *Log) repairTail(newest *segment, s scanner) error {
	if err := disk.RemoveIfThere(l.options.Disk, filepath.Join(l.dir, spareName)); err != nil {
		return err
	}

	if s.tornEnd > s.end { // an interrupted append follows the last record
		if _, err := newest.file.WriteAt(make([]byte, s.tornEnd-s.end), s.end); err != nil {
			return err
		}
	}

	if s.lastRecord > 0 {
		b := make([]byte, s.end-s.lastRecord)
		if _, err := newest.file.ReadAt(b, s.lastRecord); err != nil {
			return err
		}
		if _, err := newest.file.WriteAt(b, s.lastRecord); err != nil {
			return err
		}
	}
	return errors.Join(newest.file.Sync(), disk.SyncDir(l.options.Disk, l.dir))
}

// Close closes the files after all current reads have finished.
func (l *Log) Close() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()
	l.spare.close()
	l.mu.Lock()
	defer l.mu.Unlock()
	if l.closed {
		return nil
	}

	l.closed = true
	l.writeErr = errClosed
	var errs []error
	for _, s := range l.segments {
		errs = append(errs, s.file.Close())
	}
	return errors.Join(errs...)
}

// last returns the index of the newest entry, or 0 if the log is empty.
func (l *Log) last() uint64 {
	if len(l.locations) == 0 {
		return 0
	}
	return l.first + uint64(len(l.locations)) - 1
}

// FirstIndex returns the index of the oldest entry, or 0 if the log is empty.
func (l *Log) FirstIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if len(l.locations) == 0 {
		return 0, l.checkOpen()
	}
	return l.first, l.checkOpen()
}

// LastIndex returns the index of the newest entry, or 0 if the log is empty.
func (l *Log) LastIndex() (uint64, error) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.last(), l.checkOpen()
}

func (l *Log) checkOpen() error {
	if l.closed {
		return errClosed
	}
	return nil
}

// Newest returns the number of the newest segment. Only the goroutine that changes the log may call
// it.
func (l *Log) Newest() uint64 {
	l.mu.RLock()
	defer l.mu.RUnlock()
	return l.segments[len(l.segments)-1].header.seq
}

// GetLog reads an entry. The error is raft.ErrLogNotFound for a missing entry, and ErrDamaged for a
// damaged one.
func (l *Log) GetLog(index uint64, e *raft.Log) error {
	l.mu.RLock()
	defer l.mu.RUnlock()
	if l.closed {
		return errClosed
	}

	if len(l.locations) == 0 || index < l.first || index > l.last() {
		return raft.ErrLogNotFound
	}

	p := l.locations[index-l.first]
	if p.seg == nil {
		return fmt.Errorf("%w: entry %d", ErrDamaged, index)
	}

	b := make([]byte, p.length)
	if _, err := p.seg.file.ReadAt(b, int64(p.offset)); err != nil {
		return fmt.Errorf("read entry %d: %w", index, err)
	}
	scramble(b, p.seg.header.salt, int64(p.offset)) // scrambling again restores the data
	if _, err := decodeEntry(b, e); err != nil {
		return fmt.Errorf("entry %d in %s: %w", index, p.seg.name, err)
	}
	if e.Index != index {
		return fmt.Errorf("%w: entry %d in %s has index %d", ErrDamaged, index, p.seg.name, e.Index)
	}
	return nil
}

// Lost returns the last unreadable entry up to an index, or 0 if there is none, and the size of the
// data of the following entries up to that index, including padding. It reads no file, so it knows
// only the damage that was found when the log was opened.
func (l *Log) Lost(index uint64) (last uint64, octets int64) {
	l.mu.RLock()
	defer l.mu.RUnlock()
	for i, p := range l.locations[:min(uint64(len(l.locations)), max(index+1, l.first)-l.first)] {
		if p.seg == nil {
			last = l.first + uint64(i)
			octets = 0
			continue
		}
		octets += int64(p.length) - entryHeaderSize
	}
	return last, octets
}

func fileName(seq uint64) string { return fmt.Sprintf("%016x%s", seq, suffix) }

// Files returns the paths of the segments in a directory, oldest first.
func Files(dir string) []string {
	entries, _ := os.ReadDir(dir) // sorted; the directory may not exist
	var list []string
	for _, e := range entries {
		if strings.HasSuffix(e.Name(), suffix) {
			list = append(list, filepath.Join(dir, e.Name()))
		}
	}
	return list
}

func newSalt() uint64 {
	var b [8]byte
	rand.Read(b[:]) // never fails
	return binary.BigEndian.Uint64(b[:])
}

// CheckPaths returns disk.ErrReplaced if another process has deleted, replaced or emptied a segment.
// If not, it remembers the last entry, which the next call examines again.
func (l *Log) CheckPaths() error {
	l.writeMu.Lock()
	defer l.writeMu.Unlock()

	var written []location // places that must hold data: the header of each file, and two entries
	for _, s := range l.segments {
		if err := disk.CheckPath(s.file, filepath.Join(l.dir, s.name)); err != nil {
			return err
		}
		if s.header.size > 0 {
			written = append(written, location{seg: s})
		}
	}

	// cp keeps the inode. If it has put back an older copy, later appends leave a hole in the file, which
	// includes the last entry of the previous check.
	for _, index := range []uint64{l.checked, l.last()} {
		if len(l.locations) > 0 && l.first <= index && index <= l.last() {
			written = append(written, l.locations[index-l.first])
		}
	}

	for _, p := range written {
		if p.seg != nil && p.isBlank() {
			return fmt.Errorf("%s was %w", filepath.Join(l.dir, p.seg.name), disk.ErrReplaced)
		}
	}

	l.checked = l.last()
	return nil
}

// isBlank reports whether the file has no data at l. Headers and scrambled entries are never zeros.
func (l location) isBlank() bool {
	var b [16]byte
	_, err := l.seg.file.ReadAt(b[:], int64(l.offset))
	return (err == nil || errors.Is(err, io.EOF)) && b == [16]byte{}
}
