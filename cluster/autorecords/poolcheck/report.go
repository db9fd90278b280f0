package poolcheck

import (
	"encoding/binary"
	"net/netip"
	"slices"
	"strings"
	"time"

	"github.com/eider-dns/eider/store/record"
)

// reportRequest is a request of the leader to a node.
type reportRequest struct {
	Schedule *Schedule `json:"rota,omitempty"`
	// AllResults requests the last results of all subjects.
	AllResults bool `json:"table,omitempty"`
}

// report is the response of a node. To stay short, it only contains results that differ from the
// decided state.
type report struct {
	Labels map[string]string `json:"labels,omitempty"`
	// LastUp is the time since any address was healthy in milliseconds; -1: none since the start of
	// the node.
	LastUp int64 `json:"good"`
	// AllDown is the time since all probed addresses are unhealthy in milliseconds; -1: at least
	// one is healthy.
	AllDown       int64      `json:"dark"`
	Disagreements resultList `json:"rows,omitempty"`
	// AllResults contains the last results of all subjects.
	AllResults []LastResult `json:"table,omitempty"`
}

// LastResult is the last result of a node for a subject, an address with a health check.
type LastResult struct {
	Subject string    `json:"subject"`
	Outcome Outcome   `json:"outcome"`
	Runs    int       `json:"runs"`  // number of consecutive probes with the same health
	Since   time.Time `json:"since"` // time of the first of them
	At      time.Time `json:"at"`    // time of the last of them
}

// probeResult is the result of a node for one subject.
type probeResult struct {
	key     uint64
	outcome Outcome
	streak  uint8 // number of consecutive probes, at most 255
}

const resultSize = 8 + 1 + 1

// resultList contains encoded results. It is compact, since it contains all addresses of a failed
// site.
type resultList []byte

func (r resultList) add(result probeResult) resultList {
	return append(binary.BigEndian.AppendUint64(r, result.key), byte(result.outcome), result.streak)
}

// each yields all results. It ignores an incomplete one at the end.
func (r resultList) each(yield func(probeResult) bool) {
	for ; len(r) >= resultSize; r = r[resultSize:] {
		if !yield(probeResult{binary.BigEndian.Uint64(r), Outcome(r[8]), r[9]}) {
			return
		}
	}
}

// UnhealthyPool is a name with a pool in which no address is healthy.
type UnhealthyPool struct {
	Zone  string    `json:"zone"`
	Name  string    `json:"name"`
	Since time.Time `json:"since"`
	Empty bool      `json:"empty,omitempty"` // responses contain no address

	Family string `json:"family,omitempty"` // IPv4 or IPv6, if only that family has no healthy address
	View   string `json:"view,omitempty"`   // if the pool belongs to a DNS view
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
			i = slices.IndexFunc(pools, func(p *parsedPool) bool { return state.lostFamily(p) != "" })
		}
		if i < 0 {
			continue
		}

		p := pools[i]
		since := int64(0)
		for j, a := range p.addresses {
			since = max(since, state.observed[p.subjects[j]].Since, state.observed[record.SubjectOf(a, nil)].Since)
		}

		family := state.lostFamily(p)
		out = append(out, UnhealthyPool{
			Zone: name.zone.String(), Name: name.owner.String(), Since: time.Unix(since, 0).UTC(),
			Empty: p.emptyIfUnhealthy && family == "", Family: family, View: state.views[poolPosition{name, i}],
		})
	}
	slices.SortFunc(out, func(a, b UnhealthyPool) int { return strings.Compare(a.Name, b.Name) })
	return out
}

// lostFamily returns the address family that a failure has removed from the responses of a pool, or "". As
// long as the other family is healthy, a pool does not fall back to addresses that are down.
func (state *poolState) lostFamily(p *parsedPool) string {
	has := func(isOfFamily func(netip.Addr) bool, wanted record.State) bool {
		for i, a := range p.addresses {
			getsClients := p.weights == nil || p.weights[a] > 0
			if isOfFamily(a) && getsClients && state.state(p.subjects[i]) == wanted {
				return true
			}
		}
		return false
	}

	hasIPv4 := has(netip.Addr.Is4, record.Up)
	hasIPv6 := has(netip.Addr.Is6, record.Up)
	switch {
	case hasIPv6 && !hasIPv4 && has(netip.Addr.Is4, record.Down):
		return "IPv4"
	case hasIPv4 && !hasIPv6 && has(netip.Addr.Is6, record.Down):
		return "IPv6"
	}
	return ""
}
