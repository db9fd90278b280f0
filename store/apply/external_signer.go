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
	arrived        bool // it adds signatures or loads the zone, and is neither lenient nor a transfer
	serialReplaced bool // the load did not keep its serial
	reverseSet     bool // it sets record.ZoneReverse
}

// checkExternalSigner refuses changes after which the cluster itself would invalidate the
// signatures of another server: by replacing the serial that they cover, or by maintaining PTR
// records. Restores and rollbacks are lenient, so they remain possible.
func (b *batchState) checkExternalSigner(z *zoneState) error {
	v := z.external
	if b.level < record.Level7 || !z.isLive() || !v.arrived && !v.reverseSet {
		return nil
	}
	soa := names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeSOA)
	if !b.externallySigned(z.apexKey, soa) || z.signing.ended || names.SetIn(b.tree.Root, z.id, z.apexKey, record.TypeDNSKEY) == nil {
		return nil
	}
	numbers, _ := record.ParseSOA(soa.First())
	policy := b.zoneSettingValue(z.apexKey, record.ZoneValidation)
	switch {
	case string(b.zoneSettingValue(z.apexKey, record.ZoneReverse)) == record.ReverseAuto:
		return refuse(record.ReasonSignedReverse, z.apex)
	case !v.arrived:
	case policy != nil && string(policy) != record.ValidationLog: // the validation refuses it, and raises an alert
	case v.serialReplaced:
		return refuse(record.ReasonSignedSerial, z.apex, z.previous.serial)
	case !z.isNew() && len(b.ch.touchedIn(z.id)) > 0 && !record.SerialLess(z.serial, numbers.Serial):
		return refuse(record.ReasonSignedSerial, z.apex, z.serial)
	}
	return nil
}

// checkValidated refuses a new version of a zone that another server signs if record.ZoneValidation
// is enforced, but the proposer has not validated it: the setting or the signed version may have
// been unknown to it. The proposer declares the validation by record.ValidatedWith, or for a new
// zone by PreZoneAbsent. A Preview is exempt, since it is the input of the validation.
func (b *batchState) checkValidated(z *zoneState) error {
	if b.level < record.ValidationLevel || b.isPreview && b.signingScope == nil || !z.isLive() || z.signing.ended {
		return nil
	}
	policy := b.zoneSettingValue(z.apexKey, record.ZoneValidation)
	if policy == nil || string(policy) == record.ValidationLog || b.clusterSigns(z.apexKey) {
		return nil
	}
	writes := b.ch.touchedIn(z.id)
	isModified := len(writes) > 0 || z.isNew() || z.pending.has(raiseSerial|updateDigest)
	exempts := func(p record.Precondition) bool {
		return (p.DeclaresValidation() || p.Kind == record.PreZoneAbsent) && p.Owner.Equal(z.apex)
	}
	if !isModified || slices.ContainsFunc(b.ch.preconditions, exempts) {
		return nil
	}
	hasKeys := func(id uint32) bool { return names.SetIn(b.tree.Root, id, z.apexKey, record.TypeDNSKEY) != nil }
	keys := layout.AppendSet(nil, layout.RRset, z.id, z.apexKey, record.TypeDNSKEY)
	writesKeys := func(u undo) bool { return bytes.Equal(u.key, keys) }
	if hasKeys(z.id) || z.previous.wasCurrent && hasKeys(z.previous.id) || slices.ContainsFunc(writes, writesKeys) {
		return refuse(record.ReasonNotValidated, z.apex)
	}
	return nil
}
