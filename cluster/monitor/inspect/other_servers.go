package inspect

import (
	"context"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

// Limits of the search for the addresses of name servers.
const (
	maxResolvedServers = 32
	resolveTimeout     = 2 * time.Second
)

// ServerSet contains the name servers of a zone, to compare them with the nodes.
type ServerSet struct {
	apex        record.Name
	addrs       map[string][]netip.Addr // by name; empty if the cluster does not have the name
	homes       map[string]record.Name  // the zones of the cluster that have these names
	secondaries []netip.Addr            // that the zone notifies
}

// ReadServers copies the addresses of the name servers of a zone. known has those that the view lacks, and may be nil.
func ReadServers(view store.Reader, apex record.Name, servers [][]byte, known map[record.Name][]netip.Addr) ServerSet {
	s := ServerSet{apex: apex, addrs: map[string][]netip.Addr{}, homes: map[string]record.Name{}}
	for _, data := range servers {
		name := record.Name(data).Lower()
		addrs := known[name]
		if home, ok := view.ZoneOf(name); ok && addrs == nil {
			addrs = readAddresses(view, home, name)
			s.homes[name.String()] = home.Apex
		}
		s.addrs[name.String()] = addrs
	}
	setting, _ := notify.Decode(view.ZoneSetting(apex, record.ZoneNotify)) // an invalid one lists none
	for _, t := range setting.Targets {
		s.secondaries = append(s.secondaries, t.Addr.Addr())
	}
	return s
}

func readAddresses(view store.Reader, z record.Zone, name record.Name) (addrs []netip.Addr) {
	for _, t := range []record.Type{record.TypeA, record.TypeAAAA} {
		for _, rdata := range draft.RRsetIn(view, z.ID, name, t).Data {
			if addr, ok := netip.AddrFromSlice(rdata); ok {
				addrs = append(addrs, addr)
			}
		}
	}
	return addrs
}

// LeadElsewhere returns a notice if none of the name servers has the address of a node or of a listed
// secondary. It returns "" if it cannot tell.
func (in *Inspector) LeadElsewhere(ctx context.Context, s ServerSet) string {
	if in.Nodes == nil || len(s.addrs) == 0 || len(s.addrs) > maxResolvedServers {
		return ""
	}

	own := nodeAddresses(in.Nodes(ctx))
	isOwn := func(addr netip.Addr) bool { return slices.Contains(own, addr) || slices.Contains(s.secondaries, addr) }
	names := slices.Sorted(maps.Keys(s.addrs))
	if len(own) == 0 || slices.ContainsFunc(names, func(name string) bool { return slices.ContainsFunc(s.addrs[name], isOwn) }) {
		return ""
	}

	ctx, cancel := context.WithTimeout(ctx, resolveTimeout)
	defer cancel()
	found := make([][]netip.Addr, len(names))
	var all sync.WaitGroup
	for i, name := range names {
		found[i] = s.addrs[name]
		if len(found[i]) == 0 {
			all.Go(func() {
				if addrs, err := resolver.Servers(in.Resolvers()).LookUp(ctx, name); err == nil {
					found[i] = addrs
				}
			})
		}
	}
	all.Wait()

	mayBeOwn := func(addrs []netip.Addr) bool { return len(addrs) == 0 || slices.ContainsFunc(addrs, isOwn) }
	if slices.ContainsFunc(found, mayBeOwn) {
		return ""
	}
	return describeOtherServers(s.apex, names)
}

func describeOtherServers(apex record.Name, names []string) string {
	return fmt.Sprintf("no name server of %s (%s) has the address of a node, so resolvers do not query this cluster; "+
		"unless they are its secondaries or lead to it through NAT or a load balancer, replace them in the zone and at the registrar",
		apex, joinNames(names))
}

func nodeAddresses(nodes []monitor.NodeStatus) (addrs []netip.Addr) {
	for i := range nodes {
		addrs = append(addrs, nodes[i].UpdateAddrs()...)
	}
	return addrs
}
