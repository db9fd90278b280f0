package restore

import (
	"context"
	"fmt"
	"iter"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// restoresOwnership reports whether a zone gets owners and leases. A copy gets none, since the
// owners do not maintain it.
func (r *attributeSteps) restoresOwnership(zone *savedZone) bool {
	return !zone.isCopy() && r.setting(zone, record.ZoneSecondary) == nil
}

// restoreOwners gives the restored records the owners and leases that they have in the backup.
func (r *attributeSteps) restoreOwners(ctx context.Context) (err error) {
	r.discardCurrent() // the zones have changed, and the node must have applied that
	if _, err := r.upToDateNode().Zones(ctx, func(client.ZoneInfo) error { return nil }); err != nil {
		return err
	}

	var counts []client.OwnerCount
	if r.level >= record.OwnerLevel {
		if counts, err = r.node.Owners(ctx, ""); err != nil {
			return err
		}
	}
	hasOwnerships := map[record.Name]bool{}
	for _, count := range counts {
		apex, _ := record.ParseName(count.Zone) // was formatted from a name
		hasOwnerships[apex.Lower()] = true
	}

	// A token may not restore owners, but everything else.
	reportFailure := func(err error) {
		if err != nil {
			r.failures++
			r.out.Noticef("restore: %v", err)
		}
	}

	queue := r.newQueue()
	for _, zone := range r.zones {
		if zone.isCopy() && r.view.HasClaims(zone.originalName) {
			r.out.Noticef("the copy %s has no owners or leases: all its records are permanent", zone.Apex)
		}
		if !r.restoresOwnership(zone) {
			continue
		}
		mayHaveOwners := hasOwnerships[zone.Apex.Lower()] || r.view.HasClaims(zone.Apex) || zone.deletedVersion != nil
		if !mayHaveOwners {
			continue
		}

		reportFailure(r.restoreZoneOwners(ctx, zone, queue))
		if r.node.UsesToken() { // a forbidden change fails its whole proposal
			reportFailure(queue.flush(ctx))
		}
	}
	reportFailure(queue.flush(ctx))
	return nil
}

// savedOwnerships returns the owners and leases of an RRset in the backup.
func (r *attributeSteps) savedOwnerships(zone *savedZone, name record.Name, t record.Type) record.Claims {
	if zone.deletedVersion != nil {
		return r.view.KeptClaimsOf(zone.deletedVersion, name, t)
	}
	return r.view.ClaimsOf(zone.Apex, name, t)
}

// savedOwnership returns the ownership of a served record in the backup. ok is false if the backup
// does not have the record.
func (r *attributeSteps) savedOwnership(zone *savedZone, name record.Name, t record.Type, rdata []byte) (ownership record.Claim, ok bool) {
	return r.savedOwnerships(zone, name, t).Of(t, rdata), record.HasRData(t, draft.RRsetIn(r.view, zone.ID, name, t).Data, rdata)
}

// ownableRRsets iterates over the served and then the disabled records of a zone in the backup
// that can have owners and leases.
func (r *attributeSteps) ownableRRsets(zone *savedZone) iter.Seq[record.RRset] {
	return func(yield func(record.RRset) bool) {
		visit := func(set record.RRset) bool {
			return !record.Claimable(set.Type, set.Owner.Equal(zone.Apex)) || yield(set)
		}
		for set := range r.view.RRsets(zone.ID, "") {
			if !visit(set) {
				return
			}
		}
		for set := range r.annotatedRRsets(zone) {
			if !visit(record.RRset{Owner: set.Owner, Type: set.Type, Data: set.Note.Disabled}) {
				return
			}
		}
	}
}

// eachSavedRecord calls fn for each current record of a zone that the backup has, with its
// ownership in the backup. Others were added since, for example by reverse=auto or a DHCP server.
func (r *attributeSteps) eachSavedRecord(ctx context.Context, zone *savedZone, fn func(rec *OwnedRecord, saved record.Claim)) error {
	if r.level < record.AttributesLevel {
		return r.eachSavedServedRecord(ctx, zone, fn)
	}

	current, err := r.currentState(ctx)
	if err != nil {
		return err
	}
	existing, _ := current.FindZone(zone.Apex)
	for set := range r.ownableRRsets(zone) {
		saved := r.savedOwnerships(zone, set.Owner, set.Type)
		ownerships := current.ClaimsOf(zone.Apex, set.Owner, set.Type)
		if len(saved)+len(ownerships) == 0 {
			continue
		}

		served := draft.RRsetIn(current, existing.ID, set.Owner, set.Type).Data
		if len(served) > 0 && set.Type.Address() && operator.HasAddressSource(current, existing, set.Owner) {
			served = nil // equal addresses that a POOL or an ALIAS generates are other records
		}
		disabled := current.NoteOf(zone.Apex, set.Owner, set.Type).Disabled
		for _, d := range set.Data {
			if record.HasRData(set.Type, served, d) || record.HasRData(set.Type, disabled, d) {
				fn(&OwnedRecord{Zone: zone.Apex, Name: set.Owner, Type: set.Type, Claim: ownerships.Of(set.Type, d)}, saved.Of(set.Type, d))
			}
		}
	}
	return nil
}

// eachSavedServedRecord is eachSavedRecord for clusters in which disabled records have no owners.
func (r *attributeSteps) eachSavedServedRecord(ctx context.Context, zone *savedZone, fn func(*OwnedRecord, record.Claim)) error {
	_, err := r.node.Records(ctx, client.Filter{Zone: zone.Apex}, func(rec history.Record) error {
		name := zonefile.QuoteArgs([]string{rec.Owner})[0] // a # at its start would be a comment
		rr, err := zonefile.ParseRR(name+" "+rec.Type+" "+rec.RData, zonefile.LineOptions{})
		if err != nil {
			return nil //nolint:nilerr // a record that was loaded leniently cannot be added again
		}
		if saved, ok := r.savedOwnership(zone, rr.Owner, rr.Type, rr.Data); ok {
			fn(&OwnedRecord{zone.Apex, rr.Owner, rr.Type, rec.TTL, ListedOwnership(&rec, rr.Data)}, saved)
		}
		return nil
	})
	return err
}

// restoreZoneOwners changes the owners and leases of a zone that differ from the backup. It
// shortens no lease. A lease that has ended since the backup ends again after the grace period.
func (r *attributeSteps) restoreZoneOwners(ctx context.Context, zone *savedZone, queue *changeQueue) error {
	what := "owners and leases of zone " + zone.Apex.String()
	changes := NewOwnershipChanges(r.level, r.clocks.Now().Earliest)
	err := r.eachSavedRecord(ctx, zone, func(rec *OwnedRecord, saved record.Claim) {
		if end, ok := r.leaseEnds[recordIDOf(rec, saved)]; ok {
			saved.Expires = max(end, rec.Expires)
		}
		changes.Add(rec, saved)
	})
	if err != nil {
		return fmt.Errorf("%s: %w", what, err)
	}

	for _, change := range changes.list() {
		r.changedMore = true
		if err := queue.add(ctx, what, change); err != nil {
			return err
		}
	}
	if changes.err != nil {
		return fmt.Errorf("%s: %w", what, changes.err)
	}
	return nil
}
