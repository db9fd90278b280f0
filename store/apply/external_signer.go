package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/internal/keyformat"
	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// externalVersion records what a change does that may conflict with the signatures of another
// server.
type externalVersion struct {
	arrived        bool // a client delivers a version: it adds signatures or loads the zone, and not leniently
	serialReplaced bool // the load did not keep its serial
	reverseSet     bool // it sets record.ZoneReverse
}

// checkExternalSigner refuses changes that would invalidate the signatures of another server.
func (zr *zoneRules) checkExternalSigner(z *zoneState) error {
	if zr.level < externalSignerLevel || !z.isLive() {
		return nil
	}
	if err := zr.checkArrivingSignatures(z); err != nil {
		return err
	}

	if !zr.needsSignedSerial(z) || zr.hasSignedSerial(z) {
		return nil
	}
	if z.isNew() || len(zr.ch.touchedIn(z.id)) > 0 || z.pending.has(raiseSerial|updateDigest) {
		return refuse(record.ReasonSignedElsewhere, z.apex)
	}
	return nil
}

// checkArrivingSignatures refuses changes after which the cluster itself would invalidate the signatures
// that they bring or keep: by replacing the serial that they cover, or by maintaining PTR records.
func (zr *zoneRules) checkArrivingSignatures(z *zoneState) error {
	version := z.external
	if !version.arrived && !version.reverseSet {
		return nil
	}

	soa := nameindex.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeSOA)
	if !zr.externallySigned(z.apexKey, soa) || z.signing.ended || nameindex.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeDNSKEY) == nil {
		return nil
	}

	numbers, _ := record.ParseSOA(soa.First())
	switch {
	case string(zr.zoneSettingValue(z.apexKey, record.ZoneReverse)) == record.ReverseAuto:
		return refuse(record.ReasonSignedReverse, z.apex)
	case !version.arrived: // only record.ZoneReverse was set
	case zr.enforcesValidation(z): // the validation refuses it, and raises an alert
	case version.serialReplaced:
		return refuse(record.ReasonSignedSerial, z.apex, z.previous.serial)
	case !z.isNew() && len(zr.ch.touchedIn(z.id)) > 0 && !record.SerialLess(z.serial, numbers.Serial):
		return refuse(record.ReasonSignedSerial, z.apex, z.serial)
	}
	return nil
}

// needsSignedSerial reports whether a new serial of z needs a signature from another server. That is so
// if the server had signed the SOA record of this primary zone, and the zone keeps DNSKEY records.
// Removing these is the way out if the keys are lost.
func (zr *zoneRules) needsSignedSerial(z *zoneState) bool {
	if zr.level < signedSerialLevel || z.appeared {
		return false
	}

	soa := zr.apexSetBefore(z, record.TypeSOA)
	if soa == nil || !zr.externallySigned(z.apexKey, soa) {
		return false
	}

	// The cluster's own signatures remain until the end of the entry that ends signing.
	if z.signing.ended || zr.signed.find(z.apexKey) != nil {
		return false
	}

	hadKeys := zr.apexSetBefore(z, record.TypeDNSKEY) != nil
	hasKeys := nameindex.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeDNSKEY) != nil
	return hadKeys && hasKeys && !zr.isSecondary(z.apexKey) && !zr.mayBreakSignatures(z)
}

// mayBreakSignatures reports whether the change is exempt from needsSignedSerial.
func (zr *zoneRules) mayBreakSignatures(z *zoneState) bool {
	// A restore, which is a lenient load, must accept whatever was stored.
	if z.lenient || zr.signed.isProbe || zr.undoesUnconfirmed() {
		return true
	}

	// No resolver validates a catalog, and a refusal would prevent changes to its members.
	if zr.zoneSettingValue(z.apexKey, record.ZoneCatalog) != nil {
		return true
	}

	// The validation either accepts invalid versions on purpose, or refuses them and raises an alert.
	return zr.zoneSettingValue(z.apexKey, record.ZoneValidation) != nil
}

