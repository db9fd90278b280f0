package main

import (
	"context"
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/history"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// soaPrimary is the MNAME of a zone, to which clients send DNS updates (RFC 2136 section 4).
type soaPrimary struct {
	apex, name record.Name
	addresses  []record.Op // add the addresses from the command line; empty: those of the nodes
}

// parseMNAME parses NAME[=ADDRESS,...].
func parseMNAME(apex record.Name, text string) (soaPrimary, error) {
	names, addresses, err := parseNameServers(apex, []string{text})
	if err != nil {
		return soaPrimary{}, err
	}
	return soaPrimary{apex, names[0], addresses}, nil
}

func parseMNAMEChange(c *cli.Context) (p soaPrimary, err error) {
	apex, err := firstNameArg(c, "ZONE", 2, 2, "ZONE and NAME")
	if err != nil {
		return p, err
	}
	if p, err = parseMNAME(apex, c.Args().Get(1)); err != nil {
		return p, usageErrorf(c, "NAME: %w", err)
	}
	return p, nil
}

// inSOA returns a copy of SOA rdata with this MNAME, and the previous MNAME.
func (p soaPrimary) inSOA(soa []byte) (changed []byte, previous record.Name) {
	previous, length, _ := record.NameFromWire(soa)
	return append([]byte(p.name), soa[length:]...), previous
}

// addressOps returns the operations that add the addresses of the name, if it is in the zone.
// servers is the rdata of the zone's NS records. inUse reports whether the name has addresses that
// serve another purpose.
func (p soaPrimary) addressOps(ctx context.Context, node *client.Client, servers [][]byte, inUse bool) ([]record.Op, error) {
	if !p.name.In(p.apex) {
		return nil, nil
	}
	if inUse || slices.ContainsFunc(servers, func(data []byte) bool { return p.name.Equal(record.Name(data)) }) {
		return nil, fmt.Errorf("%s is a name server or has addresses already; choose an unused name", p.name)
	}
	adds := p.addresses
	if len(adds) == 0 {
		addrs, err := queryAddresses(ctx, node, (*monitor.NodeStatus).UpdateAddrs,
			"an address that other hosts can reach on port 53; add one to its query_loc, or use NAME=ADDRESS,...")
		if err != nil {
			return nil, err
		}
		for _, addr := range addrs {
			adds = append(adds, addAddressOp(p.name, addr))
		}
	}
	return adds, nil
}

// addToNewZone adds the MNAME and its addresses to the operations that create the zone.
func (p soaPrimary) addToNewZone(ctx context.Context, node *client.Client, ops []record.Op) ([]record.Op, error) {
	if slices.ContainsFunc(ops, func(op record.Op) bool { return op.Kind == record.OpZoneSetting && op.Type == record.ZoneSecondary }) {
		return nil, errors.New("a secondary zone gets its SOA record from the primary")
	}
	inUse := slices.ContainsFunc(ops, func(op record.Op) bool {
		return op.Kind == record.OpAdd && op.Owner.Equal(p.name) && (op.Type == record.TypeA || op.Type == record.TypeAAAA)
	})
	addresses, err := p.addressOps(ctx, node, ops[0].Data[1:], inUse)
	ops[0].Data[0], _ = p.inSOA(ops[0].Data[0])
	return append(ops, addresses...), err
}

// readRRset returns the records of a name and type.
func readRRset(ctx context.Context, node *client.Client, name record.Name, t record.Type) (set record.RRset, err error) {
	_, err = node.Records(ctx, client.Filter{Owner: name, Type: t}, func(r history.Record) error {
		data, err := zonefile.ParseRData(t, r.RData)
		set.TTL, set.Data = r.TTL, append(set.Data, data)
		return err
	})
	return set, err
}

func changeMNAME(ctx context.Context, c *cli.Context, node *client.Client, p soaPrimary) error {
	if _, err := node.Zone(ctx, p.apex); err != nil {
		return err
	}
	sets := map[record.Type]record.RRset{}
	for t, name := range map[record.Type]record.Name{
		record.TypeSOA: p.apex, record.TypeNS: p.apex, record.TypeA: p.name, record.TypeAAAA: p.name,
	} {
		if !name.In(p.apex) {
			continue
		}
		set, err := readRRset(ctx, node, name, t)
		if err != nil {
			return err
		}
		sets[t] = set
	}
	soa := sets[record.TypeSOA]
	if len(soa.Data) != 1 {
		return fmt.Errorf("zone %s has no SOA record", p.apex)
	}
	changed, previous := p.inSOA(soa.Data[0])
	numbers, _ := record.ParseSOA(changed)
	if previous != p.name {
		changed = record.WithSerial(changed, numbers.Serial+1)
	}
	hasAddresses := len(sets[record.TypeA].Data)+len(sets[record.TypeAAAA].Data) > 0
	addresses, err := p.addressOps(ctx, node, sets[record.TypeNS].Data, hasAddresses && !previous.Equal(p.name))
	if err != nil {
		return err
	}
	ops := []record.Op{{Kind: record.OpAdd, Owner: p.apex, Type: record.TypeSOA, TTL: soa.TTL, Data: [][]byte{changed}}}
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
		replace := record.Op{Kind: record.OpReplaceRRset, Flags: record.OpKeepTTL, Owner: p.name, Type: t}
		for _, add := range addresses {
			if add.Type == t {
				replace.TTL, replace.Data = add.TTL, append(replace.Data, add.Data...)
			}
		}
		if len(replace.Data) > 0 {
			ops = append(ops, replace)
		} else if len(sets[t].Data) > 0 {
			ops = append(ops, record.Op{Kind: record.OpRemoveRRset, Owner: p.name, Type: t})
		}
	}
	sameSOA := record.Precondition{Kind: record.PreRRsetAndTTL, Owner: p.apex, Type: record.TypeSOA, Serial: soa.TTL, Data: soa.Data}
	_, err = proposeChange(ctx, c, node, ops, sameSOA)
	return err
}
