package timeline

import (
	"iter"
	"slices"

	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// eventsAfter returns the events with an index above the given one, oldest first. Views that access
// rules restrict have none.
func eventsAfter(view history.View, index uint64) (list []store.Event) {
	source, ok := view.(interface{ Events() iter.Seq[store.Event] })
	if !ok {
		return nil
	}
	for e := range source.Events() {
		if e.Index <= index {
			break
		}
		list = append(list, e)
	}
	slices.Reverse(list)
	return list
}

// Previewed describes the changes outside of zones that a preview has made after an index, as far as a
// role may see them.
func Previewed(view history.View, index uint64, role tokens.Role) (list []history.Event) {
	for _, e := range eventsAfter(view, index) {
		if k, known := kindOf(&e); known && e.Zone == "" && k.isVisibleTo(role) {
			list = append(list, *k.event(&e))
		}
	}
	return list
}

// AddedRule returns the access rule that was added at an index, if the history contains it.
func AddedRule(view history.View, index uint64) (rule access.Rule, ok bool) {
	for _, e := range eventsAfter(view, index-1) {
		isRule := e.Zone == "" && firstSetting(&e) == record.SettingRules
		if e.Index == index && isRule && rule.UnmarshalJSON([]byte(e.After)) == nil {
			rule.ID = int(e.Setting-record.SettingRules) + 1
			return rule, true
		}
	}
	return rule, false
}
