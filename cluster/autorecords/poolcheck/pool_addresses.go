package poolcheck

import (
	"cmp"
	"context"
	"encoding/json"
	"fmt"
	"maps"
	"net/netip"
	"slices"
	"strings"
	"sync"
	"time"

	"github.com/eider-dns/eider/store/apply/addresses"
	"github.com/eider-dns/eider/store/record"
)

// Address describes an address of pools for users.
type Address struct {
	Address string    `json:"address"`
	Check   string    `json:"check,omitempty"` // the health check; empty: none
	State   string    `json:"state"`           // decided state: up, down or drained
	Since   time.Time `json:"since,omitzero"`  // zero: there was no decision yet, and the address is considered healthy
	Until   time.Time `json:"until,omitzero"`  // expiration of the state; zero: until the next change
	By      string    `json:"by,omitempty"`    // who decided: nodes, a user or a program
	Names   []string  `json:"names"`           // names whose pools contain the address
	// Weights contains the weight in each pool with weights, by name.
	Weights map[string]int `json:"weights,omitempty"`
	Nodes   []NodeResult   `json:"nodes,omitempty"` // last result of each node
	Error   string         `json:"error,omitempty"` // reason of the latest failed probe
	Note    string         `json:"note,omitempty"`  // reason why the address is not probed in spite of its health check

	// IsAssumed reports that the state is up only by default: the address has a health check, but there is no
	// decision, and no node has reached it with its last probe.
	IsAssumed bool `json:"assumed,omitempty"`
}

// NodeResult is the last result of a node for an address.
type NodeResult struct {
	Node        string    `json:"node"`
	Up          bool      `json:"up"`
	LastOutcome string    `json:"saw"`   // outcome of the last probe
	Probes      int       `json:"looks"` // number of consecutive probes with this result
	Since       time.Time `json:"since"` // time of the first of them
	At          time.Time `json:"at"`    // time of the last of them

	IsInconclusive bool `json:"inconclusive,omitempty"` // the node could not probe the address
}

// State returns "up" or "down", or "unknown" if the node could not probe the address.
func (r *NodeResult) State() string {
	switch {
	case r.Up:
		return record.Up.String()
	case r.IsInconclusive:
		return "unknown"
	}
	return record.Down.String()
}

// Addresses returns all addresses of pools, sorted, with one entry for each health check. It
// contains the results of the nodes that respond within resultsTimeout.
func (c *Checker) Addresses(ctx context.Context) []Address {
	state := c.currentState()
	if state == nil {
		return []Address{}
	}
	results := c.collectResults(ctx)
	out := make([]Address, 0, len(state.namesBySubject))
	for s, names := range state.namesBySubject {
		out = append(out, c.newAddress(state, s, names, results[string(s)]))
	}
	slices.SortFunc(out, func(a, b Address) int {
		return cmp.Or(netip.MustParseAddr(a.Address).Compare(netip.MustParseAddr(b.Address)), strings.Compare(a.Check, b.Check))
	})
	return out
}

func (c *Checker) newAddress(state *poolState, s record.Subject, names []poolName, results []NodeResult) Address {
	address, check, _ := strings.Cut(string(s), " ")
	out := Address{Address: address, Check: check, State: record.Up.String(), Nodes: results}
	for _, pool := range names {
		name := pool.owner.String()
		out.Names = append(out.Names, name)
		a, _ := netip.ParseAddr(address)                       // no pool has a weight for an invalid one
		for _, p := range slices.Backward(state.pools[pool]) { // the pool for all clients takes precedence
			if weight, has := p.weights[a]; has {
				if out.Weights == nil {
					out.Weights = map[string]int{}
				}
				out.Weights[name] = weight
			}
		}
	}
	slices.Sort(out.Names)

	o := state.observed[s]
	if override := state.observed[record.Subject(address)]; override.State != 0 {
		o = override // an override takes precedence over health checks
	}
	if o.State != 0 {
		out.State = o.State.String()
		out.Since = time.Unix(o.Since, 0).UTC()
		out.By = o.By
		if o.Until > c.o.Now().Unix() {
			out.Until = time.Unix(o.Until, 0).UTC()
		}
	}

	isReached := slices.ContainsFunc(results, func(n NodeResult) bool { return n.Up })
	out.IsAssumed = check != "" && o.State == 0 && !isReached

	var lastFailure time.Time
	for _, n := range results {
		if !n.Up && n.At.After(lastFailure) {
			lastFailure = n.At
			out.Error = n.LastOutcome
		}
	}

	if a, k, _, err := s.Split(); err == nil && k.Kind != "" {
		if shouldProbe, err := c.o.Prober.Policy.ShouldProbe(netip.AddrPortFrom(a, k.Port)); err != nil {
			out.Note = err.Error()
		} else if !shouldProbe {
			out.Note = "documentation addresses are considered healthy"
		}
	}
	return out
}

