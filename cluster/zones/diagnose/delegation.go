package diagnose

import (
	"fmt"
	"slices"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

const (
	// maxServersChecked is the maximum number of name servers of a zone that are checked.
	maxServersChecked = 32
	// minServers is the recommended minimum number of name servers (RFC 1034 section 4.1, RFC
	// 2182).
	minServers = 2
)

// DelegationProblems returns the texts of the findings that prevent resolvers from finding a zone (InSetup).
func DelegationProblems(view store.Reader, zone record.Zone) []string {
	found, _ := Examine(view, zone.Apex, InSetup, time.Time{})
	return Texts(found)
}

// MissingDelegation describes the lack of NS records for a zone in its parent zone on this cluster, or returns "".
func MissingDelegation(view store.Reader, apex record.Name) (parentApex record.Name, problem string) {
	cut, ok := parent.LocalCut(view, apex)
	if !ok || cut.IsDelegated() {
		return "", ""
	}

	parentApex = cut.Parent.Apex
	return parentApex, missingDelegationCause(parentApex) + ": " + editFix("add them", parentApex)
}

func missingDelegationCause(parent record.Name) string {
	return fmt.Sprintf("the parent zone %s has no NS records for it", parent)
}

func editFix(what string, apex record.Name) string {
	return what + " with " + suggest.Command("eider zone edit %v", apex.WithoutDot())
}

func (e *examination) hasPlaceholderSOA() bool {
	soa := e.atApex(record.TypeSOA)
	return soa != nil && record.IsPlaceholderSOA(soa.First())
}

// needsDelegation reports whether the name servers and the delegation of the zone are worth checking.
func (e *examination) needsDelegation() bool {
	return e.zone.Apex != record.Root && !e.hasPlaceholderSOA() && e.isEditedHere()
}

func findEmptyZone(e *examination) {
	if !e.hasPlaceholderSOA() || e.hasSetting(record.ZoneSecondary) {
		return
	}
	if e.result != nil && !e.editsOnlyThisZone() {
		return
	}

	apex := e.zone.Apex
	if draft.IsSkipped(e.view, e.zone) {
		e.report(apex, fmt.Sprintf("a restore has skipped %s, so it returns SERVFAIL; "+
			"`%s` brings back its keys and settings, and replaces its records",
			apex, suggest.Command("eider restore --zone=%v FILE", apex)), "")
		return
	}

	load := suggest.Command("eider zone replace %v FILE", apex)
	if !draft.IsPlaceholder(e.view, e.zone) {
		e.report(apex, "the zone was never transferred, and denies all names except those added since; load its records", load)
		return
	}

	e.report(apex, fmt.Sprintf("%s was never transferred, and returns SERVFAIL until it has records; "+
		"load them with `%s`, or make it a secondary zone again with `%s`",
		apex, load, suggest.Command("eider zone set %v primaries=ADDR", apex)), "")
}

// servers returns the names in the NS records of a name.
func (e *examination) servers(name record.Name) (servers []record.Name) {
	if set := e.get(name, record.TypeNS); set != nil {
		for it := set.Data(); it.Next() && len(servers) < maxServersChecked; {
			servers = append(servers, record.Name(it.RData()))
		}
	}
	return servers
}

func findOwnServersWithoutAddress(e *examination)   { e.findServersWithoutAddress(true) }
func findOtherServersWithoutAddress(e *examination) { e.findServersWithoutAddress(false) }

// findServersWithoutAddress checks the name servers for which the zone itself is authoritative, or the
// others that are in zones of the cluster.
func (e *examination) findServersWithoutAddress(own bool) {
	for _, name := range e.servers(e.zone.Apex) {
		home, ok := e.view.ZoneOf(name)
		isInFocus := e.focus == "" || e.focus.Equal(name)
		if !ok || !isInFocus || hasAddress(e.view, home, name) {
			continue
		}
		if e.isDelegatedElsewhere(home, name) {
			continue
		}
		if isOwn := home.ID == e.zone.ID && e.cutAbove(name) == ""; isOwn != own || !e.needsDelegation() {
			continue
		}

		cause := fmt.Sprintf("the name server %s has no address", name.WithoutDot())
		if zonefile.IsReverse(name) {
			e.report(name, cause+"; a reverse zone needs name servers outside the zone",
				suggest.Command("eider record set %v NS NAME NAME", e.zone.Apex.WithoutDot()))
			return
		}
		e.report(name, cause, suggest.Command("eider record add %v A ADDRESS", name.WithoutDot()))
	}
}

// isDelegatedElsewhere reports whether the zone home delegates the name of a name server to servers that
// resolvers find without its address. Those servers have the address, and the delegation would hide one here.
func (e *examination) isDelegatedElsewhere(home record.Zone, name record.Name) bool {
	if home.ID == e.zone.ID { // the way to the delegation leads through this name server
		return false
	}

	inHome := examination{view: e.view, now: e.now}
	if !inHome.start(home.Apex, "") {
		return false
	}
	cut := inHome.cutAbove(name)
	if cut == "" || cut.Equal(home.Apex) {
		return false
	}

	servers := inHome.servers(cut)
	needsGlue := slices.ContainsFunc(servers, name.Equal)
	return len(servers) > 0 && !needsGlue
}

// hasAddress reports whether a name in a zone has an address, or gets one from a wildcard.
func hasAddress(view store.Reader, zone record.Zone, name record.Name) bool {
	has := func(name record.Name) bool {
		key := name.Key()
		return view.Get(zone.ID, key, record.TypeA) != nil || view.Get(zone.ID, key, record.TypeAAAA) != nil
	}
	if has(name) {
		return true
	}
	encloser := name
	for len(encloser) > len(zone.Apex) && !hasDataBelow(view, zone, encloser) {
		encloser = encloser.Parent()
	}
	return encloser != name && has(wildcardLabel+encloser)
}

// hasDataBelow reports whether a zone has records at or below a name.
func hasDataBelow(view store.Reader, zone record.Zone, name record.Name) bool {
	for set := range view.RRsets(zone.ID, name) {
		return set.Name.In(name)
	}
	return false
}

func findSingleServer(e *examination) {
	servers := e.servers(e.zone.Apex)
	isReplaced := slices.ContainsFunc(e.found, func(f Finding) bool { // its fix sets two
		return zonefile.IsReverse(f.name) && slices.ContainsFunc(servers, f.name.Equal)
	})
	if len(servers) < minServers && !isReplaced && e.needsDelegation() {
		e.report(e.zone.Apex, fmt.Sprintf("the zone has %d name server; at least two are recommended", len(servers)),
			suggest.Command("eider record add %v NS NAME", e.zone.Apex.WithoutDot()))
	}
}

func findMissingDelegation(e *examination) {
	if parent, _ := MissingDelegation(e.view, e.zone.Apex); parent != "" && e.needsDelegation() {
		e.report(e.zone.Apex, missingDelegationCause(parent), editFix("add them", parent)).Zone = parent.String()
	}
}

func findRemainingDelegation(e *examination) {
	if _, exists := e.stored.FindZone(e.focus); !exists && e.get(e.focus, record.TypeNS) != nil {
		cause := fmt.Sprintf("the parent zone %s still delegates %s", e.zone.Apex, e.focus)
		e.report(e.focus, cause+"; unless other servers have the zone, remove its NS records there", "")
	}
}

// findHiddenInParent reports a secondary zone or a catalog only when it is added.
func findHiddenInParent(e *examination) {
	if e.change != nil || e.needsDelegation() {
		reportHiddenInParent(e)
	}
}

func reportHiddenInParent(e *examination) {
	zone, ok := e.view.ZoneOf(e.zone.Apex.Parent())
	parent := examination{view: e.view}
	if !ok || e.zone.Apex == record.Root || !parent.start(zone.Apex, e.zone.Apex) {
		return
	}
	if s := parent.contents(); s.hidden.total > 0 {
		cause := fmt.Sprintf("%s in the parent zone %s %s hidden by the zone %s", s.hiddenText(), zone.Apex, s.hiddenVerb(), e.zone.Apex)
		e.report(e.zone.Apex, cause, editFix("move the records", zone.Apex)).Zone = zone.Apex.String()
	}
}

func isNameServer(servers [][]byte, name record.Name) bool {
	return slices.ContainsFunc(servers, func(data []byte) bool { return record.Name(data).Equal(name) })
}
