package dbfile

import (
	"encoding/binary"
	"errors"
	"fmt"
	"slices"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// The file has two buckets. One holds the map, with a CRC-32C before each value. The other holds
// the metadata and the hash chain.
var (
	dataBucket = []byte("data")
	metaBucket = []byte("meta")
	metaKey    = []byte("meta")
)

// Format versions, stored in the first byte of the meta value. A file uses the oldest version that
// can express its content, so the previous release can read files and snapshots until the feature
// level rises. The version never decreases.
const (
	FormatFirst      = 1
	FormatSettings   = 2 // adds zone settings, and authors in the journal
	FormatRetained   = 3 // adds retained versions
	FormatMade       = 4 // adds POOL, ALIAS and observations
	FormatOwnerships = 5 // adds owners and leases
	FormatAttributed = 6 // adds attributions in fields to journals and retained versions
	FormatEvents     = 7 // adds the history of settings
	FormatArchive    = 8 // adds the archive of changes by users
	FormatViewKeys   = 9 // adds the keys of views, which an earlier release would drop from a backup
)

var errNoMeta = fmt.Errorf("%w: it is not a store file, or its creation was interrupted", ErrDamaged)

// Meta describes the log position and the content of a stored state.
type Meta struct {
	Index       uint64 // position in the log; see Applied for the last entry in the state
	Term        uint64 // term of the entry at Index
	ConfigIndex uint64 // index of the entry that set Config
	Config      []byte // the cluster configuration, opaque here
	Entries     uint64 // number of keys, excluding garbage
	Sum         uint64 // order-independent checksum of all keys and values
	Chain       record.Chain
	Level       uint16 // the highest feature level of any applied entry; 0 if the release did not record it
	Format      byte   // the format version that the state requires; 0: FormatFirst
}

// Applied returns the index of the last entry in the state: one with changes or a cluster
// configuration. Every node that has applied all entries returns the same index. Index may be
// higher: it includes entries that Raft does not pass to the state machine (barriers).
func (m *Meta) Applied() uint64 {
	if m.Chain.Index == 0 && m.Chain.Since > 0 { // the chain starts after the last entry, whose index is unknown
		return m.Index
	}
	return max(m.Chain.Index, m.ConfigIndex)
}

// fileMeta is the meta value: Meta, and the IDs of unreferenced contents whose keys are still in
// the file. These keys are not part of the state.
type fileMeta struct {
	Meta
	garbage []uint32 // ascending
}

const fileMetaHeader = 1 + 5*8 + 4

func (m *fileMeta) append(dst []byte) []byte {
	dst = append(dst, max(m.Format, FormatFirst))
	for _, v := range [5]uint64{m.Index, m.Term, m.ConfigIndex, m.Entries, m.Sum} {
		dst = binary.BigEndian.AppendUint64(dst, v)
	}
	dst = binary.BigEndian.AppendUint32(dst, uint32(len(m.garbage)))
	for _, id := range m.garbage {
		dst = binary.BigEndian.AppendUint32(dst, id)
	}
	return append(dst, m.Config...)
}

func decodeFileMeta(v []byte) (m fileMeta, err error) {
	if len(v) > 0 && (v[0] < FormatFirst || v[0] > FormatViewKeys) {
		return m, fmt.Errorf("%w: version %d, this release supports %d to %d", ErrFormat, v[0], FormatFirst, FormatViewKeys)
	}
	if len(v) < fileMetaHeader {
		return m, fmt.Errorf("%w: its meta value is %d bytes long", ErrDamaged, len(v))
	}
	m.Format = v[0]
	for i, p := range [5]*uint64{&m.Index, &m.Term, &m.ConfigIndex, &m.Entries, &m.Sum} {
		*p = binary.BigEndian.Uint64(v[1+8*i:])
	}
	n := int(binary.BigEndian.Uint32(v[fileMetaHeader-4:]))
	v = v[fileMetaHeader:]
	if n > len(v)/4 {
		return m, fmt.Errorf("%w: its meta value is truncated", ErrDamaged)
	}
	for i := range n {
		m.garbage = append(m.garbage, binary.BigEndian.Uint32(v[4*i:]))
	}
	if len(v) > 4*n {
		m.Config = slices.Clone(v[4*n:])
	}
	return m, nil
}

// isGarbage reports whether key belongs to an unreferenced content.
func (m *fileMeta) isGarbage(key []byte) bool {
	if len(m.garbage) == 0 || len(key) < keyformat.IDLen || !keyformat.IsContent(key[0]) {
		return false
	}
	_, found := slices.BinarySearch(m.garbage, binary.BigEndian.Uint32(key[1:]))
	return found
}

// initFile creates the buckets and the empty state in a new file.
func initFile(db *handle) error {
	return db.Update(func(tx *bbolt.Tx) error {
		if _, err := tx.CreateBucket(dataBucket); err != nil {
			return err
		}
		if _, err := tx.CreateBucket(metaBucket); err != nil {
			return err
		}
		return putMeta(tx, &fileMeta{})
	})
}

func putMeta(tx *bbolt.Tx, m *fileMeta) error {
	meta := tx.Bucket(metaBucket)
	return m.each(func(key, val []byte) error { return meta.Put(key, appendWithCRC(nil, key, val)) })
}

// each calls fn for the keys of the meta bucket, in order.
func (m *fileMeta) each(fn func(key, val []byte) error) error {
	if err := fn(chainKey, m.appendChain(nil)); err != nil {
		return err
	}
	if err := fn(levelKey, binary.BigEndian.AppendUint16(nil, m.Level)); err != nil {
		return err
	}
	return fn(metaKey, m.append(nil))
}

// levelKey holds Meta.Level. It is separate from the meta value, so that older releases ignore it.
var levelKey = []byte("level")

// setLevel decodes the stored value of levelKey, which may be nil.
func (m *Meta) setLevel(stored []byte) error {
	if stored == nil {
		return nil
	}
	v, _, err := verifyValue(levelKey, stored)
	if err == nil && len(v) == 2 { // other sizes come from a newer release, which also has a newer format
		m.Level = binary.BigEndian.Uint16(v)
	}
	return err
}

// readMeta reads the meta value and finds the data bucket.
func readMeta(tx *bbolt.Tx) (m fileMeta, data *bbolt.Bucket, err error) {
	data = tx.Bucket(dataBucket)
	meta := tx.Bucket(metaBucket)
	if data == nil || meta == nil {
		return m, nil, errNoMeta
	}
	v, _, err := verifyValue(metaKey, meta.Get(metaKey))
	if err != nil {
		return m, nil, err
	}
	if m, err = decodeFileMeta(v); err == nil {
		err = errors.Join(m.setChain(meta.Get(chainKey)), m.setLevel(meta.Get(levelKey)))
	}
	return m, data, err
}

// checkTotals compares the number and sum of the keys in a file with the metadata.
func (m *fileMeta) checkTotals(entries, total uint64) error {
	if entries != m.Entries || total != m.Sum { //chaos:verify-totals
		return fmt.Errorf("%w: it holds %d keys with sum %016x but should have %d with sum %016x",
			ErrDamaged, entries, total, m.Entries, m.Sum)
	}
	return nil
}

// chainKey holds the hash chain and the index it belongs to. Releases without chains do not update
// it, so a chain with an older index is ignored.
var chainKey = []byte("chain")

// appendChain appends the value of chainKey: m.Index and the chain.
func (m *Meta) appendChain(dst []byte) []byte {
	dst, _ = m.Chain.AppendBinary(binary.BigEndian.AppendUint64(dst, m.Index)) // never fails
	return dst
}

// setChain decodes the stored value of chainKey. It starts a new chain if the value is missing, or
// has another index or version. A wrong checksum is an error.
func (m *Meta) setChain(stored []byte) error {
	m.Chain = record.NewChain(m.Index)
	if stored == nil {
		return nil
	}
	v, _, err := verifyValue(chainKey, stored)
	if err != nil {
		return err
	}
	if len(v) < 8 || binary.BigEndian.Uint64(v) != m.Index {
		return nil
	}
	if c, err := record.DecodeChain(v[8:]); err == nil {
		m.Chain = c
	}
	return nil
}
