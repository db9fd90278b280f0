package notify

import (
	"encoding/json"
	"fmt"
	"net/netip"
	"slices"
	"strconv"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/usertext"
)

// This file finds the targets of a zone. They have three sources:
//
//  1. The setting notify of the zone and of its catalogs names the *configured* targets.
//  2. The NS records of the zone name servers whose addresses may be in zones of this cluster.
//     Together with the configured targets, these are the *listed* targets.
//  3. All other name servers get NOTIFYs, too, but are *unproven* until they have transferred the
//     zone (name_servers.go).
//
// Listed and proven targets *count* as secondaries: the leader queries their serials and reports
// them if they are behind, and callers can wait for them.

const (
	// MaxTargets limits the targets of a zone.
	MaxTargets = 32
	dnsPort    = 53
)

// Target is a secondary that receives NOTIFYs.
type Target struct {
	Addr netip.AddrPort
	Key  record.Name // name of the TSIG key; empty if messages are unsigned
}

// Setting is the value of record.ZoneNotify, stored as JSON.
type Setting struct {
	Off     bool     // no NOTIFYs are sent
	Only    bool     // only Targets get NOTIFYs, not the zone's name servers
	Targets []Target // in addition to the zone's name servers, unless Only
}

// onlyPrefix marks a setting with Only.
const onlyPrefix = "only:"

type targetJSON struct {
	Addr netip.AddrPort `json:"addr"`
	Key  string         `json:"key,omitempty"`
}

type settingJSON struct {
	Off     bool         `json:"off,omitempty"`
	Only    bool         `json:"only,omitempty"`
	Targets []targetJSON `json:"targets,omitempty"`
}

// Parse parses the text of the setting: "off", or comma-separated targets ADDR[@PORT][%KEY],
// optionally with the prefix "only:".
func Parse(text string) (s Setting, err error) {
	if text == "off" {
		return Setting{Off: true}, nil
	}
	text, s.Only = strings.CutPrefix(text, onlyPrefix)
	for word := range strings.SplitSeq(text, ",") {
		t, err := parseTarget(strings.TrimSpace(word))
		if err != nil {
			return s, err
		}
		if slices.Contains(s.Targets, t) {
			return s, fmt.Errorf("duplicate target %q", word)
		}
		s.Targets = append(s.Targets, t)
	}
	if len(s.Targets) > MaxTargets {
		return s, fmt.Errorf("too many targets: %d; the limit is %d", len(s.Targets), MaxTargets)
	}
	return s, nil
}

func parseTarget(word string) (t Target, err error) {
	rest, key, signed := strings.Cut(word, "%")
	if t.Addr, err = usertext.ParseServer(rest, dnsPort); err != nil {
		return t,
			fmt.Errorf("invalid target %q: expected ADDR[@PORT][%%KEY], for example 192.0.2.53@5353%%xfr-key, only:192.0.2.53, or off",
				word)
	}

	if signed {
		if t.Key, err = record.ParseName(key); err != nil {
			return t, fmt.Errorf("invalid key of target %q: %w", word, err)
		}
		t.Key = t.Key.Lower()
	}
	return t, nil
}

// String returns the text of the setting in the format of Parse.
func (s Setting) String() string {
	if s.Off {
		return "off"
	}
	out := make([]string, len(s.Targets))
	for i, t := range s.Targets {
		out[i] = t.String()
	}
	if s.Only {
		return onlyPrefix + strings.Join(out, ",")
	}
	return strings.Join(out, ",")
}

// String returns the target in the format ADDR[@PORT][%KEY].
func (t Target) String() string {
	text := t.Addr.Addr().String()
	if t.Addr.Port() != dnsPort {
		text += "@" + strconv.Itoa(int(t.Addr.Port()))
	}
	if t.Key != "" {
		text += "%" + strings.TrimSuffix(t.Key.String(), ".")
	}
	return text
}

