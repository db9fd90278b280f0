package apply

import (
	"slices"

	"github.com/eider-dns/eider/store/dnssec"
	"github.com/eider-dns/eider/store/record"
)

// The cluster signs zones with the setting record.ZoneDNSSEC. The state machine does not generate
// signatures: the proposer of an entry appends signing changes (record.SignedBy) for the state
// after its changes. This file ensures that a signed zone only changes together with its
// signatures.

// signedZones tracks the signed zones that the current entry changes. Each needs a signing change
// after its last change. If one lacks it, the batch runs again with that zone in unsignable.
type signedZones struct {
	*transaction
	ch *changeState

	changed    []signedZoneChange
	unsignable unsignableZones // the entry must not change them
	isPreview  bool            // no signing changes follow, so none are required
	isProbe    bool            // see Preview.AcceptParts
	scope      *signingScope   // collects the work of the signer; nil except in PreviewEntry
}

// startEntry forgets the zones of the previous entry.
func (sz *signedZones) startEntry(unsignable unsignableZones) {
	sz.changed = sz.changed[:0]
	sz.unsignable = unsignable
}

// isActive reports whether any zone is signed, or was earlier in the entry.
func (sz *signedZones) isActive() bool {
	return sz.counters.Signed > 0 || len(sz.changed)+len(sz.unsignable) > 0
}

// hasClusterSignatures reports whether the content of a zone may have signatures of the cluster.
// This is so if the cluster signs the zone, or did until a change of the current entry, or if this
// change restored the zone and restoreContent restores its signatures.
func (sz *signedZones) hasClusterSignatures(apexKey []byte) bool {
	return sz.clusterSigns(apexKey) || sz.find(apexKey) != nil ||
		slices.ContainsFunc(sz.ch.zones, func(z zoneState) bool {
			return (z.signing.ended || z.signing.signedRoot != nil) && z.isApex(apexKey)
		})
}

// isSignerSetting reports whether only the signer writes a setting.
func isSignerSetting(n record.ZoneSetting) bool {
	return n == record.ZoneSigning || (n >= record.ZoneKey && n < record.ZoneKey+record.MaxZoneKeys)
}

// ownKeys contains the DNSKEY rdata of the keys that the cluster has.
type ownKeys [][]byte

// matches reports whether a record (record.Type.IsKey) belongs to one of the keys, or contains a
// request to the parent zone that only the signer may make.
func (keys ownKeys) matches(t record.Type, rdata []byte) bool {
	switch t {
	case record.TypeCDS:
		return string(rdata) == string(dnssec.DeleteCDS) || slices.ContainsFunc(keys, func(key []byte) bool {
			return len(rdata) > 3 && rdata[2] == dnssec.KeyAlgorithm(key) && keyTagOfDS(rdata) == dnssec.KeyTag(key)
		})
	case record.TypeCDNSKEY:
		if string(rdata) == string(dnssec.DeleteCDNSKEY) {
			return true
		}
	}
	return slices.ContainsFunc(keys, func(key []byte) bool { return string(key) == string(rdata) })
}

// signsRRsets reports whether a change has ops that are only allowed in signing changes.
func signsRRsets(c *record.Change) bool {
	return slices.ContainsFunc(c.Ops, func(op record.Op) bool {
		return op.Kind == record.OpSign || (op.Kind.ChangesRecords() && op.HasFlag(record.OpSigner))
	})
}

// find returns the state of a signed zone that the current entry has changed, or nil.
func (sz *signedZones) find(apexKey []byte) *signedZoneChange {
	for i := range sz.changed {
		if sz.changed[i].apexKey == string(apexKey) {
			return &sz.changed[i]
		}
	}
	return nil
}

// recordChange records the signed zones that a change has modified. It returns an error if the
// change must not modify one of them.
func (sz *signedZones) recordChange() error {
	// Refuse before recording anything, since a rollback does not restore sz.changed.
	for i := range sz.ch.zones {
		z := &sz.ch.zones[i]
		if cause, is := sz.unsignable[string(z.apexKey)]; is && z.effect.newVersion && !z.isLoad() {
			return refuseError(record.CauseSigning, cause)
		}
	}

	for i := range sz.ch.zones {
		z := &sz.ch.zones[i]
		if !z.effect.newVersion || z.isLoad() {
			continue
		}

		tracked := sz.find(z.apexKey)
		isSigned := tracked != nil || z.signing.ended || sz.clusterSigns(z.apexKey)
		if isSigned && sz.scope != nil {
			sz.scope.recordChange(z)
		}

		switch {
		case z.isGone():
			sz.changed = slices.DeleteFunc(sz.changed, func(tracked signedZoneChange) bool { return tracked.apexKey == string(z.apexKey) })
		case tracked != nil:
			// Earlier signing changes do not cover the new serial.
			*tracked = signedZoneChange{apexKey: tracked.apexKey}
		case isSigned:
			sz.changed = append(sz.changed, signedZoneChange{apexKey: string(z.apexKey)})
		}
	}
	return nil
}

// unsignedZones returns the signed zones that the current entry would leave without signatures for
// their serial, each with the reason. It returns nil if there are none.
func (sz *signedZones) unsignedZones() (zones unsignableZones) {
	if sz.isPreview {
		return nil
	}

	for i := range sz.changed {
		tracked := &sz.changed[i]
		if tracked.signed {
			continue
		}

		if zones == nil {
			zones = make(unsignableZones)
		}
		zones[tracked.apexKey] = record.NewReason(record.ReasonUnsigned)
		if tracked.refused != nil {
			zones[tracked.apexKey] = record.NewReason(record.ReasonUnsignedFor, tracked.refused)
		}
	}
	return zones
}
