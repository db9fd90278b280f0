package access

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// AcceptsDNSUpdates reports whether any rule allows a DNS UPDATE of a zone.
func (s *Snapshot) AcceptsDNSUpdates(zone record.Name) bool {
	allows := func(r *Rule) bool { return r.Allow&Update != 0 && !r.OverHTTP() && r.appliesToZone(zone) }
	return slices.ContainsFunc(s.rules[zone.Lower()].list(), allows) || slices.ContainsFunc(s.rules[EveryZone].list(), allows)
}
