package node

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// checkNewCatalogs refuses to turn a zone with ordinary records into a catalog, which refuses the queries
// of all clients except its secondaries.
func checkNewCatalogs(open func() *store.View, c *record.Change) error {
	for i := range c.Ops {
		op := &c.Ops[i]
		if !op.IsZoneSetting(record.ZoneCatalog) || op.DeletesSetting() || bringsCatalog(c, op.Name) {
			continue
		}

		view := open()
		example := ordinaryRRset(view, op.Name)
		view.Close()

		if example != "" {
			return fmt.Errorf("cannot make %v a catalog: it has ordinary records, such as %s, and a catalog answers no queries for them; "+
				"create a separate zone, as in `eider zone create catalog.invalid --ns invalid catalog=producer`, "+
				"and list this one in it: %s",
				op.Name, example, suggest.Command("eider zone set %v member=catalog.invalid", op.Name))
		}
	}
	return nil
}

// bringsCatalog reports whether a change is part of an import or a restore of a zone: it loads the zone,
// writes its version record, or states settings that no other change combines.
func bringsCatalog(c *record.Change, apex record.Name) bool {
	bringsContent := slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		isLoad := op.Kind == record.OpLoadCommit && op.Name.Equal(apex)
		isVersion := op.WritesRecords() && op.Type == record.TypeTXT && op.Name.Equal(apex.Below("version"))
		return isLoad || isVersion
	})

	states := func(n record.ZoneSetting) bool {
		return slices.ContainsFunc(c.Ops, func(op record.Op) bool { return op.IsZoneSetting(n) && op.Name.Equal(apex) })
	}
	return bringsContent || (states(record.ZoneOrigin) && states(record.ZoneClient))
}

// ordinaryRRset returns the name and type of an RRset that a catalog would not have (RFC 9432, section 4).
// The result is empty if there is none, or if the zone is a catalog by its setting or its version record.
func ordinaryRRset(view *store.View, apex record.Name) string {
	zone, exists := view.FindZone(apex)
	if !exists || view.ZoneSetting(apex, record.ZoneCatalog) != nil {
		return ""
	}

	// RFC 9432 has version 2, and its drafts version 1. Another text belongs to an ordinary name.
	if name := apex.Below("version"); name != "" {
		set := view.Get(zone.ID, name.Key(), record.TypeTXT)
		if set != nil && set.Count() == 1 && slices.Contains([]string{"\x011", "\x012"}, string(set.First())) {
			return ""
		}
	}

	for set := range view.RRsets(zone.ID, "") {
		describesZone := set.Type == record.TypeSOA || set.Type == record.TypeNS || set.Type == record.TypeZONEMD
		if !describesZone || !set.Name.Equal(apex) {
			return fmt.Sprint(set.Name, " ", set.Type)
		}
	}
	return ""
}
