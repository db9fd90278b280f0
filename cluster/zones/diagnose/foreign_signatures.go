package diagnose

import (
	"context"
	"fmt"
	"time"

	"github.com/eider-dns/eider/nameserver/signing/validation"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
	"github.com/eider-dns/eider/zonefile"
)

// This file has the checks for what package validation does not refuse in a zone of another signer.

// maxValidationTime limits the time for which the result of a change waits for findInvalidFirstVersion.
const maxValidationTime = 2 * time.Second

func mayBringSignedVersion(_ *examination, op *record.Op) (record.Name, bool) {
	addsSignature := op.WritesRecords() && op.Type == record.TypeRRSIG
	return "", addsSignature || replacesZone(op) || op.Kind == record.OpZoneUndelete
}

// findInvalidFirstVersion validates a signed version of a zone that was missing or unsigned. Later
// versions are validated before they are applied.
func findInvalidFirstVersion(e *examination) {
	isSigned := e.isSignedElsewhere() && e.atApex(record.TypeSOA).SigCount() > 0
	wasSigned := earlier(e, isSigned)
	if wasSigned || !isSigned || !e.isEditedHere() {
		return
	}

	// The validation has reported a zone with a policy, and findUnsignedSOA reports the SOA record.
	hasVerdict := e.hasSetting(record.ZoneValidation) && e.hasSetting(record.ZoneValidated)
	if hasVerdict || !e.hasValidSOASignature() {
		return
	}

	ctx, cancel := context.WithTimeout(context.Background(), maxValidationTime)
	defer cancel()
	apex := e.zone.Apex
	zone := validator.External{Content: e.stored.Content(e.zone.ID), Apex: apex, Now: time.Now(), StopAtError: true}
	report, err := zone.Validate(ctx)

	check := suggest.Command("eider dnssec check %v", apex)
	switch {
	case report.Errors > 0:
		cause := fmt.Sprintf("%s is served although it failed DNSSEC validation", apex)
		if !e.isRestricted {
			cause += ": " + report.Problems[0].String()
		}
		e.report(apex, cause, "sign it again with a later serial, and load it; for all errors, run "+check)
	case err != nil:
		e.report(apex, fmt.Sprintf("only some signatures of the large zone %s were verified", apex), "to verify all, run "+check)
	}
}

func (e *examination) hasValidSOASignature() bool {
	apex := e.zone.Apex.Lower()
	soa := e.atApex(record.TypeSOA).RRset(apex, record.TypeSOA)
	return zonefile.SOASignatureValid(soa, e.atApex(record.TypeDNSKEY).RRset(apex, record.TypeDNSKEY))
}

func turnsValidationOff(_ *examination, op *record.Op) (record.Name, bool) {
	return "", op.IsZoneSetting(record.ZoneValidation) && op.DeletesSetting()
}

// findDefaultValidation tells a user who sets dnssec-validation=off that the zone is still validated.
func findDefaultValidation(e *examination) {
	if e.isApplied && validation.RefusesEdits(e.view, e.zone) {
		e.report(e.zone.Apex, fmt.Sprintf("new versions of %s are still validated, since another server has signed it", e.zone.Apex),
			"to serve invalid ones, run "+suggest.Command("eider zone set %v dnssec-validation=log", e.zone.Apex))
	}
}
