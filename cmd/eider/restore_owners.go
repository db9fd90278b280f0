package main

import (
	"context"
	"errors"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// restoreOwners gives the restored records the owners and leases that they have in the backup. A
// renamed zone gets none, since the owners do not maintain it.
func (r *restorer) restoreOwners(ctx context.Context) error {
	level, err := r.node.FeatureLevel(ctx)
	var counts []client.OwnerCount
	if err == nil && level >= record.OwnerLevel {
		counts, err = r.node.Owners(ctx, "")
	}
	if err != nil {
		return err
	}
	hasClaims := map[record.Name]bool{}
	for _, count := range counts {
		apex, _ := record.ParseName(count.Zone) // was formatted from a name
		hasClaims[apex.Lower()] = true
	}
	for _, zone := range r.zones {
		if !zone.Apex.Equal(zone.originalName) && r.view.HasClaims(zone.originalName) {
			printNotice(r.c, "the copy %s has no owners or leases: all its records are permanent", zone.Apex)
		}
		if !zone.Apex.Equal(zone.originalName) || r.setting(zone, record.ZoneSecondary) != nil ||
			!hasClaims[zone.Apex.Lower()] && !r.view.HasClaims(zone.Apex) && zone.deletedVersion == nil {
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

// restoreClaims changes the claims of a zone that differ from the backup. A lease that has ended
// since the backup ends again a second later.
func (r *restorer) restoreClaims(ctx context.Context, zone *savedZone) error {
	permanent, reassigned := writerChanges{}, writerChanges{}
	now := time.Now().Unix()
	_, err := r.node.Records(ctx, client.Filter{Zone: zone.Apex}, func(rec history.Record) error {
		rr, err := zonefile.ParseRR(rec.Owner+" "+rec.Type+" "+rec.RData, zonefile.LineOptions{})
		if err != nil {
			return nil //nolint:nilerr // a record that was loaded leniently cannot be added again
		}
		op := record.Op{Kind: record.OpAdd, Flags: record.OpKeepTTL | record.OpLenient, Zone: zone.Apex, Owner: rr.Owner, Type: rr.Type, TTL: rec.TTL, Data: [][]byte{rr.Data}}
		saved, ok := r.savedClaim(zone, &op)
		if !ok { // added since the load, for example by reverse=auto or a DHCP server
			return nil
		}
		if saved.Expires == 0 && !rec.Expires.IsZero() {
			permanent.add(record.Writer{ID: rec.OwnerID}, op)
		}
		w := record.Writer{ID: saved.Owner, Reassign: true}
		if saved.Expires != 0 && !operator.LeaseEnd(saved).Equal(rec.Expires) {
			w.Lease, w.Start = uint32(max(saved.Expires-now, 1)), now
		}
		if saved.Owner != rec.OwnerID || w.Lease != 0 {
			reassigned.add(w, op)
		}
		return nil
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
