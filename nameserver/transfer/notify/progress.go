package notify

import (
	"slices"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// If a zone changes all the time, its secondary never has the current serial, and the job never ends.
// The secondary is then only behind since the last time at which the zone had a serial that it has
// reached. For example:
//
//  1. After 2 s, it shows serial 8, while the zone has 10. That is a milestone.
//  2. After 4 s, it shows serial 18. It lacks only changes after the milestone, so it is 2 s behind.

const (
	// milestoneInterval is the minimum time between two milestones of a job.
	milestoneInterval = time.Second
	// maxMilestones is the number of milestones that span [behindAfter]. A secondary that has not
	// reached the oldest one is behind anyway.
	maxMilestones = int(behindAfter/milestoneInterval) + 1
)

// milestone is the serial that a zone had at some time.
type milestone struct {
	serial uint32
	time   time.Time
}

// isStarvedOfQueries reports whether NOTIFYs for new changes keep displacing the SOA query of a job.
func (j *job) isStarvedOfQueries(now time.Time) bool {
	isChanging := now.Sub(j.changedAt) < transferTime
	return isChanging && !j.held && now.Sub(latest(j.createdAt, j.queriedAt)) >= transferTime
}

// queryBetweenNotifies sends an SOA query at once. The next NOTIFY does not wait for its timeout.
func (st *senderState) queryBetweenNotifies(j *job, now time.Time) {
	j.notifiedAt = now // gives the response the whole interval before the next NOTIFY
	st.queue.schedule(j, actionQuery, now)
	st.sendQuery(j, now)

	if st.queue.findJob(j.jobKey) == j && j.pendingFrom != 0 {
		st.queue.scheduleEarliestNotify(j, now)
	}
}

// handleProgress processes the response to an SOA query while a NOTIFY for a later change is due.
// The job continues, whatever the response is.
func (st *senderState) handleProgress(j *job, r response, now time.Time) {
	zone, _, _, ok := st.currentZone(j)
	if !ok {
		return
	}

	j.status = classify(r, zone.Serial)
	j.recordProgress(zone.Serial, now)

	switch {
	case j.status.cause == CauseRefused:
		st.queryFallback(j)
	case j.status.hasSerial && j.status.serial == zone.Serial:
		st.confirmed.add(j.jobKey, zone.Serial, now)
	}
}

// recordProgress advances behindSince to the last milestone that j.status has reached, and adds one
// for the current serial of the zone.
func (j *job) recordProgress(current uint32, now time.Time) {
	if !j.status.hasSerial || j.status.cause == CauseNewerSerial {
		return
	}

	last := len(j.milestones) - 1
	if last < 0 || (j.milestones[last].serial != current && now.Sub(j.milestones[last].time) >= milestoneInterval) {
		j.milestones = append(j.milestones, milestone{current, now})
	}

	for len(j.milestones) > 0 && !record.SerialLess(j.status.serial, j.milestones[0].serial) {
		j.behindSince = j.milestones[0].time
		j.milestones = slices.Delete(j.milestones, 0, 1)
	}

	if len(j.milestones) > maxMilestones {
		j.milestones = slices.Delete(j.milestones, 0, 1)
	}
}
