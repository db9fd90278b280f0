package monitor

import (
	"cmp"
	"fmt"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/monitor/nodestatus"
	"github.com/eider-dns/eider/nameserver/transfer/notify"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
	"github.com/eider-dns/eider/store/util/suggest"
)

// After a search, the result is cached for formerCostFactor times its duration.
const formerCostFactor = 300

// FormerServer is a name server in the NS records of a zone whose node has left the cluster.
// Resolvers still query it.
type FormerServer = nodestatus.FormerServer

// CountFormerServers returns the first ones of a view, and the number of further ones. formerHosts maps the
// hosts of former nodes, each an address or a name, to node IDs.
func CountFormerServers(view store.Reader, formerHosts map[string]string) (out []FormerServer, more int) {
	return firstOf(findFormerServers(view, formerHosts), maxListed)
}

func findFormerServers(view store.Reader, formerHosts map[string]string) (out []FormerServer) {
	if len(formerHosts) == 0 {
		return nil
	}
	for zone := range view.Zones() {
		if view.ZoneSetting(zone.Apex, record.ZoneSecondary) != nil { // its records can only be changed at the primary
			continue
		}
		for _, data := range draft.RRsetIn(view, zone.ID, zone.Apex, record.TypeNS).Data {
			name := record.Name(data)
			node := formerHosts[strings.TrimSuffix(name.Lower().String(), ".")]
			if serverZone, ok := view.ZoneOf(name); ok && node == "" {
				for _, address := range addressesOf(view, serverZone, name) {
					node = cmp.Or(node, formerHosts[address.String()])
				}
			}
			if node != "" {
				out = append(out, FormerServer{Node: node, Zone: zone.Apex.String(), Server: name.String()})
			}
		}
	}
	return out
}

// formerCache caches the result of a search for name servers at former hosts.
type formerCache[T any] struct {
	mu         sync.Mutex
	list       []T
	nextSearch time.Time
}

// servers returns the cached result, or searches again after the interval.
func (c *formerCache[T]) servers(
	search func(store.Reader, map[string]string) []T, view store.Reader, formerHosts map[string]string, now time.Time,
) []T {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(formerHosts) == 0 {
		c.list = nil
		c.nextSearch = time.Time{}
	} else if !now.Before(c.nextSearch) {
		watch := scheduling.StartStopwatch()
		c.list = search(view, formerHosts)
		c.nextSearch = now.Add(formerCostFactor * watch.Cost())
	}
	return c.list
}

// findMovedServers returns the name servers at the addresses in moved, which is NodeStatus.Moved.
func findMovedServers(view store.Reader, moved map[string]string) (out []nodestatus.MovedServer) {
	seen := map[nodestatus.MovedServer]bool{}
	for zone := range view.Zones() {
		names := []record.Name{mnameOf(view, zone)}
		for _, data := range draft.RRsetIn(view, zone.ID, zone.Apex, record.TypeNS).Data {
			names = append(names, record.Name(data))
		}
		for _, name := range names {
			home, ok := view.ZoneOf(name)
			if !ok || view.ZoneSetting(home.Apex, record.ZoneSecondary) != nil { // its records can only be changed elsewhere
				continue
			}
			for _, addr := range addressesOf(view, home, name) {
				node := moved[addr.String()]
				if node == "" || isNotifyTarget(view, home, addr) {
					continue
				}
				m := nodestatus.MovedServer{Node: node, Zone: home.Apex.String(), Server: name.Lower().String(), Address: addr.String()}
				if !seen[m] {
					out = append(out, m)
				}
				seen[m] = true
			}
		}
	}
	return out
}

// isNotifyTarget reports whether the settings of a zone list a secondary at an address.
func isNotifyTarget(view store.Reader, zone record.Zone, addr netip.Addr) bool {
	setting := notify.Configured(view, zone.Apex)
	return slices.ContainsFunc(setting.Targets, func(t notify.Target) bool { return t.Addr.Addr() == addr })
}

func (l *problemList) addMovedServers(servers []nodestatus.MovedServer, nodes []NodeStatus) {
	for _, m := range servers {
		old, _ := netip.ParseAddr(m.Address)
		command := suggest.Command("eider record remove %v %v %v", m.Server, addressType(old), m.Address)
		condition := ""
		if addr := successorOf(old, m.Node, nodes); addr.IsValid() {
			command = suggest.Command("eider record add %v %v %v", m.Server, addressType(addr), addr) + "`, then `" + command
		} else if !slices.ContainsFunc(nodes, func(n NodeStatus) bool { return n.ID == m.Node }) { // a node of a backup
			condition = "unless you add a node at that address, "
			command = suggest.Command("eider record add %v %v NEW-ADDRESS", m.Server, addressType(old)) + "`, then `" + command
		}
		l.add(codeMovedNameServer, Problem{
			Zone:  m.Zone,
			Cause: fmt.Sprintf("the name server %s has the address %s, which node %s no longer has", m.Server, m.Address, m.Node),
			Next:  condition + fmt.Sprintf("run `%s`, and update the glue record in the parent zone", command),
		})
	}
}

// successorOf returns a public address of a node, preferably in the family of old, or the zero Addr.
func successorOf(old netip.Addr, id string, nodes []NodeStatus) (addr netip.Addr) {
	if i := slices.IndexFunc(nodes, func(n NodeStatus) bool { return n.ID == id }); i >= 0 {
		for _, addr = range nodes[i].UpdateAddrs() {
			if addr.Is4() == old.Is4() {
				break
			}
		}
	}
	return addr
}

func addressType(addr netip.Addr) string {
	if addr.Is4() {
		return "A"
	}
	return "AAAA"
}
