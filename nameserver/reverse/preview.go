package reverse

import (
	"cmp"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Preview returns the ops with which a Maintainer would follow the change from one resident view to
// another. If a zone has the setting Auto, it reads all forward zones.
func Preview(before, after *store.View, guards *access.Guards) (ops []record.Op) {
	t := tracker{zones: readZones(after, zoneSet{}), view: after, guards: guards}
	if len(t.zones.byApex) == 0 {
		return nil
	}
	whole := map[*zone]bool{}
	if hasOtherSetting(before, after) || hasOtherSetting(after, before) {
		t.rebuildIndex()
		for _, z := range t.zones.byApex {
			whole[z] = true
		}
	} else {
		t.view = before
		t.rebuildIndex()
		t.view, t.tasks = after, nil
		t.compare(before, whole)
	}
	t.queueZones(whole)
	slices.SortFunc(t.tasks, func(a, b task) int { return cmp.Or(cmp.Compare(a.zone.apex, b.zone.apex), a.addr.Compare(b.addr)) })
	for _, next := range slices.Compact(t.tasks) {
		if e, needed := t.plan(next.zone, next.addr); needed {
			ops = append(ops, e.op)
		}
	}
	return ops
}

// hasOtherSetting reports whether a zone has a setting in v that it lacks in other.
func hasOtherSetting(v, other *store.View) bool {
	for z, value := range v.ZoneSettings(record.ZoneReverse) {
		if string(other.ZoneSetting(z.Apex, record.ZoneReverse)) != string(value) {
			return true
		}
	}
	return false
}
