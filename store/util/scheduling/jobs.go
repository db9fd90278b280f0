package scheduling

import (
	"fmt"
	"sync"
	"time"
)

const (
	// stepLimit is the time for one step of a loop, which may visit all zones and wait for a quorum.
	stepLimit = 10 * time.Minute
	// ioLimit is the time for an access to a file, and ioLimitPerKey the addition for each key of a
	// store. The latter is three times the cost of the slowest checkpoints.
	ioLimit       = 30 * time.Second
	ioLimitPerKey = 100 * time.Microsecond
	// incidentTime is the time for which an error of Job.RecordIncident is reported.
	incidentTime = 30 * time.Second
)

// Jobs lists the background jobs and outputs of a node, so that it can report those that fail or hang.
// The zero value is empty, and nil lists nothing. It is safe for concurrent use.
type Jobs struct{ byName sync.Map }

// Add returns a new job, which replaces any with the same name. Operators see the name.
func (js *Jobs) Add(name string) *Job {
	j := new(Job)
	if js != nil {
		js.byName.Store(name, j)
	}
	return j
}

// Failures returns the Failure of each job that has one, by name. It never waits for a job.
func (js *Jobs) Failures() map[string]string {
	if js == nil {
		return nil
	}
	var out map[string]string
	for name, job := range js.byName.Range {
		if text := job.(*Job).Failure(); text != "" {
			if out == nil {
				out = map[string]string{}
			}
			out[name.(string)] = text
		}
	}
	return out
}

// Job is the state of a background job. The zero value is idle, and nil records nothing. It is safe for
// concurrent use.
//
// A Job runs nothing and interrupts nothing. The goroutine that does the work reports to it, so that
// Failure can tell others that the work fails or hangs:
//
//	job.StepIO(0)   // a step starts, with a time limit
//	err := write()
//	job.Finish(err) // idle again, with a result; End if there is no new result
//
// Steps do not nest: each one replaces the previous one and its limit. An idle job has no limit, so
// call End or Finish before a wait that may rightly take long.
type Job struct {
	mu       sync.Mutex
	since    time.Time     // start of the current step
	limit    time.Duration // of that step; 0: the job is idle
	err      error
	errUntil time.Time // zero: until the next result
	failures uint64    // errors and missed limits, without those of the current step
}

// Step starts the next step of a loop. The job counts as hanging unless another step, End or Finish
// follows within stepLimit.
func (j *Job) Step() { j.begin(stepLimit) }

// StepIO is like Step, for an access to a file. keys is the number of keys in the store if the duration
// depends on it, and extends the limit. Otherwise it is 0, and the limit is ioLimit.
func (j *Job) StepIO(keys uint64) { j.begin(ioLimit + time.Duration(keys)*ioLimitPerKey) }

// End marks the job as idle, and keeps its last result.
func (j *Job) End() { j.begin(0) }

// Finish is End with a result, which is reported until the next one. nil clears the previous error.
func (j *Job) Finish(err error) {
	j.End()
	j.setError(err, time.Time{})
}

// RecordIncident reports an error for a limited time. It suits faults that let some attempts succeed.
func (j *Job) RecordIncident(err error) { j.setError(err, time.Now().Add(incidentTime)) }

// begin ends the current step, counts the limits that it has missed, and starts a step with the given
// limit. A limit of 0 makes the job idle.
func (j *Job) begin(limit time.Duration) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.failures += j.missedLimits()
	j.since = time.Now()
	j.limit = limit
}

// setError records a result, and counts it if it is an error. until is as Job.errUntil.
func (j *Job) setError(err error, until time.Time) {
	if j == nil {
		return
	}
	j.mu.Lock()
	defer j.mu.Unlock()
	j.err = err
	j.errUntil = until
	if err != nil {
		j.failures++
	}
}

// missedLimits returns the number of times that the limit of the current step has passed.
func (j *Job) missedLimits() uint64 {
	if j.limit == 0 {
		return 0
	}
	return uint64(time.Since(j.since) / j.limit)
}

// Failure describes why the job does not work, or returns "". j must not be nil.
func (j *Job) Failure() string {
	j.mu.Lock()
	defer j.mu.Unlock()
	switch {
	case j.missedLimits() > 0:
		return fmt.Sprintf("it has made no progress for %v", time.Since(j.since).Round(time.Second))
	case j.err != nil && (j.errUntil.IsZero() || time.Now().Before(j.errUntil)):
		return j.err.Error()
	}
	return ""
}

// FailureCount returns the number of errors. It also keeps growing while a step hangs. j must not be nil.
func (j *Job) FailureCount() uint64 {
	j.mu.Lock()
	defer j.mu.Unlock()
	return j.failures + j.missedLimits()
}
