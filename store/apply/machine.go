// Package apply is the state machine: it applies log entries to the tree of a store, according to
// the rules for changes. It also previews changes on a copy of the tree.
//
// The result of an entry depends only on the entry and the state, and may only change with a new
// feature level.
//
// Start with apply.go for the order of the steps, rollback.go for the ways to revert them, and
// components.go for the parts that perform them. The code uses these terms:
//
//   - The tree is one sorted map with the replicated state, except for what dbfile.Meta holds, such as
//     the feature level and the hash chain. The first byte of a key is its key space (package keyformat).
//   - A content is a set of RRsets whose keys have the same content ID. A zone refers to one content.
//     A load fills another, and its commit makes the zone refer to that. A retained version is a
//     content that no zone refers to any more.
//   - The attributes of a record are its owner and lease (an ownership, record.Ownership), and its
//     comments and disabled state (record.Annotation). They are stored under a content ID of their own.
//   - The writer is the sender of a change (record.Writer), and becomes the owner of its records.
//     A field or parameter "owner" of type record.Name is the domain name of a record instead, and a
//     "name" of type []byte is the same name encoded as a key.
//   - An address source is a POOL or an ALIAS record. These and VIEW records are in the key space
//     keyformat.Source, and the state machine generates served RRsets from them.
//   - A diff is the effect of a change on one zone. The journal of the zone keeps the diffs for IXFR
//     and the history. If a zone gets new content without a diff, as by a load, the journal gets a
//     start instead.
//   - A lenient op (record.OpLenient) may write data that is normally refused, such as a CNAME
//     record next to other records.
//   - The net effect of a change is the difference between the states before and after it. finish,
//     the step after the last op, checks it and assigns the serials.
//   - A limited writer may only touch its own records, for example a DHCP server (limited_writer.go).
//   - A marker is an op that sets an option of its whole change (record.OpKind.Marker).
//   - A tombstone is the last serial of a deleted zone, which a new zone of that name continues.
//   - The signer is the part of the leader that signs zones. Its signatures are those "of the
//     cluster"; a zone with other signatures is externally signed.
//   - The chain of a zone is its NSEC or NSEC3 records. The hash chain (chain.go) is unrelated.
//
// The key of an RRset is: key space, content ID, key of the name, 0, type. A prefix that ends with
// the 0 therefore selects the RRsets of one name. Without the 0, it also selects all names below,
// which are the keys from the byte 1 on (record.Name.AppendKey).
package apply

