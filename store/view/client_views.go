package view

import (
	"bytes"
	"iter"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/record"
)

// InView appends to dst the RRsets that a DNS view (split horizon) has at a name. In this file,
// "view" always means a DNS view; the type View is a snapshot of the store.
//
// Each RRset replaces the common RRset of its type, even if it is empty. One of type record.Nothing
// or CNAME replaces all of them. anyView reports whether any view may have records at the name or
// below. InView does not lock, and does not allocate if dst has room.
func (v *View) InView(zone uint32, key []byte, view string, dst []record.TypeSet) (sets []record.TypeSet, anyView bool) {
	if v.data.File != nil {
		for k, val := range v.data.Prefix(keyformat.AppendInView(nil, zone, key, view)) {
			_, _, _, t, _ := keyformat.SplitInView(k)
			dst = append(dst, record.TypeSet{Type: t, Set: val})
		}
		return dst, true
	}
	if len(key) > record.MaxKey {
		return dst, false
	}
	if !v.names.InViews(zone, key) {
		return dst, v.names.BelowInViews(zone, key)
	}
	var buf [keyformat.MaxKey]byte
	var c btree.Cursor
	prefix := keyformat.AppendInView(buf[:0], zone, key, view)
	for ok := c.Seek(v.data.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		suffix, val := c.Entry()
		dst = append(dst, record.TypeSet{Type: record.Type(c.Tail(suffix, len(prefix))), Set: val})
	}
	return dst, true
}

// EachInView is EachSet for the clients of a view. It omits an unsigned ZONEMD record, since that
// covers the common records.
func (v *View) EachInView(zone uint32, view string, fn func(name []byte, t record.Type, set record.Set) bool) {
	var names [][]byte // names with records of the view
	for key := range v.data.Prefix(keyformat.AppendID(nil, keyformat.InView, zone)) {
		_, name, viewName, _, ok := keyformat.SplitInView(key)
		if !ok || viewName != view {
			continue
		}
		if len(names) == 0 || !bytes.Equal(names[len(names)-1], name) {
			names = append(names, bytes.Clone(name))
		}
	}

	var own []record.TypeSet
	current := []byte(nil)
	continues := true
	yieldView := func(name []byte) { // yields the records of the view at a name
		own, _ = v.InView(zone, name, view, own[:0])
		for _, s := range own {
			if continues && s.Type != record.Nothing && s.Set.Count() > 0 {
				continues = fn(name, s.Type, s.Set)
			}
		}
	}

	isHidden := func(t record.Type) bool { // at the current name
		if v.Get(zone, current, record.TypeSOA) != nil {
			return record.HiddenAtApex(own, t)
		}
		return record.HiddenInView(own, t)
	}

	v.EachSet(zone, func(name []byte, t record.Type, set record.Set) bool {
		for len(names) > 0 && bytes.Compare(names[0], name) <= 0 && continues {
			current = names[0]
			names = names[1:]
			yieldView(current)
		}
		switch {
		case t == record.TypeZONEMD && set.SigCount() == 0:
		case current != nil && bytes.Equal(current, name) && isHidden(t):
		default:
			continues = continues && fn(name, t, set)
		}
		return continues
	})

	for _, name := range names {
		yieldView(name)
	}
}

// DeepInViews reports whether any view may have a delegation, a DNAME or a wildcard that does not
// exist outside of views.
func (v *View) DeepInViews(zone uint32) bool { return v.data.File != nil || v.names.DeepInViews(zone) }

// ClientViews returns the views of the cluster in the order of their settings.
func (v *View) ClientViews() (list []record.ClientView) {
	for i := range record.Setting(record.MaxViews) {
		if view, ok := record.DecodeClientView(v.Setting(record.SettingView + i)); ok {
			list = append(list, view)
		}
	}
	return list
}

// InViews iterates over the VIEW records of all zones, by zone, with the names in canonical order.
func (v *View) InViews() iter.Seq2[record.Name, []byte] { return v.inViews([]byte{keyformat.Source}) }

