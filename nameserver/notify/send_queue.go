package notify

import (
	"cmp"
	"iter"
	"net/netip"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/internal/due"
	"github.com/eider-dns/eider/store/record"
)

// A job waits in senderState.timers until it is due, and then in the sendQueue of its address for its
// type of message. Each queue has its own rate, so neither addresses nor types delay each other.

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
	oldest   due.Queue[*job]      // all of them
	urgent   due.Queue[*job]      // those with a NOTIFY about a new change, in the order of job.urgency
	turn     due.Item[*sendQueue] // in its lane while it has jobs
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

// oldestEvery is the number of messages of which one is for the job that has waited longest, so that
// new changes do not starve it.
const oldestEvery = 4

// next returns the job to run, and leaves it in the queue, which must not be empty.
func (q *sendQueue) next() *job {
	if first := q.urgent.First(); first != nil && q.sent%oldestEvery != oldestEvery-1 {
		return first.Value
	}
	return q.oldest.First().Value
}

// bulkDelay is the time by which other changes precede a bulk change.
const bulkDelay = 365 * 24 * time.Hour

// urgency returns the position of a job in sendQueue.urgent: single changes come before bulk changes,
// and among either, the latest one first. The end of a bulk change looks like a single change after it.
func (st *senderState) urgency(j *job) time.Time {
	// The queue takes the earliest time first, so mirror the time of the change at startedAt.
	at := st.startedAt.Add(st.startedAt.Sub(j.changedAt))
	if j.isBulk {
		return at.Add(bulkDelay)
	}
	return at
}

// interval returns the minimum interval between messages of a type to one address.
func (st *senderState) interval(t messageType) time.Duration {
	notify := time.Second / time.Duration(cmp.Or(st.sender.rate.Load(), DefaultRate))
	return [...]time.Duration{typeNotify: notify, typeRepeat: repeatFactor * notify, typeQuery: min(queryInterval, notify)}[t]
}

func (st *senderState) queueOf(j *job) *sendQueue {
	return &st.addresses[j.to.Addr].queues[j.action.messageType()]
}

// countMessage delays the messages that follow that of a job.
func (st *senderState) countMessage(j *job, now time.Time) {
	t := j.action.messageType()
	q := st.queueOf(j)
	l := &st.lanes[t]

	earliest := now.Add(-maxCatchUp)
	q.nextSend = latest(q.nextSend, earliest).Add(st.interval(t))
	l.nextSend = latest(l.nextSend, earliest).Add(st.interval(t) / totalFactor)

	q.sent++
	if q.oldest.First() != nil {
		l.queues.Set(&q.turn, q.nextSend)
	}
}

// jobCount returns the number of jobs.
func (st *senderState) jobCount() (n int) {
	for i := range st.lanes {
		n += st.lanes[i].count
	}
	return n
}

// jobsAt returns the jobs of an address. The caller must not modify the result.
func (st *senderState) jobsAt(addr netip.AddrPort) map[*job]struct{} {
	if a := st.addresses[addr]; a != nil {
		return a.jobs
	}
	return nil
}

// allJobs iterates over all jobs in no particular order.
func (st *senderState) allJobs() iter.Seq[*job] {
	return func(yield func(*job) bool) {
		for _, a := range st.addresses {
			for j := range a.jobs {
				if !yield(j) {
					return
				}
			}
		}
	}
}

// enqueue makes a job that is in no queue wait for its next action.
func (st *senderState) enqueue(j *job) {
	st.queueOf(j).count++
	st.lanes[j.action.messageType()].count++
	st.timers.Set(&j.timer, j.due)
}

// dequeue is the inverse of enqueue.
func (st *senderState) dequeue(j *job) {
	q := st.queueOf(j)
	q.count--
	st.lanes[j.action.messageType()].count--
	j.timer.Remove()
	j.rank.Remove()
	if q.oldest.First() == nil {
		q.turn.Remove()
	}
}

// reschedule changes the time of a job's next action.
func (st *senderState) reschedule(j *job, at time.Time) { st.schedule(j, j.action, at) }

// schedule sets the next action of a job and its time.
func (st *senderState) schedule(j *job, next action, at time.Time) {
	st.dequeue(j)
	j.action = next
	j.due = at
	st.enqueue(j)
}

// nextDue returns the time at which the next job may run; false if there is none.
func (st *senderState) nextDue() (at time.Time, found bool) {
	if first := st.timers.First(); first != nil {
		at = first.Time()
		found = true
	}

	for i := range st.lanes {
		l := &st.lanes[i]
		if first := l.queues.First(); first != nil && (!found || latest(first.Time(), l.nextSend).Before(at)) {
			at = latest(first.Time(), l.nextSend)
			found = true
		}
	}
	return at, found
}

// dueJob moves the jobs that have become due from the timers to their queues. It returns a job that
// is within the rate limits, or nil. The job stays in its queue.
func (st *senderState) dueJob(now time.Time) *job {
	for first := st.timers.Due(now); first != nil; first = st.timers.Due(now) {
		j := first.Value
		q := st.queueOf(j)
		if q.oldest.First() == nil {
			q.turn.Value = q
			st.lanes[j.action.messageType()].queues.Set(&q.turn, q.nextSend)
		}
		q.oldest.Set(&j.timer, j.due)
		if j.action == actionNotify && j.pendingFrom != 0 && !j.changedAt.IsZero() {
			q.urgent.Set(&j.rank, st.urgency(j))
		}
	}

	for i := range st.lanes {
		if first := st.lanes[i].queues.Due(now); first != nil && !st.lanes[i].nextSend.After(now) {
			return first.Value.next()
		}
	}
	return nil
}

// runDueJobs runs the jobs that are due, until each queue reaches its rate limit.
func (st *senderState) runDueJobs(now time.Time) {
	for j := st.dueJob(now); j != nil; j = st.dueJob(now) {
		st.runJob(j, now)
	}
}

// dropIdleAddresses forgets the addresses without jobs. They stay until the next poll, so that their
// rate also holds for jobs that end quickly.
func (st *senderState) dropIdleAddresses() {
	for addr, a := range st.addresses {
		if len(a.jobs) == 0 {
			delete(st.addresses, addr)
		}
	}
}

const (
	// bulkZones is the number of zones that an author may change within bulkWindow before the
	// changes count as a bulk change.
	bulkZones  = 20
	bulkWindow = time.Second
)

// bulkDetector tells bulk changes from single changes and failovers, whose NOTIFYs go first.
type bulkDetector struct {
	since  time.Time
	counts map[string]int // zones that were changed a few at a time, by author
}

// classifier returns a function that reports whether the last change of one of the zones, which have
// changed together, is part of a bulk change. Without a call, it reads nothing.
func (d *bulkDetector) classifier(view View, zones []record.Name, now time.Time) func(record.Name) bool {
	classify := sync.OnceValue(func() map[record.Name]bool {
		if now.Sub(d.since) >= bulkWindow {
			d.since = now
			d.counts = map[string]int{}
		}

		state := complete(view)
		byAuthor := map[string][]record.Name{}
		for _, apex := range zones {
			zone, _ := view.FindZone(apex)
			last, _ := state.LastDiff(zone) // without a journal, the author is empty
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
