package diagnose

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
)

// A wildcard answers only for names that do not exist (RFC 4592). The first record at or below
// blog.example.com, of any type, therefore takes the addresses of *.example.com away from that name.

// wildcardLabel is the label "*" in wire format.
const wildcardLabel = "\x01*"

// typesWithAddresses are the types that give a name addresses, or leave these to other servers.
var typesWithAddresses = []record.Type{record.TypeA, record.TypeAAAA, record.TypeCNAME, record.TypePool, record.TypeAlias, record.TypeNS}

// MatchingWildcard returns the wildcard that answers for a name in any view, or "".
func MatchingWildcard(view store.Reader, zone record.Zone, name record.Name) record.Name {
	exists := func(name record.Name, inAnyView bool) bool {
		for set := range view.RRsets(zone.ID, name) {
			if !set.Name.In(name) {
				break
			}
			if inAnyView || set.Type != record.TypeView {
				return true
			}
		}
		return false
	}

	for at := name; at.In(zone.Apex) && !at.Equal(zone.Apex) && !exists(at, false); at = at.Parent() {
		if wildcard := wildcardLabel + at.Parent(); exists(wildcard, true) {
			return wildcard
		}
	}
	return ""
}

// hostOf returns the name without its labels for services and wildcards: shop.example.com for
// s1._domainkey.shop.example.com and for *.shop.example.com.
func hostOf(name, apex record.Name) record.Name {
	host := name
	for at := name; len(at) > len(apex); at = at.Parent() {
		if at[1] == '_' || at.Wildcard() {
			host = at.Parent()
		}
	}
	return host
}

// addsBelowWildcard selects the host name of an op, if an ancestor has a wildcard.
func addsBelowWildcard(e *examination, op *record.Op) (record.Name, bool) {
	if !op.WritesRecords() || op.Type.IsSignerOutput() || !e.start(e.opZone, "") {
		return "", false
	}

	host := hostOf(op.Name, e.zone.Apex)
	for at := host; len(at) > len(e.zone.Apex); at = at.Parent() {
		e.buf = record.AppendWireKey(at.Parent().AppendKey(e.buf[:0]), []byte(wildcardLabel))
		var exists bool
		e.sets, exists = e.stored.Node(e.zone.ID, e.buf, e.sets[:0])
		if exists {
			return host, true
		}
	}
	return "", false
}

// findHiddenWildcard reports a name that had addresses of a wildcard before the change, and lacks them now.
// The change has also created the names between the focus and the wildcard; the shortest one is reported.
func findHiddenWildcard(e *examination) {
	current := MatchingWildcard(e.view, e.zone, e.focus)
	previous := earlier(e, current)
	if previous == "" || current != "" {
		return
	}

	var name record.Name
	var lost string
	for at := e.focus; len(at) > len(previous.Parent()); at = at.Parent() {
		if addresses := e.lostAddresses(at, previous); addresses != "" {
			name, lost = at, addresses
		}
	}
	if lost == "" {
		return
	}

	wildcard := "the wildcard " + previous.String()
	if e.isRestricted {
		wildcard = "a wildcard"
	}
	e.report(name, fmt.Sprintf("%s no longer gets the %s of %s, since the name now exists", name, lost, wildcard),
		"if it or other new names need them, add address records")
}

// lostAddresses describes the addresses that a wildcard has and a name lacks, or returns "".
func (e *examination) lostAddresses(name, wildcard record.Name) string {
	has := func(owner record.Name, types ...record.Type) bool {
		return slices.ContainsFunc(types, func(t record.Type) bool { return e.get(owner, t) != nil })
	}

	switch {
	case has(wildcard, typesWithAddresses...) && !has(name, typesWithAddresses...):
		return "addresses"
	case has(wildcard, record.TypeAAAA) && has(name, record.TypeA) && !has(name, record.TypeAAAA):
		return "IPv6 addresses"
	case has(wildcard, record.TypeA) && has(name, record.TypeAAAA) && !has(name, record.TypeA):
		return "IPv4 addresses"
	}
	return ""
}
