package notify

import (
	"cmp"
	"fmt"
	"log/slog"
	"maps"
	"math/rand/v2"
	"net/netip"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/access/tsig"
	"github.com/eider-dns/eider/nameserver/message"
	"github.com/eider-dns/eider/store/record"
)

// This file handles the responses of secondaries, and their absence. A response to a NOTIFY only
// shows that the message has arrived, so an SOA query follows it. The response to that query ends
// the job or starts another round (job.go).
//
// Failures are also counted for each address ([addressHealth]), so that a secondary that is down
// does not get messages for thousands of zones. Such an address is paused. Any response ends the
// pause, and a transfer request from the address shortens it.

// newID assigns a new ID to the next message of a job, whose reply is awaited.
func (st *senderState) newID(j *job) uint16 {
	st.forgetMessage(j)
	j.messageID = uint16(rand.Uint32())
	j.sentNotify = j.isNotify()
	st.pendingReplies[replyKey{j.to.Addr, j.messageID}] = j
	return j.messageID
}

// forgetMessage stops waiting for the reply to a job's last message. Another job may have its ID by now.
func (st *senderState) forgetMessage(j *job) {
	if key := (replyKey{j.to.Addr, j.messageID}); st.pendingReplies[key] == j {
		delete(st.pendingReplies, key)
	}
}

// sendMessage sends a message, signed if there is a key, and counts it for the rate limits. Unless the
// job is an audit, it also counts as unanswered, which pauses the address from maxUnanswered on.
func (st *senderState) sendMessage(j *job, msg []byte, key *tsig.Key, now time.Time) {
	j.signed = nil
	if key != nil {
		msg, j.signed = tsig.SignRequest(msg, key, now)
	}

	if conn := st.socketFor(j.to.Addr.Addr()); conn != nil {
		_, _ = conn.WriteToUDPAddrPort(msg, j.to.Addr) // lost messages are sent again
	}
	st.queue.countMessage(j, now)

	if j.isAudit {
		return // a secondary that ignores queries still gets its NOTIFYs at the full rate
	}

	health := st.health(j.to.Addr)
	health.unanswered++
	if health.unanswered >= maxUnanswered {
		health.pause = min(max(2*health.pause, firstRetry), maxProbeDelay)
		health.nextAttempt = now.Add(health.pause)
	}
}

// health returns the entry of an address that has not responded successfully since its last
// message, and creates it if necessary. At maxRecent entries, it first forgets the others.
func (st *senderState) health(addr netip.AddrPort) *addressHealth {
	health := st.failing[addr]
	if health == nil {
		if len(st.failing) >= maxRecent {
			clear(st.failing)
		}
		health = new(addressHealth)
		st.failing[addr] = health
	}
	return health
}

// markResponsive forgets the failures of an address that has responded with NOERROR.
func (st *senderState) markResponsive(addr netip.AddrPort, now time.Time) {
	health := st.failing[addr]
	delete(st.failing, addr)
	if health != nil && health.isSilent() {
		st.resumeJobs(addr, now)
	}
}

// markReachable is called when an address responds with an error. It may lack one zone and have
// others, so messages to it are no longer slowed down.
func (st *senderState) markReachable(addr netip.AddrPort, now time.Time) {
	health := st.failing[addr]
	if health == nil {
		return
	}

	silent := health.isSilent()
	*health = addressHealth{logged: health.logged}
	if silent {
		st.resumeJobs(addr, now)
	}
}

// resumeJobs is called when an address responds again. It sends the NOTIFYs that were not sent in
// the meantime, and queries the SOA where earlier ones were not answered, since the secondary may
// have refreshed the zone itself.
func (st *senderState) resumeJobs(addr netip.AddrPort, now time.Time) {
	var jobs []*job
	for j := range st.queue.jobsAt(addr) {
		isWaiting := j.due.After(now) || j.action == actionRepeat
		if j.action != actionTimeout && !j.held && isWaiting {
			jobs = append(jobs, j)
		}
	}

	for _, j := range jobs {
		next := j.action
		if j.pendingFrom == 0 && !j.isUnproven {
			next = actionQuery
		}
		j.tries = 0
		st.queue.schedule(j, next, now)
	}
}

// handleReply processes a response to a NOTIFY or SOA query.
func (st *senderState) handleReply(r reply, now time.Time) {
	a, ok := parseResponse(r.msg)
	if !ok {
		return
	}
	j := st.pendingReplies[replyKey{r.from, a.id}]
	if j == nil || a.isNotify != j.sentNotify || (a.isNotify && !j.isNotify()) {
		return
	}

	if j.signed != nil {
		if _, err := j.signed.Check(r.msg, now); err != nil {
			j.badReply = err // anyone can spoof a UDP response; the valid one may still arrive
			st.markReachable(r.from, now)
			if !a.isNotify {
				st.queryFallback(j) // Knot refuses SOA queries for catalog zones over UDP in this way
			}
			return
		}
	}

	j.badReply = nil
	delete(st.pendingReplies, replyKey{r.from, a.id})
	if a.rcode == message.NoError {
		st.markResponsive(r.from, now)
	} else {
		st.markReachable(r.from, now)
	}

	switch {
	case a.isNotify:
		st.handleNotifyReply(j, a.rcode, now)
	case j.isNotify():
		st.handleProgress(j, a, now)
	default:
		st.handleSOA(j, a, now)
	}
}

