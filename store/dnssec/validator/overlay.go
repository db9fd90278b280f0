package validator

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// overlay is a Content with the operations of a signer applied. These only change signatures, NSEC
// and NSEC3 records, and RRsets at the apex, so the set of names with data is unchanged.
type overlay struct {
	Content
	sets  map[string]record.Set // by key and type; nil if removed
	views map[string][][]byte   // signatures in views, by key, view and type
	added [3][][]byte           // sorted keys of added NSEC and NSEC3 records, indexed by Owners
}

// After returns c with the operations of a signer applied.
func After(c Content, ops []record.Op) Content {
	o := &overlay{Content: c, sets: make(map[string]record.Set, len(ops))}
	for i := range ops {
		op := &ops[i]
		var set record.RRset
		key := op.Name.Key()
		switch op.Kind {
		case record.OpRemoveRRset:
			o.put(key, op.Type, nil)
			continue
		case record.OpReplaceRRset:
			set = record.RRset{Name: op.Name, Type: op.Type, TTL: op.TTL, Data: op.Data}
		case record.OpSign:
			if of, sigs, ok := SplitInView(op.Data); op.Type == record.TypeView && ok {
				if o.views == nil {
					o.views = map[string][][]byte{}
				}
				o.views[viewKey(key, of.View, of.Type)] = sigs
				continue
			}
			existing := o.Get(key, op.Type)
			if existing == nil {
				continue
			}
			set = existing.RRset(op.Name, op.Type)
			set.Sigs = op.Data
		default: // a setting
			continue
		}
		o.put(key, op.Type, set.Append(nil))
	}
	for _, of := range []Owners{OfNSEC, OfNSEC3} {
		slices.SortFunc(o.added[of], bytes.Compare)
		o.added[of] = slices.CompactFunc(o.added[of], bytes.Equal)
	}
	return o
}

func (o *overlay) put(key []byte, t record.Type, set record.Set) {
	of := OfData
	switch t {
	case record.TypeNSEC:
		of = OfNSEC
	case record.TypeNSEC3:
		of = OfNSEC3
	}
	if of != OfData && set != nil {
		o.added[of] = append(o.added[of], key)
	}
	o.sets[setID(key, t)] = set
}

// setID returns the key of an RRset in a map.
func setID(key []byte, t record.Type) string {
	var buf [record.MaxKey + 3]byte
	return string(record.AppendTypeKey(append(buf[:0], key...), t))
}

func (o *overlay) Get(key []byte, t record.Type) record.Set {
	var buf [record.MaxKey + 3]byte
	if set, ok := o.sets[string(record.AppendTypeKey(append(buf[:0], key...), t))]; ok {
		return set
	}
	return o.Content.Get(key, t)
}

func (o *overlay) Node(key []byte, dst []record.TypeSet) []record.TypeSet {
	from := len(dst)
	dst = o.Content.Node(key, dst)
	sets := dst[:from]
	for _, ts := range dst[from:] {
		ts.Set = o.Get(key, ts.Type)
		if ts.Set != nil {
			sets = append(sets, ts)
		}
	}
	for _, t := range [...]record.Type{record.TypeDNSKEY, record.TypeNSEC3PARAM, record.TypeCDS, record.TypeCDNSKEY, record.TypeZONEMD} {
		at := from
		for at < len(sets) && sets[at].Type < t {
			at++
		}
		if at < len(sets) && sets[at].Type == t {
			continue
		}
		if set := o.Get(key, t); set != nil {
			sets = slices.Insert(sets, at, record.TypeSet{Type: t, Set: set})
		}
	}
	return sets
}

var denialType = [...]record.Type{OfNSEC: record.TypeNSEC, OfNSEC3: record.TypeNSEC3}

func (o *overlay) After(of Owners, key, buf []byte) []byte {
	if of == OfData {
		return o.Content.After(of, key, buf)
	}
	existing := o.Content.After(of, key, nil) // key may alias buf
	for existing != nil && o.Get(existing, denialType[of]) == nil {
		existing = o.Content.After(of, existing, nil)
	}
	added := o.added[of]
	at, found := slices.BinarySearchFunc(added, key, bytes.Compare)
	if found {
		at++
	}
	for ; at < len(added) && (existing == nil || bytes.Compare(added[at], existing) < 0); at++ {
		if o.Get(added[at], denialType[of]) != nil {
			return slices.Clone(added[at])
		}
	}
	return existing
}

func (o *overlay) Before(of Owners, key, buf []byte) []byte {
	if of == OfData {
		return o.Content.Before(of, key, buf)
	}
	existing := o.Content.Before(of, key, nil)
	for existing != nil && o.Get(existing, denialType[of]) == nil {
		existing = o.Content.Before(of, existing, nil)
	}
	added := o.added[of]
	at, _ := slices.BinarySearchFunc(added, key, bytes.Compare)
	for at--; at >= 0 && (existing == nil || bytes.Compare(added[at], existing) > 0); at-- {
		if o.Get(added[at], denialType[of]) != nil {
			return slices.Clone(added[at])
		}
	}
	return existing
}

func viewKey(key []byte, view string, t record.Type) string {
	return string(record.AppendTypeKey(append(append(key[:len(key):len(key)], 0), view...), t))
}

func (o *overlay) InViews(key []byte, fn func(view string, t record.Type, set record.Set)) {
	InViews(o.Content, key, func(view string, t record.Type, set record.Set) {
		if sigs, ok := o.views[viewKey(key, view, t)]; ok {
			signed := set.RRset("", t)
			signed.Sigs = sigs
			set = signed.Append(nil)
		}
		fn(view, t, set)
	})
}
