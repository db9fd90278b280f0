// Package statediff compares two replicated states: a backup with a cluster, or a cluster before and
// after a restore. It ignores what a cluster generates again, such as signatures.
package statediff

import (
	"crypto/sha256"
	"fmt"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/consensus"
	"github.com/eider-dns/eider/cluster/monitor/audit"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/views/geoip"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
)

// Kind is the kind of an item, in the plural. That of a list is its settinglist.Kind.Plural.
type Kind string

// The kinds of items, except for those of lists.
const (
	Zones          Kind = "zones"
	Records        Kind = "records"
	Digests        Kind = "ZONEMD records" // those that the cluster does not generate
	Ownerships     Kind = "owners and leases"
	Comments       Kind = "comments"
	Disabled       Kind = "disabled records"
	Settings       Kind = "zone settings"
	SigningKeys    Kind = "DNSSEC keys"
	Signatures     Kind = "signatures" // those that the cluster generates
	Serials        Kind = "serials"
	History        Kind = "history"
	DeletedZones   Kind = "deleted zones"
	PendingChanges Kind = "pending changes"
	Conflicts      Kind = "conflicts"
	Rules          Kind = "access rules"
	RuleNumbers    Kind = "numbers of access rules"
	Overrides      Kind = "address overrides"
	Unhealthy      Kind = "failed health checks"
	GeoIP          Kind = "GeoIP database"
	Members        Kind = "members"
	Cleanup        Kind = "cluster cleanup"
)

// Change is the way in which an item of the second state differs from the first.
type Change string

// The changes.
const (
	Removed Change = "removed"
	Added   Change = "added"
	Changed Change = "changed" // its value, which Difference.Name does not show
)

// Difference is an item that is not the same in both states. It contains no secrets.
type Difference struct {
	Change Change `json:"change"`
	Kind   Kind   `json:"kind"`
	Zone   string `json:"zone,omitempty"` // of an item within a zone
	Name   string `json:"name"`
}

// State is one of the compared states.
type State struct {
	*store.View
	Members consensus.StoredMembers
}

// StateOf returns the state in a view.
func StateOf(view *store.View) State { return State{view, consensus.MembersIn(view.Setting)} }

type comparison struct {
	from, to    State
	now         time.Time
	differences []Difference
}

// Compare returns all differences between two states. It ignores what has expired at the time now.
func Compare(from, to State, now time.Time) []Difference {
	c := comparison{from: from, to: to, now: now}
	for zone := range from.Zones() {
		c.compareZone(zone.Apex)
	}
	for zone := range to.Zones() {
		if _, ok := from.FindZone(zone.Apex); !ok {
			c.add(Added, Zones, "", zone.Apex.String())
		}
	}
	for kind := range settinglist.Kinds() {
		c.compareItems(Kind(kind.Plural), "", func(s State) items { return kind.Entries(s) })
	}
	c.compareRules()
	c.compareItems(GeoIP, "", geoIPItems)
	c.compareItems(Overrides, "", c.overrideItems)
	c.compareItems(Unhealthy, "", unhealthyItems)
	c.compareItems(Cleanup, "", cleanupItems)
	c.compareItems(Members, "", memberItems)
	c.compareItems(DeletedZones, "", deletedZoneItems)
	c.compareItems(PendingChanges, "", pendingItems)
	c.compareItems(Conflicts, "", c.conflictItems)
	return c.differences
}

// CompareZones is like Compare for some zones.
func CompareZones(from, to State, zones []record.Name) []Difference {
	c := comparison{from: from, to: to}
	for _, apex := range zones {
		c.compareZone(apex)
	}
	return c.differences
}

func (c *comparison) add(change Change, kind Kind, zone, name string) {
	c.differences = append(c.differences, Difference{change, kind, zone, name})
}

// items maps the names of items to the values that their names do not show.
type items map[string]string

// compareItems compares the items that read returns for each state.
func (c *comparison) compareItems(kind Kind, zone string, read func(State) items) {
	from := read(c.from)
	to := read(c.to)
	for _, name := range slices.Sorted(maps.Keys(from)) {
		if value, ok := to[name]; !ok {
			c.add(Removed, kind, zone, name)
		} else if value != from[name] {
			c.add(Changed, kind, zone, name)
		}
	}
	for _, name := range slices.Sorted(maps.Keys(to)) {
		if _, ok := from[name]; !ok {
			c.add(Added, kind, zone, name)
		}
	}
}

// compareRules compares the access rules, which have no names.
func (c *comparison) compareRules() {
	numbers := func(s State) map[string]int {
		byText := map[string]int{}
		for _, rule := range access.RulesIn(s) {
			byText[RuleText(rule)] = rule.ID
		}
		return byText
	}
	c.compareItems(Rules, "", func(s State) items {
		list := items{}
		for text := range numbers(s) {
			list[text] = ""
		}
		return list
	})
	now := numbers(c.to)
	for _, rule := range access.RulesIn(c.from) {
		if number, ok := now[RuleText(rule)]; ok && number != rule.ID {
			c.add(Changed, RuleNumbers, "", fmt.Sprintf("%d is now %d", rule.ID, number))
		}
	}
}

// RuleText returns the name of a rule in a Difference. It omits the dormancy, which follows
// from the zones and the feature level.
func RuleText(rule access.Rule) string {
	rule.Dormant = nil
	return audit.RuleText(&rule)
}

func geoIPItems(s State) items {
	packed, err := geoip.LoadPacked(s)
	if packed == nil && err == nil {
		return nil
	}
	return items{fmt.Sprintf("sha256:%.6x", sha256.Sum256(packed)): ""}
}

// OverridesIn returns the states that operators have given to addresses, and that have not expired.
func OverridesIn(view *store.View, now time.Time) map[record.Subject]record.Observation {
	overrides := map[record.Subject]record.Observation{}
	for subject, o := range view.Observations() {
		address, check, _, err := subject.Split()
		isOverride := err == nil && address.IsValid() && check.Kind == ""
		if isOverride && (o.Until == 0 || o.Until > now.Unix()) {
			overrides[subject] = o
		}
	}
	return overrides
}

func (c *comparison) overrideItems(s State) items {
	list := items{}
	for subject, o := range OverridesIn(s.View, c.now) {
		list[fmt.Sprintf("%s %v", subject, o.State)] = fmt.Sprint(o.Until)
	}
	return list
}

func unhealthyItems(s State) items {
	list := items{}
	for subject, o := range s.Observations() {
		if _, check, _, err := subject.Split(); err == nil && check.Kind != "" && o.State == record.Down {
			list[string(subject)] = ""
		}
	}
	return list
}

func cleanupItems(s State) items {
	if s.Members.Cleanup == 0 {
		return nil
	}
	return items{s.Members.Cleanup.String(): ""}
}

func memberItems(s State) items {
	list := items{}
	for _, id := range s.Members.IDs {
		list[id] = string(s.Members.Founding[:])
	}
	return list
}

func deletedZoneItems(s State) items {
	list := items{}
	for version := range s.Retained() {
		if version.Deleted {
			list[version.Apex.String()] = fmt.Sprint(version.Time)
		}
	}
	return list
}

func pendingItems(s State) items {
	list := items{}
	for _, change := range slices.Concat(history.UnconfirmedChanges(s.View), history.PartlyUndoneChanges(s.View)) {
		list[change.ID] = ""
	}
	return list
}

func (c *comparison) conflictItems(s State) items {
	list := items{}
	for conflict := range s.Conflicts(c.now) {
		list[strings.TrimSpace(fmt.Sprintf("%s %s", conflict.Writer, conflict.Name))] = ""
	}
	return list
}