// handleSOA processes the response to an SOA query.
func (st *senderState) handleSOA(j *job, r response, now time.Time) {
	zone, _, _, ok := st.currentZone(j)
	if !ok {
		return
	}

	before := j.status.cause
	j.status = classify(r, zone.Serial)
	if j.status.hasSerial {
		st.auditor.progress.markAnswering(j.to.Addr)
	}

	switch {
	case j.status.cause == 0, j.status.cause == CauseOldSerial && !record.SerialLess(r.serial, j.notifiedSerial):
		// There is a separate NOTIFY for later changes.
		st.confirmed.add(j.jobKey, r.serial, now)
		st.removeJob(j)
		if before != 0 {
			st.recheckAddress(j.to.Addr, now)
		}
		return
	case j.status.cause == CauseRefused:
		st.queryFallback(j)
	}

	if j.isAudit && !j.status.hasSerial {
		return // a fallback query may succeed before the timeout
	}

	st.markBehind(j)
	j.recordProgress(zone.Serial, now)

	// The time allowed for a transfer doubles with each round. Until it has passed, only query again.
	if next := j.notifiedAt.Add(min(transferTime<<min(j.failedRounds+j.inconclusiveRounds, 16), maxRetryDelay)); now.Before(next) {
		st.queue.schedule(j, actionQuery, now.Add(min(j.queryDelay(now), next.Sub(now))))
		return
	}
	st.retry(j, now)
}

// recheckAddress immediately queries all zones that a secondary lacked. It is called after one of
// them has arrived, since the others probably have, too.
func (st *senderState) recheckAddress(addr netip.AddrPort, now time.Time) {
	if now.Sub(st.recheckedAt[addr]) < recheckInterval {
		return
	}
	if len(st.recheckedAt) >= maxRecent {
		clear(st.recheckedAt)
	}
	st.recheckedAt[addr] = now

	var jobs []*job
	for j := range st.queue.jobsAt(addr) { // including those whose NOTIFY is about to be repeated
		retriesNotify := j.action == actionNotify && j.pendingFrom == 0 && j.status.cause != 0
		isWaiting := j.due.After(now) && (j.action == actionQuery || retriesNotify)
		if j.action == actionRepeat || isWaiting {
			jobs = append(jobs, j)
		}
	}

	for _, j := range jobs {
		st.queue.schedule(j, actionQuery, now)
	}
}

// queryDelay returns the pause before the next SOA query: a quarter of the time for which the
// secondary has been behind.
func (j *job) queryDelay(now time.Time) time.Duration {
	return min(max(now.Sub(j.behindSince)/4, minQueryDelay), maxRetryDelay)
}

// handleNotifyReply counts a response to a NOTIFY, and schedules the next NOTIFY or an SOA query. That
// choice does not depend on the rcode, which retry reads later.
func (st *senderState) handleNotifyReply(j *job, rcode uint8, now time.Time) {
	j.notifyRcode = rcode
	if rcode == message.NoError {
		st.sender.counters.answered.Add(1)
	} else if !j.isUnproven {
		st.sender.counters.refused.Add(1)
		if !j.isMember || j.failedRounds >= logAfterRounds {
			st.logFailure(j, rcodeText(rcode))
		}
	}

	j.tries = 0
	if j.isStarvedOfQueries(now) {
		st.queryBetweenNotifies(j, now)
		return
	}
	if j.pendingFrom != 0 {
		st.queue.schedule(j, actionNotify, latest(now, j.notifiedAt.Add(minNotifyInterval)))
		return
	}

	first := transferTime << min(j.failedRounds+j.inconclusiveRounds, 16) // the first NOTIFY may be recent even if the change is old
	pause := min(j.queryDelay(now), first)
	if st.queue.jobCount() > fewJobs {
		pause = max(pause, transferTime)
	}
	st.queue.schedule(j, actionQuery, now.Add(pause))
}

