package notify

import (
	"cmp"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strconv"
	"strings"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/settinglist"
	"github.com/eider-dns/eider/store/util/lazy"
	"github.com/eider-dns/eider/store/util/suggest"
)

// A *connected secondary* is one that `eider connect` has set up. It consists of parts that other
// commands can change separately: a TSIG key, an access rule, a target in the setting notify of its
// zone or catalog, and the setting feed of that catalog. The parts alone decide what the secondary
// gets. A stored list only records that they belong together, so that the loss of one is noticed.
//
// For example, `eider zone list | eider zone set - notify=` also empties the list of the catalog.
// No NOTIFY is sent any more. [Connections] reports the missing target, so that --wait fails,
// health warns, and both name the command that repairs it.
//
// Secondaries that were connected before release 1.3.0 are not listed, and are recognized by their
// parts.

// Connection is a secondary that `eider connect` has set up.
type Connection struct {
	Key      record.Name      // in lower case
	Zone     record.Name      // the zone or catalog of its access rule, in lower case
	Client   string           // bind, knot or nsd; empty if it is unknown
	Addrs    []netip.AddrPort // empty if they are unknown
	Members  bool             // it also gets the members of Zone
	AllZones bool             // Zone is meant to be the catalog of all zones
	Lacks    []string         // names of the missing parts

	keyRules, keylessRules []*access.Rule // the rules for transfers of any zone, with its key and without a key
}

// The parts of a Connection.
const (
	partKey    = "its TSIG key"
	partRule   = "its access rule"
	partTarget = "its NOTIFY target"
	partFeed   = "the setting feed of its catalog"
)

// storedConnection is the format of a Connection in the stored list.
type storedConnection struct {
	Name     string           `json:"name"` // name of the TSIG key
	Zone     string           `json:"zone"`
	Client   string           `json:"client,omitempty"`
	Addrs    []netip.AddrPort `json:"addrs,omitempty"`
	Members  bool             `json:"members,omitempty"`
	AllZones bool             `json:"all_zones,omitempty"`
}

var connectionList = settinglist.Declare(settinglist.List[storedConnection]{
	Kind: settinglist.Kind{
		Name: "connected secondary", Plural: "connected secondaries", First: record.SettingConnection, Limit: record.MaxConnections,
		Counter: settinglist.Counter{Setting: record.SettingConnections, Lists: 1}, Restore: settinglist.AfterZones,
	},
	Key: func(c storedConnection) string { return c.Name },
})

// ConnectionState is the state from which Connections reads. Views of the store implement it.
type ConnectionState interface {
	access.Reader
	record.ZoneSettingReader
	FindZone(apex record.Name) (record.Zone, bool)
}

// Connections returns the connected secondaries with their missing parts, ordered by key. rules are
// the access rules of state. It omits the secondaries of deleted zones.
func Connections(state ConnectionState, rules []*access.Rule) []Connection {
	transferRules := transferRulesByKey(rules)
	allZones, _ := record.AllZonesCatalog(state, state.Setting(record.SettingAllZones))

	byKey := recognizeConnections(state, transferRules, allZones)
	for _, c := range StoredConnections(state) {
		byKey[c.Key] = c
	}

	list := inspectAll(state, transferRules, slices.Collect(maps.Values(byKey)))
	slices.SortFunc(list, func(a, b Connection) int { return cmp.Compare(a.Key.String(), b.Key.String()) })
	return list
}

// StoredConnections returns the stored list of connected secondaries as it is, without checking their parts.
func StoredConnections(state access.Reader) (list []Connection) {
	for _, stored := range connectionList.All(state) {
		key, keyErr := record.ParseName(stored.Name)
		zone, zoneErr := record.ParseName(stored.Zone)
		if keyErr == nil && zoneErr == nil {
			list = append(list, Connection{
				Key: key, Zone: zone, Client: stored.Client, Addrs: stored.Addrs, Members: stored.Members, AllZones: stored.AllZones,
			})
		}
	}
	return list
}

// transferRulesByKey returns the rules for transfers of whole zones. Those without a key apply to all keys.
func transferRulesByKey(rules []*access.Rule) map[record.Name][]*access.Rule {
	byKey := map[record.Name][]*access.Rule{}
	for _, rule := range rules {
		if rule.Allow&access.Transfer != 0 && !rule.Own {
			byKey[rule.Key] = append(byKey[rule.Key], rule)
		}
	}
	return byKey
}

