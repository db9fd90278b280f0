package model

import (
	"cmp"
	"slices"
	"strings"
)

func poolOf(set Set) Set { return Set{set.Name, set.View, "POOL"} }

// isGenerated reports whether an RRset has the addresses of a POOL.
func (z Zone) isGenerated(set Set) bool { return set.Type == "A" && z.serves(poolOf(set)) }

// Answer returns the sorted data that a client outside all views gets for an RRset.
func (z Zone) Answer(set Set) []string {
	if z.isGenerated(set) {
		return strings.Fields(z.Served(poolOf(set))[0])
	}
	return z.Served(set)
}

// Host is a name with an address, and thus a candidate for its automatic PTR record.
type Host struct {
	Name, Zone string
	TTL        int
	rank       int // lower ranks come first
}

// Hosts returns the names of an address in the given zones, the preferred one first.
func Hosts(zones map[string]Zone, address string) (hosts []Host) {
	for apex, z := range zones {
		for r, v := range z.Records {
			if r == (Record{Set{r.Name, "", "A"}, address}) && !v.Disabled {
				hosts = append(hosts, Host{r.Name, apex, v.TTL, rank(zones, r.Name)})
			}
		}
	}
	order := func(h Host) []string { // names below an apex first, then the canonical order
		labels := append(strings.Split(h.Name, "."), "below")
		if h.Name == h.Zone {
			labels[len(labels)-1] = "top"
		}
		slices.Reverse(labels)
		return labels
	}
	slices.SortFunc(hosts, func(a, b Host) int { return cmp.Or(a.rank-b.rank, slices.Compare(order(a), order(b))) })
	return hosts
}

// rank returns 0 for a mail server, 1 for another valid host name, and 2 for the rest.
func rank(zones map[string]Zone, name string) int {
	isMXForName := func(r Record, v Value) bool {
		isDefaultMX := r.Type == "MX" && r.View == ""
		return isDefaultMX && !v.Disabled && strings.HasSuffix(r.Data, " "+name)
	}

	for _, z := range zones {
		if z.Has(isMXForName) {
			return 0
		}
	}
	if strings.Contains(name, "_") {
		return 2
	}
	return 1
}

// AutomaticPTR returns the host to which a name of the reverse zone z points, given the result of
// Hosts and the current target. ok is false if the name has no automatic record.
func (z Zone) AutomaticPTR(name string, hosts []Host, current string) (target Host, ok bool) {
	isManual := z.Has(func(r Record, v Value) bool {
		isServedCNAME := r.Type == "CNAME" && !v.Disabled
		return r.Name == name && (r.Type == "PTR" || isServedCNAME)
	})
	if isManual || len(hosts) == 0 {
		return Host{}, false
	}

	i := slices.IndexFunc(hosts, func(h Host) bool { return h.Name == current })
	if i < 0 {
		return hosts[0], true
	}
	for _, h := range hosts {
		if h.Zone == hosts[i].Zone && h.rank < hosts[i].rank {
			return h, true
		}
	}
	return hosts[i], true
}
