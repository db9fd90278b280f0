package poolcheck

import (
	"cmp"
	"net/netip"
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
	Probes   map[string]uint64 // number of probes of this node since its start: up, down, or blind (inconclusive)
	Disputed int               // on the leader: number of addresses for which the nodes have different results
	Outdated int               // on the leader: number of names whose address updates are refused
	Paused   bool
}

// Stats returns the current statistics.
func (c *Checker) Stats() Stats {
	out := Stats{
		Members: map[string]int{record.Up.String(): 0, record.Down.String(): 0, record.Drained.String(): 0},
		Pools:   map[string]int{firstGroup: 0, laterGroup: 0, lastGroup: 0, noGroup: 0},
		Probes:  map[string]uint64{"up": 0, "down": 0, "blind": 0}, Disputed: len(c.disputedSubjects()),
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
		out.Probes[outcome] += n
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

// UnprobedPools returns the names with a pool that cannot fail over: the nodes cannot probe one of its
// addresses. Only the leader has any. The states have only Zone and Name.
func (c *Checker) UnprobedPools() (out []PoolState) {
	state := c.state.Load()
	unprobed := c.unprobed.Load()
	if state == nil || unprobed == nil || len(*unprobed) == 0 {
		return nil
	}

	for name, pools := range state.pools {
		if slices.ContainsFunc(pools, unprobed.preventsFailover) {
			out = append(out, PoolState{Zone: name.zone, Name: name.owner})
		}
	}
	slices.SortFunc(out, func(a, b PoolState) int { return cmp.Compare(a.Name, b.Name) })
	return out
}

// unprobedSubjects has the reason for each subject of which no node has a usable result.
type unprobedSubjects map[record.Subject]Outcome

// preventsFailover ignores a lack of network for some addresses, as on nodes without IPv6.
func (u unprobedSubjects) preventsFailover(p *parsedPool) bool {
	isMisconfigured := func(s record.Subject) bool { return u[s] == forbidden || u[s] == lookupFailed }
	isUsable := func(s record.Subject) bool { return u[s] != localFailure }
	return slices.ContainsFunc(p.subjects, isMisconfigured) || !slices.ContainsFunc(p.subjects, isUsable)
}

// activeGroup returns which group of a pool is in responses. If IPv4 and IPv6 differ, it returns the
// later one. Addresses with weight 0 are only used if no other address is healthy.
func (state *poolState) activeGroup(p *parsedPool) string {
	for _, zeroWeight := range [...]bool{false, true} {
		ipv4 := state.groupOfFamily(p, netip.Addr.Is4, zeroWeight)
		ipv6 := state.groupOfFamily(p, netip.Addr.Is6, zeroWeight)

		// A family that only the standby has is no sign of a failure.
		index := max(ipv4.index, ipv6.index)
		switch {
		case ipv4.index >= 0 && ipv6.index > ipv4.index && !ipv6.hasFailedOver:
			index = ipv4.index
		case ipv6.index >= 0 && ipv4.index > ipv6.index && !ipv4.hasFailedOver:
			index = ipv6.index
		}

		switch index {
		case -1:
			continue
		case 0:
			return firstGroup
		case len(p.groups) - 1:
			return lastGroup
		}
		return laterGroup
	}
	return noGroup
}

// familyGroup is the first group of a pool with a healthy address of one family.
type familyGroup struct {
	index         int  // -1: none
	hasFailedOver bool // an earlier group has addresses of that family
}

func (state *poolState) groupOfFamily(p *parsedPool, isOfFamily func(netip.Addr) bool, zeroWeight bool) familyGroup {
	first := len(p.groups)
	for i, group := range p.source.Groups {
		for j, a := range group {
			weight, weighted := p.weights[a]
			if !isOfFamily(a) || zeroWeight != (weighted && weight == 0) {
				continue
			}

			first = min(first, i)
			if state.state(p.groups[i][j]) == record.Up {
				return familyGroup{index: i, hasFailedOver: first < i}
			}
		}
	}
	return familyGroup{index: -1}
}
