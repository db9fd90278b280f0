package diagnose

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/store/record"
)

// A wildcard answers only for names that do not exist (RFC 4592). The first record at or below
// blog.example.com, of any type, therefore takes the addresses of *.example.com away from that name.

// wildcardLabel is the label "*" in wire format.
const wildcardLabel = "\x01*"

// typesWithAddresses are the types that give a name addresses, or leave these to other servers.
var typesWithAddresses = []record.Type{record.TypeA, record.TypeAAAA, record.TypeCNAME, record.TypePool, record.TypeAlias, record.TypeNS}

// MatchingWildcard returns the wildcard that answers for a name in any view, or "".
func MatchingWildcard(view operator.Reader, zone record.Zone, name record.Name) record.Name {
	exists := func(name record.Name, inAnyView bool) bool {
		for set := range view.RRsets(zone.ID, name) {
			if !set.Owner.In(name) {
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

// addsBelowWildcard selects the host name of an op that gives it no address, if an ancestor has a wildcard.
func addsBelowWildcard(e *examination, op *record.Op) (record.Name, bool) {
	if !op.WritesRecords() || op.Type.IsSignerOutput() || !e.start(e.opZone, "") {
		return "", false
	}

	host := hostOf(op.Owner, e.zone.Apex)
	if host == op.Owner && slices.Contains(typesWithAddresses, op.Type) {
		return "", false
	}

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

// findHiddenWildcard reports a name that had the addresses of a wildcard before the change, and has none now.
func findHiddenWildcard(e *examination) {
	current := MatchingWildcard(e.view, e.zone, e.focus)
	previous := earlier(e, current)
	if previous == "" || current != "" {
		return
	}

	isHost := func(name record.Name) bool {
		return slices.ContainsFunc(typesWithAddresses, func(t record.Type) bool { return e.get(name, t) != nil })
	}
	if !isHost(previous) || isHost(e.focus) {
		return
	}

	wildcard := "the wildcard " + previous.String()
	if e.isRestricted {
		wildcard = "a wildcard"
	}
	e.report(e.focus, fmt.Sprintf("%s no longer gets the addresses of %s, since the name now exists", e.focus, wildcard),
		"if it needs them, give it address records of its own")
}
