package apply

import (
	"bytes"
	"slices"
	"sync"

	"github.com/eider-dns/eider/store/internal/btree"
	"github.com/eider-dns/eider/store/internal/codec"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// New zones join the catalog of all zones: the one that has record.FeedAllZones. The state machine
// decides this, since only it sees every new zone together with the current access rules. To "offer"
// a zone means to add it unless record.FeedFilter excludes it, for example because an access rule
// restricts its queries.

// treeSettings reads the settings of zones from a tree. Its results are valid until the next write.
type treeSettings struct{ tree *trackedTree }

func (s treeSettings) ZoneSetting(apex record.Name, n record.ZoneSetting) []byte {
	value, _ := s.tree.Get(codec.AppendZoneSettingKey(nil, apex.Key(), n))
	return value
}

// allZonesCatalog returns the catalog that new zones join, or "", and since which log index.
func (tx *transaction) allZonesCatalog() (catalog record.Name, since uint64) {
	if tx.level < record.CatalogFeedLevel {
		return "", 0
	}
	var key [codec.SettingKeyLen]byte
	value, _ := tx.tree.Get(codec.AppendSettingKey(key[:0], record.SettingAllZones))
	return record.AllZonesCatalog(treeSettings{tx.tree}, value)
}

// setFeed applies the zone setting ZoneFeed.
func (cp *catalogProducer) setFeed(apex record.Name, value []byte) error {
	if cp.level < record.CatalogFeedLevel || record.Feed(value) != record.FeedAllZones {
		return nil
	}

	switch current, _ := cp.allZonesCatalog(); {
	case current.Equal(apex):
		return nil
	case cp.produced(apex) == nil:
		return refuse(record.ReasonFeedRole, apex)
	case current != "":
		return refuse(record.ReasonFeedTaken, apex, current)
	}

	cp.put(codec.AppendSettingKey(nil, record.SettingAllZones), record.EncodeAllZones(apex, cp.index))
	return nil
}

// feedRulesIn evaluates the access rules of a state.
func feedRulesIn(root *btree.Node) record.FeedRules {
	first := codec.AppendSettingKey(nil, record.SettingRules)
	end := codec.AppendSettingKey(nil, record.SettingRules+record.MaxCredentials)
	return record.ReadFeedRules(func(yield func([]byte) bool) {
		for key, value := range (scan.Reader{Root: root}).From(first, first[:1]) {
			if bytes.Compare(key, end) >= 0 || !yield(value) {
				return
			}
		}
	})
}

// newFilter returns the filter for the zones of the current change. Its Catalog is empty if new
// zones join none.
func (cp *catalogProducer) newFilter() record.FeedFilter {
	catalog, _ := cp.allZonesCatalog()
	if catalog == "" {
		return record.FeedFilter{}
	}
	rules := sync.OnceValue(func() record.FeedRules { return feedRulesIn(cp.tree.Root) })
	return record.FeedFilter{State: treeSettings{cp.tree}, Catalog: catalog, Rules: rules}
}

// addNewZones offers the zones that the ops of a change have created or loaded for the first time.
// An op that sets or removes ZoneMember takes precedence.
func (cp *catalogProducer) addNewZones() error {
	var filter record.FeedFilter
	for i := range len(cp.ch.zones) {
		z := &cp.ch.zones[i]
		isFirstContent := z.isNew() && z.origin != contentRestored && !z.previous.wasCurrent
		if !z.isLive() || !isFirstContent {
			continue
		}

		if filter.Catalog == "" {
			filter = cp.newFilter()
		}
		isDecided := func(op record.Op) bool { return op.IsZoneSetting(record.ZoneMember) && op.Name.Equal(z.apex) }
		if filter.Catalog == "" || slices.ContainsFunc(cp.ch.ops, isDecided) {
			continue
		}

		if err := cp.offer(filter, z.apex, z.id); err != nil {
			return err
		}
	}
	return nil
}

// offer adds a zone with a content ID to the catalog of filter. If the zone is left out although
// the user has not asked for that, the change gets a note.
func (cp *catalogProducer) offer(filter record.FeedFilter, apex record.Name, id uint32) error {
	switch why := filter.Excludes(apex, cp.hasViews(id)); why {
	case "":
		apexKey := apex.Key()
		value, err := cp.addToCatalog(apex, apexKey, record.Member{Catalog: filter.Catalog})
		if err == nil {
			cp.put(codec.AppendZoneSettingKey(nil, apexKey, record.ZoneMember), value)
		}
		return err
	case record.ExcludedClosed, record.ExcludedViews, record.ExcludedLoop:
		if cp.ch.warning == nil {
			cp.ch.warning = record.NewReason(record.ReasonWarnLeftOut, apex, filter.Catalog, string(why))
		}
	}
	return nil
}

func (cp *catalogProducer) hasViews(id uint32) bool {
	for key := range (scan.Reader{Root: cp.tree.Root}).Prefix(keyformat.AppendID(nil, keyformat.Source, id)) {
		if _, _, t, _ := keyformat.SplitSet(key); t == record.TypeView {
			return true
		}
	}
	return false
}

// checkPublished refuses a change that restricts the queries of a zone which secondaries get as a
// member of a catalog. The first rule for queries restricts them, and so does the role of a catalog.
func (cp *catalogProducer) checkPublished() error {
	if cp.level < record.CatalogFeedLevel || cp.ch.overrides(record.OverrideGuards) {
		return nil
	}

	state := treeSettings{cp.tree}
	members := slices.DeleteFunc(zonesRestrictedBy(cp.ch.ops), func(apex record.Name) bool {
		return len(record.CatalogsOf(state, apex)) == 0
	})
	if len(members) == 0 {
		return nil
	}
	slices.Sort(members) // all nodes must name the same zone, but the order is that of a map

	before := cp.stateBefore()
	hadRule := feedRulesIn(before).Closed
	hasSecondaries := feedRulesIn(cp.tree.Root).Fed
	for _, apex := range members {
		_, wasCatalog := before.Get(codec.AppendZoneSettingKey(nil, apex.Key(), record.ZoneCatalog))
		for _, catalog := range record.CatalogsOf(state, apex) {
			if hasSecondaries[catalog] && !hadRule[apex] && !wasCatalog {
				return refuse(record.ReasonFeedPrivate, apex, catalog)
			}
		}
	}
	return nil
}

// zonesRestrictedBy returns the zones that ops give a rule for queries or the role of a catalog, in
// no particular order.
func zonesRestrictedBy(ops []record.Op) (zones []record.Name) {
	var rules [][]byte
	for i := range ops {
		switch op := &ops[i]; {
		case op.DeletesSetting():
		case op.Kind == record.OpSetting && op.Type >= record.SettingRules && op.Type < record.SettingRules+record.MaxCredentials:
			rules = append(rules, op.SettingValue())
		case op.IsZoneSetting(record.ZoneCatalog):
			zones = append(zones, op.Name.Lower())
		}
	}

	if rules != nil {
		for apex := range record.ReadFeedRules(slices.Values(rules)).Closed {
			zones = append(zones, apex)
		}
	}
	return zones
}
