package secondarywatch

import (
	"fmt"
	"slices"
	"strings"
	"sync"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/nameserver/transfer/zonecopy"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/store/zoneindex"
)

// Survey finds the problems of secondaries. It is safe for concurrent use, and its zero value is ready.
type Survey struct {
	connections cached[[]notify.Connection]
	zones       cached[[]monitor.SecondaryFinding]

	loops       zoneindex.Index[record.Zone]   // see addLoops
	outside     zoneindex.Index[record.Zone]   // see zonesOutside
	moves       zoneindex.Index[announcedMove] // see WaitingMoves
	usedSerials zoneindex.Index[usedSerial]    // see addUsedSerials
}

// Follow releases the views that the searches have last read. Call it every few seconds.
func (s *Survey) Follow(view *store.View) {
	s.loops.Follow(view)
	s.outside.Follow(view)
	s.moves.Follow(view)
	s.usedSerials.Follow(view)
}

// stateVersion differs if zones, their settings, access rules or the list of secondaries have changed.
type stateVersion struct {
	settings            uint64
	zones               int
	access, connections string
}

// cached is a result that is computed once for each stateVersion.
type cached[T any] struct {
	mu      sync.Mutex
	version *stateVersion
	value   T
}

func (c *cached[T]) get(view *store.View, compute func() T) T {
	totals, _ := view.Totals() // zero while the store is being loaded
	version := stateVersion{
		settings: view.Settings(), zones: totals.Zones,
		access: string(view.Setting(record.SettingAccess)), connections: string(view.Setting(record.SettingConnections)),
	}

	c.mu.Lock()
	defer c.mu.Unlock()
	if c.version == nil || *c.version != version {
		c.value = compute()
		c.version = &version
	}
	return c.value
}

type findingList []monitor.SecondaryFinding

func (l *findingList) add(code string, f monitor.SecondaryFinding) {
	f.Code = code
	*l = append(*l, f)
}

func (s *Survey) connectionsIn(view *store.View, rules *access.Snapshot) []notify.Connection {
	return s.connections.get(view, func() []notify.Connection { return notify.Connections(view, rules.Rules()) })
}

// Warnings returns the incomplete secondaries, the held catalogs and the reused serials. It is cheap enough for each status.
func (s *Survey) Warnings(
	view *store.View, rules *access.Snapshot, copies *Copies, targets zonecopy.TargetFinder,
) []monitor.SecondaryFinding {
	var list findingList
	for _, c := range s.connectionsIn(view, rules) {
		if len(c.Lacks) == 0 {
			continue
		}
		disconnect := suggest.Command("eider disconnect %v", c.Credential())
		list.add("secondary_incomplete", monitor.SecondaryFinding{
			Zone: c.Zone.String(), Subject: "secondary " + c.Credential(), Cause: c.Problem(),
			Next: fmt.Sprintf("%s; if it is no longer in use, run `%s`", c.Remedy(), disconnect),
		})
	}

	for _, catalog := range copies.held(view) {
		list.add("catalog_held", catalog.describe())
	}

	s.addUsedSerials(&list, view, targets)
	return list
}

func (h heldCatalog) describe() monitor.SecondaryFinding {
	cause := fmt.Sprintf("a restore holds back the catalog %v, so its secondaries neither add nor delete zones", h.apex)
	if !h.isRestored {
		var copies []string
		for _, copied := range h.foreign {
			copies = append(copies, describeCopy(copied))
		}
		cause = fmt.Sprintf("the catalog %v is held back from secondaries with a version that is not from this cluster: %s",
			h.apex, strings.Join(copies, ", "))
	}

	return monitor.SecondaryFinding{
		Zone: h.apex.String(), Cause: cause,
		Next: fmt.Sprintf("`%s` lists the zones that they would delete, and how to save them; then run `%s`",
			suggest.Command("eider zone propagation %v", h.apex), suggest.Command("eider zone refresh %v --confirm-removals", h.apex)),
	}
}

func describeCopy(copied client.CatalogCopy) string {
	text := fmt.Sprintf("%s has serial %d", copied.Secondary, *copied.Serial) // a foreign copy has one
	if len(copied.Extra) > 0 {
		text += fmt.Sprintf(" with %s that the catalog lacks, such as %s", phrase.Count(len(copied.Extra), "zone"), copied.Extra[0])
	}
	return text
}

// Notices returns the zones that connected secondaries lack, that follow them, or that they get although they are closed.
// It reads the settings of all zones only after those secondaries have changed.
func (s *Survey) Notices(view *store.View, rules *access.Snapshot) []monitor.SecondaryFinding {
	connections := s.connectionsIn(view, rules)
	return s.zones.get(view, func() []monitor.SecondaryFinding {
		var list findingList
		if len(connections) > 0 {
			s.addLoops(&list, view, connections)
		}

		catalog, _ := record.AllZonesCatalog(view, view.Setting(record.SettingAllZones))
		if slices.ContainsFunc(connections, func(c notify.Connection) bool { return c.Members && c.Zone == catalog }) {
			s.addLeftOut(&list, view, rules, catalog)
		}

		addClosedMembers(&list, view, rules)
		return list
	})
}

