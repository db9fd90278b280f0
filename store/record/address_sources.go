package record

import "iter"

// AddressSources iterates over the type and rdata of the POOL and ALIAS records that an op writes,
// including those of views. Imported RRsets (ImportedSet) and disabled records cannot have these
// types.
func (o *Op) AddressSources() iter.Seq2[Type, []byte] {
	return func(yield func(Type, []byte) bool) {
		if !o.Type.Local() || o.Kind != OpAdd && o.Kind != OpReplaceRRset && o.Kind != OpLoadAdd {
			return
		}
		for _, data := range o.Data {
			t := o.Type
			if t == TypeView {
				v, _ := SplitInView(data) // the state machine reports invalid rdata
				t, data = v.Type, v.RData
			}
			if t.IsAddressSource() && len(data) > 0 && !yield(t, data) {
				return
			}
		}
	}
}
