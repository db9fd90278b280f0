package main

import (
	"context"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/leases"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// readClocks compares the clocks of the nodes: that of the host of the command may be wrong.
func (r *restorer) readClocks(ctx context.Context) error {
	begin := time.Now()
	st, err := r.node.Cluster(ctx)
	if err != nil {
		return err
	}
	r.clocks = leases.Comparison{Begin: begin, End: time.Now()}
	for i := range st.Nodes {
		if clock := st.Nodes[i].Clock; !clock.IsZero() {
			r.clocks.Clocks = append(r.clocks.Clocks, clock)
		}
	}
	if len(r.clocks.Clocks) == 0 { // older nodes do not report it
		r.clocks.Clocks = []time.Time{r.clocks.End}
	}
	r.startTime = r.clocks.Now().Latest
	return nil
}

// hasLeases reports whether a zone is restored with any lease.
func (r *restorer) hasLeases(zone *savedZone) bool {
	if !r.restoresClaims(zone) {
		return false
	}
	if zone.deletedVersion != nil {
		for set := range r.claimableRRsets(zone) {
			if r.savedClaims(zone, set.Owner, set.Type).FirstExpiry() != 0 {
				return true
			}
		}
		return false
	}
	for set := range r.view.Claims(zone.Apex, "") {
		if set.Claims.FirstExpiry() != 0 {
			return true
		}
	}
	return false
}

// startGracePeriod gives clients time to renew the leases that have ended since the backup.
func (r *restorer) startGracePeriod(ctx context.Context) error {
	if !slices.ContainsFunc(r.zones, r.hasLeases) {
		return nil
	}
	return r.propose(ctx, "grace period for leases", []record.Op{leases.GraceOp(r.clocks.Now().Latest.Add(leases.MaxGrace))})
}

// recordID identifies a record by its zone and name in lower case, its type and its data.
type recordID struct {
	zone record.Name
	rrsetID
	data string
}

// recordIDOf returns the ID of a record with the data of its saved claim, whose case a load restores.
func recordIDOf(rec *claimedRecord, saved record.Claim) recordID {
	return recordID{rec.zone.Lower(), rrsetID{rec.name.Lower(), rec.t}, string(saved.RData)}
}

// findLeaseEnds stores the end that each existing record with a lease in the backup gets: a later
// one after a renewal, and 0 if its owner has made it permanent. The load loses both: it adds records
// without a lease, and removes those that the backup has disabled.
func (r *restorer) findLeaseEnds(ctx context.Context) error {
	r.leaseEnds = map[recordID]int64{}
	for _, zone := range r.zones {
		if r.currentZones[zone.Apex.Lower()] == nil || !r.hasLeases(zone) {
			continue
		}
		permanent := 0
		err := r.eachSavedRecord(ctx, zone, func(rec *claimedRecord, saved record.Claim) {
			switch {
			case saved.Expires == 0:
			case rec.Expires == 0 && saved.Owner == rec.Owner:
				r.leaseEnds[recordIDOf(rec, saved)] = 0
				permanent++
			default:
				r.leaseEnds[recordIDOf(rec, saved)] = max(rec.Expires, saved.Expires)
			}
		})
		if err != nil {
			return err
		}
		if permanent > 0 {
			printNotice(r.c, "restore: warning: zone %s has %s without the lease of the backup; a restore does not end permanent records",
				zone.Apex, operator.Count(permanent, "record"))
		}
	}
	return nil
}

// maxLoadedLeaseData is the maximum size in bytes of the result of leasesForContent. The rest of the
// change is for the records of a small zone.
const maxLoadedLeaseData = record.MaxChange - record.MaxEntry

// leasesForContent returns the ops that give the unowned records which the load adds their leases in
// the same change. Otherwise, a repeated restore could not tell them from records that a user has
// made permanent.
func (r *restorer) leasesForContent(zone *savedZone) (ops []record.Op) {
	if r.level < record.AttributesLevel || !r.hasLeases(zone) || r.currentGuard(zone) != "" && !r.maySetGuards() {
		return nil
	}
	size := 0
	for set := range r.claimableRRsets(zone) {
		for _, data := range set.Data {
			saved := r.savedClaims(zone, set.Owner, set.Type).Of(set.Type, data)
			_, exists := r.leaseEnds[recordIDOf(&claimedRecord{zone: zone.Apex, name: set.Owner, t: set.Type}, saved)]
			if saved.Owner != "" || saved.Expires == 0 || exists {
				continue
			}
			op := record.SetClaim(zone.Apex, set.Owner, set.Type, saved)
			size += opSize(&op)
			if size > maxLoadedLeaseData {
				return ops
			}
			ops = append(ops, op)
		}
	}
	return ops
}
