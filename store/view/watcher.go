package view

import (
	"github.com/eider-dns/eider/store/codec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/record"
)

// ZoneWatcher finds the zones that differ between successive views of one store, at a cost that
// depends on their number. It keeps the last view in memory, so call it regularly. The zero value
// has seen no view. It is not safe for concurrent use.
type ZoneWatcher struct {
	Serials bool // also report new, changed and deleted zones, not only changed settings
	last    *View
}

// Changed calls fn with the apex, in lower case, of each zone that differs from the previous view,
// possibly several times. It returns false if the difference is unknown: at the first call, and
// unless both are a View that reads from memory. The caller must then read all zones.
func (w *ZoneWatcher) Changed(current any, fn func(apex record.Name)) bool {
	before := w.last
	v, _ := current.(*View)
	if v == nil || !v.Resident() {
		v = nil
	}
	w.last = v
	if v == nil || before == nil {
		return false
	}
	var previous record.Name
	if v.Settings() != before.Settings() {
		v.diffPrefix(before, []byte{layout.ZoneSetting}, func(key, _, _ []byte) bool {
			apexKey, _, _ := codec.SplitZoneSettingKey(key)
			if apex, err := record.NameFromKey(apexKey); err == nil && apex != previous {
				previous = apex
				fn(apex)
			}
			return true
		})
	}
	if w.Serials {
		v.EachZoneSince(before, func(z record.Zone, _ bool) { fn(z.Apex.Lower()) })
	}
	return true
}
