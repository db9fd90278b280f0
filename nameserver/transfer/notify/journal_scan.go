package notify

import (
	"math"
	"net/netip"
	"time"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// Some changes have no job: a new leader inherits none, and the number of jobs is limited. For
// those changes, the leader only knows a log index from which on they may be missing (a [lag]). A
// *scan* reads the journals backwards to that index, and creates jobs for the zones that it finds.
// A check that waits for a scan is *deferred*.

const (
	// scanInterval is the interval between two steps of a scan, and scanStepSize the number of
	// changes or zones that a step checks. A scan creates jobs at most scanAhead before they are
	// due, so that new changes go first.
	scanInterval = 10 * time.Millisecond
	scanStepSize = 500
	scanAhead    = time.Second
	// maxJobsPerAddress limits the jobs of one address. Further zones are deferred until half of
	// the jobs are done.
	maxJobsPerAddress = maxJobs / 4
	// reservedJobs replaces maxJobsPerAddress once all addresses together have [maxJobs] jobs.
	reservedJobs = 2000
)

// journalScan searches for changes that may be missing at secondaries, the latest first. It reads
// the journals of all zones and, if these are incomplete, also checks the zones without a journal.
// It runs in steps and creates jobs only shortly before they are due.
type journalScan struct {
	lag
	before       uint64                       // sequence number; the next change is before it
	incomplete   bool                         // the journals lack changes that are in the range of the scan
	journalsDone bool                         // all journals were read; the zones without one follow
	after        record.Name                  // the last zone that scanZonesWithoutHistory has visited
	next         time.Time                    // time of the next step
	nextJob      map[netip.AddrPort]time.Time // time of the next job of each address
	lastJob      time.Time                    // the latest of these
}

func (st *senderState) startScan(l lag, now time.Time) {
	st.scan = &journalScan{lag: l, before: math.MaxUint64, next: now, nextJob: make(map[netip.AddrPort]time.Time)}
}

// deferCheck records a change that may be missing at a secondary, without creating a job.
func (st *senderState) deferCheck(j jobKey, index uint64) {
	st.deferred.markMissingFrom(j.to.Addr, index)
}

// resumeDeferred starts a scan for deferred changes of secondaries that respond and have few jobs.
func (st *senderState) resumeDeferred(now time.Time) {
	if !st.leading || st.scan != nil {
		return
	}
	due := lag{All: st.deferred.All, Unsent: noIndex, Speculative: st.deferred.Speculative}
	st.deferred.All = noIndex
	st.deferred.Speculative = false
	for a, f := range st.deferred.ByAddress {
		if health := st.failing[a]; (health == nil || !health.nextAttempt.After(now)) && len(st.queue.jobsAt(a)) < st.queue.jobLimit()/2 {
			delete(st.deferred.ByAddress, a)
			due.markMissingFrom(a, f)
		}
	}
	if due.lowestIndex() != noIndex {
		st.startScan(due, now)
	}
}

// scanStep runs the next step of the scan.
func (st *senderState) scanStep(now time.Time) {
	scan := st.scan
	if scan == nil || now.Before(scan.next) {
		return
	}
	scan.next = now.Add(scanInterval)

	view := st.sender.options.View()
	defer view.Close()
	if scan.lastJob.Before(now) {
		clear(scan.nextJob)
	}

	for range scanStepSize {
		if st.isFull(now) {
			return
		}
		if !scan.journalsDone {
			if !st.scanPreviousChange(view, now) {
				scan.journalsDone = true
			}
			continue
		}
		if !scan.incomplete {
			st.scan = nil
			return
		}
		break
	}

	if !scan.journalsDone {
		return
	}
	st.scanZonesWithoutHistory(view, now)
}

// scanZonesWithoutHistory checks the next zones whose last change is unknown. It ends the scan after
// the last zone.
func (st *senderState) scanZonesWithoutHistory(view store.Reader, now time.Time) {
	scan := st.scan
	checked := 0
	for zone := range view.ZonesAfter(scan.after) {
		checked++
		if checked > scanStepSize || st.isFull(now) {
			return
		}

		scan.after = zone.Apex
		if _, _, known := view.LastChange(zone); !known {
			st.checkSecondaries(view, zone, scan.lowestIndex(), time.Time{}, now)
		}
	}
	st.scan = nil
}

// isFull reports whether the scan has to wait because there are enough jobs.
func (st *senderState) isFull(now time.Time) bool {
	first := st.queue.lanes[typeQuery].queues.First()
	isLate := first != nil && now.Sub(first.Value.oldest.First().Time()) > scanAhead
	return st.scan.lastJob.Sub(now) > scanAhead || isLate || st.queue.jobLimit() == 0
}

// scanPreviousChange checks the next older change in the journals. It returns false if there is
// none, or if that change is older than all that a secondary may lack.
func (st *senderState) scanPreviousChange(view store.Reader, now time.Time) bool {
	scan := st.scan
	zone, at, index, when, ok := view.ChangeBefore(scan.before)
	if !ok {
		scan.incomplete = true
		return false
	}
	if scan.before != math.MaxUint64 && at != scan.before-1 {
		scan.incomplete = true
	}
	scan.before = at
	if index < scan.lowestIndex() {
		return false
	}
	if zone.Apex != "" {
		st.checkSecondaries(view, zone, index, time.Unix(0, when), now)
	}
	return true
}

// checkSecondaries creates jobs for secondaries that may lack a zone. The zone was last changed by
// the log entry with this index, at the time when, which is zero if unknown.
func (st *senderState) checkSecondaries(view store.Reader, zone record.Zone, index uint64, when, now time.Time) {
	scan := st.scan
	_, soa := soaOf(view, zone)
	numbers, ok := record.ParseSOA(soa)
	if !ok {
		return
	}

	// Unproven servers only get the changes that may have caused no NOTIFY at all.
	targets := st.sender.targets(view, zone, soa)
	isUnsent := index >= scan.Unsent || (scan.Speculative && now.Sub(when) < recentTime)
	mayBeMissed := isUnsent || (!scan.Speculative && index >= scan.All)
	if _, isAwaited := st.awaitedLookups[zone.Apex.Lower()]; mayBeMissed && !isAwaited && len(st.awaitedLookups) < maxJobs {
		st.awaitedLookups[zone.Apex.Lower()] = awaitedLookup{targets, now.Add(unprovenTime)}
	}

	for _, to := range targets {
		k := jobKey{zone.Apex.Lower(), to}
		if index < scan.indexFor(to.Addr) || st.queue.findJob(k) != nil {
			continue
		}

		health := st.failing[to.Addr]
		speculative := scan.Speculative && now.Sub(when) > maxNotifyTime // the secondary has refreshed the zone itself since
		blocked := health != nil && health.nextAttempt.After(now)
		if !st.queue.hasRoom(to.Addr) || (speculative && blocked) {
			st.deferCheck(k, index)
			continue
		}

		j := st.queue.addJob(k, latest(now, scan.nextJob[to.Addr]))
		j.behindSince = when
		j.createdAt = now
		j.changeIndex = index
		j.speculative = speculative
		j.notifiedSerial = zone.Serial
		if when.IsZero() || when.After(now) {
			j.behindSince = now
		}
		j.notifyUntil = now.Add(notifyDuration(numbers.Refresh))

		if isUnsent {
			j.pendingFrom = view.Index()
			j.pendingTo = view.Index()
		} else {
			st.queue.schedule(j, actionQuery, j.due)
		}

		scan.nextJob[to.Addr] = j.due.Add(st.queue.interval(j.action.messageType()))
		scan.lastJob = latest(scan.lastJob, scan.nextJob[to.Addr])
	}
}

// lastChange returns the index of the log entry that last changed a zone; 0 if unknown.
func lastChange(view store.Reader, zone record.Zone) uint64 {
	index, _, _ := view.LastChange(zone)
	return index
}