// inspectAll returns copies of the connections with their missing parts, without those of deleted zones.
func inspectAll(state ConnectionState, transferRules map[record.Name][]*access.Rule, connections []Connection) (list []Connection) {
	allZones, _ := record.AllZonesCatalog(state, state.Setting(record.SettingAllZones))
	for _, c := range connections {
		c.Lacks = nil

		// A restore with --exact can remove the catalog of all zones together with the rule.
		hasLostCatalog := c.AllZones && len(transferRules[c.Key]) == 0
		if _, exists := state.FindZone(c.Zone); exists || hasLostCatalog {
			c.inspect(state, transferRules, allZones)
			list = append(list, c)
		}
	}
	return list
}

// recognizeConnections returns the secondaries whose remaining parts show that they were connected, by key.
func recognizeConnections(
	state ConnectionState, transferRules map[record.Name][]*access.Rule, allZones record.Name,
) map[record.Name]Connection {
	byKey := map[record.Name]Connection{}
	for key, rules := range transferRules {
		if key == "" || len(rules) > 1 || !isRuleOfConnect(rules[0]) {
			continue
		}

		c := Connection{Key: key, Zone: rules[0].Zone.Lower(), Members: rules[0].Members}
		c.readDefaultKey()
		feeds := record.Feed(state.ZoneSetting(c.Zone, record.ZoneFeed)).Notifies()
		hasTarget := len(addressesWithKey(ownSetting(state, c.Zone), key)) > 0
		isNotified := hasTarget
		if c.Members {
			isNotified = feeds
		}
		if c.Client != "" || isNotified {
			byKey[key] = c
		}
	}

	if allZones == "" {
		return byKey
	}

	// A target of the catalog of all zones whose key has no rule for transfers counts, too.
	for _, to := range ownSetting(state, allZones).Targets {
		if to.Key != "" && len(transferRules[to.Key]) == 0 {
			c := Connection{Key: to.Key, Zone: allZones, Members: true}
			c.readDefaultKey()
			byKey[to.Key] = c
		}
	}
	return byKey
}

// isRuleOfConnect reports whether a rule only allows transfers, names one zone, and has no prefix,
// TLS or view as a condition.
func isRuleOfConnect(r *access.Rule) bool {
	hasOneZone := r.Zone != "" && r.Zone != access.EveryZone
	hasConditions := len(r.Prefixes) > 0 || r.TLS || r.View != ""
	return r.Allow == access.Transfer && hasOneZone && !hasConditions
}

var (
	// defaultKey matches the names that `eider connect` gives to keys: the client, and its zone and address.
	defaultKey = lazy.Regexp(`^(bind|knot|nsd)-(.+)\.$`)
	// addressInKey matches the address in such a name, which may end with a hash.
	addressInKey = lazy.Regexp(`^[0-9a-f]+(-[0-9a-f]+)+$`)
	// ipv4InKey splits an IPv4 address and its port. A name with a port always has the hash.
	ipv4InKey  = lazy.Regexp(`^(\d+-\d+-\d+-\d+)(?:(?:-(\d+))?-[0-9a-f]{6})?$`)
	separators = lazy.Regexp(`[^a-z0-9]+`)
)

// maxWholeKey is a length up to which a default name is not truncated.
const maxWholeKey = 60

// readDefaultKey sets the fields that the name of the key contains, if `eider connect` has chosen it.
func (c *Connection) readDefaultKey() {
	name := c.Key.String()
	match := defaultKey().FindStringSubmatch(name)
	if match == nil {
		return
	}

	address, isForAllZones := strings.CutPrefix(match[2], "all-zones-")
	isForZone := false
	if !isForAllZones {
		address, isForZone = strings.CutPrefix(match[2], separators().ReplaceAllString(c.Zone.String(), "-"))
	}
	if (!isForAllZones && !isForZone) || !addressInKey().MatchString(address) {
		return
	}
	c.Client = match[1]
	c.AllZones = isForAllZones

	if parts := ipv4InKey().FindStringSubmatch(address); parts != nil && len(name) <= maxWholeKey {
		text := strings.ReplaceAll(parts[1], "-", ".") + "@" + cmp.Or(parts[2], strconv.Itoa(dnsPort))
		if to, err := parseTarget(text); err == nil {
			c.Addrs = []netip.AddrPort{to.Addr}
		}
	}
}

