package storetest

import (
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/view"
)

// SetInTree returns the bytes of an RRset in the tree of a view, not their copy in the index of names.
// Tests change them to simulate damaged memory.
func SetInTree(v *store.View, zone uint32, key []byte, t record.Type) record.Set {
	return nameindex.SetIn(view.StateOf(v).Root, zone, key, t)
}

// CheckZoneSetting returns an error if the store would treat a value in its file as damaged.
func CheckZoneSetting(apex record.Name, setting record.ZoneSetting, value []byte) error {
	return codec.Check(codec.AppendZoneSettingKey(nil, apex.Key(), setting), value)
}
