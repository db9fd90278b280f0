package notify

import (
	"bytes"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/internal/due"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A job ensures that one target gets the current version of one zone. It always has one next
// action, and a time at which that is due. For example, after a change:
//
//  1. The job is *held* until all nodes serve the change, since the secondary may contact any of
//     them.
//  2. It sends a NOTIFY, and repeats it until the secondary responds.
//  3. It queries the SOA record. If the secondary shows the notified serial, the job ends.
//  4. Otherwise that *round* has failed, and the next one begins with another NOTIFY.
//
// A further change of the zone updates the existing job. Scans of the journals (journal_scan.go),
// the audit and waiting callers also create jobs, most of which begin at step 3.

// jobKey identifies a secondary of a zone.
type jobKey struct {
	apex record.Name // lower case
	to   Target
}

// job tracks a secondary that may lack the current version of a zone. It is removed when the
// secondary shows a current serial, or is no longer a target.
type job struct {
	jobKey
	due         time.Time
	action      action
	timer, rank due.Item[*job] // its places in jobQueue.timers or sendQueue.oldest, and in sendQueue.urgent
	changedAt   time.Time      // when the leader learned of the last change; zero for the jobs of a scan
	isBulk      bool           // that change is one of many (bulkDetector)
	isMember    bool           // a catalog lists the zone, so the secondary may not know it yet
	isUnproven  bool           // its target may not be a secondary (name_servers.go)
	isAudit     bool           // the audit has created it, and has no result yet
	held        bool           // waits until all nodes serve the change
	notifiedAt  time.Time      // time of the last NOTIFY
	notifyUntil time.Time      // no NOTIFYs are sent after this time, only SOA queries

	pendingFrom, pendingTo uint64                 // log indexes of the first and last change without a NOTIFY; 0 if there is none
	notifiedSerial         uint32                 // serial in the last NOTIFY
	tries                  int                    // number of NOTIFYs since the last response
	failedRounds           int                    // number of times the secondary responded, but remained outdated
	inconclusiveRounds     int                    // consecutive failed rounds with a refused NOTIFY or without an older serial
	messageID              uint16                 // ID of the last message
	sentNotify             bool                   // the last message was a NOTIFY, not a query
	signed                 *tsig.ResponseVerifier // checks the response to the last message; nil if that was not signed
	badReply               error                  // why the last response was invalid

	behindSince time.Time // time of the first change that the secondary may lack
	createdAt   time.Time // time of creation of the job
	queriedAt   time.Time // time of the last SOA query
	changeIndex uint64    // the secondary may lack changes from this log index on
	speculative bool      // the secondary probably has the zone, and is only queried to confirm that
	status      soaStatus // the result of the last SOA query, or why there is none
	notifyRcode uint8     // rcode of the last response to a NOTIFY

	milestones []milestone // serials that the secondary has not reached, oldest first (progress.go)
}

// action is the next action of a job.
type action uint8

const (
	actionNotify  action = iota // send a NOTIFY, again if there was no response
	actionQuery                 // query the SOA
	actionTimeout               // the SOA query has timed out
	actionRepeat                // send another NOTIFY, after those for new changes
)

// isNotify reports whether the next message is a NOTIFY.
func (j *job) isNotify() bool { return j.action == actionNotify || j.action == actionRepeat }

// addressHealth tracks an address that has not responded successfully since its last message.
type addressHealth struct {
	unanswered  int           // number of messages since its last response
	nextAttempt time.Time     // earliest time of the next message, once unanswered has reached maxUnanswered
	pause       time.Duration // pause before the message after that
	logged      bool          // the failure was logged

	timedOut  bool      // a NOTIFY was not answered for a minute
	resumedAt time.Time // when a transfer request last ended the pause
}

// isSilent reports whether messages to the address are slowed down.
func (h *addressHealth) isSilent() bool { return h.timedOut || h.unanswered >= maxUnanswered }

// notifyDuration returns for how long NOTIFYs about a change are sent.
func notifyDuration(refresh uint32) time.Duration {
	return min(max(time.Duration(refresh)*time.Second, minNotifyTime), maxNotifyTime)
}

// isSilent reports whether messages to an address are slowed down.
func (st *senderState) isSilent(addr netip.AddrPort) bool {
	health := st.failing[addr]
	return health != nil && health.isSilent()
}

// scheduleZone schedules NOTIFYs to all targets of a zone. isBulk is only called if it has any.
func (st *senderState) scheduleZone(view store.Reader, zone record.Zone, now time.Time, isBulk func() bool) {
	apex := zone.Apex.Lower()
	r := st.sender.recipients(view, zone)
	targets := r.all()

	st.removeOtherJobs(apex, targets)
	st.scheduleTargets(view, zone, targets, r.unproven, now, isBulk)
	st.awaitLookups(apex, &r, now.Add(unprovenTime))
}

// scheduleTargets creates or updates the jobs of a changed zone for the given targets. unproven
// lists those of them that are not known to be secondaries.
func (st *senderState) scheduleTargets(view store.Reader, zone record.Zone, targets, unproven []Target, now time.Time, isBulk func() bool) {
	_, soa := soaOf(view, zone)
	numbers, ok := record.ParseSOA(soa)
	if !ok || len(targets) == 0 {
		return
	}

	apex := zone.Apex.Lower()
	bulk := isBulk()
	isMember := len(record.CatalogsOf(view, apex)) > 0
	// Changes that are reported together keep the order of the log.
	changedAt := now.Add(time.Duration(lastChange(view, zone)) - time.Duration(view.Index()))

	for _, to := range targets {
		k := jobKey{apex, to}
		j := st.queue.findJob(k)
		if j == nil {
			mayExceed := !bulk && !st.isSilent(to.Addr) && st.queue.jobLimit() > 0
			if !st.queue.hasRoom(to.Addr) && !mayExceed {
				st.sender.counters.dropped.Add(1)
				st.deferCheck(k, min(st.recordedIndex+1, lastChange(view, zone)))
				continue
			}

			j = st.queue.addJob(k, now)
			j.behindSince = now
			j.createdAt = now
			j.changeIndex = noIndex
		}

		j.changeIndex = min(j.changeIndex, st.recordedIndex+1)
		j.isBulk = bulk && (j.isBulk || j.pendingFrom == 0) // a waiting single change stays urgent
		j.speculative = false
		j.isAudit = false
		j.isUnproven = slices.Contains(unproven, to)
		j.isMember = isMember
		j.changedAt = changedAt
		if j.pendingFrom == 0 {
			j.pendingFrom = view.Index()
		}
		j.pendingTo = view.Index()

		j.failedRounds = 0
		j.inconclusiveRounds = 0
		j.notifyUntil = now.Add(notifyDuration(numbers.Refresh))
		st.queue.scheduleEarliestNotify(j, now)
	}
}

// removeOtherJobs removes the jobs of a zone for secondaries that are no longer targets.
func (st *senderState) removeOtherJobs(apex record.Name, targets []Target) {
	for _, j := range slices.Clone(st.queue.jobs[apex]) {
		if !slices.Contains(targets, j.to) {
			st.abandonJob(j)
		}
	}
}

func latest(a, b time.Time) time.Time {
	if a.Before(b) {
		return b
	}
	return a
}

func soaOf(view store.Reader, zone record.Zone) (ttl uint32, soa []byte) {
	set := view.Get(zone.ID, zone.Apex.Key(), record.TypeSOA)
	if set == nil {
		return 0, nil
	}
	return set.TTL(), set.First()
}

// abandonJob removes a job whose secondary is no longer a target, and may still lack the zone.
func (st *senderState) abandonJob(j *job) {
	st.auditor.watcher.abandoned = append(st.auditor.watcher.abandoned, j.jobKey)
	st.removeJob(j)
}

func (st *senderState) removeJob(j *job) {
	st.forgetMessage(j)
	st.queue.remove(j)
}

// runJob executes the next action of a job, or postpones it.
func (st *senderState) runJob(j *job, now time.Time) {
	health := st.failing[j.to.Addr]
	blocked := health != nil && health.nextAttempt.After(now)
	isUnanswered := blocked || j.action == actionTimeout
	isPastRefresh := j.isNotify() && !j.held && now.After(j.notifyUntil)
	repeatsNotify := j.action == actionNotify && j.pendingFrom == 0 && !j.notifiedAt.IsZero()
	isFutile := j.isUnproven && now.Sub(latest(j.createdAt, j.changedAt)) > unprovenTime

	switch {
	case isFutile && (j.pendingFrom == 0 || blocked):
		st.removeJob(j)
	case j.isAudit && isUnanswered:
		st.endAuditQuery(j, now)
	case j.speculative && isUnanswered && len(st.queue.jobsAt(j.to.Addr)) > 1:
		// The address's only remaining job detects when it responds again.
		st.deferCheck(j.jobKey, j.changeIndex)
		st.removeJob(j)
	case isPastRefresh && (j.pendingFrom == 0 || health != nil):
		// The secondary has refreshed the zone itself by now.
		j.pendingFrom = 0
		st.queue.schedule(j, actionQuery, now)
	case j.pendingFrom > st.servedIndex && st.sender.options.Served != nil:
		j.held = true
		st.held = append(st.held, j)
		st.queue.reschedule(j, now.Add(time.Hour))
	case blocked:
		if j.status.cause == CausePending {
			j.status.cause = CauseNoResponse
		}
		st.queue.reschedule(j, health.nextAttempt)
	case repeatsNotify && st.queue.hasRoomForRepeat(j):
		st.queue.schedule(j, actionRepeat, now)
	case repeatsNotify: // the zone may arrive in the meantime
		st.queue.schedule(j, actionQuery, now.Add(min(j.queryDelay(now), maxProbeDelay)))
	case j.isNotify():
		st.sendNotify(j, now)
	case j.action == actionQuery:
		st.sendQuery(j, now)
	default:
		j.status = soaStatus{cause: CauseNoResponse}
		st.retry(j, now)
	}
}

// currentZone returns the current zone of a job and its SOA. If the zone no longer exists or the
// secondary is no longer a target, it removes the job. Otherwise it updates isUnproven.
func (st *senderState) currentZone(j *job) (zone record.Zone, ttl uint32, soa []byte, ok bool) {
	view := st.sender.options.View()
	defer view.Close()

	var r recipients
	if zone, ok = view.FindZone(j.apex); ok {
		ttl, soa = soaOf(view, zone)
		r = st.sender.recipients(view, zone)
	}

	j.isUnproven = slices.Contains(r.unproven, j.to)
	if soa == nil || (!j.isUnproven && !slices.Contains(r.counted, j.to)) {
		st.abandonJob(j)
		return zone, 0, nil, false
	}
	return zone, ttl, bytes.Clone(soa), true
}

// keyFor returns the TSIG key for messages to a secondary, or nil if none is configured. If the key
// is not available, ok is false and the action is postponed.
func (st *senderState) keyFor(j *job, now time.Time) (key *tsig.Key, ok bool) {
	if j.to.Key == "" {
		return nil, true
	}
	key, _ = st.sender.options.Access().Key(j.to.Key)
	if key != nil {
		return key, true
	}
	if j.status.cause != CauseNoKey {
		st.sender.counters.failed.Add(1)
	}
	j.status = soaStatus{cause: CauseNoKey}
	st.logFailure(j, j.status.text(j))
	st.queue.schedule(j, j.action, now.Add(maxRetryDelay))
	st.missingKeys[j.to.Key] = struct{}{}
	return nil, false
}

// resumeKeyless continues the jobs that keyFor has postponed, once their key is available.
func (st *senderState) resumeKeyless(now time.Time) {
	for name := range st.missingKeys {
		if key, _ := st.sender.options.Access().Key(name); key == nil {
			continue
		}

		delete(st.missingKeys, name)
		for _, jobs := range st.queue.jobs {
			for _, j := range jobs {
				if j.to.Key == name && j.status.cause == CauseNoKey && !j.held {
					j.status = soaStatus{cause: CausePending}
					st.queue.reschedule(j, now)
				}
			}
		}
	}
}

// sendNotify sends a NOTIFY with the current SOA of the zone.
func (st *senderState) sendNotify(j *job, now time.Time) {
	if j.tries == logAfterTries && !j.isUnproven {
		st.health(j.to.Addr).timedOut = true
		st.sender.counters.failed.Add(1)
		st.logFailure(j, soaStatus{cause: CauseNoResponse}.text(j))
	}

	zone, ttl, soa, ok := st.currentZone(j)
	if !ok {
		return
	}
	key, ok := st.keyFor(j, now)
	if !ok {
		return
	}

	st.sendMessage(j, notifyMessage(st.newID(j), j.apex, ttl, soa), key, now)
	st.sender.counters.sent.Add(1)
	if j.tries > 0 {
		j.status = soaStatus{cause: CauseNoResponse}
	}

	j.notifiedSerial = zone.Serial
	j.notifiedAt = now
	j.pendingFrom = 0
	if j.pendingTo > st.servedIndex && st.sender.options.Served != nil { // not all nodes serve the latest change yet
		j.pendingFrom = j.pendingTo
	}

	backoff := firstRetry << min(j.tries, 16)
	st.queue.schedule(j, actionNotify, now.Add(min(backoff, max(j.queryDelay(now), firstRetry))))
	j.tries++
}

// sendQuery queries the SOA of a secondary. An unproven server is not queried: its job ends, unless a
// NOTIFY is pending.
func (st *senderState) sendQuery(j *job, now time.Time) {
	if _, _, _, ok := st.currentZone(j); !ok {
		return
	}

	switch {
	case j.isUnproven && j.pendingFrom == 0:
		st.removeJob(j)
		return
	case j.isUnproven:
		st.queue.scheduleEarliestNotify(j, now)
		return
	}

	key, ok := st.keyFor(j, now)
	if !ok {
		return
	}
	j.queriedAt = now
	st.sendMessage(j, soaQuery(st.newID(j), j.apex), key, now)
	st.queue.schedule(j, actionTimeout, now.Add(queryTimeout))
}

// runDueJobs runs the jobs that are due, as far as the rate limits allow.
func (st *senderState) runDueJobs(now time.Time) {
	for j := st.queue.dueJob(now); j != nil; j = st.queue.dueJob(now) {
		st.runJob(j, now)
	}
}
