package notify

import (
	"container/heap"
	"iter"
	"time"
)

// sendQueue contains the jobs that wait for one type of message, ordered by time. Each queue has
// its own rate limit, so that they do not delay each other.
type sendQueue struct {
	jobHeap
	interval time.Duration // minimum interval between messages
	nextSend time.Time     // earliest time of the next message
}

// due returns the time of the first job; false if there is none.
func (l *sendQueue) due() (time.Time, bool) {
	if len(l.jobHeap) == 0 {
		return time.Time{}, false
	}
	return latest(l.jobHeap[0].due, l.nextSend), true
}

// queues returns all queues.
func (st *senderState) queues() [3]*sendQueue {
	return [...]*sendQueue{&st.notifies, &st.repeats, &st.queries}
}

// queueFor returns the queue for an action. SOA queries and their timeouts share one.
func (st *senderState) queueFor(s action) *sendQueue {
	switch s {
	case actionNotify:
		return &st.notifies
	case actionRepeat:
		return &st.repeats
	}
	return &st.queries
}

// jobCount returns the number of jobs.
func (st *senderState) jobCount() (n int) {
	for _, l := range st.queues() {
		n += len(l.jobHeap)
	}
	return n
}

// allJobs iterates over all jobs in no particular order.
func (st *senderState) allJobs() iter.Seq[*job] {
	return func(yield func(*job) bool) {
		for _, l := range st.queues() {
			for _, j := range l.jobHeap {
				if !yield(j) {
					return
				}
			}
		}
	}
}

// reschedule changes the time of a job's next action.
func (st *senderState) reschedule(j *job, due time.Time) {
	j.due = due
	heap.Fix(&st.queueFor(j.action).jobHeap, j.heapIndex)
}

// schedule sets the next action of a job and its time.
func (st *senderState) schedule(j *job, next action, due time.Time) {
	from, to := st.queueFor(j.action), st.queueFor(next)
	j.action = next
	if from == to {
		j.due = due
		heap.Fix(&to.jobHeap, j.heapIndex)
		return
	}
	heap.Remove(&from.jobHeap, j.heapIndex)
	j.due = due
	heap.Push(&to.jobHeap, j)
}

// runDueJobs runs the jobs that are due, until each queue reaches its rate limit.
func (st *senderState) runDueJobs(now time.Time) {
	for _, l := range st.queues() {
		for {
			if due, found := l.due(); !found || due.After(now) {
				break
			}
			st.runJob(l.jobHeap[0], now)
		}
	}
}

// jobHeap is a heap of jobs, ordered by time.
type jobHeap []*job

func (q jobHeap) Len() int           { return len(q) }
func (q jobHeap) Less(i, k int) bool { return q[i].due.Before(q[k].due) }
func (q jobHeap) Swap(i, k int)      { q[i], q[k] = q[k], q[i]; q[i].heapIndex, q[k].heapIndex = i, k }

// Push implements heap.Interface.
func (q *jobHeap) Push(x any) {
	j := x.(*job)
	j.heapIndex = len(*q)
	*q = append(*q, j)
}

// Pop implements heap.Interface.
func (q *jobHeap) Pop() any {
	old := *q
	j := old[len(old)-1]
	old[len(old)-1] = nil
	*q = old[:len(old)-1]
	return j
}
