package notify

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/sleep"
)

// The NS records of a zone may name secondaries that targets.go does not find: those with a name in the
// domain of a provider, those with an address in a view, and the server in the MNAME of a hidden primary.
// They may also name servers that never transfer the zone, such as a second provider, or the public
// servers of an internal copy.
//
// So if a zone allows transfers, each of these *further servers* gets NOTIFYs, but is *unproven* at first:
// it is not queried, no caller waits for it, and it is not reported as behind. It is *proven* once it has
// transferred the zone (proofs.go). It then counts like any other target.
//
// Any writer of a zone chooses the names. An address that is not public is therefore neither used nor
// shown, unless the access rules suggest a secondary there (mayContact, serversInViews).

const (
	// unprovenTime is the time after a change for which lookups and messages for unproven servers are repeated.
	unprovenTime = 2 * time.Minute
	// lookupPatience is the time for which Unproven waits for lookups. Commands give up after 5 seconds.
	lookupPatience = 2 * time.Second
)

// furtherServer is one address of a further server, or the reason why it has none.
type furtherServer struct {
	name     record.Name
	addr     netip.Addr
	isProven bool
	why      string // the reason why it gets no NOTIFY; only used if addr is invalid
}

func (f furtherServer) target() Target { return Target{Addr: netip.AddrPortFrom(f.addr, dnsPort)} }

// recipients are the servers that get the NOTIFYs of a zone.
type recipients struct {
	counted  []Target // the listed targets and the proven servers
	unproven []Target
	further  []furtherServer

	isPending bool // a lookup has not ended
	hasFailed bool // a lookup has failed, and will be repeated
}

func (r *recipients) all() []Target { return slices.Concat(r.counted, r.unproven) }

// recipients returns the servers to notify, and starts the lookups that are due.
func (s *Sender) recipients(view store.Reader, zone record.Zone) recipients {
	return s.findRecipients(view, zone, s.addresses.get)
}

func (s *Sender) findRecipients(view store.Reader, zone record.Zone, lookUp func(record.Name) lookupResult) recipients {
	_, soa := soaOf(view, zone)
	r := recipients{counted: s.listedTargets(view, zone, soa)}
	if s.options.Access == nil {
		return r
	}
	rules := s.options.Access().TransferRules(view, zone.Apex)
	if len(rules) == 0 {
		return r
	}
	setting := Configured(view, zone.Apex)
	if setting.Off || setting.Only {
		return r
	}

	proven := decodeProven(view.ZoneSetting(zone.Apex, record.ZoneProvenServers))
	for _, name := range furtherNames(view, zone, soa) {
		addrs := localAddresses(view, name)
		why := "it has no address"
		if len(addrs) > 0 && len(s.usableAddresses(addrs, s.isExcluded)) == 0 {
			continue // its addresses belong to nodes, or are reserved for documentation
		}

		if len(addrs) == 0 {
			found := lookUp(name)
			r.isPending = r.isPending || found.isPending
			r.hasFailed = r.hasFailed || found.err != nil
			addrs = found.addrs
			if found.isPending || found.err != nil {
				why = "the resolver of the node has not returned its address"
			}

			// A proven server does not depend on the resolver.
			if len(addrs) == 0 || found.err != nil {
				addrs = slices.Concat(addrs, proven[name.String()])
			}
		}

		if len(addrs) == 0 {
			r.further = append(r.further, furtherServer{name: name, why: why})
			continue
		}
		r.further = append(r.further, s.judgeAddresses(name, addrs, rules, proven[name.String()])...)
	}

	for _, server := range s.serversInViews(view, zone, soa, rules) {
		server.isProven = slices.Contains(proven[server.name.String()], server.addr)
		r.further = append(r.further, server)
	}

	mayKnow := s.mayKnowZone(view, zone.Apex)
	for i, server := range r.further {
		if server.addr.IsValid() && !mayKnow(server.addr) {
			r.further[i] = furtherServer{name: server.name, why: "the zone is hidden, and no prefix of its access rules covers the address"}
		}
	}

	r.addFurther(setting.Targets, view.ZoneSetting(zone.Apex, record.ZoneSecondary))
	return r
}

