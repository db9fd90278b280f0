package poolcheck

import (
	"log/slog"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/record"
)

const (
	// maxRetryDelay is the maximum time until the leader proposes a refused update again.
	maxRetryDelay = 10 * time.Second
	// maxSplits is the maximum number of refused changes of a zone that are proposed again in halves.
	maxSplits = 64
)

// Outdated is a name that keeps its previous addresses, because the update from its POOL or ALIAS is
// refused.
type Outdated struct {
	Name   string    `json:"name"`
	Since  time.Time `json:"since"`
	Reason string    `json:"reason"`
}

// Outdated returns up to limit names whose updates are refused, and their total number. Only the
// leader has any.
func (c *Checker) Outdated(limit int) (first []Outdated, total int) {
	u := &c.updates
	u.mu.Lock()
	defer u.mu.Unlock()
	for name, r := range u.refused {
		first = append(first, Outdated{name.owner.String(), r.since.UTC().Truncate(time.Second), r.reason})
	}
	slices.SortFunc(first, func(a, b Outdated) int { return strings.Compare(a.Name, b.Name) })
	return first[:min(limit, len(first))], len(first)
}

// updateTracker are the proposals that give names the addresses of their POOL or ALIAS. Each zone
// has its own, so that a zone that cannot be signed does not delay the others.
type updateTracker struct {
	workers sync.WaitGroup

	mu        sync.Mutex
	names     int // being updated
	completed sync.Cond
	zones     map[record.Name]bool // being updated
	refused   map[poolName]refusedUpdate
}

// refusedUpdate is about a name whose last update was refused.
type refusedUpdate struct {
	since, next time.Time // of the first refusal, and of the next attempt
	reason      string
}

// startUpdate proposes new addresses for names of a zone. It waits while maxBatch names are being
// updated.
func (c *Checker) startUpdate(state *poolState, zone record.Name, names []poolName) {
	u := &c.updates
	u.mu.Lock()
	defer u.mu.Unlock()
	for u.names > 0 && u.names+len(names) > maxBatch {
		u.completed.Wait()
	}
	u.names += len(names)
	u.zones[zone] = true
	u.workers.Go(func() {
		c.updateZone(state, names)
		u.mu.Lock()
		defer u.mu.Unlock()
		u.names -= len(names)
		delete(u.zones, zone)
		u.completed.Signal()
	})
}

// updateZone proposes new addresses for names of the same zone. A change that is refused is proposed
// again in halves, so that one name does not block the others.
func (c *Checker) updateZone(state *poolState, names []poolName) {
	batches := state.splitBatches(names)
	for splits := 0; len(batches) > 0; {
		batch := batches[0]
		batches = batches[1:]
		change := record.Change{ID: newID(), By: state.batchReason(batch)}
		for _, name := range batch {
			change.Ops = append(change.Ops, record.Remake(name.zone, name.owner))
		}
		results, err := c.proposeWithTimeout([]record.Change{change})
		switch {
		case err != nil:
			if c.ctx.Err() == nil && c.o.Leading() { // the zone cannot be signed, for example
				c.recordRefusal(err.Error(), slices.Concat(append(batches, batch)...))
			}
			return
		case results[0].Status != record.Refused:
			c.updates.succeeded(batch...)
		case len(batch) > 1 && splits < maxSplits:
			splits++
			batches = append(batches, batch[:len(batch)/2], batch[len(batch)/2:])
		default:
			c.recordRefusal(results[0].Reason, batch)
		}
	}
}

// recordRefusal records that updates were refused.
func (c *Checker) recordRefusal(reason string, names []poolName) {
	u := &c.updates
	now := c.o.Now()
	u.mu.Lock()
	defer u.mu.Unlock()

	for i, name := range names {
		r, known := u.refused[name]
		if !known {
			r.since = now
		}
		if i == 0 && reason != r.reason {
			c.o.Log.Warn("address update refused",
				slog.String("name", name.owner.String()), slog.Int("names", len(names)), slog.String("reason", reason))
		}
		u.refused[name] = refusedUpdate{r.since, now.Add(min(maxRetryDelay, time.Second+now.Sub(r.since))), reason}
	}
}

func (u *updateTracker) succeeded(names ...poolName) {
	u.mu.Lock()
	defer u.mu.Unlock()
	for _, name := range names {
		delete(u.refused, name)
	}
}

// running reports whether names of a zone are being updated.
func (u *updateTracker) running(zone record.Name) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return u.zones[zone]
}

// isDelayed reports whether it is too early to propose a refused update again.
func (u *updateTracker) isDelayed(name poolName, now time.Time) bool {
	u.mu.Lock()
	defer u.mu.Unlock()
	return now.Before(u.refused[name].next)
}

// clear removes all refused updates after this node has lost the leadership.
func (u *updateTracker) clear() {
	u.mu.Lock()
	defer u.mu.Unlock()
	clear(u.refused)
}