// ownSetting returns the setting notify of a zone, without the targets of its catalogs.
func ownSetting(state record.ZoneSettingReader, apex record.Name) Setting {
	setting, _ := Decode(state.ZoneSetting(apex, record.ZoneNotify)) // an invalid one has no targets
	return setting
}

// addressesWithKey returns the addresses of the targets that use a TSIG key.
func addressesWithKey(setting Setting, key record.Name) (addrs []netip.AddrPort) {
	for _, to := range setting.Targets {
		if to.Key == key {
			addrs = append(addrs, to.Addr)
		}
	}
	return addrs
}

// inspect sets Lacks, and updates the fields that follow from the parts.
func (c *Connection) inspect(state ConnectionState, transferRules map[record.Name][]*access.Rule, allZones record.Name) {
	c.keyRules = transferRules[c.Key]
	c.keylessRules = transferRules[""]

	setting := ownSetting(state, c.Zone)
	feeds := record.Feed(state.ZoneSetting(c.Zone, record.ZoneFeed)).Notifies()
	hasLostFeed := c.AllZones && allZones == "" && !feeds
	c.AllZones = (c.Members && c.Zone == allZones) || hasLostFeed

	listed := addressesWithKey(setting, c.Key)
	if len(listed) > 0 {
		c.Addrs = listed
	}

	// A later `eider connect` has given the same server another key.
	isSuperseded := len(listed) == 0 && slices.ContainsFunc(setting.Targets, func(to Target) bool {
		return to.Key != "" && slices.Contains(c.Addrs, to.Addr) && slices.ContainsFunc(transferRules[to.Key], c.isAllowedBy)
	})
	if isSuperseded {
		return
	}

	hasRule := slices.ContainsFunc(transferRules[c.Key], c.isAllowedBy)
	if !hasRule && !access.HasKey(state, c.Key) { // a key with a rule cannot be removed
		c.Lacks = append(c.Lacks, partKey)
	}
	if !hasRule && !slices.ContainsFunc(transferRules[""], c.isAllowedBy) {
		c.Lacks = append(c.Lacks, partRule)
	}

	// In a catalog, off and only: would also silence members that have no such setting.
	isSilenced := !c.Members && (setting.Off || setting.Only)
	if len(listed) == 0 && !isSilenced {
		c.Lacks = append(c.Lacks, partTarget)
	}
	if c.Members && !feeds {
		c.Lacks = append(c.Lacks, partFeed)
	}
}

// isAllowedBy reports whether a rule for transfers covers the zones of the secondary.
func (c *Connection) isAllowedBy(rule *access.Rule) bool {
	hasAddress := rule.Key != "" || slices.ContainsFunc(rule.Prefixes, func(p netip.Prefix) bool {
		return slices.ContainsFunc(c.Addrs, func(at netip.AddrPort) bool { return p.Contains(at.Addr()) })
	})
	namesZones := rule.NamesZone(c.Zone) && (rule.Members || !c.Members)
	return hasAddress && (namesZones || rule.Zone == access.EveryZone)
}

// Credential returns the name of the key as `eider disconnect` takes it.
func (c *Connection) Credential() string { return strings.TrimSuffix(c.Key.String(), ".") }

// String returns the NOTIFY targets of the secondary, or its key if they are unknown.
func (c *Connection) String() string {
	if len(c.Addrs) == 0 {
		return "with the key " + c.Credential()
	}

	var setting Setting
	for _, addr := range c.Addrs {
		setting.Targets = append(setting.Targets, Target{Addr: addr, Key: c.Key})
	}
	return setting.String()
}

// Problem describes the missing parts.
func (c *Connection) Problem() string {
	return fmt.Sprintf("secondary %v of %v has lost %s", c, c.Zone, strings.Join(c.Lacks, " and "))
}

