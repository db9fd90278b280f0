package validation

import (
	"fmt"

	"github.com/eider-dns/eider/nameserver/signing/parent"
	"github.com/eider-dns/eider/store"
	"github.com/eider-dns/eider/store/dnssec/validator"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

// This file has the rules for a zone without the setting record.ZoneValidation. If another server
// has signed the served version of a primary zone, it gets the policy Default: like Enforce, except that
//
//   - the removal of the DNSKEY RRset is accepted unless a DS record is known, since it is the way out
//     if the keys are lost,
//   - DS records that match no served key are ignored, since the zone has no validity to lose by them,
//   - a refusal is only reported to the client, and raises no alert.
//
// A zone that is missing or unsigned has no validity to lose either, so it accepts any version. Package
// diagnose warns if that is invalid.

// RefusesEdits reports whether a zone accepts a new serial only together with the signatures of another server.
func RefusesEdits(view store.Reader, zone record.Zone) bool {
	return isSigned(view, zone) && protectsSignatures(view, zone.Apex)
}

// protectsSignatures reports whether a signed zone with these settings refuses invalid versions from its users.
func protectsSignatures(settings zoneSettings, apex record.Name) bool {
	return isPrimaryOfAnotherSigner(settings, apex) && policyOf(settings, apex) != Log
}

// policyOfChange returns the policy for the version of a zone that replaces the one in view. settings
// are those after the change.
func policyOfChange(view *store.View, settings zoneSettings, apex record.Name) Policy {
	if view.ZoneSetting(apex, record.ZoneDNSSEC) != nil { // the signer validates the end of signing, too
		return Off
	}
	if policy := policyOf(settings, apex); policy != Off {
		return policy
	}

	zone, exists := view.FindZone(apex)
	if exists && isSigned(view, zone) && isPrimaryOfAnotherSigner(settings, apex) {
		return Default
	}
	return Off
}

// isSigned reports whether a zone has keys and a signature of its SOA record.
func isSigned(view store.Reader, zone record.Zone) bool {
	apexKey := zone.Apex.Key()
	return view.Get(zone.ID, apexKey, record.TypeDNSKEY) != nil && view.Get(zone.ID, apexKey, record.TypeSOA).SigCount() > 0
}

// isPrimaryOfAnotherSigner reports whether the settings of a signed zone leave its signatures to
// its users. Catalogs are excluded, since no resolver validates them.
func isPrimaryOfAnotherSigner(settings zoneSettings, apex record.Name) bool {
	for _, n := range [...]record.ZoneSetting{record.ZoneDNSSEC, record.ZoneSecondary, record.ZoneCatalog} {
		if settings.ZoneSetting(apex, n) != nil {
			return false
		}
	}
	return true
}

// ignoreForeignDS forgets the DS records in s if they match none of the served keys.
func (s *state) ignoreForeignDS(apex record.Name, servedKeys record.Set) {
	if len(s.DS) > 0 && !validator.MatchesDS(apex, s.DS, servedKeys) {
		s.DS = nil
		s.DSAt = 0
	}
}

// onlyRemovesKeys reports whether a version is the served one without its DNSKEY RRset.
func (next *version) onlyRemovesKeys(apex record.Name) bool {
	apexKey := apex.Key()
	if !next.incremental || next.content.Get(apexKey, record.TypeDNSKEY) != nil {
		return false
	}

	for _, t := range next.touched {
		if string(t.Key) != string(apexKey) || (t.Type != record.TypeDNSKEY && t.Type != record.TypeSOA) {
			return false
		}
	}
	return true
}

// judgeRemovalOfKeys returns the problem with a version that only removes the keys, or "" if no DS
// record is known. s has the current DS records.
func judgeRemovalOfKeys(settings zoneSettings, apex record.Name, s *state) string {
	const noKeys = "it has no DNSKEY records, but "
	if len(s.DS) > 0 {
		return noKeys + "the parent zone has a DS"
	}

	// Without a lookup of its own, the cluster knows a DS record only from the delegation.
	verified := parent.DecodeObservation(settings.ZoneSetting(apex, record.ZoneDelegation))
	ignoresParent := string(settings.ZoneSetting(apex, record.ZoneParent)) == "off"
	if s.DSAt == 0 && !ignoresParent && verified.DS == parent.DSMatches {
		return fmt.Sprintf(noKeys+"the last verification found a DS in the parent zone (repeat it with `%s`)",
			suggest.Command("eider zone delegation %v", apex))
	}
	return ""
}

// defaultAdvice ends the reason for a refusal under Default, of which the user may not know.
const defaultAdvice = "load a valid version from its signer, follow \"Lost keys\" in dnssec.md#lost-keys to end its signing, " +
	"or set dnssec-validation=log to serve invalid versions"
