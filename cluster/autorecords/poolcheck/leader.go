package poolcheck

import (
	"context"
	"crypto/rand"
	"encoding/json"
	"fmt"
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

// This file has the leader's part of health checks. The leader collects the reports of the probers,
// the nodes in the schedule. It first replicates the new states of addresses as observations
// (record.Observation), and then changes the addresses of the names whose pools depend on them.

const (
	// maxBatch is the maximum number of names in a change, and in changes that are proposed
	// together. Other changes wait while these are applied and signed.
	maxBatch = 512
	// maxObservationBatch is the same limit for observations, which need no signatures.
	maxObservationBatch = 1024
	// unusedLifetime is the time for which the state of an address is kept after it was removed
	// from all pools. If it is added again, the state continues.
	unusedLifetime = 10 * time.Minute
)

// reportCollector contains the reports that the leader has received.
type reportCollector struct {
	requests sync.WaitGroup // the goroutines of requestReports

	mu          sync.Mutex
	reports     map[string]nodeReport // the latest one, by node ID
	lastRequest map[string]time.Time  // time of the last request to each node; in the future while the request is pending
	schedule    Schedule
}

func (c *reportCollector) reset() {
	c.mu.Lock()
	defer c.mu.Unlock()
	if len(c.reports) > 0 {
		clear(c.reports)
		clear(c.lastRequest)
		c.schedule = Schedule{}
	}
}

// requestReports drops outdated reports, makes a new schedule, and sends it to the nodes whose next
// report is due. It does not wait for their reports.
func (c *Checker) requestReports() {
	collector := &c.reports
	now := c.o.Now()
	collector.mu.Lock()
	defer collector.mu.Unlock()

	var candidates []candidate
	for id, received := range collector.reports {
		if now.Sub(received.received) > reportLifetime {
			delete(collector.reports, id)
			continue
		}
		candidates = append(candidates, candidate{id, received.report.Labels})
	}
	collector.schedule = Schedule{Nodes: chooseProbers(candidates), Clock: now.UnixMilli()}

	request, err := json.Marshal(reportRequest{Schedule: &collector.schedule})
	if err != nil {
		return // cannot fail for this type
	}

	for _, id := range c.o.Nodes() {
		if now.Sub(collector.lastRequest[id]) < reportInterval {
			continue
		}
		collector.lastRequest[id] = now.Add(reportTimeout) // prevents a second request at the same time
		collector.requests.Go(func() {
			ctx, cancel := context.WithTimeout(c.ctx, reportTimeout)
			defer cancel()

			b, err := c.o.Request(ctx, id, request)
			var r report
			if err == nil {
				err = json.Unmarshal(b, &r)
			}

			collector.mu.Lock()
			defer collector.mu.Unlock()
			collector.lastRequest[id] = now
			switch {
			case err == nil:
				collector.reports[id] = nodeReport{id, c.o.Now(), r}
			case ctx.Err() == nil: // a failure other than a timeout or shutdown, such as a refused connection
				delete(collector.reports, id)
			}
		})
	}
}

// proberReports returns the number of nodes in the schedule, and their latest reports.
func (c *reportCollector) proberReports() (int, []nodeReport) {
	c.mu.Lock()
	defer c.mu.Unlock()
	var out []nodeReport
	for _, id := range c.schedule.Nodes {
		if received, ok := c.reports[id]; ok {
			out = append(out, received)
		}
	}
	return len(c.schedule.Nodes), out
}

// decide proposes the state changes on which the nodes agree, then the resulting addresses. Both
// only depend on the view and the reports, so the next leader completes what is missing.
func (c *Checker) decide(state *poolState) {
	if list := slices.Concat(c.stateChanges(state), c.expiredObservations(state)); len(list) > 0 {
		for batch := range slices.Chunk(list, maxObservationBatch) {
			changes := make([]record.Change, len(batch))
			for i, n := range batch {
				changes[i] = record.Change{ID: newID(), By: "check", Ops: []record.Op{observeOp(n.subject, n.previous, n.next)}}
			}
			results, ok := c.propose(changes)
			c.logChanges(batch, results)
			if !ok {
				return
			}
		}

		state = c.refreshState()
		if state == nil {
			return
		}
	}
	c.updateNames(state)
}

// maxLoggedChanges is the maximum number of addresses that are logged for changes at the same time.
const maxLoggedChanges = 8

// logChanges logs the addresses whose state has changed.
func (c *Checker) logChanges(batch []stateChange, results []record.Result) {
	n := 0
	for i, r := range results {
		change := &batch[i]
		if r.Status != record.OK || change.outcome == notProbed {
			continue
		}
		n++
		if n <= maxLoggedChanges {
			c.o.Log.Info("address changed its state",
				slog.String("subject", string(change.subject)), slog.String("state", change.next.State.String()),
				slog.String("by", change.next.By), slog.String("seen", change.outcome.String()))
		}
	}

	if n > maxLoggedChanges {
		c.o.Log.Info("more addresses changed their state", slog.Int("count", n-maxLoggedChanges))
	}
}

// stateChange is a proposed change of the replicated state of an address (record.Observation).
type stateChange struct {
	subject        record.Subject
	previous, next *record.Observation // nil: none
	outcome        Outcome             // reason of the change; notProbed: no probe
}

// hasEnoughProbers reports whether enough nodes take part for a decision: a majority of the voters,
// or three. There may be fewer shortly after an election, or while nodes are too busy to respond.
func hasEnoughProbers(probers, voters int) bool { return probers >= min(3, voters/2+1) }

// stateChanges returns the changes that follow from the reports. Unless there are too few probers,
// it also updates c.disputed and c.unprobed.
func (c *Checker) stateChanges(state *poolState) (list []stateChange) {
	probers, reports := c.reports.proberReports()
	if !hasEnoughProbers(probers, c.o.Voters()) {
		return nil
	}

	now := c.o.Now()
	decidedState := func(k uint64) (isDown, known bool) {
		s := state.targets[k]
		return s != nil && state.observed[s.subject].State == record.Down, s != nil
	}
	tallies := c.votes.count(probers, reports, decidedState)

	disputed := []record.Subject(nil)
	unprobed := unprobedSubjects{}
	for k, t := range tallies {
		if t.probers == 0 {
			unprobed[state.targets[k].subject] = t.obstacle
		}
		if t.isDisputed() {
			disputed = append(disputed, state.targets[k].subject)
		}

		s := state.targets[k]
		previous := state.observed[s.subject]
		if !t.isDecided() || previous.Until > now.Unix() {
			continue
		}

		// The vote reverses the state. A flapping address is held down instead, whatever the vote says.
		next := record.Observation{State: record.Down, Since: now.Unix(), By: fmt.Sprintf("%d of %d nodes", t.disagreeing, t.probers)}
		if previous.State == record.Down {
			next.State = record.Up
		}
		if holdTime := c.flaps.get(s.subject).holdTime(now); holdTime > 0 {
			next.Until = now.Add(holdTime).Unix()
			next.By = fmt.Sprintf("%s, held down for %v because it changes too often", next.By, holdTime)
			if next.State == record.Up {
				next.State = record.Down
				next.Since = previous.Since
			}
		}
		list = append(list, stateChange{s.subject, &previous, &next, t.outcome})
	}

	c.disputed.Store(&disputed)
	c.unprobed.Store(&unprobed)
	return list
}

// observeOp is like record.Observe, but accepts an empty previous observation.
func observeOp(s record.Subject, previous, next *record.Observation) record.Op {
	if previous != nil && previous.State == 0 {
		previous = nil
	}
	return record.Observe(s, previous, next)
}

// expiredObservations returns the removal of expired overrides, and of observations that no pool
// has used for unusedLifetime. It maintains c.unusedSince for that purpose.
func (c *Checker) expiredObservations(state *poolState) (list []stateChange) {
	now := c.o.Now()
	for s, o := range state.observed {
		if len(o.Addresses) > 0 { // of an ALIAS target; parsing all their subjects at each tick would be slow
			continue
		}
		if _, _, ofAlias := s.Alias(); ofAlias {
			continue
		}

		// A subject with a space is an address with a check, such as "192.0.2.10 https:/health". One
		// without is the subject of an override, which applies regardless of checks.
		if checked := strings.Contains(string(s), " "); !checked {
			if o.Until != 0 && o.Until <= now.Unix() {
				list = append(list, stateChange{subject: s, previous: &o})
			}
			continue
		}

		if state.targets[subjectKey(s)] != nil {
			delete(c.unusedSince, s)
			continue
		}

		if since, known := c.unusedSince[s]; !known {
			c.unusedSince[s] = now
		} else if now.Sub(since) > unusedLifetime {
			list = append(list, stateChange{subject: s, previous: &o})
			delete(c.unusedSince, s)
		}
	}
	return list
}

// updateNames proposes new addresses for names that do not match the decided states: after a state
// change, or if the previous leader did not complete it.
func (c *Checker) updateNames(state *poolState) {
	if len(c.staleNames) == 0 {
		return
	}
	v := c.o.View()
	if v == nil {
		return
	}
	defer v.Close()

	now := c.o.Now()
	zones := map[record.Name][]poolName{}
	for name := range c.staleNames {
		zones[name.zone] = append(zones[name.zone], name)
	}

	for zone, names := range zones {
		budget := c.budgets[zone]
		if budget == nil {
			budget = new(changeBudget)
			c.budgets[zone] = budget
		}
		if !budget.ready(now) || c.updates.running(zone) {
			continue // the names stay pending
		}

		names = slices.DeleteFunc(names, func(name poolName) bool {
			upToDate := v.Made(name.zone, name.owner)
			if upToDate {
				delete(c.staleNames, name)
				c.updates.succeeded(name)
			}
			return upToDate || c.updates.isDelayed(name, now)
		})

		if len(names) > 0 {
			budget.use(now)
			c.startUpdate(state, zone, names)
		}
	}
}

// splitBatches splits names into the batches of separate changes. In a pool with weights, each
// address may need its own signature, so eight addresses count as one name.
func (state *poolState) splitBatches(names []poolName) (list [][]poolName) {
	size := maxBatch // as if a batch were full, so that the first name starts one
	for _, name := range names {
		n := 1
		for _, p := range state.pools[name] {
			n += len(p.weights) / 8
		}
		size += n
		if size > maxBatch {
			list = append(list, nil)
			size = n
		}
		list[len(list)-1] = append(list[len(list)-1], name)
	}
	return list
}

// batchReason returns the reason for a change of several names: that of the first one, and the
// number of other reasons.
func (state *poolState) batchReason(names []poolName) string {
	first := state.reason(names[0])
	reasons := map[string]bool{}
	for _, name := range names[1:] {
		if reason := state.reason(name); reason != first {
			reasons[reason] = true
		}
	}
	if len(reasons) == 0 {
		return first
	}
	return record.Author(first + phrase.AndMore(", ", len(reasons)))
}

// propose proposes changes. ok is false if the proposal failed; single changes may be refused even if
// it is true. It logs a failure or refusal, but not the same reason twice in a row.
func (c *Checker) propose(changes []record.Change) (results []record.Result, ok bool) {
	results, err := c.proposeWithTimeout(changes)

	failure := ""
	if err != nil {
		failure = err.Error()
	}
	for _, r := range results {
		if r.Status == record.Refused {
			failure = r.Reason
		}
	}

	if failure != "" && failure != c.lastFailure && c.ctx.Err() == nil {
		c.o.Log.Warn("health checks failed to update addresses", slog.String("why", failure))
	}
	c.lastFailure = failure
	return results, err == nil
}

func (c *Checker) proposeWithTimeout(changes []record.Change) ([]record.Result, error) {
	ctx, cancel := context.WithTimeout(c.ctx, proposeTimeout)
	defer cancel()
	return c.o.Propose(ctx, changes)
}

func newID() (id record.RequestID) {
	_, _ = rand.Read(id[:]) // never fails
	return id
}
