package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// externalVersion records what a change does that may conflict with the signatures of another
// server.
type externalVersion struct {
	arrived        bool // a client delivers a version: it adds signatures or loads the zone, and not leniently
	serialReplaced bool // the load did not keep its serial
	reverseSet     bool // it sets record.ZoneReverse
}

// checkExternalSigner refuses changes after which the cluster itself would invalidate the
// signatures of another server: by replacing the serial that they cover, or by maintaining PTR
// records. Restores and rollbacks are lenient, so they remain possible.
func (zr *zoneRules) checkExternalSigner(z *zoneState) error {
	if zr.level < externalSignerLevel || !z.isLive() {
		return nil
	}
	version := z.external
	if !version.arrived && !version.reverseSet {
		return nil
	}

	soa := names.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeSOA)
	if !zr.externallySigned(z.apexKey, soa) || z.signing.ended || names.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeDNSKEY) == nil {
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
		return (p.DeclaresValidation() || p.Kind == record.PreZoneAbsent) && p.Owner.Equal(z.apex)
	}
	if !isModified || slices.ContainsFunc(zr.ch.preconditions, exempts) {
		return nil
	}

	hasKeys := func(id uint32) bool { return names.SetIn(zr.tree.Root, id, z.apexKey, record.TypeDNSKEY) != nil }
	dnskeyKey := layout.AppendSet(nil, layout.RRset, z.id, z.apexKey, record.TypeDNSKEY)
	writesKeys := func(u undoEntry) bool { return bytes.Equal(u.key, dnskeyKey) }
	hasOrHadKeys := hasKeys(z.id) || (z.previous.wasCurrent && hasKeys(z.previous.id))
	if hasOrHadKeys || slices.ContainsFunc(writes, writesKeys) {
		return refuse(record.ReasonNotValidated, z.apex)
	}
	return nil
}