// judgeAddresses returns the addresses of a further server that may get messages. It returns nil if
// the server is a node of this cluster.
func (s *Sender) judgeAddresses(name record.Name, addrs []netip.Addr, rules []*access.Rule, proven []netip.Addr) (out []furtherServer) {
	if slices.ContainsFunc(addrs, func(addr netip.Addr) bool { return s.isOwn(netip.AddrPortFrom(addr, dnsPort)) }) {
		return nil
	}

	isForbidden := func(at netip.AddrPort) bool { return !s.mayContact(at.Addr(), rules) }
	for _, at := range s.usableAddresses(addrs, isForbidden) {
		out = append(out, furtherServer{name: name, addr: at.Addr(), isProven: slices.Contains(proven, at.Addr())})
	}
	if out == nil {
		return []furtherServer{{name: name, why: "it has no public address, and none in the prefix of a rule for transfers"}}
	}
	return out
}

// addFurther makes targets of the further servers, up to MaxTargets. It drops those that already are
// targets, with any port or key, and those in primaries, a value of record.ZoneSecondary.
func (r *recipients) addFurther(configured []Target, primaries []byte) {
	isTaken := map[netip.Addr]bool{}
	for _, to := range slices.Concat(configured, r.counted) {
		isTaken[to.Addr.Addr()] = true
	}

	var kept []furtherServer
	for _, server := range r.further {
		switch {
		case !server.addr.IsValid():
		case isTaken[server.addr] || isPrimary(primaries, server.target()):
			continue
		case len(r.counted)+len(r.unproven) >= MaxTargets:
			server = furtherServer{name: server.name, why: fmt.Sprintf("the zone has more than %d targets", MaxTargets)}
		case server.isProven:
			r.counted = append(r.counted, server.target())
		default:
			r.unproven = append(r.unproven, server.target())
		}
		isTaken[server.addr] = true
		kept = append(kept, server)
	}
	r.further = slices.Compact(kept)
}

func isPrimary(primaries []byte, to Target) bool {
	if primaries == nil {
		return false
	}
	setting, err := Setting{Targets: []Target{to}}.Encode()
	return err == nil && record.FollowsTarget(primaries, setting)
}

// furtherNames returns the names of the further servers of a zone, in lower case.
func furtherNames(view store.Reader, zone record.Zone, soa []byte) (names []record.Name) {
	mname, _, err := record.NameFromWire(soa)
	ns := view.Get(zone.ID, zone.Apex.Key(), record.TypeNS)
	isCatalog := view.ZoneSetting(zone.Apex, record.ZoneCatalog) != nil // its NS record is a formality
	if ns == nil || err != nil || isCatalog {
		return nil
	}

	for it := ns.Data(); it.Next() && len(names) < MaxTargets; {
		name := record.Name(it.RData()).Lower()
		isFurther := name != record.Root && len(localAddresses(view, name)) == 0
		if name.Equal(mname) && name != record.Root {
			isFurther = view.ZoneSetting(zone.Apex, record.ZoneSecondary) == nil
		}
		if isFurther {
			names = append(names, name)
		}
	}
	return names
}