// Remedy returns the step that restores the missing parts.
func (c *Connection) Remedy() string {
	scope := suggest.Command("%v", c.Zone)
	switch {
	case c.AllZones:
		scope = "--all-zones"
	case c.Members:
		scope = suggest.Command("--catalog=%v", c.Zone)
	}

	var addresses, commands []string
	for _, addr := range c.Addrs {
		addresses = append(addresses, Target{Addr: addr}.String())
	}
	if addresses == nil {
		addresses = []string{"ADDRESS"}
	}
	for _, address := range addresses {
		// The client only selects the text, which a secondary with a working key does not need again.
		commands = append(commands, "`"+suggest.Command("eider connect %v --address=%v --credential=%v %v",
			cmp.Or(c.Client, "bind"), address, c.Credential(), suggest.Options(scope))+"`")
	}

	remedy := "to repair it, run " + strings.Join(commands, " and ")
	if slices.Contains(c.Lacks, partKey) {
		remedy += ", and give it the new text"
	}
	return remedy
}

// Store returns the change that adds the secondary to the stored list. It has no ops if the list is
// up to date or full: the parts work without it.
func (c *Connection) Store(state settinglist.Reader) (record.Change, error) {
	stored := storedConnection{
		Name: c.Key.String(), Zone: c.Zone.String(), Client: c.Client, Addrs: c.Addrs, Members: c.Members, AllZones: c.AllZones,
	}
	isFull := len(connectionList.Sorted(state)) == connectionList.Limit && !connectionList.Has(state, stored.Name)
	if isFull {
		return record.Change{}, nil
	}

	edit := connectionList.Edit(state)
	connectionList.Put(edit, stored)
	edit.SkipUnchanged()
	return edit.Change()
}

// ForgetConnection returns the change that removes keys from the stored list. It has no ops if the
// list lacks them.
func ForgetConnection(state settinglist.Reader, keys ...record.Name) (record.Change, error) {
	edit := connectionList.Edit(state)
	for _, key := range keys {
		if err := connectionList.Remove(edit, key.String(), nil); err != nil {
			return record.Change{}, err
		}
	}
	return edit.Change()
}

// Withdrawn returns the secondaries that delete a zone if it moves from one catalog to another. to is
// empty if the zone joins none.
func Withdrawn(state record.ZoneSettingReader, connections []Connection, from, to record.Name) (secondaries []string) {
	if from == to {
		return nil
	}

	consumersOf := func(catalog record.Name) (targets []Target) {
		if catalog == "" {
			return nil
		}
		targets = ownSetting(state, catalog).Targets
		for _, c := range connections {
			for _, addr := range c.Addrs {
				if c.Members && c.Zone == catalog { // it may have lost its target
					targets = append(targets, TargetsNotIn([]Target{{Addr: addr, Key: c.Key}}, targets)...)
				}
			}
		}
		return targets
	}

	keepers := slices.DeleteFunc(consumersOf(to), func(target Target) bool { return isOnlyListed(connections, target, to) })
	for _, target := range TargetsNotIn(consumersOf(from), keepers) {
		secondaries = append(secondaries, target.String())
	}
	return secondaries
}

// isOnlyListed reports whether a NOTIFY target of a catalog is a connected secondary that cannot transfer
// this catalog. A bulk `zone set notify=` makes such targets.
func isOnlyListed(connections []Connection, target Target, catalog record.Name) bool {
	isKnown := false
	for _, c := range connections {
		if !slices.Contains(c.Addrs, target.Addr) {
			continue
		}

		consumer := Connection{Zone: catalog, Addrs: c.Addrs}
		hasRule := slices.ContainsFunc(c.keyRules, consumer.isAllowedBy) || slices.ContainsFunc(c.keylessRules, consumer.isAllowedBy)
		if hasRule || c.Zone == catalog {
			return false
		}
		isKnown = isKnown || target.Key == "" || target.Key == c.Key
	}
	return isKnown
}

// unnotified returns the connected secondaries that miss the changes of a zone since they have lost
// a part. A zone with off or only: has none.
func unnotified(state ConnectionState, connections []Connection, apex record.Name) (out []SecondaryStatus) {
	setting := Configured(state, apex)
	if setting.Off || setting.Only {
		return nil
	}

	for _, c := range connections {
		getsZone := c.Zone.Equal(apex) || (c.Members && slices.Contains(record.CatalogsOf(state, apex), c.Zone))
		isTarget := slices.ContainsFunc(setting.Targets, func(to Target) bool { return slices.Contains(c.Addrs, to.Addr) })
		if len(c.Lacks) > 0 && getsZone && !isTarget {
			out = append(out, SecondaryStatus{
				Zone: apex.String(), Secondary: c.String(), Cause: CauseNoResponse.String(), Why: c.Problem() + "; " + c.Remedy(),
			})
		}
	}
	return out
}
