package scheduling

import (
	"errors"
	"testing"
	"testing/synctest"
	"time"
)

func TestJobThatHangsIsReportedLikeOneThatFails(t *testing.T) {
	full := errors.New("disk full")
	for _, tt := range []struct {
		rule  string
		run   func(j *Job)
		after time.Duration
		want  string
		count uint64
	}{
		{"an idle job does not hang", func(j *Job) { j.Step(); j.End() }, time.Hour, "", 0},
		{"a file hangs", func(j *Job) { j.StepIO(0) }, time.Minute, "it has made no progress for 1m0s", 2},
		{"a large store has more time", func(j *Job) { j.StepIO(1e6) }, time.Minute, "", 0},
		{"a loop hangs", func(j *Job) { j.Step() }, stepLimit, "it has made no progress for 10m0s", 1},
		{"progress ends a hang", func(j *Job) { j.Step(); time.Sleep(stepLimit); j.Step() }, time.Minute, "", 1},
		{"an error stays during a retry", func(j *Job) { j.Finish(full); j.Step() }, time.Minute, "disk full", 1},
		{"a success ends an error", func(j *Job) { j.Finish(full); j.Finish(nil) }, 0, "", 1},
		{"an incident is reported", func(j *Job) { j.RecordIncident(full) }, time.Second, "disk full", 1},
		{"an incident expires", func(j *Job) { j.RecordIncident(full) }, incidentTime, "", 1},
	} {
		synctest.Test(t, func(t *testing.T) {
			var jobs Jobs
			j := jobs.Add("test")
			tt.run(j)
			time.Sleep(tt.after)
			if got := jobs.Failures()["test"]; got != tt.want || j.FailureCount() != tt.count {
				t.Errorf("%s: got %q and %d failures", tt.rule, got, j.FailureCount())
			}
		})
	}
}
