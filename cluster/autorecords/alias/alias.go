// Package alias resolves the targets of ALIAS records.
//
// It resolves a target in the zones of this cluster as far as possible, and then with the resolvers
// of this machine. The leader proposes the addresses, which are replicated (record.Observation).
// Other state only covers the last minutes, so a new leader works without it.
//
// It must not depend on who edits ALIAS records, or on how their names get addresses.
package alias

import (
	"context"
	"errors"
	"iter"
	"log/slog"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/nameserver/lookup"
	"github.com/eider-dns/eider/nameserver/resolver"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/scheduling"
)

const (
	// pollInterval is the interval in which the leader starts due queries. If a change may have
	// affected the targets, it also reads them and resolves those in zones of this cluster.
	pollInterval = 250 * time.Millisecond
	// minQueryInterval and maxQueryInterval limit the time between two queries for a target, which
	// depends on its TTL. After a failure it is minQueryInterval.
	minQueryInterval = 30 * time.Second
	maxQueryInterval = time.Hour
	// emptyResultsToWithdraw is the number of consecutive results without an address after which a target
	// outside of this cluster loses its addresses.
	emptyResultsToWithdraw = 2
	// maxParallelQueries is the maximum number of targets that are queried at the same time.
	maxParallelQueries = 32
	// proposeTimeout is the timeout of a change, which includes an election.
	proposeTimeout = 30 * time.Second
	// retryDelay is the delay after a failed change.
	retryDelay = 5 * time.Second
	// sweepInterval is the interval in which the leader deletes the addresses of unused targets.
	sweepInterval = 10 * time.Minute
	// formerLifetime and maxFormer limit the observations with record.FormerSuffix, which share their
	// table with health checks.
	formerLifetime = 7 * 24 * time.Hour
	maxFormer      = 1000
	// changesPerProposal is the number of changes in a proposal.
	changesPerProposal = 64
)

// ErrNoAddress is returned if a target doesn't exist or has no address.
var ErrNoAddress = errors.New("no address found")

// View is a snapshot of the store.
type View interface {
	lookup.Reader
	// Targets returns the targets of all ALIAS records in lower case and byte order, without
	// duplicates.
	Targets() []record.Name
	// Observations returns all replicated observations.
	Observations() iter.Seq2[record.Subject, record.Observation]
	// Observation returns the replicated observation for a subject.
	Observation(record.Subject) (record.Observation, bool)
	Close()
}

// Options are the options of a Follower. Resolvers and Log are optional. The functions are called
// concurrently; View and Leading must not block.
type Options struct {
	View      func() View
	Propose   func(ctx context.Context, changes []record.Change) ([]record.Result, error)
	Leading   func() bool             // reports whether this node is the leader
	Resolvers func() resolver.Servers // nil: resolvers of the system
	Log       *slog.Logger

	Jobs *scheduling.Jobs // reports background work that fails or hangs; may be nil
}

// Target is the state of a target on the leader.
type Target struct {
	Name      record.Name
	For       record.Audience // the clients that get its addresses
	Addresses []netip.Addr    // addresses of the ALIAS records with this target
	Err       error           // error of the last query; nil if it was successful
	Since     time.Time       // time of the first failure
	// IsHarmless means that Err only concerns an address family that the target and its names have not had.
	IsHarmless bool

	isLocal bool // no resolver is queried
}

// String returns the name, followed by the view if there is one.
func (t *Target) String() string {
	text := t.Name.String()
	if t.For.View != "" {
		text += " in view " + t.For.View
	}
	return text
}

// UnresolvedTarget is a target whose last lookup failed.
type UnresolvedTarget struct {
	Target string    `json:"target"`
	Since  time.Time `json:"since"`
	Error  string    `json:"error"`
	Kept   bool      `json:"kept"` // names with this target keep their previous addresses; otherwise they have none

	Name    string `json:"name,omitempty"`  // Target without its view
	IsLocal bool   `json:"local,omitempty"` // it is in a zone of this cluster

	IsHarmless bool `json:"harmless,omitempty"` // see Target
}

