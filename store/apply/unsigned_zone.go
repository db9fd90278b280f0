package apply

import (
	"encoding/json"
	"slices"

	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// hasNothingToUnsign reports whether a value of ZoneDNSSEC disables signing in a zone without keys
// and signatures. Storing it would cost one serial, and its removal by the leader another.
func (so *settingOps) hasNothingToUnsign(z *zoneState, value []byte) bool {
	if so.level < record.Level8 || so.clusterSigns(z.apexKey) {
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
