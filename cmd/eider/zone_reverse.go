package main

import (
	"fmt"
	"net/netip"

	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/store/record"
)

// parseReverseNetwork parses a value of --reverse: a network that corresponds to one reverse zone.
func parseReverseNetwork(text string) (netip.Prefix, error) {
	network, err := netip.ParsePrefix(text)
	bits := network.Bits()
	switch {
	case err != nil:
		return network, fmt.Errorf("invalid network %q; for example 192.168.1.0/24 or fd00:1::/64", text)
	case network.Addr().Is4() && bits != 8 && bits != 16 && bits != 24:
		return network, fmt.Errorf("%s is not one reverse zone; use /8, /16 or /24, and repeat the option for several zones", text)
	case bits%4 != 0 || bits == 0 || bits == 128:
		return network, fmt.Errorf("%s is not one reverse zone; use a prefix length that is a multiple of 4, from /4 to /124", text)
	}
	return network.Masked(), nil
}

// reverseZoneOps returns the operations that create the reverse zone of a network. The zone has the
// name servers and the mailbox of the zone that create creates, and PTR records for those addresses
// of the name servers that are in the network. If settings contains reverse=auto, the leader adds
// these records instead.
func reverseZoneOps(network netip.Prefix, create record.Op, addresses, settings []record.Op) []record.Op {
	create.Owner = record.MustName(diagnose.ReverseName(network) + ".")
	ops := []record.Op{create}
	for _, op := range settings {
		op.Owner = create.Owner
		if len(op.Data) > 0 {
			return append(ops, op)
		}
	}
	for _, op := range addresses {
		if addr, _ := netip.AddrFromSlice(op.Data[0]); network.Contains(addr) {
			owner := record.MustName(diagnose.ReverseName(netip.PrefixFrom(addr, addr.BitLen())) + ".")
			ops = append(ops,
				record.Op{Kind: record.OpAdd, Owner: owner, Type: record.TypePTR, TTL: op.TTL, Data: [][]byte{[]byte(op.Owner)}})
		}
	}
	return ops
}
