package apply

import (
	"bytes"
	"net/netip"

	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/internal/scan"
	"github.com/eider-dns/eider/store/record"
)

// A name keeps its addresses until the target of its ALIAS is resolved. An ordinary change leaves
// them in place. A load starts with empty content, so they are copied from the previous content: by
// the commit, or before the first step if the load is signed in steps.

// keepUnresolved gives each unresolved ALIAS of an open or committed load the previous addresses of
// its name, unless the load has brought some.
func (rg *rrsetGenerator) keepUnresolved(z *zoneState, previousID uint32) error {
	if rg.level < loadLikeChangeLevel || !scan.HasSets(rg.tree.Root, keyformat.Source, z.id) {
		return nil
	}

	// The load is already signed, and further addresses may need too many signatures for one entry.
	if hasChain(rg.tree.Root, z.id) && rg.clusterSigns(z.apexKey) {
		return nil
	}

	for key, set := range scan.SetsIn(rg.tree.Freeze(), keyformat.Source, z.id) {
		_, name, t, _ := keyformat.SplitSet(bytes.Clone(key))
		switch t {
		case record.TypeAlias:
			if err := rg.keepAddresses(rrsetRef{z, name, t}, set, previousID); err != nil {
				return err
			}
		case record.TypeView:
			rg.keepAddressesInViews(rrsetRef{z, name, t}, set, previousID)
		}
	}
	return nil
}

// isResolved reports whether the target of an ALIAS has been resolved for a view, or for all clients
// if view is empty.
func (rg *rrsetGenerator) isResolved(z *zoneState, view string, rdata []byte) bool {
	_, known := addresses.Generate(rg.source(z, view, record.TypeAlias, rdata), rg.observations.observed)
	return known
}

// keepAddresses is keepUnresolved for an ALIAS outside of views.
func (rg *rrsetGenerator) keepAddresses(ref rrsetRef, alias record.Set, previousID uint32) error {
	hasAddresses := nameindex.SetIn(rg.tree.Root, ref.z.id, ref.name, record.TypeNoAddress) == nil
	if hasAddresses || rg.isResolved(ref.z, "", alias.First()) {
		return nil
	}

	owner := ref.ownerName()
	for _, t := range addresses.Types {
		if previous := nameindex.SetIn(rg.tree.Root, previousID, ref.name, t); previous != nil {
			rg.put(keyformat.AppendSet(nil, keyformat.RRset, ref.z.id, ref.name, t), appendUnsigned(nil, previous, owner, t))
		}
	}
	return rg.serveKept(ref.z, owner, ref.name, alias.TTL())
}

// serveKept gives the addresses that an unresolved ALIAS keeps its TTL, and makes its name exist.
func (rg *rrsetGenerator) serveKept(z *zoneState, owner record.Name, name []byte, ttl uint32) error {
	for _, t := range addresses.Types {
		kept := nameindex.SetIn(rg.tree.Root, z.id, name, t)
		if rg.level < keptAddressesLevel || kept == nil || kept.TTL() == ttl {
			continue
		}

		tg := target{z: z, owner: owner, name: name, t: t, ttl: ttl, lenient: true}
		if err := rg.rrsets.write(tg, cloneRData(kept), nil, replaceRecords); err != nil {
			return err
		}
	}
	return rg.ensureNameExists(z, owner, name, ttl)
}

// keptInView returns the addresses of an unresolved ALIAS in a view: the last ones of its target if an
// undo brings it back, and otherwise those that the view has at its name.
func (rg *rrsetGenerator) keptInView(z *zoneState, name []byte, alias *record.InView) []netip.Addr {
	current := rg.addressesInView(z, name, alias.View)
	if !rg.ch.restoring || rg.level < keptAddressesLevel {
		return current
	}

	former, known := addresses.Generate(rg.source(z, alias.View, alias.Type, alias.RData),
		func(s record.Subject) (record.Observation, bool) {
			return rg.observations.observed(s + record.FormerSuffix)
		})
	if !known {
		return current
	}

	before, _ := recordsOf(rg.valueBefore(keyformat.AppendSet(nil, keyformat.Source, z.id, name, record.TypeView)))
	if existed := len(record.WithoutInViews(before, [][]byte{alias.RDataOf()})) < len(before); existed {
		return current
	}
	return former.Common
}

// keepAddressesInViews is keepUnresolved for the VIEW records of a name.
func (rg *rrsetGenerator) keepAddressesInViews(ref rrsetRef, views record.Set, previousID uint32) {
	for it := views.Data(); it.Next(); {
		v, _ := record.SplitInView(it.RData())
		if v.Type != record.TypeAlias || rg.isResolved(ref.z, v.View, v.RData) {
			continue
		}

		owner := ref.ownerName()
		for _, t := range addresses.Types {
			if previous, ok := rg.tree.Get(keyInView(previousID, ref.name, v.View, t)); ok {
				rg.put(keyInView(ref.z.id, ref.name, v.View, t), appendUnsigned(nil, previous, owner, t))
			}
		}
		rg.generateInViews(ref.z, owner, ref.name)
	}
}
