package apply

import (
	"encoding/json"
	"slices"

	"github.com/eider-dns/eider/store/internal/nameindex"
	"github.com/eider-dns/eider/store/record"
)

// applySigning applies a change that signs the results of previous changes in the same entry. Its
// first precondition names the zone and the serial for which the signatures were made.
func (b *batchState) applySigning(c *record.Change) record.Result {
	if len(c.Pre) == 0 || c.Pre[0].Kind != record.PreSerialIs || !c.Pre[0].Name.Valid() {
		return b.result(refuse(record.ReasonSigningNoSerial))
	}

	b.name = c.Pre[0].Name.AppendKey(b.name[:0])
	zone := b.signed.find(b.name)
	if zone == nil {
		return b.result(refuse(record.ReasonSigningNotMoved, c.Pre[0].Name))
	}

	b.ch.signing = true
	if err := b.applyAndCheckSigning(c, zone); err != nil {
		b.rollback()
		if zone.refused == nil {
			zone.refused = err
		}
		return b.result(err)
	}

	// A zone may need several signing changes, and is signed only if none was refused.
	zone.signed = zone.refused == nil
	return b.changeResult()
}

// applyAndCheckSigning is applyAndCheck for a signing change of a zone.
func (b *batchState) applyAndCheckSigning(c *record.Change, zone *signedZoneChange) error {
	for i := range c.Ops {
		if op := &c.Ops[i]; !isSigningOp(op) {
			return refuse(record.ReasonSigningOp, op.Kind)
		}
	}
	if err := b.preconditions.check(c.Pre); err != nil {
		return err
	}

	for i := range c.Ops {
		if err := b.applyOp(&c.Ops[i]); err != nil {
			return err
		}
	}
	return b.diffs.finishSigning(zone)
}

// isSigningOp reports whether an op is allowed in a signing change.
func isSigningOp(op *record.Op) bool {
	if op.Kind == record.OpSign {
		return true
	}

	changesRRset := op.Kind.ChangesRecords() && op.Kind != record.OpRemoveName
	return op.HasFlag(record.OpSigner) && (changesRRset || op.Kind == record.OpZoneSetting)
}

// hasNothingToUnsign reports whether a value of ZoneDNSSEC disables signing in a zone without keys
// and signatures. Storing it would cost one serial, and its removal by the leader another.
func (so *settingOps) hasNothingToUnsign(z *zoneState, value []byte) bool {
	if so.level < nothingToUnsignLevel || so.clusterSigns(z.apexKey) {
		return false
	}

	var policy struct{ Off, Force bool } // see signer.Policy; Force also removes the DS RRset from the parent zone
	if json.Unmarshal(value, &policy) != nil || !policy.Off || policy.Force {
		return false
	}

	if slices.ContainsFunc(so.ch.ops, func(op record.Op) bool { return op.HasFlag(record.OpSigner) }) {
		return false // a restore adds the keys in the same change
	}

	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if so.zoneSettingValue(z.apexKey, n) != nil {
			return false
		}
	}

	soa := nameindex.SetIn(so.tree.Root, z.id, z.apexKey, record.TypeSOA)
	return soa != nil && soa.SigCount() == 0 && nameindex.SetIn(so.tree.Root, z.id, z.apexKey, record.TypeDNSKEY) == nil
}

// checkSignerRecords refuses changes of the signer's records by others.
func (ro *recordOps) checkSignerRecords(tg *target, op *record.Op) error {
	switch {
	case op.HasFlag(record.OpSigner):
		if !ro.ch.signing {
			return refuse(record.ReasonSignerOp, op.Kind, op.Name, op.Type)
		}
		return nil
	case op.Kind == record.OpRemoveName || tg.z.isLoad() || !ro.clusterSigns(tg.z.apexKey):
		return nil
	case tg.t.IsSignerOutput():
		return refuse(record.ReasonSignerType, tg.z.apex, tg.t)
	case !tg.z.isApex(tg.name) || !tg.t.IsKey():
		return nil
	}

	own := ro.ownKeys(tg.z.apexKey)
	if len(own) == 0 {
		return nil
	}

	set := nameindex.SetIn(ro.tree.Root, tg.z.id, tg.name, tg.t)
	setsTTL := op.Kind == record.OpAdd && !tg.keepTTL && ro.level >= keyTTLWarningLevel
	if setsTTL && set != nil && set.TTL() != tg.ttl {
		ro.ch.warning = record.NewReason(record.ReasonWarnKeyTTL, tg.t, tg.z.apex)
	}

	if op.Kind == record.OpAdd || op.Kind == record.OpRemove {
		for _, d := range tg.data {
			if op.Kind == record.OpRemove && own.matches(tg.t, d) {
				return refuse(record.ReasonClusterKey, tg.t, tg.z.apex)
			}
		}
		return nil
	}

	if set != nil { // the other records are replaced
		for it := set.Data(); it.Next(); {
			if own.matches(tg.t, it.RData()) {
				return refuse(record.ReasonClusterKeys, tg.z.apex, tg.t)
			}
		}
	}
	return nil
}

// keptByRemoveName reports whether OpRemoveName keeps an RRset because it belongs to the signer.
func (ro *recordOps) keptByRemoveName(z *zoneState, name []byte, t record.Type) bool {
	return record.MadeBySigning(t, z.isApex(name)) && !z.isLoad() && ro.clusterSigns(z.apexKey)
}
