package view

import (
	"crypto/sha256"
	"encoding/binary"
	"sync/atomic"

	"github.com/eider-dns/eider/store/apply"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// View is an immutable snapshot of the store, not to be confused with a DNS view (split horizon).
// Any number of goroutines may use it. Returned data is valid until Close.
//
// It reads from memory, where Close does nothing. Right after a start, it reads from the file, and
// the last Close ends the read transaction.
type View struct {
	index        uint64
	version      uint64
	data         scan.Reader
	entries      int
	names        nameindex.Index // for data.Root
	deletedZones int             // number of deleted zones (totals.go)

	settings         apply.SettingsVersion
	attached         any
	level            uint16 // Meta.Level
	hasWeightedPools bool   // there may be pools with weights

	refs atomic.Int64 // of a view on the file: number of users, plus one for the store; 0: closed
}

// Index returns the log index of the last visible entry.
func (v *View) Index() uint64 { return v.index }

// Version returns a number that no other view of this process has. It is 0 for a view on the file.
func (v *View) Version() uint64 { return v.version }

// Settings returns a number that changes with the settings of zones. It is only comparable between
// views of one Store.
func (v *View) Settings() uint64 { return v.settings.All }

// Catalogs is Settings for the setting record.ZoneCatalog.
func (v *View) Catalogs() uint64 { return v.settings.Catalogs }

// Validations returns a number that changes whenever a zone gets the setting record.ZoneValidation.
// It is 0 until the store is loaded.
func (v *View) Validations() uint64 { return v.settings.Validations }

// Reverses is Settings for the setting record.ZoneReverse.
func (v *View) Reverses() uint64 { return v.settings.Reverses }

// Attached returns the value that Publisher.Attach has returned for this view.
func (v *View) Attached() any { return v.attached }

// Level returns the feature level of the cluster. It is 0 until the store is loaded.
func (v *View) Level() uint16 { return v.level }

// Resident reports whether the view reads from memory.
func (v *View) Resident() bool { return v.data.File == nil }

// Damaged reports whether the view has found damage in its file. Its results may be incomplete.
func (v *View) Damaged() bool { return v.data.File != nil && v.data.File.Damaged() }

// Close releases the view. Call it once for each View.
func (v *View) Close() {
	if v.data.File != nil && v.refs.Add(-1) == 0 {
		v.data.File.End()
	}
}

// Zone returns the zone that contains the name of key: the one with the longest matching apex.
func (v *View) Zone(key []byte) (record.ZoneRef, bool) {
	if v.data.File != nil {
		return v.data.File.Zone(key)
	}
	ref, ok := v.names.Zone(key)
	if !ok && v.names.None() {
		return nameindex.ZoneIn(v.data.Root, key)
	}
	return ref, ok
}

// Warm prefetches the data of names, and of the names above them, into the processor's cache.
func (v *View) Warm(keys [][]byte) {
	if v.data.File == nil {
		v.names.Warm(keys)
	}
}

// Get returns an RRset of a zone, or nil if it does not exist or is not visible to clients.
func (v *View) Get(zone uint32, key []byte, t record.Type) record.Set {
	switch {
	case v.data.File != nil:
		if t.Local() {
			return nil
		}
		return v.data.File.Get(zone, key, t)
	case keyformat.Of(t) != keyformat.RRset || zone == 0:
		if t.Local() {
			return nil
		}
		return nameindex.SetIn(v.data.Root, zone, key, t)
	}
	e, ok := v.names.Find(zone, key)
	if !ok {
		if v.names.LeavesToTree(zone) {
			return nameindex.SetIn(v.data.Root, zone, key, t)
		}
		return nil
	}
	set, inTree := e.Get(t)
	if inTree {
		return nameindex.SetIn(v.data.Root, zone, key, t)
	}
	return set
}

// Node appends all RRsets of a name to dst, except for NSEC and NSEC3. exists reports whether the
// name or a name below has records (RFC 4592, section 2.2.2). The name must be in the zone.
func (v *View) Node(zone uint32, key []byte, dst []record.TypeSet) (sets []record.TypeSet, exists bool) {
	if v.data.File != nil {
		return v.data.File.Node(zone, key, dst)
	}
	e, ok := v.names.Find(zone, key)
	switch {
	case zone == 0: // id 0 contains the zones
		return dst, false
	case !ok:
		if v.names.LeavesToTree(zone) {
			return nameindex.NodeIn(v.data.Root, zone, key, dst)
		}
		return dst, false
	case !e.Whole():
		return nameindex.NodeIn(v.data.Root, zone, key, dst)
	}
	return e.Append(dst), true
}

// Before returns the last owner of type t, NSEC or NSEC3, that is not after key in canonical order.
// If there is none, it returns the last one of the zone, since the chain is a ring (RFC 4034,
// section 4.1.1; RFC 5155, section 7.1). It appends the owner's key to buf. set is nil if the zone
// has no such records.
func (v *View) Before(zone uint32, key []byte, t record.Type, buf []byte) (ownerKey []byte, set record.Set) {
	if v.data.File != nil {
		return v.data.File.Before(zone, key, t, buf)
	}
	return nameindex.BeforeIn(v.data.Root, zone, key, t, buf)
}

// Content returns the records with that zone ID, of a zone or an open load, for signing and
// validation. They are valid while the view is open.
func (v *View) Content(id uint32) dnssec.Content { return v.data.Content(id) }

// Digest returns a SHA-256 hash of all keys and values, without the index. It is the same on all
// nodes that have applied the same entries. It reads the whole state.
func (v *View) Digest() [sha256.Size]byte {
	h := sha256.New()
	var buf []byte
	for key, val := range v.data.Prefix(nil) {
		buf = binary.BigEndian.AppendUint32(buf[:0], uint32(len(key)))
		buf = binary.BigEndian.AppendUint32(buf, uint32(len(val)))
		buf = append(append(buf, key...), val...)
		h.Write(buf)
	}
	return [sha256.Size]byte(h.Sum(nil))
}
