package view

import (
	"bytes"
	"errors"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
)

// Totals contains statistics of a view. They are updated with each change, so reading them is
// cheap.
type Totals struct {
	Zones    int
	Deleted  int    // number of deleted zones that can be restored
	Retained uint64 // size of these and of replaced content in bytes
}

// Totals returns the statistics, or false while the view reads from the file.
func (v *View) Totals() (t Totals, ok bool) {
	if v.data.File != nil {
		return t, false
	}
	_, size := v.RetainedTotal()
	t = Totals{Zones: v.names.Zones(), Deleted: v.deletedZones, Retained: size}
	if v.names.None() {
		t.Zones = nameindex.CountZones(v.data.Root)
	}
	return t, true
}

// errStop ends a comparison of trees early.
var errStop = errors.New("comparison stopped")

// countDeletedZones returns the number of deleted zones that v retains. If the previous view is
// given, the cost depends on the changes since.
func countDeletedZones(v, before *View) (n int) {
	if before == nil {
		for zv := range v.Retained() {
			if zv.Deleted {
				n++
			}
		}
		return n
	}
	n = before.deletedZones
	if v.sameRetained(before) {
		return n
	}
	_ = btree.DiffFrom(before.data.Root, v.data.Root, []byte{keyformat.Retained}, func(key, old, val []byte, had, has bool) error {
		if key[0] != keyformat.Retained {
			return errStop
		}
		if r, ok := codec.DecodeRetained(old); had && ok && r.Deleted {
			n--
		}
		if r, ok := codec.DecodeRetained(val); has && ok && r.Deleted {
			n++
		}
		return nil
	})
	return n
}

// sameRetained reports whether both views have the same retained versions. New ones sort last, so
// it is sufficient to compare the last key and the number.
func (v *View) sameRetained(before *View) bool {
	last := func(v *View) []byte {
		key, _ := v.data.Floor(nil, []byte{keyformat.RetainedAge + 1}, nil)
		return key
	}
	n, _ := v.RetainedTotal()
	was, _ := before.RetainedTotal()
	return n == was && (n == 0 || bytes.Equal(last(v), last(before)))
}