// InViewsOf is InViews for one zone.
func (v *View) InViewsOf(zone record.Zone) iter.Seq2[record.Name, []byte] {
	return v.inViews(keyformat.AppendID(nil, keyformat.Source, zone.ID))
}

// inViews iterates over the VIEW records whose keys have the prefix.
func (v *View) inViews(prefix []byte) iter.Seq2[record.Name, []byte] {
	return func(yield func(record.Name, []byte) bool) {
		for _, set := range v.localSets(prefix) {
			if set.Type != record.TypeView {
				continue
			}
			for _, d := range set.Data {
				if !yield(set.Name, d) {
					return
				}
			}
		}
	}
}

// maxNamesBelow is the number of names that are checked before a name above them counts as
// existing. It bounds the cost for names that the view hides, and for names of other views.
const maxNamesBelow = 1000

// BelowInView reports whether clients of a view get records at a name below another: records of the
// view, or others that it does not hide. It neither allocates nor locks, except right after a
// start.
func (v *View) BelowInView(zone uint32, key []byte, view string) bool {
	if v.data.File != nil {
		return v.belowInViewFromFile(zone, key, view)
	}
	if v.names.BelowInView(zone, key, view) && v.hasOwnBelow(zone, key, view) {
		return true
	}
	var start, here [keyformat.MaxKey]byte
	var c btree.Cursor
	above := append(keyformat.AppendID(start[:0], keyformat.RRset, zone), key...)
	n := 0
	for ok := c.Seek(v.data.Root, append(above, 1)); ok && c.HasPrefix(above); {
		at := c.AppendKey(here[:0])
		_, name, _, _ := keyformat.SplitSet(at)
		n++
		if n > maxNamesBelow || !v.isHidden(zone, name, view) {
			return true
		}
		at = at[:keyformat.IDLen+len(name)+1] // prefix of all RRsets of the name
		for ok = c.Next(); ok && c.HasPrefix(at); ok = c.Next() {
			continue
		}
	}
	return false
}

// isHidden reports whether a view hides all records of a name.
func (v *View) isHidden(zone uint32, name []byte, view string) bool {
	if !v.names.InViews(zone, name) {
		return false
	}
	var buf [keyformat.MaxKey]byte
	var c btree.Cursor
	prefix := keyformat.AppendInView(buf[:0], zone, name, view)
	nothing := false
	for ok := c.Seek(v.data.Root, prefix); ok && c.HasPrefix(prefix); ok = c.Next() {
		suffix, _ := c.Entry()
		if record.Type(c.Tail(suffix, len(prefix))) != record.Nothing {
			return false
		}
		nothing = true
	}
	return nothing
}

// hasOwnBelow reports whether a view has RRsets of its own at a name below another.
func (v *View) hasOwnBelow(zone uint32, key []byte, view string) bool {
	var start, here [keyformat.MaxKey]byte
	var c btree.Cursor
	name := keyformat.AppendInView(start[:0], zone, key, "")
	name = name[:len(name)-1]
	n := 0
	for ok := c.Seek(v.data.Root, append(name, 1)); ok && c.HasPrefix(name); ok = c.Next() {
		n++
		if n > maxNamesBelow {
			return true
		}
		if t, ok := keyformat.TypeInView(c.AppendKey(here[:0]), view); ok && t != record.Nothing {
			return true
		}
	}
	return false
}

// belowInViewFromFile is BelowInView for a snapshot that reads from the file.
func (v *View) belowInViewFromFile(zone uint32, key []byte, view string) bool {
	name := keyformat.AppendInView(nil, zone, key, "")
	name = name[:len(name)-1]
	for k := range v.data.From(append(bytes.Clone(name), 1), name) {
		if t, ok := keyformat.TypeInView(k, view); ok && t != record.Nothing {
			return true
		}
	}
	above := append(keyformat.AppendID(nil, keyformat.RRset, zone), key...)
	for k := range v.data.From(append(bytes.Clone(above), 1), above) {
		_, name, _, _ := keyformat.SplitSet(k)
		own, _ := v.InView(zone, name, view, nil)
		if len(own) == 0 || own[len(own)-1].Type != record.Nothing {
			return true
		}
	}
	return false
}
