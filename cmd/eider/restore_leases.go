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

// findExtendedLeases stores the end of the leases that were renewed since the backup, and 0 for
// records that their owner has made permanent. The load loses both: it adds records without a lease,
// and removes those that the backup has disabled.
func (r *restorer) findExtendedLeases(ctx context.Context) error {
	r.extendedLeases = map[recordID]int64{}
	for _, zone := range r.zones {
		if r.currentZones[zone.Apex.Lower()] == nil || !r.hasLeases(zone) {
			continue
		}
		permanent := 0
		err := r.eachSavedRecord(ctx, zone, func(rec *claimedRecord, saved record.Claim) {
			switch {
			case saved.Expires == 0:
			case rec.Expires > saved.Expires:
				r.extendedLeases[recordIDOf(rec, saved)] = rec.Expires
			case rec.Expires == 0 && saved.Owner == rec.Owner:
				r.extendedLeases[recordIDOf(rec, saved)] = 0
				permanent++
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
