package dbfile

import (
	"bytes"
	"encoding/binary"
	"errors"
	"fmt"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/util/boltfile"
	"github.com/eider-dns/eider/store/util/disk"
)

// Verify checks the whole file at path: the page structure, all checksums, all values (by calling
// check), and the number and sum of the keys. It is safe for any file, since it does not use bbolt,
// which crashes on some damage (see package boltfile). It returns ErrLocked if a process has the
// file open. d may be nil.
func Verify(d disk.Disk, path string, check func(key, val []byte) error) (Meta, error) {
	m, err := verify(disk.Or(d), path, check)
	switch {
	case errors.Is(err, boltfile.ErrLocked):
		err = ErrLocked
	case errors.Is(err, boltfile.ErrDamaged):
		err = fmt.Errorf("%w: %w", ErrDamaged, err)
	}
	if err != nil {
		return Meta{}, fmt.Errorf("verify store file %s: %w", path, err)
	}
	return m.Meta, nil
}

func verify(d disk.Disk, path string, check func(key, val []byte) error) (m fileMeta, err error) {
	t := tally{check: check}
	data := "/" + string(dataBucket)
	meta := "/" + string(metaBucket)
	found := false
	var chain, level []byte
	// The list of garbage is in the meta value, which follows the data.
	_, err = boltfile.WalkOn(d, path, func(bucket, key, stored []byte) error {
		if string(bucket) == data {
			return t.add(key, stored)
		}
		switch inMeta := string(bucket) == meta; {
		case inMeta && bytes.Equal(key, metaKey):
			v, _, err := verifyValue(key, stored)
			if err != nil {
				return err
			}
			found = true
			m, err = decodeFileMeta(v)
			return err
		case inMeta && bytes.Equal(key, chainKey):
			chain = bytes.Clone(stored)
		case inMeta && bytes.Equal(key, levelKey):
			level = bytes.Clone(stored)
		}
		return nil
	})
	switch {
	case err != nil:
		return m, err
	case !found:
		return m, errNoMeta
	}
	if err := errors.Join(m.setChain(chain), m.setLevel(level)); err != nil {
		return m, err
	}
	return m, t.compare(&m) //chaos:verify-file
}

// tally counts and sums the keys of a file. The garbage is not known yet, so it keeps totals for
// each run of keys with one content ID. There may be millions of runs, and a map would double the
// time.
type tally struct {
	all  totals
	runs [][]contentRun // in blocks of runsPerBlock

	check func(key, val []byte) error
}

type totals struct{ entries, sum uint64 }

type contentRun struct {
	id uint32
	totals
}

// runsPerBlock is the number of runs allocated at once, so that they are never copied.
const runsPerBlock = 1 << 14

func (t *tally) add(key, stored []byte) error {
	val, crc, err := verifyValue(key, stored)
	if err == nil && len(key) == 0 {
		err = fmt.Errorf("%w: it holds an empty key", ErrDamaged)
	}
	if err == nil {
		err = t.check(key, val)
	}
	if err != nil {
		return err
	}
	c := &t.all
	if len(key) >= keyformat.IDLen && keyformat.IsContent(key[0]) {
		c = t.totalsOf(binary.BigEndian.Uint32(key[1:]))
	}
	c.entries++
	c.sum += mixCRC(crc)
	return nil
}

// totalsOf returns the totals of the current run of a content.
func (t *tally) totalsOf(id uint32) *totals {
	last := len(t.runs) - 1
	if last < 0 || len(t.runs[last]) == runsPerBlock {
		t.runs = append(t.runs, make([]contentRun, 0, runsPerBlock))
		last++
	}
	list := &t.runs[last]
	if n := len(*list); n == 0 || (*list)[n-1].id != id {
		*list = append(*list, contentRun{id: id})
	}
	return &(*list)[len(*list)-1].totals
}

func (t *tally) compare(m *fileMeta) error {
	garbage := make(map[uint32]bool, len(m.garbage))
	for _, id := range m.garbage {
		garbage[id] = true
	}
	total := t.all
	for _, list := range t.runs {
		for _, s := range list {
			if !garbage[s.id] {
				total.entries += s.entries
				total.sum += s.sum
			}
		}
	}
	return m.checkTotals(total.entries, total.sum)
}
