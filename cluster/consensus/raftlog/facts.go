package raftlog

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"time"

	"github.com/eider-dns/eider/cluster/consensus/raftlog/segments"
	"github.com/eider-dns/eider/store/util/boltfile"
)

// Files returns the paths of all files that a log in dir may consist of.
func Files(dir string) []string {
	return append([]string{filepath.Join(dir, File)}, segments.Files(filepath.Join(dir, SegmentsDir))...)
}

// Facts describes a log without opening it.
type Facts struct {
	Exists      bool
	ID          [16]byte // zero: new log
	Boot, Prior [16]byte // start marks: the latest one, and the one that the node's identity contained at that time
	First, Last uint64
	Term        uint64
	OneMeta     bool       // one of the two meta pages of File is damaged, and a vote or an entry may be lost
	InSegments  bool       // the entries are in SegmentsDir
	tag         storageTag // ID and extent of the segments
}

// Follows reports whether the log belongs to the same time as an identity with this start mark: it
// was last written by that start, or by a later one that failed before updating the identity. Older
// releases have no marks.
func (f *Facts) Follows(boot [16]byte) bool {
	return boot == ([16]byte{}) || f.Boot == boot || f.Prior == boot
}

// Short returns an error if the segments end before the last entry that this disk had applied,
// according to the commit hint in dir.
func (f *Facts) Short(dir string, durable uint64) error {
	if !f.InSegments {
		return nil
	}
	if applied, log := readHintFile(dir); log == f.ID {
		return checkEnd(applied, f.Last, durable)
	}
	return nil // without a hint, nothing is known
}

// ReadFacts reads the whole log: the pages of raft.db, the segments, and the checksums of term and
// vote. It returns an error if an entry between the first and the last is missing. The content of
// the entries is verified by Gap.
func ReadFacts(dir string) (f Facts, err error) {
	if f, err = readFileFacts(dir); err != nil || !f.InSegments {
		return f, err
	}
	return f, f.readSegments(dir)
}

// IsFileIntact reports whether File in dir is undamaged, including both of its meta pages.
func IsFileIntact(dir string) bool {
	f, err := readFileFacts(dir)
	return err == nil && !f.OneMeta
}

// readFileFacts is ReadFacts without the segments.
func readFileFacts(dir string) (f Facts, err error) {
	path := filepath.Join(dir, File)
	info, err := os.Stat(path)
	isEmpty := err == nil && info.Mode().IsRegular() && info.Size() == 0
	if errors.Is(err, fs.ErrNotExist) || isEmpty {
		return f, nil // the creation of the log was interrupted
	}

	f.Exists = true
	deadline := time.Now().Add(lockTimeout)
	for {
		f.First = 0
		f.Last = 0
		var info boltfile.Info
		info, err = boltfile.Walk(path, f.addValue)
		f.OneMeta = info.OneMeta
		if !errors.Is(err, boltfile.ErrLocked) || time.Now().After(deadline) {
			break
		}
		<-time.After(lockTimeout / 20) // another process may be shutting down
	}
	return f, err
}

// readSegments reads the entries that are stored in segments.
func (f *Facts) readSegments(dir string) error {
	s, err := openSegments(dir, f.tag, true)
	if errors.Is(err, segments.ErrDamaged) {
		return fmt.Errorf("%w: %w", boltfile.ErrDamaged, err)
	}
	if err != nil {
		return err
	}
	f.First, f.Last, err = Span(s)
	return errors.Join(err, s.Close())
}

// addValue processes one value of raft.db.
func (f *Facts) addValue(bucket, key, value []byte) error {
	switch string(bucket) {
	case "/logs":
		if len(key) != 8 {
			return fmt.Errorf("%w: entry %x", boltfile.ErrDamaged, key)
		}
		index := binary.BigEndian.Uint64(key)
		if f.First == 0 {
			f.First = index
		} else if index != f.Last+1 {
			return fmt.Errorf("%w: entry %d is missing", boltfile.ErrDamaged, f.Last+1)
		}
		f.Last = index
	case "/conf":
		v, err := verifyChecksum(key, value)
		if err != nil {
			return fmt.Errorf("%w: %w", boltfile.ErrDamaged, err)
		}
		switch {
		case bytes.Equal(key, keyLogID):
			if f.tag, _, err = decodeTag(v); err != nil {
				return err
			}
			f.ID = f.tag.id
			f.InSegments = f.tag.wal
		case bytes.Equal(key, keyBoot) && len(v) == 2*len(f.Boot):
			f.Boot = [16]byte(v[:16])
			f.Prior = [16]byte(v[16:])
		case string(key) == KeyCurrentTerm && len(v) == 8:
			f.Term = binary.BigEndian.Uint64(v)
		}
	}
	return nil
}