// Encode returns the stored value of the setting.
func (s Setting) Encode() ([]byte, error) {
	j := settingJSON{Off: s.Off, Only: s.Only}
	for _, t := range s.Targets {
		k := targetJSON{Addr: t.Addr}
		if t.Key != "" {
			k.Key = t.Key.String()
		}
		j.Targets = append(j.Targets, k)
	}
	return json.Marshal(j)
}

// Decode parses the stored value of the setting; nil means the default.
func Decode(value []byte) (s Setting, err error) {
	if value == nil {
		return s, nil
	}
	var j settingJSON
	if err := json.Unmarshal(value, &j); err != nil {
		return s, fmt.Errorf("cannot read the setting notify: %w", err)
	}
	s.Off = j.Off
	s.Only = j.Only
	for _, k := range j.Targets {
		t := Target{Addr: k.Addr}
		if k.Key != "" {
			if t.Key, err = record.ParseName(k.Key); err != nil {
				return s, fmt.Errorf("cannot read the setting notify: %w", err)
			}
			t.Key = t.Key.Lower()
		}
		if t.Addr.IsValid() && len(s.Targets) < MaxTargets {
			s.Targets = append(s.Targets, t)
		}
	}
	return s, nil
}

// targets returns the listed and the proven targets of a zone. It starts no lookups.
func (s *Sender) targets(view store.Reader, zone record.Zone, soa []byte) []Target {
	if view.ZoneSetting(zone.Apex, record.ZoneProvenServers) == nil {
		return s.listedTargets(view, zone, soa)
	}
	return s.findRecipients(view, zone, s.addresses.peek).counted
}

// listedTargets returns the listed targets of a zone. It omits a target if the access rules limit
// its TSIG key to the records that this key owns. Such a secondary transfers only a part of the
// zone, which a serial does not identify.
func (s *Sender) listedTargets(view store.Reader, zone record.Zone, soa []byte) []Target {
	return slices.DeleteFunc(s.candidates(view, zone, soa, MaxTargets), func(t Target) bool {
		return t.Key != "" && s.options.Access != nil && s.options.Access().Writer(access.Client{Key: t.Key}, zone.Apex).Limited
	})
}

// Targets returns the targets that count as secondaries of a zone. It omits the unproven servers,
// although they get NOTIFYs, too.
func (s *Sender) Targets(view store.Reader, zone record.Zone) []Target {
	_, soa := soaOf(view, zone)
	return s.targets(view, zone, soa)
}

// TargetFinder returns Sender.Targets for programs other than nodes. own are the addresses of the nodes.
func TargetFinder(rules *access.Snapshot, own []netip.AddrPort) func(store.Reader, record.Zone) []Target {
	s := &Sender{options: Options{Own: own, Access: func() *access.Snapshot { return rules }}}
	s.options.IsPublic = func(netip.Addr) bool { return true } // a node has checked the addresses of proven servers
	return s.Targets
}

// Configured returns the setting notify of a zone, with the targets that it inherits from its
// catalogs ([Inherited]). The zone's own entry for an address takes precedence, and so do "off" and
// "only:". But an entry without a key gets the key that a catalog has for that address, since a
// secondary that `eider connect` has set up refuses unsigned messages. An invalid setting counts as
// "off".
func Configured(state record.ZoneSettingReader, apex record.Name) Setting {
	setting, err := Decode(state.ZoneSetting(apex, record.ZoneNotify))
	if err != nil || setting.Off {
		return Setting{Off: true}
	}

	inherited := Inherited(state, apex)
	addKeys(setting.Targets, inherited)
	if !setting.Only {
		setting.Targets = append(setting.Targets, TargetsNotIn(inherited, setting.Targets)...)
	}
	return setting
}