// collectResults returns the last results of all nodes, by subject.
func (c *Checker) collectResults(ctx context.Context) map[string][]NodeResult {
	ctx, cancel := context.WithTimeout(ctx, resultsTimeout)
	defer cancel()
	request, err := json.Marshal(reportRequest{AllResults: true})
	if err != nil {
		return nil // cannot fail for this type
	}

	var mu sync.Mutex
	var requests sync.WaitGroup
	out := map[string][]NodeResult{}
	for _, id := range c.o.Nodes() {
		requests.Go(func() {
			b, err := c.o.Request(ctx, id, request)
			var r report
			if err != nil || json.Unmarshal(b, &r) != nil {
				return // the node is unavailable
			}

			mu.Lock()
			defer mu.Unlock()
			for _, s := range r.AllResults {
				up, conclusive := s.Outcome.health()
				out[s.Subject] = append(out[s.Subject], NodeResult{
					Node: id, Up: up, IsInconclusive: !conclusive,
					LastOutcome: s.Outcome.String(), Probes: s.Runs, Since: s.Since.UTC(), At: s.At.UTC(),
				})
			}
		})
	}
	requests.Wait()

	for _, list := range out {
		slices.SortFunc(list, func(a, b NodeResult) int { return compareIDs(a.Node, b.Node) })
	}
	return out
}

// MaxChecks is the maximum number of probed addresses, counted once for each health check. By
// default, this causes 1,000 connections per second.
const MaxChecks = 10_000

// CheckCapacity returns an error if a pool would exceed MaxChecks.
func (c *Checker) CheckCapacity(p *record.Pool) error {
	state := c.state.Load()
	if state == nil || len(state.targets) < MaxChecks || p.Check.Kind == "" {
		return nil
	}
	for _, group := range p.Groups {
		for _, a := range group {
			_, known := state.namesBySubject[record.SubjectOf(a, &p.Check)]
			if !known && findRange(documentationRanges, a) == nil {
				return fmt.Errorf("%d addresses have health checks, and the limit is %d; let names share addresses and checks",
					len(state.targets), MaxChecks)
			}
		}
	}
	return nil
}

// Override is a state that takes precedence over the health checks of an address.
type Override struct {
	Address netip.Addr
	State   record.State  // 0: remove the override
	For     time.Duration // 0: until it is changed
}

// ErrNoPool: no pool contains the address.
var ErrNoPool = fmt.Errorf("no pool contains this address")

// KeptBy returns the names whose responses still contain an address after it is drained, because their
// pools have no better one.
func (c *Checker) KeptBy(a netip.Addr) (names []string) { return c.ServedDespiteDrain(a)[a] }

// ServedDespiteDrain returns the drained addresses that the pools of an address serve once that is drained,
// too, each with its sorted names.
func (c *Checker) ServedDespiteDrain(a netip.Addr) map[netip.Addr][]string {
	state := c.currentState()
	if state == nil {
		return nil
	}

	served := map[netip.Addr][]string{}
	for _, name := range state.namesByAddress[a] {
		for i, p := range state.pools[name] {
			for _, drained := range state.servedDespiteDrain(p, a) {
				served[drained] = append(served[drained], state.labelsWithAliases(name, i)...)
			}
		}
	}

	for drained, names := range served {
		slices.Sort(names)
		served[drained] = slices.Compact(names)
	}
	return served
}