// addClosedMembers adds the zones with rules for queries that secondaries get from a catalog of the cluster.
func addClosedMembers(list *findingList, view *store.View, rules *access.Snapshot) {
	var closed []record.Name
	isFed := map[record.Name]bool{}
	for _, rule := range rules.Rules() {
		for _, apex := range rule.Apexes() {
			if rule.Allow&access.Query != 0 {
				closed = append(closed, apex.Lower())
			}
			if rule.Members {
				isFed[apex.Lower()] = true
			}
		}
	}

	slices.Sort(closed)
	for _, apex := range slices.Compact(closed) {
		member, err := record.DecodeMember(view.ZoneSetting(apex, record.ZoneMember))
		if err != nil || !isFed[member.Catalog] {
			continue
		}

		list.add("closed_zone_published", monitor.SecondaryFinding{
			Zone: apex.String(),
			Cause: fmt.Sprintf("zone %v has rules for queries, which the secondaries of the catalog %v do not get",
				apex, member.Catalog),
			Next: fmt.Sprintf("unless they restrict its queries themselves, take it from them with `%s`",
				suggest.Command("eider zone set %v member= feed=off", apex)),
		})
	}
}

// addLoops adds the secondary zones whose primary gets them from this cluster.
func (s *Survey) addLoops(list *findingList, view *store.View, connections []notify.Connection) {
	targets := map[record.Name][]byte{} // by connected zone
	for _, c := range connections {
		targets[c.Zone] = view.ZoneSetting(c.Zone, record.ZoneNotify)
	}

	isLoop := func(zone record.Zone) (record.Zone, bool) {
		primaries := view.ZoneSetting(zone.Apex, record.ZoneSecondary)
		return zone, slices.ContainsFunc(append(record.CatalogsOf(view, zone.Apex), zone.Apex.Lower()), func(apex record.Name) bool {
			setting, isConnected := targets[apex]
			return isConnected && record.FollowsTarget(primaries, setting)
		})
	}
	query := zoneindex.Query[record.Zone]{Setting: record.ZoneSecondary, Examine: isLoop, Basis: fmt.Sprintf("%q", targets)}
	for _, zone := range s.loops.Search(view, query) {
		list.add("zone_follows_secondary", monitor.SecondaryFinding{
			Zone:  zone.Apex.String(),
			Cause: fmt.Sprintf("zone %v follows its own secondary, so it may have no server that accepts changes", zone.Apex),
			Next: fmt.Sprintf("unless that server is still its primary, run `%s`",
				suggest.Command("eider zone set %v primaries=", zone.Apex)),
		})
	}
}

// addLeftOut adds the zones that the secondaries of the catalog of all zones do not get.
func (s *Survey) addLeftOut(list *findingList, view *store.View, rules *access.Snapshot, catalog record.Name) {
	targets := notify.Configured(view, catalog).Targets
	reachesAll := map[record.Name]bool{catalog: true} // by catalog: it has all of these targets, too
	isReaching := func(other record.Name) bool {
		if _, isKnown := reachesAll[other]; !isKnown {
			reachesAll[other] = len(notify.TargetsNotIn(targets, notify.Configured(view, other).Targets)) == 0
		}
		return reachesAll[other]
	}

	closed := record.FeedRules{Closed: map[record.Name]bool{}}
	filter := record.FeedFilter{State: view, Catalog: catalog, Rules: func() record.FeedRules { return closed }}
	for _, zone := range s.zonesOutside(view, catalog) {
		if slices.ContainsFunc(record.CatalogsOf(view, zone.Apex), isReaching) {
			continue
		}
		closed.Closed[zone.Apex.Lower()] = len(rules.RulesNaming(zone.Apex, access.Query)) > 0
		list.add("zone_left_out", describeLeftOut(zone.Apex, catalog, filter.Excludes(zone.Apex, zonecopy.HasClientViews(view, zone))))
	}
}

// zonesOutside returns the zones that are no members of a catalog, except for catalogs and those with feed=off.
func (s *Survey) zonesOutside(view *store.View, catalog record.Name) []record.Zone {
	isOutside := func(zone record.Zone) (record.Zone, bool) {
		isExempt := record.Feed(view.ZoneSetting(zone.Apex, record.ZoneFeed)) == record.FeedOff ||
			view.ZoneSetting(zone.Apex, record.ZoneCatalog) != nil
		return zone, !isExempt && !slices.Contains(record.CatalogsOf(view, zone.Apex), catalog)
	}
	return s.outside.Search(view, zoneindex.Query[record.Zone]{AllZones: true, Examine: isOutside, Basis: string(catalog)})
}

func describeLeftOut(apex, catalog record.Name, why record.Exclusion) monitor.SecondaryFinding {
	f := monitor.SecondaryFinding{
		Zone:  apex.String(),
		Cause: fmt.Sprintf("zone %v is left out of the catalog of all zones, so its secondaries lack it", apex),
		Next:  fmt.Sprintf("if that is intended, run `%s`", suggest.Command("eider zone set %v feed=off", apex)),
	}
	if why != "" {
		f.Cause += fmt.Sprintf(" (%s)", why)
		return f
	}

	f.Next = fmt.Sprintf("to add it, run `%s`; to keep it out, set feed=off", suggest.Command("eider zone set %v member=%v", apex, catalog))
	return f
}
