package apply

import (
	"github.com/eider-dns/eider/store/names"
	"github.com/eider-dns/eider/store/record"
)

// zoneRules checks whole zones after the last op. It writes nothing.
type zoneRules struct {
	*transaction
	ch      *changeState
	serials *serialAssigner
	signed  *signedZones
}

// checkApex refuses a zone without a name server (RFC 1034 section 4.2.1).
func (zr *zoneRules) checkApex(z *zoneState) error {
	if !z.pending.has(checkApexNS) || !z.isLive() {
		return nil
	}
	if names.SetIn(zr.tree.Root, z.id, z.apexKey, record.TypeNS) == nil {
		return refuse(record.ReasonLastNS, z.apex)
	}
	return nil
}
