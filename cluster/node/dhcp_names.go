package node

import (
	"context"
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/diagnose"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// When the DHCP server Kea renews a lease, it removes the records of its client, and adds them
// again only if the name has no others (RFC 4703 section 5.3). Another record at that name
// therefore takes the address of the client out of DNS permanently, like a forced removal.

// refuseAtDHCPNames adds the changes to refused that put a record at the name of a DHCP client without
// overriding its owner. It only concerns callers who edit single records.
func refuseAtDHCPNames(ctx context.Context, to destination, changes []record.Change, refused refusals) {
	if !operator.CallerOf(ctx).EditsRecords {
		return
	}
	view := to.view()
	defer view.Close()

	for i := range changes {
		if _, isRefused := refused[i]; isRefused {
			continue
		}

		if violations := findDHCPNames(view, &changes[i]); len(violations) > 0 {
			listViolations(to, violations)
			refused.addUnlessOverridden(i, &changes[i], violations[0].Reason)
		}
	}
}

// findDHCPNames returns a violation for each op of a change that would end the updates of a DHCP client.
func findDHCPNames(view *store.View, c *record.Change) (violations []store.Violation) {
	writer, _ := c.Writer() // the state machine refuses an invalid marker

	// A limited writer gets to the name only by a rule with --shared, which is meant for that.
	if writer.Limited {
		return nil
	}

	for i := range c.Ops {
		op := &c.Ops[i]
		if !diagnose.MayOutlastDHCPClient(op) {
			continue
		}

		zone := operator.ZoneOfRRset(view, op.Zone, op.Name, op.Type)
		if zone.Apex == "" {
			continue
		}
		clients := view.OwnershipsOf(zone.Apex, op.Name, record.TypeDHCID)
		at := slices.IndexFunc(clients, func(dhcid record.Ownership) bool { return dhcid.Excludes(writer.ID) })
		if at < 0 {
			continue
		}

		// An existing RRset either belongs to the client, and the state machine protects it, or
		// already blocks the renewal.
		if len(operator.ReadRRset(view, zone, op.Name, op.Type).Data) > 0 {
			continue
		}

		owner := clients[at].Owner
		violations = append(violations, store.Violation{
			Kind: record.OverrideOwners, Zone: zone.Apex, Name: op.Name, Type: op.Type, Owner: owner,
			Reason: fmt.Sprintf("cannot add a record at %s: the name belongs to a DHCP client of %q, which would lose its address "+
				"at the next renewal; put the record at another name, or override the owner with --force=owner", op.Name, owner),
		})
	}
	return violations
}