// Missing returns the first targets without a current result, and their total number. Harmless
// failures come last. On other nodes than the leader it returns none.
func (f *Follower) Missing(limit int) (first []UnresolvedTarget, total int) {
	failing := slices.Concat(
		f.sortedTargets(func(t *target) bool { return t.err != nil && !t.isHarmless() }),
		f.sortedTargets((*target).isHarmless),
	)
	for _, t := range failing {
		if len(first) < limit {
			first = append(first, UnresolvedTarget{
				Target: t.String(), Name: t.Name.String(), IsLocal: t.isLocal, IsHarmless: t.IsHarmless,
				Since: t.Since.UTC().Truncate(time.Second), Error: t.Err.Error(), Kept: len(t.Addresses) > 0,
			})
		}
	}
	return first, len(failing)
}

// Follower keeps the addresses of ALIAS targets up to date while this node is the leader. It is
// unrelated to Raft followers. Its methods are safe for concurrent use.
type Follower struct {
	options    Options
	cancel     context.CancelFunc
	running    sync.WaitGroup
	querySlots chan struct{} // one slot per parallel query

	mu      sync.Mutex
	targets map[record.Subject]*target

	// The following fields belong to the goroutine of run.
	answer     lookup.Answer
	resolvedIn View                 // the latest view for which the lookups of all targets are valid; nil: they have to be repeated
	lookedUp   map[record.Name]bool // the names in these lookups, and their ancestors
	nextSweep  time.Time            // time of the next check for unused targets; zero: this node was not the leader
}

// New returns a Follower that does no background work until Start.
func New(o Options) *Follower {
	if o.Log == nil {
		o.Log = slog.New(slog.DiscardHandler)
	}
	if o.Resolvers == nil {
		o.Resolvers = func() resolver.Servers { return nil }
	}
	f := &Follower{options: o, querySlots: make(chan struct{}, maxParallelQueries), targets: make(map[record.Subject]*target)}
	f.cancel = func() {}
	return f
}

// Start starts resolving targets on the leader. Call it at most once, before Close.
func (f *Follower) Start() {
	ctx, cancel := context.WithCancel(context.Background())
	f.cancel = cancel
	f.running.Go(func() { scheduling.Lead(ctx, f.options.Leading, f.run) })
}

// Close stops the Follower. Changes that were already proposed may still be applied.
func (f *Follower) Close() {
	f.cancel()
	f.running.Wait()
}

// Targets returns all targets, ordered by name. On other nodes than the leader it returns none.
func (f *Follower) Targets() []Target { return f.sortedTargets(func(*target) bool { return true }) }

// sortedTargets returns the wanted targets, ordered by name.
func (f *Follower) sortedTargets(isWanted func(*target) bool) []Target {
	f.mu.Lock()
	defer f.mu.Unlock()

	byText := map[string][]Target{} // a comparison that formats the names would dominate the cost
	for _, t := range f.targets {
		if isWanted(t) {
			state := Target{Name: t.name, For: t.audience, Addresses: t.addresses, Err: t.err, Since: t.failingSince}
			state.IsHarmless = t.isHarmless()
			state.isLocal = t.externalName == ""
			text := state.String()
			byText[text] = append(byText[text], state)
		}
	}

	out := make([]Target, 0, len(byText))
	for _, text := range slices.Sorted(maps.Keys(byText)) {
		out = append(out, byText[text]...)
	}
	return out
}

// run keeps the addresses up to date for one term.
func (f *Follower) run(term context.Context) {
	var pausedUntil time.Time
	job := f.options.Jobs.Add("resolving ALIAS targets") // works on the leader
	defer job.End()
	for now := range scheduling.Ticks(term, pollInterval) {
		job.Step()
		if now.Before(pausedUntil) {
			continue
		}
		if err := f.propose(term, f.updateTargets(term, now)); err != nil && term.Err() == nil {
			pausedUntil = time.Now().Add(retryDelay)
			f.options.Log.Warn("failed to store the addresses of ALIAS targets; retrying", slog.Any("err", err))
		}
	}
	f.nextSweep = time.Time{}
	f.resolvedIn = nil
	f.lookedUp = nil
	f.mu.Lock()
	defer f.mu.Unlock()
	clear(f.targets)
}

