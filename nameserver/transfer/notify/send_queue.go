package notify

import (
	"cmp"
	"iter"
	"net/netip"
	"slices"
	"sync"
	"sync/atomic"
	"time"

	"github.com/eider-dns/eider/nameserver/internal/due"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// This file decides when each job runs. A job waits in [jobQueue.timers] until it is due. It then
// waits in a [sendQueue], of which each address has one for each type of message. Each queue has
// its own rate, so neither addresses nor types delay each other. The queues of one type form a
// [lane], which limits their total rate.

// jobQueue contains all jobs, and decides which one runs next. It sends nothing.
type jobQueue struct {
	rate      *atomic.Int64          // see Sender.SetRate
	jobs      map[record.Name][]*job // by apex
	addresses map[netip.AddrPort]*addressJobs
	timers    due.Queue[*job] // jobs that are not due yet
	lanes     [messageTypes]lane
	startedAt time.Time
}

func newJobQueue(rate *atomic.Int64) *jobQueue {
	return &jobQueue{
		rate:      rate,
		jobs:      make(map[record.Name][]*job),
		addresses: make(map[netip.AddrPort]*addressJobs),
		startedAt: time.Now(),
	}
}

// removeAll removes all jobs.
func (jq *jobQueue) removeAll() {
	clear(jq.jobs)
	clear(jq.addresses)
	jq.timers = due.Queue[*job]{}
	jq.lanes = [messageTypes]lane{}
}

// messageType is a type of message with its own rate limits.
type messageType uint8

const (
	typeNotify messageType = iota
	typeRepeat
	typeQuery // includes the timeouts of queries
	messageTypes
)

func (a action) messageType() messageType {
	switch a {
	case actionNotify:
		return typeNotify
	case actionRepeat:
		return typeRepeat
	}
	return typeQuery
}

// addressJobs contains the jobs of one address.
type addressJobs struct {
	jobs   map[*job]struct{}
	queues [messageTypes]sendQueue
}

// sendQueue contains the due jobs of one address and type of message.
type sendQueue struct {
	oldest   due.Queue[*job]      // all its jobs, by the time at which they became due
	urgent   due.Queue[*job]      // the jobs with a NOTIFY about a new change, in the order of jobQueue.urgency
	turn     due.Item[*sendQueue] // its place in lane.queues, while it has jobs
	nextSend time.Time            // earliest time of the next message
	sent     int                  // number of messages so far; see oldestEvery
	count    int                  // number of jobs of this type, including those that are not due
}

// lane contains the queues with due jobs for one type of message.
type lane struct {
	queues   due.Queue[*sendQueue]
	nextSend time.Time // earliest time of the next message to any address
	count    int       // as in sendQueue, for all addresses
}

// oldestEvery makes every fourth message of a queue go to the job that has waited longest, so that
// new changes do not starve it.
const oldestEvery = 4

// next returns the job to run, and leaves it in the queue, which must not be empty.
func (q *sendQueue) next() *job {
	if first := q.urgent.First(); first != nil && q.sent%oldestEvery != oldestEvery-1 {
		return first.Value
	}
	return q.oldest.First().Value
}

// bulkDelay is added to the position of a bulk change, which sorts it after all single changes.
const bulkDelay = 365 * 24 * time.Hour

// urgency returns the position of a job in sendQueue.urgent: single changes come before bulk changes,
// and among either, the latest one first. The end of a bulk change looks like a single change after it.
func (jq *jobQueue) urgency(j *job) time.Time {
	// The queue takes the earliest time first, so mirror the time of the change at startedAt.
	at := jq.startedAt.Add(jq.startedAt.Sub(j.changedAt))
	if j.isBulk {
		return at.Add(bulkDelay)
	}
	return at
}

// interval returns the minimum interval between messages of a type to one address.
func (jq *jobQueue) interval(t messageType) time.Duration {
	notify := time.Second / time.Duration(cmp.Or(jq.rate.Load(), DefaultRate))
	return [...]time.Duration{typeNotify: notify, typeRepeat: repeatFactor * notify, typeQuery: min(queryInterval, notify)}[t]
}

func (jq *jobQueue) queueOf(j *job) *sendQueue {
	return &jq.addresses[j.to.Addr].queues[j.action.messageType()]
}

// countMessage charges the message of a job to the rate limits of its queue and its lane.
func (jq *jobQueue) countMessage(j *job, now time.Time) {
	t := j.action.messageType()
	q := jq.queueOf(j)
	l := &jq.lanes[t]

	earliest := now.Add(-maxCatchUp)
	q.nextSend = latest(q.nextSend, earliest).Add(jq.interval(t))
	l.nextSend = latest(l.nextSend, earliest).Add(jq.interval(t) / totalFactor)

	q.sent++
	if q.oldest.First() != nil {
		l.queues.Set(&q.turn, q.nextSend)
	}
}

// findJob returns the job for a secondary, or nil.
func (jq *jobQueue) findJob(k jobKey) *job {
	for _, j := range jq.jobs[k.apex] {
		if j.to == k.to {
			return j
		}
	}
	return nil
}

// jobLimit returns the current maximum number of jobs for one address. It drops as the total grows.
// Addresses that do not respond keep their jobs, but leave room for the jobs of the others.
func (jq *jobQueue) jobLimit() int {
	switch count := jq.jobCount(); {
	case count < maxJobs:
		return maxJobsPerAddress
	case count < 2*maxJobs:
		return reservedJobs
	}
	return 0
}

// hasRoom reports whether an address can get another job.
func (jq *jobQueue) hasRoom(addr netip.AddrPort) bool { return len(jq.jobsAt(addr)) < jq.jobLimit() }

// addJob adds a job that sends a NOTIFY.
func (jq *jobQueue) addJob(k jobKey, at time.Time) *job {
	j := &job{jobKey: k, due: at}
	j.timer.Value = j
	j.rank.Value = j

	jq.jobs[k.apex] = append(jq.jobs[k.apex], j)
	if jq.addresses[k.to.Addr] == nil {
		jq.addresses[k.to.Addr] = &addressJobs{jobs: make(map[*job]struct{})}
	}
	jq.addresses[k.to.Addr].jobs[j] = struct{}{}
	jq.enqueue(j)
	return j
}

func (jq *jobQueue) hasRoomForRepeat(j *job) bool {
	return jq.addresses[j.to.Addr].queues[typeRepeat].count < maxRepeats
}

// scheduleEarliestNotify schedules a NOTIFY as soon as the interval since the last one allows. A
// job that is held keeps waiting.
func (jq *jobQueue) scheduleEarliestNotify(j *job, now time.Time) {
	if j.held {
		return
	}

	earliest := latest(now, j.notifiedAt.Add(minNotifyInterval))
	if j.tries > 0 { // no response yet
		earliest = latest(now, j.notifiedAt.Add(minRetryInterval))
	}

	if j.action != actionNotify || earliest.Before(j.due) {
		jq.schedule(j, actionNotify, earliest)
		return
	}
	jq.reschedule(j, j.due) // its urgency may have changed
}

// remove is the inverse of addJob.
func (jq *jobQueue) remove(j *job) {
	jq.dequeue(j)
	delete(jq.addresses[j.to.Addr].jobs, j)
	jobs := jq.jobs[j.apex]
	jobs = slices.Delete(jobs, slices.Index(jobs, j), slices.Index(jobs, j)+1)
	if len(jobs) > 0 {
		jq.jobs[j.apex] = jobs
	} else {
		delete(jq.jobs, j.apex)
	}
}

// jobCount returns the number of jobs.
func (jq *jobQueue) jobCount() (n int) {
	for i := range jq.lanes {
		n += jq.lanes[i].count
	}
	return n
}

// jobsAt returns the jobs of an address. The caller must not modify the result.
func (jq *jobQueue) jobsAt(addr netip.AddrPort) map[*job]struct{} {
	if a := jq.addresses[addr]; a != nil {
		return a.jobs
	}
	return nil
}

// allJobs iterates over all jobs in no particular order.
func (jq *jobQueue) allJobs() iter.Seq[*job] {
	return func(yield func(*job) bool) {
		for _, a := range jq.addresses {
			for j := range a.jobs {
				if !yield(j) {
					return
				}
			}
		}
	}
}

// enqueue makes a job that is in no queue wait for its next action.
func (jq *jobQueue) enqueue(j *job) {
	jq.queueOf(j).count++
	jq.lanes[j.action.messageType()].count++
	jq.timers.Set(&j.timer, j.due)
}

// dequeue is the inverse of enqueue.
func (jq *jobQueue) dequeue(j *job) {
	q := jq.queueOf(j)
	q.count--
	jq.lanes[j.action.messageType()].count--
	j.timer.Remove()
	j.rank.Remove()
	if q.oldest.First() == nil {
		q.turn.Remove()
	}
}

// reschedule changes the time of a job's next action.
func (jq *jobQueue) reschedule(j *job, at time.Time) { jq.schedule(j, j.action, at) }

// schedule sets the next action of a job and its time.
func (jq *jobQueue) schedule(j *job, next action, at time.Time) {
	jq.dequeue(j)
	j.action = next
	j.due = at
	jq.enqueue(j)
}

// nextDue returns the time at which the next job may run; false if there is none.
func (jq *jobQueue) nextDue() (at time.Time, found bool) {
	if first := jq.timers.First(); first != nil {
		at = first.Time()
		found = true
	}

	for i := range jq.lanes {
		l := &jq.lanes[i]
		if first := l.queues.First(); first != nil && (!found || latest(first.Time(), l.nextSend).Before(at)) {
			at = latest(first.Time(), l.nextSend)
			found = true
		}
	}
	return at, found
}

// dueJob moves the jobs that have become due from the timers to their queues. It returns a job that
// is within the rate limits, or nil. The job stays in its queue.
func (jq *jobQueue) dueJob(now time.Time) *job {
	for first := jq.timers.Due(now); first != nil; first = jq.timers.Due(now) {
		j := first.Value
		q := jq.queueOf(j)
		if q.oldest.First() == nil {
			q.turn.Value = q
			jq.lanes[j.action.messageType()].queues.Set(&q.turn, q.nextSend)
		}
		q.oldest.Set(&j.timer, j.due)
		if j.action == actionNotify && j.pendingFrom != 0 && !j.changedAt.IsZero() {
			q.urgent.Set(&j.rank, jq.urgency(j))
		}
	}

	for i := range jq.lanes {
		if first := jq.lanes[i].queues.Due(now); first != nil && !jq.lanes[i].nextSend.After(now) {
			return first.Value.next()
		}
	}
	return nil
}

// dropIdleAddresses forgets the addresses without jobs. They stay until the next poll, so that their
// rate also holds for jobs that end quickly.
func (jq *jobQueue) dropIdleAddresses() {
	for addr, a := range jq.addresses {
		if len(a.jobs) == 0 {
			delete(jq.addresses, addr)
		}
	}
}

const (
	// bulkZones is the number of zones that an author may change within bulkWindow before the
	// changes count as a bulk change.
	bulkZones  = 20
	bulkWindow = time.Second
)

// bulkDetector distinguishes bulk changes from single changes and failovers, whose NOTIFYs go
// first.
type bulkDetector struct {
	since  time.Time
	counts map[string]int // zones that were changed a few at a time, by author
}

// classifier takes zones that have changed together. It returns a function that reports whether the
// last change of one of them is part of a bulk change. The view is not read until that function is
// called.
func (d *bulkDetector) classifier(view store.Reader, zones []record.Name, now time.Time) func(record.Name) bool {
	classify := sync.OnceValue(func() map[record.Name]bool {
		if now.Sub(d.since) >= bulkWindow {
			d.since = now
			d.counts = map[string]int{}
		}

		byAuthor := map[string][]record.Name{}
		for _, apex := range zones {
			zone, _ := view.FindZone(apex)
			last, _ := view.LastDiff(zone) // without a journal, the author is empty
			byAuthor[last.Attribution.Author] = append(byAuthor[last.Attribution.Author], apex)
		}

		isBulk := map[record.Name]bool{}
		for author, list := range byAuthor {
			// Large batches are not counted, so that a single change of their author stands out.
			if len(list) <= bulkZones {
				d.counts[author] += len(list)
			}
			for _, apex := range list {
				isBulk[apex] = len(list) > bulkZones || d.counts[author] > bulkZones
			}
		}
		return isBulk
	})
	return func(apex record.Name) bool { return classify()[apex] }
}
