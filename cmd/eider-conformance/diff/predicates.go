package diff

import (
	"fmt"
	"slices"
	"strings"

	"github.com/miekg/dns"

	"github.com/eider-dns/eider/cluster/procedures/migrate/compare/reply"
)

// isMetaQuery reports whether QTYPE matches several RRsets.
func (c *Case) isMetaQuery() bool { return c.Type == dns.TypeANY || c.Type == dns.TypeRRSIG }

// samePath reports whether one response's alias chain is a prefix of the other's.
func (c *Case) samePath() bool { return reply.SamePath(c.Ours, c.Theirs) }

// names returns QNAME and the alias targets in both responses.
func (c *Case) names() []string {
	out := []string{c.Name}
	for _, r := range []*Reply{c.Ours, c.Theirs} {
		for _, a := range r.Aliases() {
			out = append(out, a.Data)
		}
	}
	return out
}

// zone returns the apex of the deepest zone that contains name, or "".
func (c *Case) zone(name string) (apex string) {
	for _, z := range c.Zones {
		if reply.IsSubdomain(name, z.Apex) && len(z.Apex) > len(apex) {
			apex = z.Apex
		}
	}
	return apex
}

const star = "\x01*"

// anyOwner reports whether match is true for an owner name in any zone of the family.
func (c *Case) anyOwner(match func(z *Zone, owner string) bool) bool {
	for i := range c.Zones {
		for owner := range c.Zones[i].Types {
			if match(&c.Zones[i], owner) {
				return true
			}
		}
	}
	return false
}

// isAuthoritative reports whether z answers for one of c.names.
func (c *Case) isAuthoritative(z *Zone) bool {
	return slices.ContainsFunc(c.names(), func(name string) bool { return c.authoritativeZone(name) == z.Apex })
}

// mayMatch reports whether owner is a wildcard whose parent is an ancestor of one of c.names.
func (c *Case) mayMatch(owner string) bool {
	parent, ok := strings.CutPrefix(owner, star)
	return ok && slices.ContainsFunc(c.names(), func(name string) bool { return reply.IsSubdomain(name, parent) && name != parent })
}

// hasWildcardOfType reports whether a wildcard that owns type t may match one of c.names.
func (c *Case) hasWildcardOfType(t uint16) bool {
	return c.anyOwner(func(z *Zone, owner string) bool {
		parent, ok := strings.CutPrefix(owner, star)
		if !ok || owner == z.Apex || !slices.Contains(z.Types[owner], t) {
			return false
		}
		return slices.ContainsFunc(c.names(), func(name string) bool { return reply.IsSubdomain(name, parent) })
	})
}

// hasWildcard reports whether any wildcard may match one of c.names.
func (c *Case) hasWildcard() bool {
	return c.anyOwner(func(z *Zone, owner string) bool { return owner != z.Apex && c.mayMatch(owner) })
}

// only reports whether all parts are listed in allowed.
func only(parts []Part, allowed ...Part) bool {
	return !slices.ContainsFunc(parts, func(p Part) bool { return !slices.Contains(allowed, p) })
}

// hasCompleteRRsets reports whether each RRset in Eider's answer equals the union of that RRset in
// all servers' answers.
func (c *Case) hasCompleteRRsets() bool {
	ours := groupRRsets(c.Ours.Sections[Answer])
	all := groupRRsets(c.All)
	for key, set := range ours {
		if !slices.Equal(set, all[key]) {
			return false
		}
	}
	return true
}

// groupRRsets groups records by owner and type, and RRSIGs also by the type covered.
func groupRRsets(rrs []Record) map[string][]string {
	m := make(map[string][]string)
	for _, rr := range rrs {
		key := fmt.Sprintf("%s|%d", rr.Name, rr.Type)
		if rr.Type == dns.TypeRRSIG && len(rr.Data) > 2 {
			key += fmt.Sprintf("|%x", rr.Data[:2])
		}
		m[key] = append(m[key], rr.Key())
	}
	for key, set := range m {
		slices.Sort(set)
		m[key] = slices.Compact(set)
	}
	return m
}

// isUndelegatedApex reports whether one of c.names is the apex of a zone that its parent does not
// delegate.
func (c *Case) isUndelegatedApex() bool {
	return slices.ContainsFunc(c.names(), func(name string) bool {
		if len(name) < 2 || c.zone(name) != name {
			return false
		}
		parent := c.zone(name[1+int(name[0]):])
		for _, z := range c.Zones {
			if z.Apex == parent {
				return !slices.Contains(z.Types[name], dns.TypeNS)
			}
		}
		return false
	})
}

// authoritativeZone returns the apex of the zone that answers for name. For DS that is the parent
// zone.
func (c *Case) authoritativeZone(name string) string {
	if len(name) > 1 && c.Type == dns.TypeDS {
		if parent := c.zone(name[1+int(name[0]):]); parent != "" {
			return parent
		}
	}
	return c.zone(name)
}

// hasEmptyWildcard reports whether a wildcard that is an empty non-terminal may match one of
// c.names.
func (c *Case) hasEmptyWildcard() bool {
	return c.anyOwner(func(z *Zone, owner string) bool {
		for rest := owner; len(rest) > len(z.Apex); rest = rest[1+int(rest[0]):] {
			if len(z.Types[rest]) == 0 && c.mayMatch(rest) {
				return true
			}
		}
		return false
	})
}