// comparer is a View that shows whether changes have affected the targets.
type comparer interface {
	// SameLookups reports whether an earlier view, which is closed, has the same ALIAS records,
	// observations and audiences, and the same addresses for the names.
	SameLookups(before View, names map[record.Name]bool) bool
}

// updateTargets resolves the targets in zones of this cluster, starts due queries for others, and
// returns the changes for new results.
func (f *Follower) updateTargets(term context.Context, now time.Time) (changes []record.Change) {
	view := f.options.View()
	defer view.Close()
	f.mu.Lock()
	defer f.mu.Unlock()

	v, canCompare := view.(comparer)
	isUnaffected := canCompare && f.resolvedIn != nil && v.SameLookups(f.resolvedIn, f.lookedUp)
	if isUnaffected && !now.After(f.nextSweep) {
		changes = f.updateQueried(term, now, view)
	} else {
		changes = f.updateAll(term, now, view)
	}

	f.resolvedIn = view
	if len(changes) > 0 { // they may fail, and must then be proposed again
		f.resolvedIn = nil
	}
	return changes
}

// updateQueried is updateAll for unaffected lookups. It visits only the targets outside of this cluster
// whose query has ended or is due.
func (f *Follower) updateQueried(term context.Context, now time.Time, view View) (changes []record.Change) {
	for subject, t := range f.targets {
		isDue := !t.querying && !now.Before(t.nextQuery)
		if t.externalName == "" || (!t.hasNewResult && !isDue) {
			continue
		}

		unchanged := lookupResult{externalName: t.externalName}
		if change, differs := f.updateTarget(term, now, view, subject, t.name, t.audience, unchanged); differs {
			changes = append(changes, change)
		}
	}
	return changes
}

// updateAll looks up all targets, and deletes the unused ones. The caller holds mu.
func (f *Follower) updateAll(term context.Context, now time.Time, view View) (changes []record.Change) {
	f.lookedUp = make(map[record.Name]bool, len(f.lookedUp))
	used := map[record.Subject]bool{}
	propose := func(a Alias, clients record.Audience, l lookupResult) {
		subject := record.SubjectOfAlias(a.Target, clients)
		used[subject] = true
		if change, differs := f.updateTarget(term, now, view, subject, a.Target, clients, l); differs {
			changes = append(changes, change)
		}

		for _, kind := range a.Types {
			f.targets[subject].hadTypes[kind] = true
		}
	}

	for _, a := range aliases(view) {
		allClients := record.Audience{View: a.View}
		found := f.resolveLocal(view, a.Target, allClients)

		// A target in a restricted zone may still be visible to the clients of the ALIAS record's zone.
		zonesWithAccess := 0
		if found.deniedZone != "" {
			for _, zone := range a.Zones {
				zoneClients := record.Audience{View: a.View, Zone: zone}
				if result := f.resolveLocal(view, a.Target, zoneClients); result.deniedZone == "" {
					propose(a, zoneClients, result)
					zonesWithAccess++
				}
			}
		}

		if found.deniedZone == "" || zonesWithAccess < len(a.Zones) {
			propose(a, allClients, found)
		}
	}

	// A new ALIAS record gets the stored addresses at once. So they are deleted as soon as they are
	// unused, before they are outdated or their zone is restricted. Those for the clients of a restricted
	// zone would also take precedence over those for all clients.
	//
	// A new leader does not know the targets of the previous one and always checks for unused addresses.
	sweep := f.nextSweep.IsZero() || now.After(f.nextSweep)
	maps.DeleteFunc(f.targets, func(s record.Subject, _ *target) bool {
		sweep = sweep || !used[s]
		return !used[s]
	})
	if sweep {
		f.nextSweep = now.Add(sweepInterval)
		changes = append(changes, deleteUnused(view, used, now)...)
	}
	return changes
}

