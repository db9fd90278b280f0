package modeltest

import (
	"encoding/json"
	"maps"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/cmd/eidertest/modeltest/model"
)

// An episode ends with `eider undo --since` for ever longer periods, so that these contain undos,
// undeletions and the work of the previous run. The model does not predict the result. It checks the law
// that the records are afterwards those of that time, or that the output names the rest.

// periodSteps are the lengths of these periods in steps.
var periodSteps = []int{5, 20, 60}

// period is the state at the start of a period.
type period struct {
	start time.Time
	zones map[string]model.Zone
}

// startPeriod notes the current state.
func (e *episode) startPeriod() {
	var page struct{ Changes []struct{ Time time.Time } }
	e.get(&page, "/eider/v1/changes?limit=1")
	e.periods = append(e.periods, period{page.Changes[0].Time.Add(time.Nanosecond), maps.Clone(e.zones)})
}

// undoPeriods undoes the periods, the shortest first. The model is outdated afterwards.
func (e *episode) undoPeriods() {
	if e.isRunning() {
		e.wait()
	}
	e.finishPending()

	for _, p := range slices.Backward(e.periods) {
		e.logf("undo since %v", p.start)
		rest := e.undoPeriod(p)
		if again := e.undoPeriod(p); len(rest) == 0 && len(again) > 0 {
			failf("the repetition has changed %v", again)
		}

		e.counts["undo-since"]++
		if len(rest) > 0 {
			e.counts["(with a rest)"]++
		}
	}
}

// undoPeriod undoes a period, and returns the differences that remain.
func (e *episode) undoPeriod(p period) []string {
	text, status := e.command("undo", "--since", p.start.Format(time.RFC3339Nano), "--force", "--yes", "--json")
	var report struct{ Differences []string }
	if err := json.NewDecoder(strings.NewReader(text[max(strings.Index(text, "{"), 0):])).Decode(&report); err != nil {
		failf("%v: %s", err, text)
	}
	if status == 0 && len(report.Differences) > 0 {
		failf("the status is 0 despite the differences %v", report.Differences)
	}

	isNamed := func(words ...string) bool {
		return slices.ContainsFunc(report.Differences, func(subject string) bool {
			return !slices.ContainsFunc(words, func(word string) bool { return !strings.Contains(subject, word) })
		})
	}
	for _, apex := range apexes {
		got, serial := e.readZone(apex)
		want, existed := p.zones[apex]
		if existed && serial == 0 {
			failf("the zone %s is deleted: %v", apex, report.Differences)
		}
		if isNamed("the zone " + apex) {
			continue
		}
		if !existed && serial != 0 {
			failf("the zone %s remains, and the output names only %v", apex, report.Differences)
		}

		for _, r := range slices.Concat(sortedRecords(want), sortedRecords(got)) {
			if !hasSameLastingRecord(want, got, r) && !isNamed(strings.TrimSuffix(r.Name, "."), r.Type, r.View) {
				failf("%v is %v, and was %v; the output names only %v", r, got.Records[r], want.Records[r], report.Differences)
			}
		}
	}
	return report.Differences
}

// hasSameLastingRecord reports whether two zones agree on a record. Leased and generated records count
// as absent, and so do disabled ones, whose leases no list shows.
func hasSameLastingRecord(a, b model.Zone, r model.Record) bool {
	lasting := func(v model.Value) model.Value {
		if v.Lease != nil || v.Disabled || v.Owner == automaticOwner {
			return model.Value{}
		}
		return v
	}
	return lasting(a.Records[r]) == lasting(b.Records[r])
}