import (
	"encoding/binary"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/dbfile"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// Machine is the state machine. It must not be used concurrently. The zero value needs Restore.
type Machine struct {
	// Panicked is called when a change is refused because of a panic, which is a bug. It may be nil.
	Panicked func(reason string, stack []byte)

	// BeforeOp is called with every op. Only tests set it, to inject panics.
	BeforeOp func(*record.Op)

	machineState

	scratch    batchState
	previewing batchState // scratch of PreviewEntry
}

// machineState is the state between batches. All of it follows from the tree, except for settings.
type machineState struct {
	tree     trackedTree
	counters codec.Counters
	requests requestIndex
	settings SettingsVersion
}

// Restore replaces the state.
func (m *Machine) Restore(t btree.Tree) {
	r := scan.Reader{Root: t.Root}
	m.tree = trackedTree{Tree: t}
	m.counters = codec.ReadCounters(r)

	m.requests = requestIndex{}
	for key, val := range r.Prefix([]byte{keyformat.Request}) {
		id, _, _ := codec.SplitRequest(val)
		m.requests.load(id, binary.BigEndian.Uint64(key[1:]))
	}

	m.settings.All++
	m.settings.Catalogs++
	m.settings.Validations++
	m.settings.Reverses++
}

// Tree returns the tree with the state. The caller may move its pages, but not change its keys.
func (m *Machine) Tree() *btree.Tree { return &m.tree.Tree }

// Counters returns the counters of the state.
func (m *Machine) Counters() codec.Counters { return m.counters }

// Settings returns the version of the zone settings.
func (m *Machine) Settings() SettingsVersion { return m.settings }

// Apply applies the entries after the position at, advances at, and updates the index of names. It
// returns the results, which are nil for skipped entries, and the number of changes.
func (m *Machine) Apply(batch []Entry, at *dbfile.Meta, index *nameindex.Indexer) (results [][]record.Result, changes int) {
	before := m.counters
	results = m.applyBatch(batch, at)

	b := &m.scratch
	if m.counters != before {
		m.tree.Put(codec.CountersKey, m.counters.Append(b.val[:0]))
	}

	index.Update(m.tree.Freeze(), &m.tree.written)
	b.ch.reset() // it may hold an old root with deleted zones
	return results, b.changeCount
}

// applyBatch runs a batch until it succeeds. If a change panics, possibly while writing the tree, or
// a zone lacks signatures, it starts again from the previous root without that change (rollback.go).
func (m *Machine) applyBatch(batch []Entry, at *dbfile.Meta) [][]record.Result {
	root := m.tree.Freeze()
	entries := m.tree.Entries

	var excluded exclusions
	for {
		b := m.scratch.reset(&m.machineState, at, excluded)
		b.beforeOp = m.BeforeOp
		results, failure := b.run(batch, at.Index)
		if failure == nil {
			b.commit(&m.machineState, batch, at)
			return results
		}

		m.tree.Revert(root, entries)
		m.tree.written.Reset()
		m.requests.revert()
		excluded.add(failure)

		isBug := failure.unsignable == nil && !failure.expected
		if isBug && m.Panicked != nil {
			m.Panicked(failure.panicValue, failure.stack)
		}
	}
}

// Entry is one committed log entry as the state machine sees it.
type Entry struct {
	Index   uint64
	Term    uint64
	Cluster [16]byte // the cluster the entry was proposed in; zero: unknown
	Time    int64    // the agreed time when it was proposed, Unix nanoseconds
	Level   uint16   // its feature level
	Changes [][]byte // encoded record.Changes
}

// SettingsVersion counts the changes of zone settings in this process.
type SettingsVersion struct {
	All         uint64
	Catalogs    uint64 // of record.ZoneCatalog
	Validations uint64 // changes whenever a zone gets the setting record.ZoneValidation
	Reverses    uint64 // of record.ZoneReverse
}

// formatOf returns the version of the store's file that is needed after an entry with an encoded
// change. Package dbfile describes the versions.
func formatOf(change []byte) byte { return formatAt(record.Level(change)) }

// formatAt is formatOf for a feature level.
func formatAt(level uint16) byte {
	switch {
	case level >= record.ViewKeysLevel:
		return dbfile.FormatViewKeys
	case level >= record.JournalArchiveLevel:
		return dbfile.FormatArchive
	case level >= record.EventLevel:
		return dbfile.FormatEvents
	case level >= record.AttributionLevel:
		return dbfile.FormatAttributed
	case level >= sourcesLevel:
		return dbfile.FormatMade
	case level >= record.UndeleteLevel:
		return dbfile.FormatRetained
	case level >= zoneSettingsLevel:
		return dbfile.FormatSettings
	}
	return dbfile.FormatFirst
}

// trackedTree is the tree of the state machine. It records the names and zones whose keys are
// written, so that the index of names can be updated.
type trackedTree struct {
	btree.Tree
	written nameindex.Written // since the last View
}

func (t *trackedTree) Put(key, val []byte) {
	t.written.Record(key)
	t.Tree.Put(key, val)
}

func (t *trackedTree) Delete(key []byte) bool {
	had := t.Tree.Delete(key)
	if had {
		t.written.Record(key)
	}
	return had
}

// Drop is like Delete, but faster for a key that exists.
func (t *trackedTree) Drop(key []byte) bool {
	had := t.Tree.Drop(key)
	if had {
		t.written.Record(key)
	}
	return had
}

// PutRun stores RRsets of the load that written tracks.
func (t *trackedTree) PutRun(items []btree.Item) {
	t.written.RecordLoaded(len(items))
	t.Tree.PutRun(items)
}
