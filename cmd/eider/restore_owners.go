package main

import (
	"context"
	"errors"
	"slices"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// restoresClaims reports whether a zone gets owners and leases. A copy gets none, since the owners
// do not maintain it.
func (r *restorer) restoresClaims(zone *savedZone) bool {
	return !zone.isCopy() && r.setting(zone, record.ZoneSecondary) == nil
}

// restoreOwners gives the restored records the owners and leases that they have in the backup.
func (r *restorer) restoreOwners(ctx context.Context) (err error) {
	var counts []client.OwnerCount
	if r.level >= record.OwnerLevel {
		if counts, err = r.node.Owners(ctx, ""); err != nil {
			return err
		}
	}
	hasClaims := map[record.Name]bool{}
	for _, count := range counts {
		apex, _ := record.ParseName(count.Zone) // was formatted from a name
		hasClaims[apex.Lower()] = true
	}
	for _, zone := range r.zones {
		if zone.isCopy() && r.view.HasClaims(zone.originalName) {
			printNotice(r.c, "the copy %s has no owners or leases: all its records are permanent", zone.Apex)
		}
		if !r.restoresClaims(zone) || !hasClaims[zone.Apex.Lower()] && !r.view.HasClaims(zone.Apex) && zone.deletedVersion == nil {
			continue
		}
		if err := r.restoreClaims(ctx, zone); err != nil { // a token may not restore owners, but everything else
			r.failures++
			printNotice(r.c, "restore: owners and leases of zone %s: %v", zone.Apex, err)
		}
	}
	return nil
}

// savedClaim returns the claim of a record in the backup. ok is false if the backup does not have
// the record.
func (r *restorer) savedClaim(zone *savedZone, op *record.Op) (claim record.Claim, ok bool) {
	_, ok = record.SearchRData(op.Type, draft.RRsetIn(r.view, zone.ID, op.Owner, op.Type).Data, op.Data[0])
	if zone.deletedVersion != nil {
		return r.view.KeptClaimsOf(zone.deletedVersion, op.Owner, op.Type).Of(op.Type, op.Data[0]), ok
	}
	return r.view.ClaimsOf(zone.Apex, op.Owner, op.Type).Of(op.Type, op.Data[0]), ok
}

// eachSavedRecord calls fn for each current record of a zone that the backup has, with the op that
// adds it and its claim in the backup.
func (r *restorer) eachSavedRecord(ctx context.Context, zone *savedZone, fn func(*history.Record, record.Op, record.Claim)) error {
	_, err := r.node.Records(ctx, client.Filter{Zone: zone.Apex}, func(rec history.Record) error {
		rr, err := zonefile.ParseRR(rec.Owner+" "+rec.Type+" "+rec.RData, zonefile.LineOptions{})
		if err != nil {
			return nil //nolint:nilerr // a record that was loaded leniently cannot be added again
		}
		op := record.Op{Kind: record.OpAdd, Flags: record.OpKeepTTL | record.OpLenient, Zone: zone.Apex, Owner: rr.Owner, Type: rr.Type, TTL: rec.TTL, Data: [][]byte{rr.Data}}
		if saved, ok := r.savedClaim(zone, &op); ok { // others were added since, for example by reverse=auto or a DHCP server
			fn(&rec, op, saved)
		}
		return nil
	})
	return err
}

// restoreClaims changes the claims of a zone that differ from the backup. It shortens no lease.
func (r *restorer) restoreClaims(ctx context.Context, zone *savedZone) error {
	permanent, reassigned := writerChanges{}, writerChanges{}
	now := r.clocks.Now().Earliest
	err := r.eachSavedRecord(ctx, zone, func(rec *history.Record, op record.Op, saved record.Claim) {
		if saved.Expires == 0 && !rec.Expires.IsZero() {
			permanent.add(record.Writer{ID: rec.OwnerID}, op)
		}
		w := record.Writer{ID: saved.Owner, Reassign: true, Lease: r.restoredLease(rec, &op, saved, now)}
		if saved.Owner != rec.OwnerID || w.Lease != 0 {
			reassigned.add(w, op)
		}
	})
	if err != nil {
		return err
	}
	for changes := range slices.Chunk(append(permanent.changes(), reassigned.changes()...), maxClaimChanges) {
		var results []record.Result
		err := r.retryWithoutLeader(ctx, func() (err error) {
			results, err = r.forceProposer().Propose(ctx, changes)
			return err
		})
		if i := slices.IndexFunc(results, func(res record.Result) bool { return res.Status == record.Refused }); i >= 0 {
			err = errors.New(results[i].Reason)
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// maxClaimChanges is the number of changes that restoreClaims proposes at once.
const maxClaimChanges = 64

// writerChanges groups ops by their writer.
type writerChanges map[record.Writer][]record.Op

func (m writerChanges) add(w record.Writer, op record.Op) { m[w] = append(m[w], op) }

// changes returns the ops as changes of a limited size.
func (m writerChanges) changes() (changes []record.Change) {
	for w, ops := range m {
		for part := range chunkOps(ops) {
			change := record.Change{Ops: part}
			change.SetWriter(w)
			changes = append(changes, change)
		}
	}
	return changes
}