// undoesUnconfirmed reports whether the change undoes one that was not confirmed. Each step of such an
// undo requires that the change is still pending.
func (zr *zoneRules) undoesUnconfirmed() bool {
	isStillPending := func(p record.Precondition) bool {
		return p.Kind == record.PreSettingIs && record.IsUnconfirmedSetting(p.Type)
	}
	return zr.ch.restoring && slices.ContainsFunc(zr.ch.preconditions, isStillPending)
}

// hasSignedSerial reports whether the change states a later serial for z, and brings a new signature of
// the SOA record. The state machine does not verify that signature.
func (zr *zoneRules) hasSignedSerial(z *zoneState) bool {
	if z.origin == contentRestored || z.external.serialReplaced {
		return false
	}

	soa := nameindex.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeSOA)
	numbers, _ := record.ParseSOA(soa.First())
	if !z.isNew() && !record.SerialLess(z.serial, numbers.Serial) {
		return false
	}

	previous := zr.apexSetBefore(z, record.TypeSOA).RRset(z.apex, record.TypeSOA).Sigs
	for it := soa.Sigs(); it.Next(); {
		if !record.HasRData(record.TypeRRSIG, previous, it.RData()) {
			return true
		}
	}
	return false
}

// apexSetBefore returns an RRset that was served at the apex of z before the change, or before the
// current independent op. It returns nil if there was none.
func (zr *zoneRules) apexSetBefore(z *zoneState, t record.Type) record.Set {
	id := z.id
	if z.isNew() {
		if !z.previous.wasCurrent {
			return nil
		}
		id = z.previous.id
	}

	zr.key = keyformat.AppendSet(zr.key[:0], keyformat.RRset, id, z.apexKey, t)
	if set := zr.valueBefore(zr.key); len(set) > 0 { // it is empty if this change has created the RRset
		return set
	}
	return nil
}

// enforcesValidation reports whether the setting record.ZoneValidation refuses invalid versions of a zone.
func (zr *zoneRules) enforcesValidation(z *zoneState) bool {
	policy := zr.zoneSettingValue(z.apexKey, record.ZoneValidation)
	return policy != nil && string(policy) != record.ValidationLog
}

// checkValidated refuses a new version of a zone that another server signs if record.ZoneValidation
// is enforced, but the proposer has not validated it: the setting or the signed version may have
// been unknown to it. The proposer declares the validation by record.ValidatedWith, or for a new
// zone by PreZoneAbsent. A Preview is exempt, since it is the input of the validation.
func (zr *zoneRules) checkValidated(z *zoneState) error {
	isPreviewOfChange := zr.signed.isPreview && zr.signed.scope == nil // not that of an entry
	if zr.level < record.ValidationLevel || isPreviewOfChange {
		return nil
	}
	if !z.isLive() || z.signing.ended {
		return nil
	}
	if !zr.enforcesValidation(z) || zr.clusterSigns(z.apexKey) {
		return nil
	}

	writes := zr.ch.touchedIn(z.id)
	isModified := len(writes) > 0 || z.isNew() || z.pending.has(raiseSerial|updateDigest)
	exempts := func(p record.Precondition) bool {
		return (p.DeclaresValidation() || p.Kind == record.PreZoneAbsent) && p.Name.Equal(z.apex)
	}
	if !isModified || slices.ContainsFunc(zr.ch.preconditions, exempts) {
		return nil
	}

	hasKeys := func(id uint32) bool { return nameindex.SetIn(zr.tree.Root, id, z.apexKey, record.TypeDNSKEY) != nil }
	dnskeyKey := keyformat.AppendSet(nil, keyformat.RRset, z.id, z.apexKey, record.TypeDNSKEY)
	writesKeys := func(u undoEntry) bool { return bytes.Equal(u.key, dnskeyKey) }
	hasOrHadKeys := hasKeys(z.id) || (z.previous.wasCurrent && hasKeys(z.previous.id))
	if hasOrHadKeys || slices.ContainsFunc(writes, writesKeys) {
		return refuse(record.ReasonNotValidated, z.apex)
	}
	return nil
}
