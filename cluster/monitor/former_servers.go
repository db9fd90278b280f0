package monitor

import (
	"cmp"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/cluster/internal/nodestatus"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/nameserver/scheduling"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
)

const (
	// maxFormerServers is the maximum number of FormerServers reported.
	maxFormerServers = 5
	// After a search, the result is cached for formerCostFactor times its duration.
	formerCostFactor = 300
)

// FormerServer is a name server in the NS records of a zone whose node has left the cluster.
// Resolvers still query it.
type FormerServer = nodestatus.FormerServer

// FormerServers returns up to maxFormerServers of a view. formerHosts maps the hosts of former
// nodes, each an address or a name, to node IDs.
func FormerServers(view operator.Reader, formerHosts map[string]string) []FormerServer {
	first, _ := CountFormerServers(view, formerHosts)
	return first
}

// CountFormerServers is like FormerServers, and also returns the number of further ones.
func CountFormerServers(view operator.Reader, formerHosts map[string]string) (out []FormerServer, more int) {
	if len(formerHosts) == 0 {
		return nil, 0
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
			switch {
			case node == "":
			case len(out) == maxFormerServers:
				more++
			default:
				out = append(out, FormerServer{Node: node, Zone: zone.Apex.String(), Server: name.String()})
			}
		}
	}
	return out, more
}

// formerCache caches the result of a search for name servers at former hosts.
type formerCache[T any] struct {
	mu         sync.Mutex
	list       []T
	more       int // number of those that list omits
	nextSearch time.Time
}

// servers returns the cached result, or searches again after the interval.
func (c *formerCache[T]) servers(
	search func(operator.Reader, map[string]string) ([]T, int), view operator.Reader, formerHosts map[string]string, now time.Time,
) (list []T, more int) {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(formerHosts) == 0 {
		c.list, c.more, c.nextSearch = nil, 0, time.Time{}
	} else if !now.Before(c.nextSearch) {
		watch := scheduling.StartStopwatch()
		c.list, c.more = search(view, formerHosts)
		c.nextSearch = now.Add(formerCostFactor * watch.Cost())
	}
	return c.list, c.more
}
