package diagnose

import (
	"fmt"
	"slices"

	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/nameserver/signing/signer"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/draft"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// This file has the triggers of all checks, and the checks that mainly concern changes.

func removes(op *record.Op) bool { return op.Kind.ChangesRecords() && !op.WritesRecords() }

func replacesZone(op *record.Op) bool {
	return op.Kind == record.OpLoadCommit || op.Kind == record.OpZoneReturn
}

func ofKind(kinds ...record.OpKind) trigger {
	return func(_ *examination, op *record.Op) (record.Name, bool) { return "", slices.Contains(kinds, op.Kind) }
}

func sets(n record.ZoneSetting) trigger {
	return func(_ *examination, op *record.Op) (record.Name, bool) {
		return "", op.IsZoneSetting(n)
	}
}

func addsZone(e *examination, op *record.Op) (record.Name, bool) {
	switch op.Kind {
	case record.OpZoneCreate, record.OpZoneUndelete, record.OpZoneImport, record.OpLoadCommit:
		return "", !e.start(op.Name, "")
	}
	return "", false
}

func changesKeys(_ *examination, op *record.Op) (record.Name, bool) {
	return "", replacesZone(op) || (op.Kind.ChangesRecords() && op.Type == record.TypeDNSKEY)
}

func makesPrimary(_ *examination, op *record.Op) (record.Name, bool) {
	endsTransfers := op.IsZoneSetting(record.ZoneSecondary) && op.DeletesSetting()
	return "", endsTransfers || op.Kind == record.OpZoneUndelete
}

func addsLocalRecords(_ *examination, op *record.Op) (record.Name, bool) {
	return "", op.Kind == record.OpLoadCommit || (op.WritesRecords() && op.Type.Local())
}

// minLostRRsets keeps findShrinking quiet about ordinary edits of a tiny zone.
const minLostRRsets = 5

func removesMany(e *examination, op *record.Op) (record.Name, bool) {
	isBulk := e.removals == minLostRRsets && removes(op) && !e.change.Independent
	return "", (isBulk || op.Kind == record.OpLoadCommit) && !e.change.Marked(record.OpRestoring)
}

// changesServers ignores new zones, whose next steps `zone create` and `zone show` list.
func changesServers(e *examination, op *record.Op) (record.Name, bool) {
	isAddressType := op.Type == record.TypeA || op.Type == record.TypeAAAA || op.Type.IsAddressSource()
	mayBeAddress := isAddressType || op.Kind == record.OpRemoveName

	switch {
	case replacesZone(op), op.WritesRecords() && op.Type == record.TypeNS:
		return "", op.Name.Equal(e.opZone) && e.start(e.opZone, "")
	case removes(op) && mayBeAddress && op.Name.Wildcard():
		return "", true
	case removes(op) && mayBeAddress && e.start(e.opZone, ""):
		return op.Name, slices.ContainsFunc(e.servers(e.zone.Apex), op.Name.Equal)
	}
	return "", false
}

// addsCut ignores new names, which have nothing to hide.
func addsCut(e *examination, op *record.Op) (record.Name, bool) {
	if op.WritesRecords() && (op.Type == record.TypeNS || op.Type == record.TypeDNAME) {
		if !e.start(e.opZone, "") {
			return "", false
		}
		var key [record.MaxKey]byte
		_, exists := e.stored.Node(e.zone.ID, op.Name.AppendKey(key[:0]), nil)
		return op.Name, exists && e.get(op.Name, op.Type) == nil
	}
	return "", replacesZone(op)
}

func hidesGuards(e *examination, op *record.Op) (record.Name, bool) {
	switch {
	case op.IsZoneSetting(record.ZoneGuard):
		return op.Name, true
	case op.WritesRecords() && op.Type == record.TypeView, len(e.cutsOfDroppedGlue(op)) > 0:
		return op.Name, e.start(e.opZone, "") && e.hasSetting(record.ZoneGuard)
	}
	return addsCut(e, op)
}

// hidesRecords leaves a cut below another one to changesBehindCut, unless that ignores the caller.
func hidesRecords(e *examination, op *record.Op) (record.Name, bool) {
	focus, ok := addsCut(e, op)
	if !ok || focus == "" || e.isRestricted {
		return focus, ok
	}
	return focus, e.cutAbove(focus) == ""
}

// changesBehindCut selects the existing cut behind which an op may leave a hidden RRset.
func changesBehindCut(e *examination, op *record.Op) (record.Name, bool) {
	if e.isRestricted {
		return writesBehindCut(e, op)
	}

	cuts := e.cutsOfDroppedGlue(op)
	if cut := e.cutAboveAddition(op); cut != "" {
		cuts = append(cuts, cut)
	}
	if len(cuts) == 0 {
		return "", false
	}

	// A focus is one cut, and at the apex it would exclude the names that a DNAME record hides.
	differs := func(cut record.Name) bool { return !cut.Equal(cuts[0]) }
	if slices.ContainsFunc(cuts, differs) || cuts[0].Equal(e.zone.Apex) {
		return "", true
	}
	return cuts[0], true
}

// cutAboveAddition returns the cut that may hide the RRset that an op creates, or "".
func (e *examination) cutAboveAddition(op *record.Op) record.Name {
	if !op.WritesRecords() || !e.start(e.opZone, "") {
		return ""
	}

	cut := e.cutAboveOwner(op)
	if cut == "" || e.get(op.Name, op.Type) != nil || e.belongsToCut(op, cut) {
		return ""
	}
	return cut
}

// belongsToCut reports whether an op concerns the delegation at a cut, or its glue.
func (e *examination) belongsToCut(op *record.Op, cut record.Name) bool {
	isDelegation := (op.Type == record.TypeNS || op.Type == record.TypeDS) && len(cut) == len(op.Name)
	isGlue := isAddress(op.Type) && slices.ContainsFunc(e.servers(cut), op.Name.Equal)
	return isDelegation || isGlue
}

// writesBehindCut takes the place of changesBehindCut for a restricted caller, whose records go to
// the parent zone if it has no access rule for the child zone.
func writesBehindCut(e *examination, op *record.Op) (record.Name, bool) {
	if !op.WritesRecords() || !e.start(e.opZone, "") {
		return "", false
	}

	cut := e.cutAboveOwner(op)
	return op.Name, cut != "" && !e.belongsToCut(op, cut)
}

// findHiddenWrite names only what the caller has written, since it may not read the rest of the zone.
func findHiddenWrite(e *examination) {
	if !e.isApplied {
		return
	}

	op := e.probe.source
	if cut := e.cutAbove(op.Name); cut != "" && !e.belongsToCut(op, cut) {
		cause := fmt.Sprintf("%s %s is stored in the zone %s, but hidden by a delegation, a child zone or a DNAME record",
			op.Name, zonefile.TypeString(op.Type), e.zone.Apex)
		e.report(op.Name, cause, "to change the response, you need access to the zone that serves the name")
	}
}

// cutsOfDroppedGlue returns the cuts above the name servers that an op removes from NS records.
func (e *examination) cutsOfDroppedGlue(op *record.Op) (cuts []record.Name) {
	mayDropRecords := op.Kind == record.OpRemove || op.Kind == record.OpReplaceRRset
	editsNS := mayDropRecords && op.Type == record.TypeNS && len(op.Data) > 0
	if !editsNS || !e.start(e.opZone, "") {
		return nil
	}

	for _, server := range e.servers(op.Name) {
		isDropped := isNameServer(op.Data, server) == (op.Kind == record.OpRemove)
		if !isDropped || !server.In(e.zone.Apex) {
			continue
		}

		if cut := e.cutAbove(server); cut != "" {
			cuts = append(cuts, cut)
		}
	}
	return cuts
}

// addsSignatures ignores single signatures outside the apex: each version of a zone has a new one of its SOA record.
func addsSignatures(e *examination, op *record.Op) (record.Name, bool) {
	if op.WritesRecords() && op.Type == record.TypeRRSIG {
		return op.Name, e.start(op.Name, "")
	}
	return "", replacesZone(op)
}

func addsDS(_ *examination, op *record.Op) (record.Name, bool) {
	if op.WritesRecords() && op.Type == record.TypeDS {
		return op.Name, slices.ContainsFunc(op.Data, isWeakDS)
	}
	return "", replacesZone(op)
}

// editsOnlyThisZone reports whether the change has edited records of one zone. Among several, one
// may be hidden from the caller.
func (e *examination) editsOnlyThisZone() bool {
	isEdit := func(op record.Op) bool { return op.Kind.ChangesRecords() }
	return e.result.Status == record.OK && len(e.result.Zones) == 1 && slices.ContainsFunc(e.change.Ops, isEdit)
}

// IsSignedElsewhere reports whether another server has signed a zone, so that the cluster cannot renew
// its signatures. It reads only the apex.
func IsSignedElsewhere(view store.Reader, zone record.Zone) bool {
	e := examination{view: view, zone: zone, key: zone.Apex.Key()}
	return e.isSignedElsewhere()
}

func (e *examination) isSignedElsewhere() bool {
	keys := e.atApex(record.TypeDNSKEY)
	if keys == nil || e.hasSetting(record.ZoneDNSSEC) {
		return false
	}
	// Keys are published before a zone is signed. A replaced SOA record has no signature either, so
	// the rest of the apex has to show the difference.
	soa := e.atApex(record.TypeSOA)
	hasChain := e.atApex(record.TypeNSEC) != nil || e.atApex(record.TypeNSEC3PARAM) != nil
	return soa != nil && (hasChain || soa.SigCount()+keys.SigCount() > 0)
}

// CodeUnsignedSOA is the code for a zone of another signer whose serial has changed without a new signature.
const CodeUnsignedSOA = "soa_unsigned"

func findUnsignedSOA(e *examination) {
	if !e.isSignedElsewhere() || e.hasValidSOASignature() {
		return
	}

	apex := e.zone.Apex.Lower()
	soa := e.atApex(record.TypeSOA)
	serial := e.serial
	if e.result == nil {
		numbers, _ := record.ParseSOA(soa.First())
		serial = numbers.Serial
	}
	e.report(apex, fmt.Sprintf("the SOA record of %s with serial %d has no valid signature, so validating resolvers reject it",
		e.zone.Apex, serial),
		"sign the zone again where its keys are, with a later serial, and load it; if they are lost, see dnssec.md#lost-keys")
}

// findBrokenPrimary reports a primary zone of another signer that was changed on this cluster. The
// nodes verify only the zones that they sign. One signature is enough here, since every change
// replaces the SOA record.
func findBrokenPrimary(e *examination) {
	if e.isEditedHere() {
		findUnsignedSOA(e)
	}
}

func findLostKeys(e *examination) {
	if earlier(e, e.isSignedElsewhere()) && e.atApex(record.TypeDNSKEY) == nil && !e.hasSetting(record.ZoneDNSSEC) {
		e.report(e.zone.Apex, fmt.Sprintf("%s was signed and has no DNSKEY records now", e.zone.Apex),
			"if its parent zone has a DS record, validating resolvers reject it until you load a signed version")
	}
}

func findShrinking(e *examination) {
	after := e.stored.CountDataRRsets(e.zone.ID)
	before := earlier(e, after)
	losesMost := before-after >= minLostRRsets && 2*after < before
	if after <= 0 || !losesMost || e.isRestricted {
		return
	}

	apex := e.zone.Apex
	e.report(apex, fmt.Sprintf("the change removes more than half of zone %s, which keeps %d of %d RRsets", apex, after, before),
		"if a file was truncated, find the change to undo with "+suggest.Command("eider zone history %v", apex))
}

func findNewSecondary(e *examination) {
	isSecondary := e.hasSetting(record.ZoneSecondary)
	if earlier(e, !isSecondary && !draft.IsPlaceholder(e.view, e.zone)) && isSecondary {
		e.report(e.zone.Apex, fmt.Sprintf("%s becomes a secondary zone", e.zone.Apex),
			"a transfer from its primaries replaces all its records")
	}
}

// findOldKeys reports an undeleted zone that may have missed the key rollovers after a theft.
func findOldKeys(e *examination) {
	apex := e.zone.Apex
	if e.hasSetting(record.ZoneDNSSEC) && access.SecretChoiceOf(e.stored).IsSwitched {
		cause := fmt.Sprintf("%s returns with its old DNSSEC keys; if the secret was replaced because they were stolen, roll them", apex)
		e.report(apex, cause, suggest.Command("eider dnssec roll %v", apex))
	}
}

// findSingleKey reports that ksk+zsk has no effect, since the zone was already signed with a single key.
func findSingleKey(e *examination) {
	e.reportOptions(func(option string) bool { return option == signer.SplitOption })
}

// findIneffectiveOptions reports the other options of the setting dnssec that lack their full effect,
// and a takeover that drops imported keys, or reverses the request of the previous signer.
func findIneffectiveOptions(e *examination) {
	e.reportOptions(func(option string) bool { return option != signer.SplitOption })

	apex := e.zone.Apex
	cds := e.atApex(record.TypeCDS)
	requestsRemoval := cds != nil && slices.Equal(cds.First(), dnssec.DeleteCDS)
	isSigned := e.hasSetting(record.ZoneDNSSEC)
	hasKeys := e.hasSetting(record.ZoneKey)

	type takeover struct{ requestsRemoval, hasImportedKeys bool }
	before := earlier(e, takeover{requestsRemoval: requestsRemoval && !isSigned, hasImportedKeys: hasKeys && !isSigned})
	policy, err := signer.DecodePolicy(e.view.ZoneSetting(apex, record.ZoneDNSSEC))
	if err != nil || policy.Off {
		return
	}

	if before.hasImportedKeys && policy.Others != "" {
		e.report(apex, fmt.Sprintf("with multi-signer=, %s is signed with new keys instead of the imported ones", apex),
			"resolvers reject the responses of this cluster until you have followed `"+suggest.Command("eider dnssec status %v", apex)+"`")
	}
	if before.requestsRemoval {
		e.report(apex, fmt.Sprintf("the previous signer of %s has requested the removal of its DS, but dnssec=on requests a DS", apex),
			"check whether the parent zone still has it, or continue the removal with `"+
				suggest.Command("eider zone set %v dnssec=off", apex)+"`")
	}
}

func affectsSigningOptions(_ *examination, op *record.Op) (record.Name, bool) {
	return "", op.IsZoneSetting(record.ZoneDNSSEC) || op.IsZoneSetting(record.ZoneSecondary)
}

func (e *examination) reportOptions(isSelected func(option string) bool) {
	apex := e.zone.Apex
	for _, warning := range signer.JudgeOptions(apex, func(n record.ZoneSetting) []byte { return e.view.ZoneSetting(apex, n) }) {
		if isSelected(warning.Option) {
			e.report(apex, warning.Cause, warning.Fix)
		}
	}
}

// findRemovedView reports the first such record. A refusal would lose the zone, which cannot be edited before it returns.
func findRemovedView(e *examination) {
	existing := e.stored.ClientViews()
	for owner, data := range e.stored.InViewsOf(e.zone) {
		v, _ := record.SplitInView(data)
		if !slices.ContainsFunc(existing, func(view record.ClientView) bool { return view.Name == v.View }) {
			cause := fmt.Sprintf("%s has records of the removed view %q, which no client gets", owner, v.View)
			e.report(owner, cause+"; remove them, or create the view", suggest.Command("eider view set %v PREFIX", v.View))
			return
		}
	}
}

// findCatalogEdit reports edits of a catalog that the cluster produces. They are not refused, since custom
// properties are valid (RFC 9432 section 4.4).
func findCatalogEdit(e *examination) {
	apex := e.zone.Apex
	isEdit := func(op record.Op) bool {
		isRequired := op.Name.Equal(apex) && (op.Type == record.TypeSOA || op.Type == record.TypeNS)
		changesRecords := op.Kind.ChangesRecords() || op.Kind == record.OpLoadCommit
		return changesRecords && !isRequired && e.zoneOf(&op).Equal(apex)
	}

	if string(e.view.ZoneSetting(apex, record.ZoneCatalog)) == record.CatalogProducer && slices.ContainsFunc(e.change.Ops, isEdit) {
		e.report(apex, fmt.Sprintf("%s is a catalog: its records are for secondaries, not for resolvers; to list a zone in it", apex),
			suggest.Command("eider zone set ZONE member=%v", apex))
	}
}

// findUntransferred checks only members of catalogs: secondaries serve them without being configured
// for it, so nobody adds there what a transfer lacks.
func findUntransferred(e *examination) {
	if !e.hasSetting(record.ZoneMember) {
		return
	}
	report := func(what, consequence string) {
		cause := fmt.Sprintf("%s is a member of a catalog, but its %s do not reach the secondaries", e.zone.Apex, what)
		e.report(e.zone.Apex, cause, consequence)
	}
	for range e.view.InViewsOf(e.zone) {
		report("views", "each gives all clients the same records")
		break
	}
	for source := range e.view.AddressSourcesOf(e.zone) {
		if source.Type != record.TypePool {
			continue
		}
		if pool, err := record.ParsePool(string(source.RData)); err == nil && pool.Weights != nil {
			report("weights", "they serve only the healthy address with the highest weight")
			return
		}
	}
}
