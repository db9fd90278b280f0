package restore

import (
	"bytes"
	"context"
	"fmt"
	"iter"
	"slices"
	"time"

	"github.com/eider-dns/eider/cluster/autorecords/leases"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// readClocks compares the clocks of the nodes: that of the host of the command may be wrong.
func (s *attributeSteps) readClocks(ctx context.Context) error {
	begin := time.Now()
	st, err := s.node.Cluster(ctx)
	if err != nil {
		return err
	}
	s.clocks = leases.Comparison{Begin: begin, End: time.Now()}
	for i := range st.Nodes {
		if clock := st.Nodes[i].Clock; !clock.IsZero() {
			s.clocks.Clocks = append(s.clocks.Clocks, clock)
		}
	}
	if len(s.clocks.Clocks) == 0 { // older nodes do not report it
		s.clocks.Clocks = []time.Time{s.clocks.End}
	}
	s.startTime = s.clocks.Now().Latest
	return nil
}

// hasLeases reports whether a zone is restored with any lease.
func (s *attributeSteps) hasLeases(zone *savedZone) bool {
	if !s.restoresOwnership(zone) {
		return false
	}
	if zone.deletedVersion != nil {
		for set := range s.ownableRRsets(zone) {
			if s.savedOwnerships(zone, set.Name, set.Type).FirstExpiry() != 0 {
				return true
			}
		}
		return false
	}
	for set := range s.view.Ownerships(zone.Apex, "") {
		if set.Ownerships.FirstExpiry() != 0 {
			return true
		}
	}
	return false
}

// LeaseAdvice names the ways to get old records back without touching leases.
const LeaseAdvice = "`eider zone rollback` keeps the records of other owners, and `--zone ZONE --as NEWNAME` restores a copy instead"

// countAffectedLeases returns the number of leased records of a zone in current that the restore removes, or
// gives another owner, another TTL or no lease.
func (s *attributeSteps) countAffectedLeases(current *store.View, zone *savedZone) (count int) {
	existing, _ := current.FindZone(zone.Apex)
	for set := range current.Ownerships(zone.Apex, "") {
		served := draft.RRsetIn(current, existing.ID, set.Name, set.Type)
		hasSavedTTL := served.TTL == draft.RRsetIn(s.view, zone.ID, set.Name, set.Type).TTL
		for _, data := range served.Data {
			ownership := set.Ownerships.Of(set.Type, data)
			saved, isSaved := s.savedOwnership(zone, set.Name, set.Type, data)
			keepsOwnership := saved.Owner == ownership.Owner && saved.Expires != 0
			stays := isSaved && hasSavedTTL && keepsOwnership
			if ownership.Expires != 0 && !stays {
				count++
			}
		}
	}
	return count
}

// countLeasesAtRisk returns the number of leased records that the restore of the cluster's own backup
// removes or changes. In another cluster it is 0, since a disaster recovery must be repeatable.
func (s *attributeSteps) countLeasesAtRisk(current *store.View) (count int) {
	if !s.isOwnBackup {
		return 0
	}
	for _, zone := range s.zones {
		count += s.countAffectedLeases(current, zone)
	}

	if s.opts.Exact {
		for zone := range current.Zones() {
			if s.savedZones[zone.Apex.Lower()] == nil {
				count += countLeases(current, zone)
			}
		}
	}
	return count
}

// countLeases returns the number of leased records that a zone serves.
func countLeases(view *store.View, zone record.Zone) (count int) {
	for set := range view.Ownerships(zone.Apex, "") {
		for _, data := range draft.RRsetIn(view, zone.ID, set.Name, set.Type).Data {
			if set.Ownerships.Of(set.Type, data).Expires != 0 {
				count++
			}
		}
	}
	return count
}

// ConfirmLeases lets Run remove and change leased records.
func (t *target) ConfirmLeases() { t.mayChangeLeases = true }

// checkLeases returns an error if the restore would remove or change leased records without consent. A dry
// run continues, since it shows the user what to consent to.
func (s *attributeSteps) checkLeases(current *store.View) error {
	count := s.countLeasesAtRisk(current)
	if count == 0 || s.opts.Force || s.mayChangeLeases {
		return nil
	}

	problem := fmt.Sprintf("the restore would remove or change %s, which their clients may still use; add --force to do that. %s",
		phrase.Count(count, "leased record"), LeaseAdvice)
	if s.opts.DryRun {
		s.out.Noticef("restore: %s", problem)
		return nil
	}
	return fmt.Errorf("nothing was changed: %s", problem)
}

// startGracePeriod gives clients time to renew the leases that have ended since the backup.
func (s *attributeSteps) startGracePeriod(ctx context.Context) error {
	if !slices.ContainsFunc(s.zones, s.hasLeases) {
		return nil
	}
	return s.propose(ctx, "grace period for leases", []record.Op{leases.GraceOp(s.clocks.Now().Latest.Add(leases.MaxGrace))})
}

// recordID identifies a record by its zone and name in lower case, its type and its data.
type recordID struct {
	zone record.Name
	rrsetID
	data string
}

// recordIDOf returns the ID of a record with the data of its saved ownership, whose case a load
// restores.
func recordIDOf(rec *ownedRecord, saved record.Ownership) recordID {
	return recordID{rec.Zone.Lower(), rrsetID{rec.Name.Lower(), rec.Type}, string(saved.RData)}
}

// findLeaseEnds stores the end that each existing record with a lease in the backup gets: a later
// one after a renewal, and 0 if its owner has made it permanent. The load loses both: it adds records
// without a lease, and removes those that the backup has disabled.
func (s *attributeSteps) findLeaseEnds(ctx context.Context) error {
	s.leaseEnds = map[recordID]int64{}
	s.deferredLeases = map[recordID]bool{}
	for _, zone := range s.zones {
		if s.currentZones[zone.Apex.Lower()] == nil || !s.hasLeases(zone) {
			continue
		}
		isUnfinished, err := s.awaitsSavedKeys(ctx, zone)
		if err != nil {
			return err
		}
		permanent := 0
		err = s.eachSavedRecord(ctx, zone, func(rec *ownedRecord, saved record.Ownership) {
			switch {
			case saved.Expires == 0:
			case rec.Expires == 0 && saved.Owner == rec.Owner && !isUnfinished:
				s.leaseEnds[recordIDOf(rec, saved)] = 0
				permanent++
			default:
				s.leaseEnds[recordIDOf(rec, saved)] = max(rec.Expires, saved.Expires)
			}
		})
		if err != nil {
			return err
		}
		if permanent > 0 {
			s.out.Noticef("restore: warning: zone %s has %s without the lease of the backup; a restore does not end permanent records",
				zone.Apex, phrase.Count(permanent, "record"))
		}
	}
	return nil
}

// awaitsSavedKeys reports whether an interrupted restore has loaded a zone with its signatures, but not
// its private keys. Such a load cannot defer records, so some may still lack their leases.
func (s *attributeSteps) awaitsSavedKeys(ctx context.Context, zone *savedZone) (bool, error) {
	if s.mayOmitRecords(zone) || !zone.isSignedHere() {
		return false, nil
	}
	current, err := s.currentState(ctx)
	if err != nil {
		return false, err
	}
	existing, ok := current.FindZone(zone.Apex)
	keys := draft.RRsetIn(current, existing.ID, zone.Apex, record.TypeDNSKEY).Data
	saved := draft.RRsetIn(s.view, zone.ID, zone.Apex, record.TypeDNSKEY).Data
	return ok && len(keys) > 0 && slices.EqualFunc(keys, saved, bytes.Equal), nil
}

// maxLoadedLeaseData is the maximum size in bytes of the result of leasesForContent. The rest of the
// change is for the records of a small zone.
const maxLoadedLeaseData = record.MaxChange - record.MaxEntry

// deferredLeasesPerChange is the maximum number of records that addDeferredLeases adds at once. It
// allows for their signatures.
const deferredLeasesPerChange = 128

// servedRecordID returns the ID of a record of a zone in the backup.
func servedRecordID(zone *savedZone, set *record.RRset, data []byte) recordID {
	return recordID{zone.Apex.Lower(), rrsetID{set.Name.Lower(), set.Type}, string(data)}
}

// leasesForContent returns the ops that give the unowned records which the load adds their leases in
// the same change. Otherwise, a repeated restore could not tell them from records that a user has
// made permanent. If the ops do not fit, it leaves the further records to addDeferredLeases.
func (s *attributeSteps) leasesForContent(zone *savedZone) (ops []record.Op) {
	if !s.hasLeases(zone) {
		return nil
	}
	if s.currentGuard(zone) != "" && !s.maySetGuards() {
		return nil
	}

	size := 0
	mayDefer := s.mayOmitRecords(zone)
	for set := range s.ownableRRsets(zone) {
		ownerships := s.savedOwnerships(zone, set.Name, set.Type)
		for _, data := range set.Data {
			saved := ownerships.Of(set.Type, data)
			_, exists := s.leaseEnds[servedRecordID(zone, &set, saved.RData)]
			if saved.Owner != "" || saved.Expires == 0 || exists {
				continue
			}

			op := record.SetOwnership(zone.Apex, set.Name, set.Type, saved)
			size += opSize(&op)
			if size <= maxLoadedLeaseData {
				ops = append(ops, op)
			} else if mayDefer && record.HasRData(set.Type, draft.RRsetIn(s.view, zone.ID, set.Name, set.Type).Data, data) {
				s.deferredLeases[servedRecordID(zone, &set, data)] = true
			}
		}
	}
	return ops
}

// mayOmitRecords reports whether the load of a zone may lack records. It must not if the zone gets
// the signatures and the NSEC chain of the backup.
func (s *attributeSteps) mayOmitRecords(zone *savedZone) bool {
	return zone.plan.signing == keepsOwnKeys || !s.wasSigned(zone)
}

// withoutDeferredLeases returns the RRsets of a zone without the records for addDeferredLeases.
func (s *attributeSteps) withoutDeferredLeases(zone *savedZone, sets iter.Seq[record.RRset]) iter.Seq[record.RRset] {
	if len(s.deferredLeases) == 0 {
		return sets
	}
	return func(yield func(record.RRset) bool) {
		for set := range sets {
			all := len(set.Data)
			set.Data = slices.DeleteFunc(slices.Clone(set.Data), func(d []byte) bool {
				return s.deferredLeases[servedRecordID(zone, &set, d)]
			})
			if (all == 0 || len(set.Data) > 0) && !yield(set) {
				return
			}
		}
	}
}

// addDeferredLeases adds the records that the loads have omitted, each in one change with its lease.
func (s *attributeSteps) addDeferredLeases(ctx context.Context) error {
	if len(s.deferredLeases) == 0 {
		return nil
	}
	for _, zone := range s.zones {
		var ops []record.Op
		for set := range s.view.RRsets(zone.ID, "") {
			for _, data := range set.Data {
				if !s.deferredLeases[servedRecordID(zone, &set, data)] {
					continue
				}
				add := record.AddOp(zone.Apex, set.Name, set.Type, set.TTL, data).WithFlags(record.OpLenient)
				ownership := s.savedOwnerships(zone, set.Name, set.Type).Of(set.Type, data)
				ops = append(ops, add, record.SetOwnership(zone.Apex, set.Name, set.Type, ownership))
			}
		}
		for len(ops) > 0 {
			n := chunkLen(ops[:min(len(ops), 2*deferredLeasesPerChange)])
			n += n % 2 // a record and its lease belong together
			if err := s.propose(ctx, "leased records of zone "+zone.Apex.String(), ops[:n:n]); err != nil {
				return err
			}
			ops = ops[n:]
		}
	}
	return nil
}
