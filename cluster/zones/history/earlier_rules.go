package history

import (
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// RulesAtDeletion is OverwrittenRules for the last deletion of a zone.
func RulesAtDeletion(view *store.View, apex record.Name) map[record.Setting][]byte {
	version, isRetained := LastDeleted(view, apex)
	if !isRetained {
		return nil
	}
	return OverwrittenRules(view, version.Index)
}

// OverwrittenRules returns the values that the slots of access rules had before a log index, for the slots
// that were written since. A slot that was free has an empty value.
func OverwrittenRules(view eventView, index uint64) map[record.Setting][]byte {
	values := map[record.Setting][]byte{}
	for e := range view.Events() { // newest first, so the oldest value remains
		if e.Index < index {
			break
		}
		if e.Zone == "" && record.IsRuleSetting(e.Setting) {
			values[e.Setting] = []byte(e.Before)
		}
	}
	return values
}
