package access

import (
	"slices"

	"github.com/eider-dns/eider/store/record"
)

// HostRules are the rules for updates into views. Records of a view have no owner, so these rules
// identify the hosts that a DHCP server may have registered.
type HostRules []Rule

// HostRulesIn returns the HostRules of all zones.
func HostRulesIn(view Reader) HostRules {
	return slices.DeleteFunc(RulesIn(view), func(r Rule) bool { return !r.UpdatesView() })
}

// Of returns the rules that are in effect in a zone.
func (rules HostRules) Of(apex record.Name) HostRules {
	return slices.DeleteFunc(slices.Clone(rules), func(r Rule) bool { return !r.NamesZone(apex) || r.IsDormantIn(apex) })
}

// Covers reports whether the rules of a zone let an update write an RRset of a view. The records of such
// an RRset are hosts if a file or an earlier version that replaces the zone has no record at their name.
func (rules HostRules) Covers(name record.Name, view string, t record.Type) bool {
	if t == record.Nothing || t.IsAddressSource() { // no update writes these, whatever its rule allows
		return false
	}
	return slices.ContainsFunc(rules, func(r Rule) bool { return r.View == view && r.coversRRset(Client{Key: r.Key}, name, t) })
}
