// Package addresses computes the addresses that a POOL or an ALIAS generates from the observations
// of the cluster. The results are replicated state.
package addresses

import (
	"net/netip"
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// Set contains the addresses that a POOL or an ALIAS generates from the observations.
type Set struct {
	Common   []netip.Addr // in the RRsets outside of weighted shares, which transfers contain, too; sorted
	Shares   []Share      // of a weighted pool: the addresses of a family of which each client gets one
	Weighted bool         // the POOL has weights
}

// RData returns the rdata of the common addresses, for each of Types.
func (s *Set) RData() (data [2][][]byte) {
	for _, a := range s.Common {
		data[familyOf(a)] = append(data[familyOf(a)], a.AsSlice())
	}
	return data
}

// Share is an address of a weighted pool, which a part of the clients get.
type Share struct {
	netip.Addr
	weight int
	seed   record.Seed
}

// Source is a POOL or an ALIAS, with the clients that get the addresses it generates.
type Source struct {
	record.Audience // the zone is that of the ALIAS
	Type            record.Type
	RData           []byte
	Level           uint16 // the feature level of the cluster
}

// Generate returns the addresses that a POOL or an ALIAS generates from the observations. known is
// false if there are no observations yet. The name then keeps its addresses.
func Generate(s Source, observed func(record.Subject) (record.Observation, bool)) (set Set, known bool) {
	if s.Type == record.TypeAlias {
		o, ok := s.target(observed)
		return Set{Common: o.Addresses}, ok
	}
	p, err := record.ParsePool(string(s.RData))
	if err != nil { // it was checked when it was set
		return set, false
	}
	set.Common = OfPool(s.Level, &p, observed)
	if p.Weights != nil {
		set.Weighted = true
		set.Common, set.Shares = splitByWeight(&p, set.Common)
	}
	slices.SortFunc(set.Common, netip.Addr.Compare)
	return set, true
}

// OfPool returns the addresses of a pool that are served, in the order of the record.
//
// If no address is healthy, it returns the drained addresses that pass their health check. If there
// are none, it returns the last group, which is often a maintenance page that fails the check on
// purpose. Below feature level 6, it returns the first group with an address that is not drained.
func OfPool(level uint16, p *record.Pool, observed func(record.Subject) (record.Observation, bool)) (list []netip.Addr) {
	states := make(map[netip.Addr]record.State)
	for _, group := range p.Groups {
		for _, a := range group {
			states[a] = stateOf(a, &p.Check, observed)
		}
	}
	atMost := func(worst record.State) func(netip.Addr) bool {
		return func(a netip.Addr) bool { return states[a] <= worst }
	}
	list = chooseAddresses(p, p.Groups, atMost(record.Up))
	if len(list) == 0 && !p.Nothing && level >= record.CorrectedLevel {
		list = chooseAddresses(p, p.Groups, func(a netip.Addr) bool {
			return states[a] == record.Drained && checkedState(a, &p.Check, observed) == record.Up
		})
		if last := len(p.Groups) - 1; len(list) == 0 && last > 0 {
			list = chooseAddresses(p, p.Groups[last:], atMost(record.Down))
		}
	}
	for _, worst := range [...]record.State{record.Down, record.Drained} {
		if len(list) == 0 && !p.Nothing {
			list = chooseAddresses(p, p.Groups, atMost(worst))
		}
	}
	return list
}

// chooseAddresses returns the addresses of a pool for which accept is true. IPv4 and IPv6 addresses
// are chosen separately, each from the first group that has any, so that clients with a single
// address family get an address, too. Addresses with weight 0 are returned only if no other address
// of either family is left. Otherwise dual-stack clients would reach a server by IPv6 that must not
// have traffic yet.
func chooseAddresses(p *record.Pool, groups [][]netip.Addr, accept func(netip.Addr) bool) (list []netip.Addr) {
	for _, allowZeroWeight := range [...]bool{false, true} {
		for _, is4 := range [...]bool{true, false} {
			for _, group := range groups {
				n := len(list)
				for _, a := range group {
					if a.Is4() != is4 || !accept(a) {
						continue
					}
					if allowZeroWeight || p.Weights == nil || p.Weights[a] > 0 {
						list = append(list, a)
					}
				}
				if len(list) > n {
					break
				}
			}
		}
		if len(list) > 0 {
			break
		}
	}
	return list
}

// stateOf returns the state of an address: as set by a user, else as its health check found it,
// else up.
func stateOf(a netip.Addr, c *record.Check, observed func(record.Subject) (record.Observation, bool)) record.State {
	if o, ok := observed(record.SubjectOf(a, nil)); ok {
		return o.State
	}
	return checkedState(a, c, observed)
}

// checkedState returns the state of an address according to its health check.
func checkedState(a netip.Addr, c *record.Check, observed func(record.Subject) (record.Observation, bool)) record.State {
	if c.Kind != "" {
		if o, ok := observed(record.SubjectOf(a, c)); ok {
			return o.State
		}
	}
	return record.Up
}

// target returns the observation of the target of an ALIAS for its audience.
func (s *Source) target(observed func(record.Subject) (record.Observation, bool)) (record.Observation, bool) {
	name := record.Name(s.RData)
	if s.Level < record.CorrectedLevel { // one list of addresses for all clients
		o, ok := observed(record.SubjectOfTarget(name))
		return o, ok && len(o.Addresses) > 0
	}
	if o, ok := observed(record.SubjectOfAlias(name, s.Audience)); ok { // the audience gets other addresses than the rest of the view
		return o, true
	}
	return observed(record.SubjectOfAlias(name, record.Audience{View: s.View}))
}

// Types lists the types of address records that a POOL or an ALIAS generates.
var Types = [...]record.Type{record.TypeA, record.TypeAAAA}

// familyOf returns the index in Types for an address.
func familyOf(a netip.Addr) int {
	if a.Is4() {
		return 0
	}
	return 1
}

// TypeOf returns the record type of an address.
func TypeOf(a netip.Addr) record.Type {
	return Types[familyOf(a)]
}

// MayGenerate reports whether a POOL or an ALIAS can generate addresses of a type.
func MayGenerate(source record.Type, rdata []byte, t record.Type) bool {
	if source == record.TypeAlias {
		return true
	}
	p, err := record.ParsePool(string(rdata))
	return err == nil && slices.ContainsFunc(slices.Concat(p.Groups...), func(a netip.Addr) bool { return TypeOf(a) == t })
}