// serversInViews returns the addresses that the name servers of a zone have only in views. It omits an
// address unless a rule transfers its view, or a rule for the zone's transfers or queries covers it.
func (s *Sender) serversInViews(view store.Reader, zone record.Zone, soa []byte, rules []*access.Rule) (out []furtherServer) {
	primary, _, err := record.NameFromWire(soa)
	ns := view.Get(zone.ID, zone.Apex.Key(), record.TypeNS)
	if ns == nil || err != nil {
		return nil
	}

	for _, r := range s.options.Access().RulesNaming(zone.Apex, access.Query) {
		rules = append(slices.Clip(rules), &r)
	}
	add := func(name record.Name, inView string, addrs []netip.Addr) {
		transfersView := slices.ContainsFunc(rules, func(r *access.Rule) bool { return r.View == inView })
		for _, at := range s.usableAddresses(addrs, s.isExcluded) {
			if !primary.Equal(name) && (transfersView || hasPrefixFor(rules, at.Addr())) {
				out = append(out, furtherServer{name: name.Lower(), addr: at.Addr()})
			}
		}
	}

	servers := ns.RRset(zone.Apex, record.TypeNS).Data
	for _, r := range viewRecords(view, zone.Apex) {
		if r.Type == record.TypeNS {
			servers = append(slices.Clip(servers), r.RData)
			add(record.Name(r.RData), r.View, localAddresses(view, record.Name(r.RData)))
		}
	}

	for _, name := range servers {
		byView := map[string][]netip.Addr{}
		for _, r := range viewRecords(view, record.Name(name)) {
			if addr, ok := netip.AddrFromSlice(r.RData); ok && r.Type.Address() {
				byView[r.View] = append(byView[r.View], addr.Unmap())
			}
		}
		for _, inView := range slices.Sorted(maps.Keys(byView)) {
			add(record.Name(name), inView, byView[inView])
		}
	}
	return out
}

// viewRecords returns the records that views have at a name in the zones of this cluster.
func viewRecords(view store.Reader, name record.Name) (out []record.InView) {
	ref, ok := view.Zone(name.Key())
	if !ok {
		return nil
	}

	for _, data := range draft.RRsetIn(view, ref.ID, name, record.TypeView).Data {
		r, _ := record.SplitInView(data)
		out = append(out, r)
	}
	return out
}

// mayContact reports whether an address is public, or a prefix of the rules covers it.
func (s *Sender) mayContact(addr netip.Addr, rules []*access.Rule) bool {
	if !addr.IsGlobalUnicast() && !addr.IsLoopback() {
		return false
	}

	isPublic := s.options.IsPublic != nil && s.options.IsPublic(addr)
	return isPublic || hasPrefixFor(rules, addr)
}

// mayKnowZone returns a function that reports whether an address from the NS records of a zone may get its
// NOTIFYs, which reveal its name. For a hidden zone, a prefix of one of its rules must cover the address.
func (s *Sender) mayKnowZone(view store.Reader, apex record.Name) func(netip.Addr) bool {
	if s.options.Access == nil {
		return func(netip.Addr) bool { return true }
	}

	snapshot := s.options.Access()
	own := snapshot.RulesNaming(apex, access.Query|access.Transfer|access.Update|access.Notify)
	if !slices.ContainsFunc(own, func(r access.Rule) bool { return r.Hidden }) {
		return func(netip.Addr) bool { return true }
	}

	rules := snapshot.TransferRules(view, apex)
	for i := range own {
		rules = append(rules, &own[i])
	}
	return func(addr netip.Addr) bool { return hasPrefixFor(rules, addr) }
}

func hasPrefixFor(rules []*access.Rule, addr netip.Addr) bool {
	covers := func(p netip.Prefix) bool { return p.Contains(addr) }
	return slices.ContainsFunc(rules, func(r *access.Rule) bool { return slices.ContainsFunc(r.Prefixes, covers) })
}

// awaitedLookup is a changed zone for which a lookup may still find recipients.
type awaitedLookup struct {
	notified []Target
	until    time.Time
}

// awaitLookups lets resumeAfterLookups continue with a zone whose recipients are incomplete.
func (st *senderState) awaitLookups(apex record.Name, r *recipients, until time.Time) {
	delete(st.awaitedLookups, apex)
	if (r.isPending || r.hasFailed) && len(st.awaitedLookups) < maxJobs {
		st.awaitedLookups[apex] = awaitedLookup{r.all(), until}
	}
}