// retry sends another NOTIFY to a secondary that is still behind. If it refuses them, does not
// disclose its serial, or should have refreshed the zone itself by now, it is only queried until it
// has the zone.
func (st *senderState) retry(j *job, now time.Time) {
	if j.status.cause != CauseOldSerial || j.notifyRcode != 0 {
		j.inconclusiveRounds++
	} else {
		j.inconclusiveRounds = 0 // it did not respond before, and shows its serial now
	}
	if j.inconclusiveRounds == maxInconclusiveRounds && j.status.cause != CauseNoResponse {
		st.logFailure(j, j.status.text(j))
	}

	if j.inconclusiveRounds >= maxInconclusiveRounds || now.After(j.notifyUntil) {
		st.queue.schedule(j, actionQuery, now.Add(j.queryDelay(now)))
		return
	}

	j.failedRounds++
	if j.failedRounds == logAfterRounds && j.inconclusiveRounds == 0 {
		st.logFailure(j, fmt.Sprintf("still outdated after repeated NOTIFYs for serial %d", j.notifiedSerial))
	}
	st.queue.schedule(j, actionNotify, now)
}

func rcodeText(code uint8) string {
	switch message.Rcode(code) {
	case message.FormErr, message.ServFail, message.NXDomain, message.NotImp, message.Refused, message.NotAuth:
		return message.RcodeName(uint16(code))
	}
	return "an error"
}

// logFailure logs the first of several consecutive failures of an address.
func (st *senderState) logFailure(j *job, reason string) {
	health := st.health(j.to.Addr)
	if health.logged {
		return
	}
	health.logged = true
	st.sender.options.Log.Warn("failed to notify a secondary of a change",
		slog.String("zone", j.apex.String()), slog.String("to", j.to.String()), slog.String("err", reason))
}

// maxConfirmations limits the stored confirmations. Callers usually check soon after the secondary
// has transferred the zone.
const maxConfirmations = 10_000

// confirmations stores when secondaries were last found to have the current version of a zone.
type confirmations struct {
	byJob map[jobKey]confirmation
	order []jobKey // keys of byJob, as a ring buffer
	next  int      // index of the oldest element in order
}

type confirmation struct {
	serial uint32
	time   time.Time
}

// add stores a confirmation. At maxConfirmations, a new key replaces the one that was added first.
func (c *confirmations) add(k jobKey, serial uint32, now time.Time) {
	if c.byJob == nil {
		c.byJob = make(map[jobKey]confirmation)
	}

	if _, known := c.byJob[k]; !known {
		if len(c.order) < maxConfirmations {
			c.order = append(c.order, k)
		} else {
			delete(c.byJob, c.order[c.next])
			c.order[c.next] = k
			c.next = (c.next + 1) % maxConfirmations
		}
	}
	c.byJob[k] = confirmation{serial, now}
}

// requestersInterval is the minimum interval at which a follower reports transfer requests to the
// leader.
const requestersInterval = time.Second

// TransferRequested reports an authorized transfer request, which shows that a secondary at this
// address is running. It never blocks.
func (s *Sender) TransferRequested(from netip.Addr) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if s.requesters == nil {
		s.requesters = make(map[netip.Addr]struct{})
	}
	if len(s.requesters) < maxLagAddresses {
		s.requesters[from.Unmap()] = struct{}{}
	}
}

// takeRequesters returns the addresses that were reported since the last call.
func (s *Sender) takeRequesters() []netip.Addr {
	s.mu.Lock()
	defer s.mu.Unlock()
	requesters := slices.Collect(maps.Keys(s.requesters))
	s.requesters = nil
	return requesters
}

// resumeRequesters ends the current pause of the silent targets whose addresses have requested a
// transfer. They still get one message at a time until they reply, since a firewall may pass their
// requests only.
func (st *senderState) resumeRequesters(requesters []netip.Addr, now time.Time) {
	if len(requesters) == 0 {
		return
	}
	for to, health := range st.failing {
		if health.isSilent() && now.Sub(health.resumedAt) >= recheckInterval && slices.Contains(requesters, to.Addr()) {
			health.nextAttempt = now
			health.pause = 0
			health.resumedAt = now
			st.resumeJobs(to, now)
		}
	}
}

// endAuditQuery handles an SOA query of the audit that got no serial. If the address has shown
// serials before, it lacks the zone, and the job continues with a NOTIFY. Otherwise it may refuse
// all queries: the job ends, and the address is listed as unaudited.
func (st *senderState) endAuditQuery(j *job, now time.Time) {
	if !st.auditor.progress.Secondaries[j.to.Addr].Answers {
		st.auditor.progress.set(j.to.Addr, auditedSecondary{Zone: j.apex.String()})
		st.removeJob(j)
		return
	}
	j.status.cause = cmp.Or(j.status.cause, CauseNoResponse)
	st.markBehind(j)
	st.retry(j, now)
}

// markBehind records that the secondary of a job lacks the zone, also for the next leader.
func (st *senderState) markBehind(j *job) {
	if j.isAudit {
		view := st.sender.options.View()
		defer view.Close()
		zone, _ := view.FindZone(j.apex)
		j.changeIndex = lastChange(view, zone)
	}
	j.speculative = false
	j.isAudit = false
}