// aliasCrossesZones reports whether both servers follow an alias into another hosted zone.
func (c *Case) aliasCrossesZones() bool {
	ours := c.Ours.Aliases()
	theirs := c.Theirs.Aliases()
	for i := range min(len(ours), len(theirs)) {
		if ours[i].Name != theirs[i].Name || ours[i].Data != theirs[i].Data {
			return false
		}
		if to := c.authoritativeZone(ours[i].Data); to != "" && to != c.authoritativeZone(ours[i].Name) {
			return true
		}
	}
	return false
}

// hasStarLabel reports whether one of c.names starts with the label *.
func (c *Case) hasStarLabel() bool {
	return slices.ContainsFunc(c.names(), func(name string) bool { return len(name) > 2 && name[:2] == star })
}

// isSectionSubset reports whether a section of one response is a subset of the other's.
func (c *Case) isSectionSubset(section int) bool {
	a := reply.Multiset(c.Ours.Sections[section])
	b := reply.Multiset(c.Theirs.Sections[section])
	if len(a) > len(b) {
		a, b = b, a
	}
	return subset(a, b)
}

// subset reports whether b contains every element of a.
func subset(a, b []string) bool {
	return !slices.ContainsFunc(a, func(rr string) bool { return !slices.Contains(b, rr) })
}

// hasOptOutAncestor reports whether one of c.names is at or below an empty non-terminal that exists
// only for insecure delegations, in a zone with opt-out.
func (c *Case) hasOptOutAncestor() bool {
	for _, z := range c.Zones {
		if !z.OptOut {
			continue
		}
		for _, name := range c.names() {
			if !reply.IsSubdomain(name, z.Apex) {
				continue
			}
			for ; len(name) > len(z.Apex); name = name[1+int(name[0]):] {
				if z.isInsecureENT(name) {
					return true
				}
			}
		}
	}
	return false
}

// isInsecureENT reports whether name is an empty non-terminal whose descendants are all at or below
// insecure delegations.
func (z *Zone) isInsecureENT(name string) bool {
	if len(z.Types[name]) > 0 {
		return false
	}
	found := false
	for owner := range z.Types {
		if !reply.IsSubdomain(owner, name) {
			continue
		}
		found = true
		insecure := false
		for at := owner; len(at) > len(name); at = at[1+int(at[0]):] {
			types := z.Types[at]
			insecure = insecure || (slices.Contains(types, dns.TypeNS) && !slices.Contains(types, dns.TypeDS))
		}
		if !insecure {
			return false
		}
	}
	return found
}

// overlapsOtherZone reports whether another zone of the family has names in the subtree, directly
// below the apex, that contains one of c.names.
func (c *Case) overlapsOtherZone() bool {
	for _, name := range c.names() {
		apex := c.authoritativeZone(name)
		if apex == "" {
			continue
		}
		next := name // the ancestor directly below the apex
		for next != apex && next[1+int(next[0]):] != apex {
			next = next[1+int(next[0]):]
		}
		if next == apex {
			continue
		}
		if c.anyOwner(func(z *Zone, owner string) bool {
			return z.Apex != apex && owner != apex && reply.IsSubdomain(owner, next)
		}) {
			return true
		}
	}
	return false
}

// hasZeroBytes reports whether one of c.names, or a name in its zone, has a zero byte in a label.
func (c *Case) hasZeroBytes() bool {
	return slices.ContainsFunc(c.names(), hasZeroByte) ||
		c.anyOwner(func(z *Zone, owner string) bool { return hasZeroByte(owner) && c.isAuthoritative(z) })
}

// hasZeroByte reports whether a label of a name in wire format contains a zero byte.
func hasZeroByte(name string) bool {
	for len(name) > 1 {
		n := 1 + int(name[0])
		if strings.IndexByte(name[1:n], 0) >= 0 {
			return true
		}
		name = name[n:]
	}
	return false
}

// hasLabelBeforeStar reports whether the zone of one of c.names has a label that sorts before *.
func (c *Case) hasLabelBeforeStar() bool {
	return c.anyOwner(func(z *Zone, owner string) bool {
		for rest := owner; len(rest) > len(z.Apex); rest = rest[1+int(rest[0]):] {
			if rest[1] < '*' {
				return c.isAuthoritative(z)
			}
		}
		return false
	})
}

// differsOnlyIn reports whether the responses differ only in part, apart from truncation and the
// choice of RRsets for ANY.
func (c *Case) differsOnlyIn(parts []Part, part Part) bool {
	if only(parts, part, Truncated) {
		return true
	}
	return c.isMetaQuery() && only(parts, part, InAnswer, Truncated) && c.hasCompleteRRsets()
}

// hasSynthesizedGlue reports whether the peer's glue is Eider's plus addresses that exist in no
// zone.
func (c *Case) hasSynthesizedGlue() bool {
	return subset(c.Ours.Glue(), c.Theirs.Glue()) && c.addsOnlySynthesizedGlue()
}

// addsOnlySynthesizedGlue reports whether the peer's glue that Eider lacks exists in no zone.
func (c *Case) addsOnlySynthesizedGlue() bool {
	ours := c.Ours.Glue()
	theirs := c.Theirs.Glue()
	for _, rr := range c.Theirs.Sections[Additional] {
		if len(rr.Name) > 2 && rr.Name[:2] == star {
			continue // Knot sometimes keeps the wildcard as the owner
		}
		for _, z := range c.Zones {
			if slices.Contains(z.Types[rr.Name], rr.Type) && !slices.Contains(ours, rr.Key()) && slices.Contains(theirs, rr.Key()) {
				return false
			}
		}
	}
	return true
}