// resumeAfterLookups notifies the recipients whose addresses were found after a change. Each call
// visits up to [scanStepSize] zones. The random order of the map gives every zone its turn.
func (st *senderState) resumeAfterLookups(now time.Time) {
	view := st.sender.options.View()
	defer view.Close()

	var apexes []record.Name
	for apex := range st.awaitedLookups {
		if len(apexes) == scanStepSize {
			break
		}
		apexes = append(apexes, apex)
	}

	isBulk := len(apexes) > bulkZones
	for _, apex := range apexes {
		awaited := st.awaitedLookups[apex]
		delete(st.awaitedLookups, apex)
		zone, exists := view.FindZone(apex)
		if !exists {
			continue
		}

		r := st.sender.recipients(view, zone)
		st.scheduleTargets(view, zone, TargetsNotIn(r.all(), awaited.notified), r.unproven, now, func() bool { return isBulk })
		if now.Before(awaited.until) {
			st.awaitLookups(apex, &r, awaited.until)
		}
	}
}

// UnprovenServer is a name server of a zone that does not count as its secondary.
type UnprovenServer struct {
	Name    string  `json:"name"`
	Address string  `json:"address,omitempty"` // empty if it gets no NOTIFY
	Serial  *uint32 `json:"serial,omitempty"`
	Why     string  `json:"why"`
}

// Unproven returns the name servers of a zone that [Sender.QuerySecondaries] omits, except for the
// nodes, and queries them for their serial. A zone that allows no transfers, or notifies no name
// servers, has none.
func (s *Sender) Unproven(ctx context.Context, apex record.Name) []UnprovenServer {
	select {
	case s.statusSlots <- struct{}{}:
		defer func() { <-s.statusSlots }()
	case <-ctx.Done():
		return nil
	}

	zone, r := s.awaitRecipients(ctx, apex)
	servers := slices.DeleteFunc(r.further, func(server furtherServer) bool { return server.isProven })

	ctx, cancel := context.WithTimeout(ctx, statusTimeout)
	defer cancel()
	out := make([]UnprovenServer, len(servers))
	var running sync.WaitGroup
	for i, server := range servers {
		out[i] = UnprovenServer{Name: server.name.String(), Why: "it gets no NOTIFY: " + server.why}
		if !server.addr.IsValid() {
			continue
		}

		out[i].Address = server.addr.String()
		out[i].Why = "it gets NOTIFY, but counts only once this address has transferred the zone and answered an SOA query"
		running.Go(func() { out[i].Serial = s.Query(ctx, zone, server.target()).Serial })
	}
	running.Wait()
	return out
}

// UnawaitedServer is an address that gets the NOTIFYs of a zone, but for which WaitForSecondaries does not wait.
type UnawaitedServer struct {
	Zone    string `json:"zone"`
	Name    string `json:"name"`
	Address string `json:"address"`
}

// Unawaited returns the unproven servers of some zones. It sends them no message.
func (s *Sender) Unawaited(ctx context.Context, zones []record.ZoneSerial) (out []UnawaitedServer) {
	ctx, cancel := context.WithTimeout(ctx, lookupPatience) // for all zones together
	defer cancel()

	for _, z := range zones {
		_, r := s.awaitRecipients(ctx, z.Zone)
		for _, server := range r.further {
			if server.addr.IsValid() && !server.isProven {
				out = append(out, UnawaitedServer{Zone: z.Zone.String(), Name: server.name.String(), Address: server.addr.String()})
			}
		}
	}
	return out
}

// awaitRecipients returns the recipients of a zone after its lookups, or after lookupPatience.
func (s *Sender) awaitRecipients(ctx context.Context, apex record.Name) (record.Zone, recipients) {
	ctx, cancel := context.WithTimeout(ctx, lookupPatience)
	defer cancel()

	for {
		var r recipients
		view := s.options.View()
		zone, exists := view.FindZone(apex)
		if exists {
			r = s.recipients(view, zone)
		}
		view.Close()

		if !r.isPending || !sleep.For(ctx, minArrivalPoll) {
			return zone, r
		}
	}
}