// servedDespiteDrain is ServedDespiteDrain for one pool.
func (state *poolState) servedDespiteDrain(p *parsedPool, a netip.Addr) []netip.Addr {
	if !slices.Contains(p.addresses, a) {
		return nil
	}

	afterDrain := state.afterDrain(a)
	return slices.DeleteFunc(addresses.OfPool(record.LatestLevel(), &p.source, afterDrain), func(served netip.Addr) bool {
		override, _ := afterDrain(record.SubjectOf(served, nil))
		return override.State != record.Drained
	})
}

// afterDrain returns the observations as they are once an address is drained.
func (state *poolState) afterDrain(a netip.Addr) func(record.Subject) (record.Observation, bool) {
	return func(s record.Subject) (record.Observation, bool) {
		if s == record.SubjectOf(a, nil) {
			return record.Observation{State: record.Drained}, true
		}
		o, ok := state.observed[s]
		return o, ok
	}
}

// EmptiedByDrain returns the sorted names that get no address of its family once an address is drained.
func (c *Checker) EmptiedByDrain(a netip.Addr) (names []string) {
	state := c.currentState()
	if state == nil {
		return nil
	}

	isOfFamily := func(other netip.Addr) bool { return other.Is4() == a.Is4() }
	for _, name := range state.namesByAddress[a] {
		for i, p := range state.pools[name] {
			served := addresses.OfPool(record.LatestLevel(), &p.source, state.afterDrain(a))
			if slices.Contains(p.addresses, a) && !slices.ContainsFunc(served, isOfFamily) {
				names = append(names, state.labelsWithAliases(name, i)...)
			}
		}
	}

	slices.Sort(names)
	return names
}

// accepts reports whether an override concerns an address of a pool, or removes one that has outlived its pools.
func (state *poolState) accepts(override Override) bool {
	_, exists := state.observed[record.SubjectOf(override.Address, nil)]
	return len(state.namesByAddress[override.Address]) > 0 || (exists && override.State == 0)
}

// Changes returns the changes that apply an override: first the state itself, then the affected
// names. Their By contains the action; the caller adds the author.
func (c *Checker) Changes(override Override, by string) ([]record.Change, error) {
	state := c.currentState()
	if state == nil || !state.accepts(override) {
		return nil, fmt.Errorf("%v: %w; `eider check` lists all addresses", override.Address, ErrNoPool)
	}

	s := record.SubjectOf(override.Address, nil)
	now := c.o.Now()
	previous := state.observed[s]
	var next *record.Observation
	reason := fmt.Sprintf("%v controlled by health checks", override.Address)
	if override.State != 0 {
		next = &record.Observation{State: override.State, Since: now.Unix(), By: record.Author(by)}
		if previous.State == override.State {
			next.Since = previous.Since
		}
		if override.For > 0 {
			next.Until = now.Add(override.For).Unix()
		}
		reason = fmt.Sprintf("%v %v", override.Address, override.State)
	}
	if next == nil && previous.State == 0 {
		return nil, nil
	}

	out := []record.Change{{ID: newID(), By: reason, Ops: []record.Op{observeOp(s, &previous, next)}}}
	zones := map[record.Name][]record.Op{}
	for _, name := range state.namesByAddress[override.Address] {
		zones[name.zone] = append(zones[name.zone], record.Remake(name.zone, name.owner))
	}
	for _, zone := range slices.Sorted(maps.Keys(zones)) { // a dry run must predict the order of the results
		for batch := range slices.Chunk(zones[zone], maxBatch) {
			out = append(out, record.Change{ID: newID(), By: reason, Ops: batch})
		}
	}
	return out, nil
}
