package apply

import (
	"bytes"
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/layout"
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/scan"
	"github.com/eider-dns/eider/store/tree"
)

// The cluster signs zones with the setting record.ZoneDNSSEC. The state machine does not generate
// signatures: the proposer of an entry appends signing changes (record.SignedBy) for the state
// after its changes. This file ensures that a signed zone only changes together with its
// signatures.

// clusterSigns reports whether the cluster signs the zone.
func (b *batchState) clusterSigns(apexKey []byte) bool {
	return b.counters.Signed > 0 && b.zoneSettingValue(apexKey, record.ZoneDNSSEC) != nil
}

// externallySigned reports whether the SOA of a zone has a signature that the cluster cannot renew
// for another serial.
func (b *batchState) externallySigned(apexKey []byte, soa record.Set) bool {
	return soa.SigCount() > 0 && !b.clusterSigns(apexKey)
}

// setSigning applies the zone setting ZoneDNSSEC. Any new value gives the zone a new serial and new
// signatures.
func (b *batchState) setSigning(z *zoneState, value []byte) {
	old := b.zoneSettingValue(z.apexKey, record.ZoneDNSSEC)
	if string(old) != string(value) {
		z.needsSerial = true
	}
	if old == nil && value != nil {
		b.startOwnSerials(z)
		b.counters.Signed++
		z.signingStarted = true
	} else if old != nil && value == nil {
		b.counters.Signed--
		z.signingEnded = true
	}
}

// hasClusterSignatures reports whether the content of a zone may have signatures of the cluster.
// This is so if the cluster signs the zone, or did until a change of the current entry, or if this
// change restored the zone and restoreContent restores its signatures.
func (b *batchState) hasClusterSignatures(apexKey []byte) bool {
	return b.clusterSigns(apexKey) || b.changedSignedZone(apexKey) != nil ||
		slices.ContainsFunc(b.ch.zones, func(z zoneState) bool { return (z.signingEnded || z.signedRoot != nil) && z.isApex(apexKey) })
}

// removeSignatures removes all records that the cluster's signing has generated from some content.
// It returns the previous state. Call savepoint before.
func (b *batchState) removeSignatures(id uint32, apexKey []byte) (signed *tree.Node) {
	signed = b.tree.Freeze()
	for _, space := range [...]byte{layout.NSEC, layout.NSEC3} {
		b.deleteSpace(space, id)
	}
	for key, set := range scan.SetsIn(signed, layout.RRset, id) {
		_, name, t, _ := layout.SplitSet(key)
		switch {
		case t.IsSignerOutput(), string(name) == string(apexKey) && t.IsKey():
			b.tree.Drop(key)
		case set.SigCount() > 0:
			owner, _ := record.NameFromKey(name)
			b.val = appendUnsigned(b.val[:0], set, owner, t)
			b.tree.Put(key, b.val)
		}
	}
	for key, set := range scan.SetsIn(signed, layout.InView, id) {
		if set.SigCount() > 0 {
			b.val = appendUnsigned(b.val[:0], set, record.Root, record.TypeView)
			b.tree.Put(key, b.val)
		}
	}
	return signed
}

// appendUnsigned appends the encoding of a set without its signatures.
func appendUnsigned(dst []byte, set record.Set, owner record.Name, t record.Type) []byte {
	unsigned := set.RRset(owner, t)
	unsigned.Sigs = nil
	return unsigned.Append(dst)
}

// isSignerSetting reports whether only the signer writes a setting.
func isSignerSetting(n record.ZoneSetting) bool {
	return n == record.ZoneSigning || n >= record.ZoneKey && n < record.ZoneKey+record.MaxZoneKeys
}

// checkSignerRecords refuses changes of the signer's records by others.
func (b *batchState) checkSignerRecords(tg *target, op *record.Op) error {
	switch {
	case op.Flags&record.OpSigner != 0:
		if !b.signing {
			return refuse(record.ReasonSignerOp, op.Kind, op.Owner, op.Type)
		}
		return nil
	case op.Kind == record.OpRemoveName || tg.z.isLoad || !b.clusterSigns(tg.z.apexKey):
		return nil
	case tg.t.IsSignerOutput():
		return refuse(record.ReasonSignerType, tg.z.apex, tg.t)
	case !tg.z.isApex(tg.name) || !tg.t.IsKey():
		return nil
	}
	own := b.ownKeys(tg.z.apexKey)
	if len(own) == 0 {
		return nil
	}
	if op.Kind == record.OpAdd || op.Kind == record.OpRemove {
		for _, d := range tg.data {
			if op.Kind == record.OpRemove && own.matches(tg.t, d) {
				return refuse(record.ReasonClusterKey, tg.t, tg.z.apex)
			}
		}
		return nil
	}
	if set := names.SetIn(b.tree.Root, tg.z.id, tg.name, tg.t); set != nil { // the other records are replaced
		for it := set.Data(); it.Next(); {
			if own.matches(tg.t, it.RData()) {
				return refuse(record.ReasonClusterKeys, tg.z.apex, tg.t)
			}
		}
	}
	return nil
}

// ownKeys contains the DNSKEY rdata of the keys that the cluster has.
type ownKeys [][]byte

func (b *batchState) ownKeys(apexKey []byte) (keys ownKeys) {
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if dnskey, private, ok := record.SplitZoneKey(b.zoneSettingValue(apexKey, n)); ok && len(private) > 0 {
			keys = append(keys, dnskey)
		}
	}
	return keys
}

