package checks

import (
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// UnhealthyPool is a name with a pool in which no address is healthy.
type UnhealthyPool struct {
	Zone  string    `json:"zone"`
	Name  string    `json:"name"`
	Since time.Time `json:"since"`
	Empty bool      `json:"empty,omitempty"` // responses contain no address
}

// UnhealthyPools returns up to limit pools without a healthy address, and their total number. Only
// the leader reports any.
func (c *Checker) UnhealthyPools(limit int) (first []UnhealthyPool, total int) {
	state := c.state.Load()
	if state == nil || len(state.observed) == 0 || !c.o.Leading() {
		return nil, 0
	}
	all := state.unhealthyPools()
	return all[:min(limit, len(all))], len(all)
}

// unhealthyPools returns each name once, even if several of its views have such a pool.
func (state *poolState) unhealthyPools() (out []UnhealthyPool) {
	for name, pools := range state.pools {
		i := slices.IndexFunc(pools, func(p *parsedPool) bool { return state.activeGroup(p) == noGroup })
		if i < 0 {
			continue
		}
		p, since := pools[i], int64(0)
		for j, a := range p.addresses {
			since = max(since, state.observed[p.subjects[j]].Since, state.observed[record.SubjectOf(a, nil)].Since)
		}
		out = append(out, UnhealthyPool{name.zone.String(), name.owner.String(), time.Unix(since, 0).UTC(), p.emptyIfUnhealthy})
	}
	slices.SortFunc(out, func(a, b UnhealthyPool) int { return strings.Compare(a.Name, b.Name) })
	return out
}
