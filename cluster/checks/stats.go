package checks

import (
	"cmp"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Keys of Stats.Pools: the part of a pool that is in responses.
const (
	firstGroup = "first" // the first group
	laterGroup = "later" // a later group, followed by others
	lastGroup  = "last"  // the last of several groups
	noGroup    = "none"  // no address is healthy
)

// Stats contains statistics of a Checker. The maps always contain all keys.
type Stats struct {
	Members  map[string]int    // number of addresses by state
	Pools    map[string]int    // number of names by active group
	Looks    map[string]uint64 // number of probes of this node since its start: up, down, or blind (inconclusive)
	Disputed int               // on the leader: number of addresses for which the nodes have different results
	Outdated int               // on the leader: number of names whose address updates are refused
	Paused   bool
}

// Stats returns the current statistics.
func (c *Checker) Stats() Stats {
	out := Stats{
		Members: map[string]int{record.Up.String(): 0, record.Down.String(): 0, record.Drained.String(): 0},
		Pools:   map[string]int{firstGroup: 0, laterGroup: 0, lastGroup: 0, noGroup: 0},
		Looks:   map[string]uint64{"up": 0, "down": 0, "blind": 0}, Disputed: len(c.disputedSubjects()),
	}
	_, out.Paused = c.Paused()
	_, out.Outdated = c.Outdated(0)
	for i := range c.probes {
		outcome := "blind"
		n := c.probes[i].Load()
		switch up, conclusive := Outcome(i).health(); {
		case up:
			outcome = "up"
		case conclusive:
			outcome = "down"
		}
		out.Looks[outcome] += n
	}
	state := c.state.Load()
	if state == nil {
		return out
	}
	for s := range state.namesBySubject {
		out.Members[state.state(s).String()]++
	}
	for _, pools := range state.pools {
		for _, p := range pools {
			out.Pools[state.activeGroup(p)]++
		}
	}
	return out
}

func (c *Checker) disputedSubjects() []record.Subject {
	if subjects := c.disputed.Load(); subjects != nil {
		return *subjects
	}
	return nil
}

// PoolState is the state of the pools of a name, in any view.
type PoolState struct {
	Zone, Name    record.Name
	IsDown        bool // no address is healthy
	IsOnStandby   bool // responses contain another group than the first
	IsInLastGroup bool
	IsDisputed    bool // on the leader: the nodes have different results for an address
	HasUnhealthy  bool // at least one address fails its health check
}

// PoolStates returns the state of each name with a pool, sorted by name. It sends no probes.
func (c *Checker) PoolStates() (out []PoolState) {
	state := c.state.Load()
	if state == nil {
		return nil
	}
	disputed := map[poolName]bool{}
	for _, s := range c.disputedSubjects() {
		for _, name := range state.namesBySubject[s] {
			disputed[name] = true
		}
	}
	for name, pools := range state.pools {
		uses := func(group string) bool {
			return slices.ContainsFunc(pools, func(p *parsedPool) bool { return state.activeGroup(p) == group })
		}
		if len(pools) > 0 {
			isLast := uses(lastGroup)
			out = append(out, PoolState{
				Zone: name.zone, Name: name.owner, IsDown: uses(noGroup), IsOnStandby: isLast || uses(laterGroup), IsInLastGroup: isLast,
				IsDisputed: disputed[name], HasUnhealthy: slices.ContainsFunc(pools, state.hasUnhealthy),
			})
		}
	}
	slices.SortFunc(out, func(a, b PoolState) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// hasUnhealthy reports whether an address of a pool is down. A drained one is not.
func (state *poolState) hasUnhealthy(p *parsedPool) bool {
	isDown := func(s record.Subject) bool { return state.state(s) == record.Down }
	return slices.ContainsFunc(p.groups, func(group []record.Subject) bool { return slices.ContainsFunc(group, isDown) })
}

// activeGroup returns which group of a pool is in responses. Addresses with weight 0 are only used
// if no other address is healthy.
func (state *poolState) activeGroup(p *parsedPool) string {
	for _, zeroWeight := range [...]bool{false, true} {
		index := 0 // index in p.addresses
		for i, group := range p.groups {
			for _, s := range group {
				weight, weighted := p.weights[p.addresses[index]]
				index++
				if state.state(s) != record.Up || zeroWeight != (weighted && weight == 0) {
					continue
				}
				switch {
				case i == 0:
					return firstGroup
				case i == len(p.groups)-1:
					return lastGroup
				}
				return laterGroup
			}
		}
	}
	return noGroup
}
