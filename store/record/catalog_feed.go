package record

import (
	"bytes"
	"encoding/binary"
	"encoding/json"
	"fmt"
	"iter"
	"net/netip"
	"slices"
	"strings"
)

// A catalog "feeds" secondaries: they create and transfer the zones that it lists. This file decides
// which zones join the catalog of all zones automatically. The state machine uses it, so a change of
// its results needs a new feature level.

// Feed is the value of ZoneFeed.
type Feed string

// The values of ZoneFeed. They are stored.
const (
	FeedNotify   Feed = "notify"    // the members of this catalog also use its NOTIFY targets
	FeedAllZones Feed = "all-zones" // like FeedNotify, and new zones join this catalog
	FeedOff      Feed = "off"       // this zone does not join the catalog of all zones
)

// ParseFeed parses the value of ZoneFeed.
func ParseFeed(text string) (Feed, error) {
	if f := Feed(text); f.Notifies() || f == FeedOff {
		return f, nil
	}
	return "", fmt.Errorf("unknown value %.40q; valid values: %s, %s, %s", text, FeedNotify, FeedAllZones, FeedOff)
}

// Notifies reports whether the members of a catalog use its NOTIFY targets.
func (f Feed) Notifies() bool { return f == FeedNotify || f == FeedAllZones }

// ZoneSettingReader reads the settings of zones. Views of the store implement it.
type ZoneSettingReader interface {
	ZoneSetting(apex Name, n ZoneSetting) []byte
}

// CatalogsOf returns the catalogs that list a zone, in lower case: that of the cluster, both during a
// move, and the consumed one that has created it.
func CatalogsOf(state ZoneSettingReader, apex Name) (catalogs []Name) {
	if value := state.ZoneSetting(apex, ZoneMember); value != nil {
		m, _ := DecodeMember(value) // an invalid value names no catalog
		catalogs = append(catalogs, m.Catalog, m.From)
	}
	if value := state.ZoneSetting(apex, ZoneOrigin); value != nil {
		o, _ := DecodeOrigin(value)
		catalogs = append(catalogs, o.Catalog)
	}
	return slices.DeleteFunc(catalogs, func(n Name) bool { return n == "" })
}

// EncodeAllZones returns the value of SettingAllZones for a catalog that new zones join from a log index on.
func EncodeAllZones(catalog Name, since uint64) []byte {
	return append(binary.BigEndian.AppendUint64(nil, since), catalog.Lower()...)
}

// AllZonesCatalog returns the catalog that new zones join, and since which log index. value is that
// of SettingAllZones. The name is empty if there is no such catalog.
func AllZonesCatalog(state ZoneSettingReader, value []byte) (catalog Name, since uint64) {
	const indexSize = 8
	if len(value) <= indexSize || !Name(value[indexSize:]).Valid() {
		return "", 0
	}

	catalog = Name(value[indexSize:])
	since = binary.BigEndian.Uint64(value)
	if Feed(state.ZoneSetting(catalog, ZoneFeed)) != FeedAllZones || string(state.ZoneSetting(catalog, ZoneCatalog)) != CatalogProducer {
		return "", 0
	}
	return catalog, since
}

// FeedRules contains the facts about access rules that decide what a catalog publishes. The keys
// are in lower case.
type FeedRules struct {
	Closed map[Name]bool // zones with a rule for queries
	Fed    map[Name]bool // catalogs with a rule for transfers of their members
}

// ReadFeedRules evaluates stored access rules.
func ReadFeedRules(values iter.Seq[[]byte]) FeedRules {
	out := FeedRules{Closed: map[Name]bool{}, Fed: map[Name]bool{}}
	for value := range values {
		var rule struct {
			Zone         string
			Zones, Allow []string
			Members      bool
		}
		mayMatter := bytes.Contains(value, []byte("query")) || bytes.Contains(value, []byte("members")) // saves decoding most rules
		if !mayMatter || json.Unmarshal(value, &rule) != nil {
			continue
		}

		for _, text := range append(rule.Zones, rule.Zone) {
			apex, err := ParseName(text)
			if err != nil {
				continue
			}
			if slices.Contains(rule.Allow, "query") {
				out.Closed[apex.Lower()] = true
			}
			if rule.Members {
				out.Fed[apex.Lower()] = true
			}
		}
	}
	return out
}

// Exclusion is the reason why a zone does not join the catalog of all zones.
type Exclusion string

// The reasons. They are part of results, and of the API.
const (
	ExcludedOff     Exclusion = "feed=off"
	ExcludedCatalog Exclusion = "is a catalog"
	ExcludedMember  Exclusion = "member of another catalog"
	ExcludedClosed  Exclusion = "has rules for queries"
	ExcludedViews   Exclusion = "has views"
	ExcludedLoop    Exclusion = "its primary is a secondary of the catalog"
)

// FeedFilter decides which zones join the catalog of all zones.
type FeedFilter struct {
	State   ZoneSettingReader
	Catalog Name
	Rules   func() FeedRules // is called for each zone
}

// Excludes returns the reason why a zone stays out of the catalog, or "".
func (f FeedFilter) Excludes(apex Name, hasViews bool) Exclusion {
	switch {
	case Feed(f.State.ZoneSetting(apex, ZoneFeed)) == FeedOff:
		return ExcludedOff
	case f.State.ZoneSetting(apex, ZoneCatalog) != nil:
		return ExcludedCatalog
	case slices.ContainsFunc(CatalogsOf(f.State, apex), func(other Name) bool { return other != f.Catalog }):
		return ExcludedMember
	case f.Rules().Closed[apex.Lower()]:
		return ExcludedClosed
	case hasViews:
		return ExcludedViews
	case f.followsSecondary(apex):
		return ExcludedLoop
	}
	return ""
}

// followsSecondary reports whether a primary of a zone is a NOTIFY target of the catalog.
func (f FeedFilter) followsSecondary(apex Name) bool {
	primaries := f.State.ZoneSetting(apex, ZoneSecondary)
	return primaries != nil && FollowsTarget(primaries, f.State.ZoneSetting(f.Catalog, ZoneNotify))
}

// FollowsTarget reports whether a primary in a value of ZoneSecondary is a target in a value of
// ZoneNotify. Transfers would then form a loop.
func FollowsTarget(primaries, targets []byte) bool {
	var zone struct{ Primaries []string }
	var catalog struct {
		Targets []struct{ Addr netip.AddrPort }
	}
	if primaries == nil || json.Unmarshal(primaries, &zone) != nil || json.Unmarshal(targets, &catalog) != nil {
		return false
	}

	for _, primary := range zone.Primaries {
		host, port, isTLS := splitPrimary(primary)
		for _, target := range catalog.Targets {
			// TLS has a port of its own, so the ports cannot be compared.
			if target.Addr.Addr().String() == host && (isTLS || fmt.Sprint(target.Addr.Port()) == port) {
				return true
			}
		}
	}
	return false
}

// splitPrimary returns the address of a primary of the form [tls://]ADDR[@PORT][%KEY][#SERVER].
func splitPrimary(primary string) (host, port string, isTLS bool) {
	if at := strings.IndexAny(primary, "%#"); at >= 0 {
		primary = primary[:at]
	}

	address, isTLS := strings.CutPrefix(primary, "tls://")
	host, port, hasPort := strings.Cut(address, "@")
	if !hasPort {
		port = "53"
	}
	return host, port, isTLS
}
