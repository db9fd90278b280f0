package main

import (
	"fmt"
	"net/netip"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/nameserver/reverse"
	"github.com/eider-dns/eider/store/record"
)

// parseReverseNetwork parses a network that is to get reverse zones.
func parseReverseNetwork(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	if err != nil || network.Bits() == 0 || network.IsSingleIP() {
		return network, fmt.Errorf("invalid network %q; for example 192.168.1.0/24 or fd00:1::/64", text)
	}
	return network.Masked(), nil
}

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

// noteClassless prints what the reverse zone of a network needs if it is classless.
func noteClassless(c *cli.Context, network netip.Prefix) {
	if !network.Addr().Is4() || network.Bits() <= 24 {
		return
	}
	apex := reverse.ZonesOf(network)[0]
	printNotice(c, "zone %s is classless (RFC 2317): resolvers find its records only through CNAME records in %s; "+
		"in a private network, create the zone of %s instead",
		apex, apex.Parent(), netip.PrefixFrom(network.Addr(), 24).Masked())
}
