package node

import (
	"context"
	"errors"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/poolcheck"
	"github.com/eider-dns/eider/cluster/config"
	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// newChecker returns the component that checks the health of pool addresses. The leader collects
// the results of all nodes.
func (n *Node) newChecker() *poolcheck.Checker {
	policy := &poolcheck.TargetPolicy{
		Allow: func() []config.CheckTarget { return n.activeConfig().config.CheckAllow },
		Own:   n.ownAddresses.get,
	}
	return poolcheck.New(poolcheck.Options{
		ID: n.settings.Node.ID, Labels: func() map[string]string { return n.activeConfig().node.Labels },
		Prober: &poolcheck.Prober{Policy: policy, Dial: poolcheck.Dial, Node: n.settings.Node.ID, Resolve: n.resolveAddresses},
		View: func() poolcheck.View {
			v := n.store.View()
			if !v.Resident() { // the store is still being loaded, so there is no leader
				v.Close()
				return nil
			}
			return checksView{v}
		},
		Propose: n.proposer.Propose, Leading: n.leadsOnline,
		Nodes: func() []string {
			if c := n.raft.get(); c != nil {
				return slices.Collect(maps.Keys(c.Addresses()))
			}
			return nil
		},
		Voters: func() int {
			if c := n.raft.get(); c != nil {
				return c.Status().Voters
			}
			return 0
		},
		Request: func(ctx context.Context, id string, question []byte) ([]byte, error) {
			if c := n.raft.get(); c != nil {
				return c.Request(ctx, id, question)
			}
			return nil, errors.New("this node is still starting")
		},
		Log:  n.log,
		Jobs: n.settings.Jobs,
	})
}

// resolveAddresses returns the addresses of a name from the configured resolvers. One family suffices,
// since an error makes a probe inconclusive, and so keeps a failed server in its pool.
func (n *Node) resolveAddresses(ctx context.Context, name string) ([]netip.Addr, error) {
	// A lookup without a response must leave time for the probe.
	if end, ok := ctx.Deadline(); ok {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeout(ctx, time.Until(end)/2)
		defer cancel()
	}

	var found []netip.Addr
	var failure error
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
		reply, err := n.resolvers().Ask(ctx, strings.TrimSuffix(name, ".")+".", uint16(t))
		if err != nil {
			failure = err
			continue
		}
		found = append(found, resolver.Addresses(reply)...)
	}

	if len(found) == 0 {
		return nil, failure
	}
	return found, nil
}

// checksView provides a view of the store to package poolcheck.
type checksView struct{ *store.View }

func (v checksView) Applied() uint64 { return v.Index() }

// Same reports whether the POOL and ALIAS records are unchanged (makers), and whether the observations are.
func (v checksView) Same(before poolcheck.View) (makers, observations bool) {
	if last, ok := before.(checksView); ok {
		return v.SameAddressSources(last.View), v.SameObservations(last.View)
	}
	return false, false
}

// ComparesZones saves package poolcheck from reading all pools after other changes: SameAddressSources
// notices zones that are created, replaced or deleted.
func (v checksView) ComparesZones() bool { return true }

// Made reports whether the addresses of a name match its POOL or ALIAS record and the observations.
func (v checksView) Made(zone, owner record.Name) bool {
	z, ok := v.FindZone(zone)
	if !ok {
		return true // the zone was deleted
	}
	for m := range v.AddressSourcesAt(z, owner) {
		if !v.View.HasCurrentAddresses(&m) {
			return false
		}
	}
	return true
}

// EachAddressSource iterates over the POOL and ALIAS records.
func (v checksView) EachAddressSource(yield func(poolcheck.AddressSource) bool) {
	for m := range v.View.AddressSources() {
		if !yield(poolcheck.AddressSource{Zone: m.Zone.Apex, Name: m.Name, Type: m.Type, RData: m.RData, View: m.View}) {
			return
		}
	}
}

func (v checksView) Observations(yield func(record.Subject, record.Observation) bool) {
	v.View.Observations()(yield)
}