// Inherited returns the targets that a zone inherits from the catalogs that list it. A catalog
// passes its targets on if its setting feed says so ([record.Feed.Notifies]).
func Inherited(state record.ZoneSettingReader, apex record.Name) (targets []Target) {
	for _, catalog := range record.CatalogsOf(state, apex) {
		if !record.Feed(state.ZoneSetting(catalog, record.ZoneFeed)).Notifies() {
			continue
		}

		ofCatalog := ownSetting(state, catalog).Targets
		addKeys(targets, ofCatalog)
		targets = append(targets, TargetsNotIn(ofCatalog, targets)...)
	}
	return targets
}

// addKeys gives each target without a key the key that others has for the same address.
func addKeys(targets, others []Target) {
	for _, to := range others {
		unsigned := slices.Index(targets, Target{Addr: to.Addr})
		if unsigned >= 0 && !slices.Contains(targets, to) {
			targets[unsigned] = to
		}
	}
}

// configured is like [Configured], but omits the addresses of the cluster's nodes. The setting can
// list them if an import has copied it from the old primary.
func (s *Sender) configured(state record.ZoneSettingReader, apex record.Name) Setting {
	setting := Configured(state, apex)
	setting.Targets = slices.DeleteFunc(setting.Targets, func(to Target) bool { return s.isOwn(to.Addr) })
	return setting
}

// checkAllNotified returns an error if a zone has more than [MaxTargets] listed targets, so that
// some get no NOTIFY.
func (s *Sender) checkAllNotified(view store.Reader, zone record.Zone) error {
	_, soa := soaOf(view, zone)
	if len(s.candidates(view, zone, soa, MaxTargets+1)) <= MaxTargets {
		return nil
	}
	return fmt.Errorf("the secondaries of %s have more than %d addresses, and the others are not notified; "+
		"choose some with the zone setting notify=only:ADDR,ADDR", zone.Apex, MaxTargets)
}

// TargetsNotIn returns the targets whose address none of the others has.
func TargetsNotIn(targets, others []Target) (missing []Target) {
	for _, to := range targets {
		if !slices.ContainsFunc(others, func(other Target) bool { return other.Addr == to.Addr }) {
			missing = append(missing, to)
		}
	}
	return missing
}

// candidates returns the configured targets of a zone and, unless Only is set, those of its name
// servers whose addresses are in zones of this cluster. The primary in the SOA and the cluster's
// own nodes are excluded (RFC 1996 sections 2.3 and 3.3).
func (s *Sender) candidates(view store.Reader, zone record.Zone, soa []byte, limit int) []Target {
	setting := s.configured(view, zone.Apex)
	out := setting.Targets
	if setting.Off || setting.Only {
		return out
	}

	primary, _, err := record.NameFromWire(soa)
	ns := view.Get(zone.ID, zone.Apex.Key(), record.TypeNS)
	if ns == nil || err != nil {
		return out
	}

	mayKnow := s.mayKnowZone(view, zone.Apex)
	for it := ns.Data(); it.Next(); {
		name := record.Name(it.RData())
		if primary.Equal(name) {
			continue
		}

		for _, to := range s.usableAddresses(localAddresses(view, name), s.isExcluded) {
			isListed := slices.ContainsFunc(out, func(t Target) bool { return t.Addr == to })
			if len(out) < limit && !isListed && mayKnow(to.Addr()) {
				out = append(out, Target{Addr: to})
			}
		}
	}
	return out
}

// usableAddresses returns the addresses of a name server that get NOTIFYs. If this host has a route to
// only one of its address families, the other is omitted.
func (s *Sender) usableAddresses(addrs []netip.Addr, isExcluded func(netip.AddrPort) bool) []netip.AddrPort {
	var v4, v6 []netip.AddrPort
	for _, addr := range addrs {
		if addr.Is4() {
			v4 = append(v4, netip.AddrPortFrom(addr, dnsPort))
		} else {
			v6 = append(v6, netip.AddrPortFrom(addr, dnsPort))
		}
	}

	if len(v4) > 0 && len(v6) > 0 {
		isCovered := func(a netip.AddrPort) bool { return s.isOwn(a) || (!isExcluded(a) && s.routes.to(a).err == nil) }
		has4 := slices.ContainsFunc(v4, isCovered)
		has6 := slices.ContainsFunc(v6, isCovered)
		switch {
		case has4 && !has6:
			v6 = nil
		case has6 && !has4:
			v4 = nil
		}
	}
	return slices.DeleteFunc(append(v4, v6...), isExcluded)
}

