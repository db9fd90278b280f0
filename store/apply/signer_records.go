package apply

import (
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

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
	return (t.IsSignerOutput() || z.isApex(name) && t.IsKey()) && !z.isLoad() && ro.clusterSigns(z.apexKey)
}
