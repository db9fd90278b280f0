package restore

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// restoreAliasesOfViews gives the unresolved ALIAS records of views the addresses that they had in the
// backup. A load carries such addresses only outside of views.
func (s *zoneSteps) restoreAliasesOfViews(ctx context.Context) error {
	var changes []record.Change
	for _, zone := range s.zones {
		for source := range s.view.AddressSourcesOf(zone.Zone) {
			if source.Type != record.TypeAlias || source.View == "" {
				continue
			}
			if ops := s.keptAddressOps(zone, source); ops != nil {
				changes = append(changes, record.Change{Ops: ops})
			}
		}
	}

	const batchSize = 64
	for batch := range slices.Chunk(changes, batchSize) {
		err := s.retryWithoutLeader(ctx, func() error {
			_, err := s.forceProposer().Propose(ctx, batch) // a refusal means that the target is resolved
			return err
		})
		if err != nil {
			return fmt.Errorf("addresses of ALIAS records in views: %w", err)
		}
	}
	return nil
}

// keptAddressOps returns the ops that generate the saved addresses of an ALIAS, or nil if it has none. The
// observation exists only within their change, so no other name gets these addresses.
func (s *zoneSteps) keptAddressOps(zone *savedZone, alias store.AddressSource) []record.Op {
	var saved record.Observation
	sets, _ := s.view.InView(zone.ID, alias.Name.Key(), alias.View, nil)
	for _, set := range sets {
		for it := set.Set.Data(); set.Type.Address() && it.Next(); {
			address, _ := netip.AddrFromSlice(it.RData())
			saved.Addresses = append(saved.Addresses, address)
		}
	}

	name := alias.Name.Under(zone.originalName, zone.Apex)
	target := record.Name(alias.RData).Under(zone.originalName, zone.Apex)
	if len(saved.Addresses) == 0 || name == "" || target == "" {
		return nil
	}

	subject := record.SubjectOfAlias(target, record.Audience{View: alias.View})
	return []record.Op{record.Observe(subject, nil, &saved), record.Remake(zone.Apex, name), record.Observe(subject, &saved, nil)}
}