// localAddresses returns the addresses of a name in the zones of this cluster.
func localAddresses(view store.Reader, name record.Name) (out []netip.Addr) {
	key := name.Key()
	ref, ok := view.Zone(key)
	if !ok {
		return nil
	}

	for _, t := range []record.Type{record.TypeA, record.TypeAAAA} {
		set := view.Get(ref.ID, key, t)
		if set == nil {
			continue
		}
		for it := set.Data(); it.Next(); {
			if addr, ok := netip.AddrFromSlice(it.RData()); ok {
				out = append(out, addr.Unmap())
			}
		}
	}
	return out
}

func (s *Sender) isOwn(a netip.AddrPort) bool {
	return slices.Contains(s.options.Own, a) || (s.options.IsOwn != nil && s.options.IsOwn(a))
}

// isExcluded reports whether an address from an NS record gets no NOTIFYs: those of the cluster's
// nodes, and those that cannot belong to a name server.
func (s *Sender) isExcluded(a netip.AddrPort) bool {
	if s.isOwn(a) {
		return true
	}

	addr := a.Addr()
	isUnicast := addr.IsGlobalUnicast() || addr.IsLoopback()
	return !isUnicast || slices.ContainsFunc(documentationPrefixes, func(p netip.Prefix) bool { return p.Contains(addr) })
}

// documentationPrefixes are reserved for examples (RFC 5737, RFC 3849, RFC 9637), so that example
// zones cause no traffic.
var documentationPrefixes = []netip.Prefix{
	netip.MustParsePrefix("192.0.2.0/24"),
	netip.MustParsePrefix("198.51.100.0/24"),
	netip.MustParsePrefix("203.0.113.0/24"),
	netip.MustParsePrefix("2001:db8::/32"),
	netip.MustParsePrefix("3fff::/20"),
}

// routeAge is the time for which routes are cached.
const routeAge = 10 * time.Second

// route is the source address of messages to a secondary, or the reason why none can be sent.
type route struct {
	source netip.Addr
	err    error
}

// routeCache saves system calls when many zones have the same secondaries. It is safe for concurrent use.
type routeCache struct {
	find func(netip.AddrPort) (netip.Addr, error) // nil: all addresses have a route

	mu      sync.Mutex
	routes  map[netip.AddrPort]route
	expires time.Time
}

func (c *routeCache) to(addr netip.AddrPort) route {
	c.mu.Lock()
	defer c.mu.Unlock()
	if now := time.Now(); now.After(c.expires) || len(c.routes) >= maxRecent {
		c.routes = map[netip.AddrPort]route{}
		c.expires = now.Add(routeAge)
	}
	r, ok := c.routes[addr]
	if !ok && c.find != nil {
		r.source, r.err = c.find(addr)
		c.routes[addr] = r
	}
	return r
}

// describe returns the text of a status, with the source address that the secondary has refused, or the
// reason why no message reaches it. j may be nil.
func (s *Sender) describe(to Target, status soaStatus, j *job) string {
	isNotifyRefused := status.cause == CauseOldSerial && j != nil && j.notifyRcode != 0
	isQueryRefused := status.cause == CauseRefused && status.rcode != 0
	switch r := s.routes.to(to.Addr); {
	case status.cause == CauseNoResponse && r.err != nil:
		return "no response: " + r.err.Error()
	case (isNotifyRefused || isQueryRefused) && r.source.IsValid():
		return fmt.Sprintf("%s (source address %v)", status.text(j), r.source)
	}
	return status.text(j)
}
