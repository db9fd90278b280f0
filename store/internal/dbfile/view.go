package dbfile

import (
	"bytes"
	"fmt"
	"runtime/debug"
	"sync/atomic"

	"go.etcd.io/bbolt"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// View reads the state of a file in one read transaction. After it has detected damage it finds no
// zones, so that queries are refused rather than answered wrongly. It is safe for concurrent use,
// and its results are valid until End.
//
// bbolt documents a Tx as unsafe for concurrent use, but separate cursors of a read-only Tx share
// no mutable state.
type View struct {
	tx      *bbolt.Tx
	data    *bbolt.Bucket
	check   func(key, val []byte) error
	damaged atomic.Bool
}

// View returns a view of the current state. Close waits until it has ended.
func (f *File) View() (v *View, at Meta, err error) {
	tx, err := f.db.Load().begin(false)
	if err != nil {
		return nil, Meta{}, err
	}
	defer debug.SetPanicOnFault(debug.SetPanicOnFault(true))
	defer func() {
		if r := recover(); r != nil { // bbolt panics on some damage
			err = fmt.Errorf("%w: %v", ErrDamaged, r)
		}
		if err != nil {
			_ = tx.Rollback()
		}
	}()
	m, data, err := readMeta(tx)
	if err != nil {
		return nil, Meta{}, err
	}
	return &View{tx: tx, data: data, check: f.o.Check}, m.Meta, nil
}

// End ends the transaction.
func (v *View) End() { _ = v.tx.Rollback() }

// Damaged reports whether the view has detected damage.
func (v *View) Damaged() bool { return v.damaged.Load() }

// recoverDamage marks the view as damaged if a read panics or faults, so that the process survives
// and can report it. Use it as `defer v.recoverDamage(debug.SetPanicOnFault(true))`.
func (v *View) recoverDamage(panicOnFault bool) {
	debug.SetPanicOnFault(panicOnFault)
	if r := recover(); r != nil {
		v.damaged.Store(true)
	}
}

// value verifies and returns a stored value. It returns nil if key is nil or the value is damaged.
func (v *View) value(key, stored []byte) []byte {
	if key == nil {
		return nil
	}
	val, _, err := verifyValue(key, stored)
	if err == nil {
		err = v.check(key, val)
	}
	if err != nil {
		v.damaged.Store(true)
		return nil
	}
	return val
}

// Cursor iterates over the keys of the file and skips damaged values. If bbolt cannot continue, the
// iteration ends. In both cases the view is marked as damaged.
type Cursor struct {
	view *View
	c    *bbolt.Cursor
	last []byte // the previous key
}

// Cursor returns a cursor positioned before the first key.
func (v *View) Cursor() Cursor { return Cursor{view: v, c: v.data.Cursor()} }

// Seek returns the first key not less than from, or nil.
func (c *Cursor) Seek(from []byte) (key, val []byte) {
	return c.advance(func() ([]byte, []byte) { return c.c.Seek(from) })
}

// Next returns the next key, or nil.
func (c *Cursor) Next() (key, val []byte) { return c.advance(c.c.Next) }

// advance calls step and continues to the first key with a valid value.
func (c *Cursor) advance(step func() (key, stored []byte)) (key, val []byte) {
	defer c.view.recoverDamage(debug.SetPanicOnFault(true))
	for k, stored := step(); k != nil; k, stored = c.c.Next() {
		if c.last != nil && string(k) <= string(c.last) { // damaged pages may form a cycle
			c.view.damaged.Store(true)
			return nil, nil
		}
		c.last = append(c.last[:0], k...)
		if v := c.view.value(k, stored); v != nil {
			return k, v
		}
	}
	return nil, nil
}

// seekFloor moves c to the last key not greater than k.
func seekFloor(c *bbolt.Cursor, k []byte) (key, val []byte) {
	key, val = c.Seek(k)
	if key == nil {
		return c.Last()
	}
	if !bytes.Equal(key, k) {
		return c.Prev()
	}
	return key, val
}

// Zone returns the closest zone that encloses the name of key.
func (v *View) Zone(key []byte) (ref record.ZoneRef, ok bool) {
	defer v.recoverDamage(debug.SetPanicOnFault(true))
	if v.damaged.Load() {
		return record.ZoneRef{}, false
	}
	for k := append([]byte{keyformat.Zone}, key...); ; {
		apex, stored := seekFloor(v.data.Cursor(), k)
		common := btree.CommonPrefix(apex, k)
		if common == 0 {
			return record.ZoneRef{}, false
		}
		if common == len(apex) {
			val := v.value(apex, stored)
			if val == nil {
				return record.ZoneRef{}, false
			}
			return record.ZoneRef{ID: keyformat.ZoneID(val), KeyLen: common - 1, Depths: record.AnyDepths}, true
		}
		k = k[:1+len(nameindex.AncestorWithin(k[1:], common-1))]
	}
}

// Get returns the RRset of a name and type in a zone, or nil.
func (v *View) Get(zone uint32, key []byte, t record.Type) record.Set {
	defer v.recoverDamage(debug.SetPanicOnFault(true))
	k := keyformat.AppendSet(nil, keyformat.Of(t), zone, key, t)
	found, stored := v.data.Cursor().Seek(k)
	if !bytes.Equal(found, k) {
		return nil
	}
	return v.value(found, stored)
}

// Node appends all RRsets of a name except NSEC and NSEC3 to dst. exists reports whether the name
// or a descendant has data.
func (v *View) Node(zone uint32, key []byte, dst []record.TypeSet) (sets []record.TypeSet, exists bool) {
	defer v.recoverDamage(debug.SetPanicOnFault(true))
	name := append(keyformat.AppendID(nil, keyformat.RRset, zone), key...)
	prefix := append(name, 0)
	c := v.data.Cursor()
	k, stored := c.Seek(prefix)
	if !bytes.HasPrefix(k, name) {
		return dst, false
	}
	for ; bytes.HasPrefix(k, prefix); k, stored = c.Next() {
		if set := v.value(k, stored); set != nil {
			_, _, t, _ := keyformat.SplitSet(k)
			dst = append(dst, record.TypeSet{Type: t, Set: set})
		}
	}
	return dst, true
}

// Before returns the last NSEC or NSEC3 RRset, according to t, whose owner is not greater than key.
// If there is none, it wraps around to the last one of the zone. The key of the owner is appended
// to dst.
func (v *View) Before(zone uint32, key []byte, t record.Type, dst []byte) (owner []byte, set record.Set) {
	defer v.recoverDamage(debug.SetPanicOnFault(true))
	space := keyformat.Of(t)
	k, stored := seekFloor(v.data.Cursor(), keyformat.AppendSet(nil, space, zone, key, t))
	if !bytes.HasPrefix(k, keyformat.AppendID(nil, space, zone)) {
		k, stored = seekFloor(v.data.Cursor(), keyformat.AppendID(nil, space, zone+1))
		if !bytes.HasPrefix(k, keyformat.AppendID(nil, space, zone)) {
			return dst, nil
		}
	}
	_, name, _, _ := keyformat.SplitSet(k)
	return append(dst, name...), v.value(k, stored)
}

// Floor returns the last key not greater than k, with its verified value.
func (v *View) Floor(k []byte) (key, val []byte) {
	defer v.recoverDamage(debug.SetPanicOnFault(true))
	key, stored := seekFloor(v.data.Cursor(), k)
	return bytes.Clone(key), v.value(key, stored)
}
