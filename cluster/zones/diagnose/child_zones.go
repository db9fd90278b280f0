package diagnose

import (
	"fmt"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// This file reports child zones that validating resolvers reject because of their parent zone on this
// cluster. A change of either zone can cause that, so there is a check for each side of the cut.

// findBogusCut checks the cut at the apex of the zone.
func findBogusCut(e *examination) {
	if cut, ok := parent.LocalCut(e.view, e.zone.Apex); ok {
		e.reportBogusCut(cut, e.zone.Apex)
	}
}

// findBogusChildren checks the cuts of the child zones, or that at the focus.
func findBogusChildren(e *examination) {
	check := func(child record.Name) {
		cut, ok := parent.LocalCut(e.view, child)
		if ok && cut.Parent.Apex.Equal(e.zone.Apex) {
			e.reportBogusCut(cut, child)
		}
	}
	if e.focus != "" {
		check(e.focus)
		return
	}

	count := 0
	for child := range e.stored.ZonesAfter(e.zone.Apex) {
		count++
		if !child.Apex.In(e.zone.Apex) || count > maxFocusedRRsets || len(e.found) == maxNamed {
			return
		}
		check(child.Apex)
	}
}

// changesCut reports whether an op on a parent zone can make its child zones bogus.
func changesCut(e *examination, op *record.Op) (record.Name, bool) {
	enablesSigning := op.IsZoneSetting(record.ZoneDNSSEC) && !op.DeletesSetting()
	if enablesSigning || replacesZone(op) || op.Kind == record.OpZoneUndelete {
		return "", true
	}

	removesNS := removes(op) && (op.Type == record.TypeNS || op.Kind == record.OpRemoveName)
	changesDS := op.Kind.ChangesRecords() && op.Type == record.TypeDS
	if !removesNS && !changesDS {
		return "", false
	}

	_, isChildZone := e.stored.FindZone(op.Name)
	return op.Name, isChildZone && !op.Name.Equal(e.opZone)
}

// replacesChild reports whether an op adds a zone or replaces its keys.
func replacesChild(e *examination, op *record.Op) (record.Name, bool) {
	if _, ok := changesKeys(e, op); ok {
		return "", true
	}
	return addsZone(e, op)
}

func (e *examination) reportBogusCut(cut parent.Cut, child record.Name) {
	// The caller may not be allowed to know the other zone.
	if e.isRestricted || !cut.IsParentSigned() || !isForResolvers(e.view, child) {
		return
	}

	apex := cut.Parent.Apex
	var reason, fix string
	switch {
	case !cut.IsDelegated():
		reason = fmt.Sprintf("its parent zone %s is signed, and does not delegate it", apex)
		fix = editFix("add its NS records", apex)
	case cut.HasDSWithoutKeys():
		reason = fmt.Sprintf("it is unsigned, and its parent zone %s has a DS record for it", apex)
		fix = "sign it, or remove that record with " + suggest.Command("eider record remove %v DS", child.WithoutDot())
	case cut.HasDSOfOtherKeys():
		reason = fmt.Sprintf("no DS record in its parent zone %s matches one of its keys that sign the DNSKEY RRset", apex)
		fix = editFix("correct the DS records", apex)
	default:
		return
	}

	if e.view.ZoneSetting(apex, record.ZoneSecondary) != nil {
		fix = fmt.Sprintf("correct the delegation at the primary of %s", apex)
	}

	cause := fmt.Sprintf("validating resolvers reject the zone %s, since %s", child, reason)
	e.report(child, cause, fix).Zone = apex.String()
}

// isForResolvers reports whether a zone is neither a catalog nor waiting for its first transfer.
func isForResolvers(view store.Reader, apex record.Name) bool {
	e := examination{view: view}
	return e.start(apex, "") && !e.hasSetting(record.ZoneCatalog) && !e.hasPlaceholderSOA()
}