// updateTarget records the result of a lookup. If the replicated observation differs, it returns
// the change that updates it, and true.
func (f *Follower) updateTarget(
	term context.Context, now time.Time, view View, subject record.Subject, name record.Name, a record.Audience, l lookupResult,
) (c record.Change, differs bool) {
	previous, known := view.Observation(subject)
	t := f.targets[subject]
	if t == nil {
		t = &target{name: name, audience: a, addressHistory: addressHistory{addresses: previous.Addresses}}
		t.hadTypes = map[record.Type]bool{}
		t.isWithdrawn = previous.State == record.Down
		f.targets[subject] = t
	}

	// A local CNAME record that leads elsewhere is no rotation.
	if l.externalName != t.externalName {
		t.addressHistory = addressHistory{addresses: t.addresses}
		t.emptyResults = 0
	}

	t.hasNewResult = false
	switch {
	case l.deniedZone != "":
		t.externalName = ""
		t.revoke(now, l.deniedZone)
	case l.externalName == "":
		t.externalName = ""
		t.setLocal(now, &l)
	case l.externalName != t.externalName, !t.querying && !now.Before(t.nextQuery):
		t.externalName = l.externalName
		t.querying = true
		f.running.Go(func() { f.query(term, t, name, l.externalName) })
	}

	next := record.Observation{Since: now.Unix(), By: record.Author("alias: " + name.String()), Addresses: slices.Clone(t.addresses)}
	if t.isDown() {
		next.State = record.Down
	}
	hasNoResult := len(t.addresses) == 0 && next.State != record.Down
	if hasNoResult {
		return c, false
	}
	if slices.Equal(t.addresses, previous.Addresses) && next.State == previous.State {
		return c, false
	}

	before := &previous
	if !known {
		before = nil
	}
	return record.Change{By: next.By, Ops: []record.Op{record.Observe(subject, before, &next)}}, true
}

// deleteUnused returns the changes that delete the addresses of unused targets. Those for a view remain
// available to an undo for a while.
func deleteUnused(view View, used map[record.Subject]bool, now time.Time) (changes []record.Change) {
	room := roomForFormer(view)
	for subject, was := range view.Observations() {
		plain, isFormer := strings.CutSuffix(string(subject), record.FormerSuffix)
		target, audience, ok := record.Subject(plain).Alias()
		if !ok {
			continue // belongs to package poolcheck
		}
		if used[subject] || was.Until > now.Unix() {
			continue
		}

		ops := []record.Op{record.Observe(subject, &was, nil)}
		servedView := audience.View != "" && len(was.Addresses) > 0
		if servedView && !isFormer && room > 0 {
			room--
			ops = append(ops, keepFormer(view, subject, was, now))
		}
		changes = append(changes, record.Change{By: record.Author("alias: " + target.String()), Ops: ops})
	}
	return changes
}

// roomForFormer returns the number of further targets whose addresses may be kept for an undo.
func roomForFormer(view View) int {
	room := maxFormer
	for subject := range view.Observations() {
		if strings.HasSuffix(string(subject), record.FormerSuffix) {
			room--
		}
	}
	return room
}

// keepFormer returns the op that keeps the last observation of a target for an undo.
func keepFormer(view View, subject record.Subject, last record.Observation, now time.Time) record.Op {
	subject += record.FormerSuffix
	last.Until = now.Add(formerLifetime).Unix()
	if earlier, ok := view.Observation(subject); ok {
		return record.Observe(subject, &earlier, &last)
	}
	return record.Observe(subject, nil, &last)
}

// propose proposes changes. It returns the reason of the first refusal.
func (f *Follower) propose(term context.Context, changes []record.Change) error {
	for batch := range slices.Chunk(changes, changesPerProposal) {
		ctx, cancel := context.WithTimeout(term, proposeTimeout)
		results, err := f.options.Propose(ctx, batch)
		cancel()
		if err != nil {
			return err
		}
		for _, res := range results {
			if res.Status == record.Refused {
				return errors.New(res.Reason)
			}
		}
	}
	return nil
}
