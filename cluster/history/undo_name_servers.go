package history

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// A change often adds a name server together with its addresses. If the undo had to leave the NS or
// SOA record alone and removed the addresses, the zone could become unreachable.

// planWithNameServers returns the plan of an undo. build collects the name servers that stay. If there
// are any, it runs again, since it may have removed their addresses at an earlier name or zone.
func planWithNameServers(build func(nameServers nameSet) (Plan, error)) (Plan, error) {
	nameServers := nameSet{}
	plan, err := build(nameServers)
	if err != nil || len(nameServers) == 0 {
		return plan, err
	}
	return build(nameServers)
}

// addNameServers collects the NS targets or the MNAME that the change added to an RRset that stays.
func (c *contentUndo) addNameServers(t record.Type, before, after, current rrsetState) {
	if t != record.TypeNS && t != record.TypeSOA {
		return
	}
	earlier, written := before.hosts(), after.hosts()
	for name := range current.hosts() {
		if written[name] && !earlier[name] {
			c.nameServers[name] = true
		}
	}
}

// hosts returns the names with which the served records of an NS or SOA RRset start.
func (s *rrsetState) hosts() nameSet {
	names := nameSet{}
	for _, data := range s.served() {
		if name, _, err := record.NameFromWire(data); err == nil {
			names[name.Lower()] = true
		}
	}
	return names
}

// keepNameServer leaves the addresses of a name server alone if it stays and would lose all of them.
// It returns their RRsets.
func (c *contentUndo) keepNameServer(name record.Name, wanted, current nameState) (kept []rrsetID) {
	types := []record.Type{record.TypeA, record.TypeAAAA, record.TypePool, record.TypeAlias}
	if !c.nameServers[name] || slices.ContainsFunc(types, wanted.has) {
		return nil
	}
	for _, t := range types {
		if current.has(t) {
			id := rrsetID{t: t}
			wanted[id], kept = current[id], append(kept, id)
		}
	}
	return kept
}
