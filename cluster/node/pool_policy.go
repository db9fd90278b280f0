package node

import (
	"context"
	"fmt"
	"maps"
	"net"
	"net/netip"
	"slices"
	"strconv"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/node/internal/hostnames"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// ownAddressInterval is the interval between lookups of the nodes' own addresses, which may change.
const ownAddressInterval = 30 * time.Second

// poolPolicy checks the pools in changes against the targets that health checks may contact. Probes
// have their own [poolcheck.TargetPolicy] (newChecker), with the same rules and the same ownAddresses.
type poolPolicy struct {
	settings      *Settings
	store         *store.Store
	ownAddresses  *ownAddresses
	activeConfig  func() *activeConfig
	checkCapacity func(*record.Pool) error
}

// poolCheck returns a function that fails for a pool that the settings of a state do not allow. In a
// dry run, these are not the active ones.
func (pp *poolPolicy) poolCheck(state func() *store.View) func(*record.Pool) error {
	var policy *poolcheck.TargetPolicy
	return func(p *record.Pool) error {
		if pp.settings.offline { // it probes nothing, and does not know the check_allow of the cluster
			return nil
		}

		if policy == nil {
			allowed := pp.activeConfig().at(state).config.CheckAllow
			policy = &poolcheck.TargetPolicy{Allow: func() []config.CheckTarget { return allowed }, Own: pp.ownAddresses.get}
		}

		if err := policy.CheckPool(p); err != nil {
			return err
		}
		return pp.checkCapacity(p)
	}
}

// ownAddresses contains the addresses and ports of all nodes of the cluster.
type ownAddresses struct {
	settings  *Settings
	raft      *deferredRaft
	names     *hostnames.Resolver
	directory *monitor.Directory

	current atomic.Pointer[poolcheck.NodeAddresses]
}

func (o *ownAddresses) get() poolcheck.NodeAddresses {
	if own := o.current.Load(); own != nil {
		return *own
	}
	return poolcheck.NodeAddresses{}
}

// readLiterals sets the addresses that need no lookup.
func (o *ownAddresses) readLiterals() {
	o.current.Store(parseOwnAddresses(o.clusterAddresses(), func(string) []netip.Addr { return nil }))
}

// run updates the addresses periodically, with those of host names, until ctx ends.
func (o *ownAddresses) run(ctx context.Context) {
	lookup := func(host string) []netip.Addr {
		found, _ := o.names.Lookup(ctx, host) // a host without an address adds none
		return found
	}

	tick := time.NewTicker(ownAddressInterval)
	defer tick.Stop()
	for {
		o.current.Store(parseOwnAddresses(o.clusterAddresses(), lookup))
		select {
		case <-tick.C:
		case <-ctx.Done():
			return
		}
	}
}

// parseOwnAddresses returns the addresses and ports in locs, and the addresses of this host.
func parseOwnAddresses(locs []string, lookup func(host string) []netip.Addr) *poolcheck.NodeAddresses {
	own := new(poolcheck.NodeAddresses)
	add := func(a netip.Addr) {
		a = a.Unmap().WithZone("")
		if a.IsValid() && !a.IsUnspecified() && !slices.Contains(own.Addresses, a) {
			own.Addresses = append(own.Addresses, a)
		}
	}

	isLookedUp := map[string]bool{}
	for _, loc := range locs {
		host, port, err := net.SplitHostPort(loc)
		if err != nil {
			continue // path of a unix socket
		}

		if p, err := strconv.ParseUint(port, 10, 16); err == nil && !slices.Contains(own.Ports, uint16(p)) {
			own.Ports = append(own.Ports, uint16(p))
		}

		if a, err := netip.ParseAddr(host); err == nil {
			add(a)
		} else if host != "" && !isLookedUp[host] {
			isLookedUp[host] = true
			for _, a := range lookup(host) {
				add(a)
			}
		}
	}

	for _, a := range interfaceAddresses() {
		add(a)
	}
	return own
}

// interfaceAddresses returns the addresses of the network interfaces of this host.
func interfaceAddresses() (addresses []netip.Addr) {
	networks, _ := net.InterfaceAddrs() // on failure, the configured addresses are still known
	for _, network := range networks {
		ipNet, ok := network.(*net.IPNet)
		if !ok {
			continue
		}
		if a, ok := netip.AddrFromSlice(ipNet.IP); ok {
			addresses = append(addresses, a)
		}
	}
	return addresses
}

// clusterAddresses returns all known host:port pairs at which nodes of the cluster listen.
func (o *ownAddresses) clusterAddresses() []string {
	locs := o.directory.Listeners()
	for _, node := range o.settings.Config.Nodes {
		locs = append(locs, node.RaftLoc, node.RaftListen, node.AdminLoc, node.OperatorLoc, node.HTTPLoc, node.DynDNSLoc)
		locs = slices.Concat(locs, node.QueryLoc, node.QueryTLSLoc, node.QueryQUICLoc, node.QueryHTTPSLoc)
	}
	if c := o.raft.get(); c != nil {
		locs = slices.AppendSeq(locs, maps.Values(c.Addresses()))
	}
	return locs
}

// checkChangedPools returns an error if a change contains a pool that is not allowed.
func checkChangedPools(checkPool func(*record.Pool) error, c *record.Change) error {
	for i := range c.Ops {
		for t, d := range c.Ops[i].AddressSources() {
			if t != record.TypePool {
				continue
			}
			if p, err := record.ParsePool(string(d)); err == nil { // the state machine reports invalid pools
				if err := checkPool(&p); err != nil {
					return err
				}
			}
		}
	}
	return nil
}

// noteRestoredZones adds a note to the result of each change that restored a version of a zone with
// a pool that is not allowed. A refusal would lose the zone, whose records cannot be edited before.
func (pp *poolPolicy) noteRestoredZones(view *store.View, changes []record.Change, results []record.Result) []record.Result {
	for i := range results {
		for _, op := range changes[i].Ops {
			if (op.Kind != record.OpZoneUndelete && op.Kind != record.OpZoneReturn) || results[i].Status != record.OK {
				continue
			}
			if zone, ok := view.FindZone(op.Name); ok {
				if err := pp.checkZonePools(view, zone); err != nil {
					results = slices.Clone(results) // other goroutines may use the results
					diagnose.AddNote(&results[i], err.Error())
				}
			}
		}
	}
	return results
}

// checkZonePools returns an error for the first pool of a zone that is not allowed.
func (pp *poolPolicy) checkZonePools(view *store.View, zone record.Zone) error {
	checkPool := pp.poolCheck(pp.store.View)
	for source := range view.AddressSourcesOf(zone) {
		if source.Type != record.TypePool {
			continue
		}
		if p, err := record.ParsePool(string(source.RData)); err == nil {
			if err := checkPool(&p); err != nil {
				return fmt.Errorf("the POOL of %s is not probed and does not fail over: %w", source.Name, err)
			}
		}
	}
	return nil
}
