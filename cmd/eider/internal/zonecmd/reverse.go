package zonecmd

import (
	"net/netip"

	"github.com/eider-dns/eider/nameserver/reverse"
	"github.com/eider-dns/eider/store/record"
)

// reverseZoneOps returns the operations that create a reverse zone. The zone has the SOA record and
// the name servers of the zone that create creates, and PTR records for those addresses of the name
// servers that belong in it. If settings contains reverse=auto, the leader adds these records
// instead.
func reverseZoneOps(apex record.Name, create record.Op, addresses, settings []record.Op) []record.Op {
	create.Owner = apex
	ops := []record.Op{create}
	for _, op := range settings {
		op.Owner = create.Owner
		if len(op.Data) > 0 {
			return append(ops, op)
		}
	}
	for _, op := range addresses {
		addr, _ := netip.AddrFromSlice(op.Data[0])
		if owner, ok := reverse.NameIn(apex, addr); ok {
			ops = append(ops,
				record.Op{Kind: record.OpAdd, Owner: owner, Type: record.TypePTR, TTL: op.TTL, Data: [][]byte{[]byte(op.Owner)}})
		}
	}
	return ops
}
