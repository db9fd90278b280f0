package apply

import (
	"encoding/json"
	"slices"

	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// signingChange applies a change that signs the results of previous changes in the same entry.
func (b *batchState) signingChange(c *record.Change) record.Result {
	if len(c.Pre) == 0 || c.Pre[0].Kind != record.PreSerialIs || !c.Pre[0].Owner.Valid() {
		return b.result(refuse(record.ReasonSigningNoSerial))
	}
	b.name = c.Pre[0].Owner.AppendKey(b.name[:0])
	m := b.signed.find(b.name)
	if m == nil {
		return b.result(refuse(record.ReasonSigningNotMoved, c.Pre[0].Owner))
	}
	b.ch.signing = true
	defer func() { b.ch.signing = false }()
	err := checkSigning(c)
	if err == nil {
		err = b.preconditions.check(c.Pre)
	}
	for i := 0; i < len(c.Ops) && err == nil; i++ {
		err = b.applyOp(&c.Ops[i])
	}
	if err == nil {
		err = b.diffs.finishSigning(m)
	}
	if err != nil {
		b.rollback()
		if m.refused == nil {
			m.refused = err
		}
		return b.result(err)
	}
	// A zone may need several signing changes, and is signed only if none was refused.
	m.signed = m.refused == nil
	return b.changeResult()
}

// checkSigning refuses ops that are not allowed in signing changes.
func checkSigning(c *record.Change) error {
	for i := range c.Ops {
		op := &c.Ops[i]
		allowed := op.Kind == record.OpSign ||
			op.Flags&record.OpSigner != 0 && (op.Kind.ChangesRecords() && op.Kind != record.OpRemoveName || op.Kind == record.OpZoneSetting)
		if !allowed {
			return refuse(record.ReasonSigningOp, op.Kind)
		}
	}
	return nil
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
	if slices.ContainsFunc(so.ch.ops, func(op record.Op) bool { return op.Flags&record.OpSigner != 0 }) {
		return false // a restore adds the keys in the same change
	}
	for n := record.ZoneKey; n < record.ZoneKey+record.MaxZoneKeys; n++ {
		if so.zoneSettingValue(z.apexKey, n) != nil {
			return false
		}
	}
	soa := names.SetIn(so.tree.Root, z.id, z.apexKey, record.TypeSOA)
	return soa != nil && soa.SigCount() == 0 && names.SetIn(so.tree.Root, z.id, z.apexKey, record.TypeDNSKEY) == nil
}

// checkSignerRecords refuses changes of the signer's records by others.
func (ro *recordOps) checkSignerRecords(tg *target, op *record.Op) error {
	switch {
	case op.Flags&record.OpSigner != 0:
		if !ro.ch.signing {
			return refuse(record.ReasonSignerOp, op.Kind, op.Owner, op.Type)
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
	if op.Kind == record.OpAdd || op.Kind == record.OpRemove {
		for _, d := range tg.data {
			if op.Kind == record.OpRemove && own.matches(tg.t, d) {
				return refuse(record.ReasonClusterKey, tg.t, tg.z.apex)
			}
		}
		return nil
	}
	if set := names.SetIn(ro.tree.Root, tg.z.id, tg.name, tg.t); set != nil { // the other records are replaced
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
	return (t.IsSignerOutput() || (z.isApex(name) && t.IsKey())) && !z.isLoad() && ro.clusterSigns(z.apexKey)
}