// matches reports whether a record (record.Type.IsKey) belongs to one of the keys, or contains a
// request to the parent zone that only the signer may make.
func (keys ownKeys) matches(t record.Type, rdata []byte) bool {
	switch t {
	case record.TypeCDS:
		return string(rdata) == string(dnssec.DeleteCDS) || slices.ContainsFunc(keys, func(key []byte) bool {
			return len(rdata) > 3 && rdata[2] == dnssec.KeyAlgorithm(key) && uint16(rdata[0])<<8|uint16(rdata[1]) == dnssec.KeyTag(key)
		})
	case record.TypeCDNSKEY:
		if string(rdata) == string(dnssec.DeleteCDNSKEY) {
			return true
		}
	}
	return slices.ContainsFunc(keys, func(key []byte) bool { return string(key) == string(rdata) })
}

// keptByRemoveName reports whether OpRemoveName keeps an RRset because it belongs to the signer.
func (b *batchState) keptByRemoveName(z *zoneState, name []byte, t record.Type) bool {
	return (t.IsSignerOutput() || z.isApex(name) && t.IsKey()) && !z.isLoad && b.clusterSigns(z.apexKey)
}

// signsRRsets reports whether a change has ops that are only allowed in signing changes.
func signsRRsets(c *record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return op.Kind == record.OpSign || op.Kind.ChangesRecords() && op.Flags&record.OpSigner != 0
	})
}

// changedSignedZone returns the state of a signed zone that the current entry has changed, or nil.
func (b *batchState) changedSignedZone(apexKey []byte) *signedZoneChange {
	for i := range b.signedChanged {
		if b.signedChanged[i].apexKey == string(apexKey) {
			return &b.signedChanged[i]
		}
	}
	return nil
}

// touch applies OpTouch.
func (b *batchState) touch(op *record.Op) error {
	if op.Zone != "" || op.Type != 0 || op.TTL != 0 || op.Flags != 0 || len(op.Data) > 0 {
		return refuse(record.ReasonBadTouch, op.Kind)
	}
	b.name = op.Owner.AppendKey(b.name[:0])
	z := b.zoneAt(b.name)
	if z == nil {
		return refuse(record.ReasonNoSuchZone, op.Owner)
	}
	if !b.hasOwnSerials(z.apexKey) { // otherwise this would count as a change of a secondary zone
		z.recordOrigin(op.Flags)
	}
	z.needsSerial = true
	return nil
}

// recordSignedZones records the signed zones that a change has modified. It returns an error if the
// change must not modify one of them.
func (b *batchState) recordSignedZones() error {
	for i := range b.ch.zones {
		z := &b.ch.zones[i]
		if cause, is := b.unsignable[string(z.apexKey)]; is && z.changed && !z.isLoad {
			return refuseError(record.CauseSigning, cause)
		}
	}
	for i := range b.ch.zones {
		z := &b.ch.zones[i]
		if !z.changed || z.isLoad {
			continue
		}
		m := b.changedSignedZone(z.apexKey)
		isSigned := m != nil || z.signingEnded || b.clusterSigns(z.apexKey)
		if isSigned && b.signingScope != nil {
			b.signingScope.recordChange(z)
		}
		switch {
		case z.deleted:
			b.signedChanged = slices.DeleteFunc(b.signedChanged, func(m signedZoneChange) bool { return m.apexKey == string(z.apexKey) })
		case m != nil:
			*m = signedZoneChange{apexKey: m.apexKey}
		case isSigned:
			b.signedChanged = append(b.signedChanged, signedZoneChange{apexKey: string(z.apexKey)})
		}
	}
	return nil
}

// unsignedZones returns the signed zones that the current entry would leave without signatures for
// their serial, each with the reason. It returns nil if there are none.
func (b *batchState) unsignedZones() (zones unsignableZones) {
	for i := 0; i < len(b.signedChanged) && !b.isPreview; i++ {
		m := &b.signedChanged[i]
		if m.signed {
			continue
		}
		if zones == nil {
			zones = make(unsignableZones)
		}
		zones[m.apexKey] = record.NewReason(record.ReasonUnsigned)
		if m.refused != nil {
			zones[m.apexKey] = record.NewReason(record.ReasonUnsignedFor, m.refused)
		}
	}
	return zones
}

// checkValidated refuses a new version of a zone that another server signs if record.ZoneValidation
// is enforced, but the proposer has not validated it: the setting or the signed version may have
// been unknown to it. The proposer declares the validation by record.ValidatedWith, or for a new
// zone by PreZoneAbsent. A Preview is exempt, since it is the input of the validation.
func (b *batchState) checkValidated(z *zoneState) error {
	if b.level < record.ValidationLevel || b.isPreview && b.signingScope == nil || z.deleted || z.isLoad || z.signingEnded {
		return nil
	}
	policy := b.zoneSettingValue(z.apexKey, record.ZoneValidation)
	if policy == nil || string(policy) == record.ValidationLog || b.clusterSigns(z.apexKey) {
		return nil
	}
	writes := b.ch.touchedIn(z.id)
	isModified := len(writes) > 0 || z.created || z.needsSerial || z.digestChanged
	exempts := func(p record.Precondition) bool {
		return (p.DeclaresValidation() || p.Kind == record.PreZoneAbsent) && p.Owner.Equal(z.apex)
	}
	if !isModified || slices.ContainsFunc(b.ch.preconditions, exempts) {
		return nil
	}
	hasKeys := func(id uint32) bool { return names.SetIn(b.tree.Root, id, z.apexKey, record.TypeDNSKEY) != nil }
	keys := layout.AppendSet(nil, layout.RRset, z.id, z.apexKey, record.TypeDNSKEY)
	writesKeys := func(u undo) bool { return bytes.Equal(u.key, keys) }
	if hasKeys(z.id) || z.replacesPrevious && hasKeys(z.previousContent) || slices.ContainsFunc(writes, writesKeys) {
		return refuse(record.ReasonNotValidated, z.apex)
	}
	return nil
}
