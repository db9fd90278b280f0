package zonecmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"net/http"
	"net/netip"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// soaPrimary is the MNAME of a zone, to which clients send DNS updates (RFC 2136 section 4).
type soaPrimary struct {
	apex, name record.Name
	addresses  []record.Op // add the addresses from the command line; empty: those of the nodes

	followsNodes bool // the cluster is to maintain the addresses
}

// parseMNAME parses NAME[=ADDRESS,...].
func parseMNAME(apex record.Name, text string) (soaPrimary, error) {
	names, addresses, err := zoneload.ParseNameServers(apex, []string{text})
	if err != nil {
		return soaPrimary{}, err
	}
	if names[0].Wildcard() {
		return soaPrimary{}, fmt.Errorf("%s is a wildcard; expected the name of a host", names[0])
	}
	return soaPrimary{apex: apex, name: names[0], addresses: addresses}, nil
}

// mnameChange is the command line of `eider zone mname`.
type mnameChange struct {
	zones []record.Name
	home  soaPrimary // for the zone that contains the name, if zones has it
}

func parseMNAMEChange(c *cli.Context) (m mnameChange, err error) {
	if m.zones, err = command.ParseZones(c, 2, 2, "ZONE and NAME"); err != nil || len(m.zones) == 0 {
		return m, err
	}

	// The name must have its addresses before other zones refer to it.
	argument := c.Args().Get(1)
	first := positionOfHome(m.zones, argument)
	m.zones[0], m.zones[first] = m.zones[first], m.zones[0]
	if m.home, err = parseMNAME(m.zones[0], argument); err != nil {
		return m, cmdline.Errorf(c, "NAME: %w", err)
	}

	m.home.followsNodes = c.Bool("follow-nodes")
	switch {
	case m.home.followsNodes && len(m.home.addresses) > 0:
		return m, cmdline.Errorf(c, "--follow-nodes uses the addresses of the nodes; omit =ADDRESS, and add others with `eider record add`")
	case m.home.followsNodes && c.IsSet("owner"):
		return m, cmdline.Errorf(c, "--follow-nodes gives the addresses the owner %s; omit --owner", record.OwnerNodes)
	}
	return m, nil
}

// positionOfHome returns the position of the closest zone that contains the name in NAME[=ADDRESS,...], or else 0.
func positionOfHome(zones []record.Name, argument string) int {
	text, _, _ := strings.Cut(argument, "=")
	name, err := zonefile.ParseName(text)
	if err != nil { // parseMNAME reports it
		return 0
	}

	for ; name != record.Root; name = name.Parent() {
		if i := slices.IndexFunc(zones, name.Equal); i >= 0 {
			return i
		}
	}
	return 0
}

func changeMNAMEs(ctx context.Context, c *cli.Context, node *client.Client, m mnameChange) error {
	change := func(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
		if apex == m.home.apex {
			return changeMNAME(ctx, c, node, m.home)
		}
		return changeMNAME(ctx, c, node, soaPrimary{apex: apex, name: m.home.name, followsNodes: m.home.followsNodes})
	}

	each := command.ForEachZone{
		Request: change, Changes: true, IsRepeatable: isRepeatable(c), SkipsExternallySigned: true,
		NeedsFirst: len(m.zones) > 0 && m.home.name.In(m.home.apex),
	}
	return each.Run(ctx, c, node, m.zones)
}

// inSOA returns a copy of SOA rdata with this MNAME, and the previous MNAME.
func (p soaPrimary) inSOA(soa []byte) (changed []byte, previous record.Name) {
	previous, length, _ := record.NameFromWire(soa)
	return append([]byte(p.name), soa[length:]...), previous
}

// addressOps returns the operations that add the addresses of the name, if it is in the zone.
// isCurrent reports whether the name is already the MNAME, whose addresses may be replaced.
func (p soaPrimary) addressOps(ctx context.Context, node *client.Client, read rrsetReader, isCurrent bool) ([]record.Op, error) {
	if !p.name.In(p.apex) {
		return nil, nil
	}

	// A name server is the usual MNAME, and keeps its own addresses.
	isServer, err := p.isNameServer(read)
	if err != nil || (isServer && len(p.addresses) == 0) {
		return nil, err
	}
	if err := p.checkName(ctx, node, read); err != nil {
		return nil, err
	}

	adds := p.addresses
	if len(adds) == 0 {
		addrs, err := queryAddresses(ctx, node, (*monitor.NodeStatus).UpdateAddrs,
			"an address that other hosts can reach on port 53; add one to its query_loc or public_addrs, or use NAME=ADDRESS,...")
		if err != nil {
			return nil, err
		}
		for _, addr := range addrs {
			adds = append(adds, zoneload.AddAddressOp(p.name, addr))
		}
	}

	existing, err := read.addresses(p.name)
	if err != nil {
		return nil, err
	}
	isSame := len(existing) == len(adds) && len(withoutAdded(existing, adds)) == 0
	if len(existing) > 0 && !isCurrent && !isSame {
		return nil, fmt.Errorf("%s has other addresses already; choose an unused name, or write NAME=ADDRESS,... to keep them", p.name)
	}
	return adds, nil
}

// withoutAdded returns those of the addresses that no operation adds.
func withoutAdded(addresses []netip.Addr, adds []record.Op) []netip.Addr {
	return slices.DeleteFunc(slices.Clone(addresses), func(addr netip.Addr) bool {
		return slices.ContainsFunc(adds, func(op record.Op) bool { return bytes.Equal(op.Data[0], addr.AsSlice()) })
	})
}

// addToNewZone adds the MNAME and its addresses to the operations that create the zone.
func (p soaPrimary) addToNewZone(ctx context.Context, node *client.Client, ops []record.Op) ([]record.Op, error) {
	if slices.ContainsFunc(ops, func(op record.Op) bool { return op.IsZoneSetting(record.ZoneSecondary) }) {
		return nil, errors.New("a secondary zone gets its SOA record from the primary")
	}
	addresses, err := p.addressOps(ctx, node, newZoneReader(ops), false)
	ops[0].Data[0], _ = p.inSOA(ops[0].Data[0])
	return append(ops, addresses...), err
}

func changeMNAME(ctx context.Context, c *cli.Context, node *client.Client, p soaPrimary) error {
	if _, err := node.Zone(ctx, p.apex); err != nil {
		return err
	}

	read := zoneReader(ctx, node, p.apex)
	soa, err := read(p.apex, record.TypeSOA)
	if err != nil {
		return err
	}
	if len(soa.Data) != 1 {
		return fmt.Errorf("zone %s has no SOA record", p.apex)
	}

	changed, previous := p.inSOA(soa.Data[0])
	numbers, _ := record.ParseSOA(changed)
	if previous != p.name {
		changed = record.WithSerial(changed, numbers.Serial+1)
	}
	change := record.Change{
		Pre: []record.Precondition{{Kind: record.PreRRsetAndTTL, Name: p.apex, Type: record.TypeSOA, Serial: soa.TTL, Data: soa.Data}},
		Ops: []record.Op{record.AddOp("", p.apex, record.TypeSOA, soa.TTL, changed)},
	}

	owner, err := p.followingOwner(ctx, node)
	switch {
	case err != nil:
		return err
	case owner != "" && len(p.addresses) == 0:
		return p.keepFollowing(ctx, c, node, change, owner)
	case p.followsNodes:
		return p.startFollowing(ctx, c, node, change, previous.Equal(p.name))
	}
	return p.setAddresses(ctx, c, node, change, previous.Equal(p.name))
}

// setAddresses makes the change of the SOA record, and gives the name fixed addresses.
func (p soaPrimary) setAddresses(ctx context.Context, c *cli.Context, node *client.Client, change record.Change, isCurrent bool) error {
	read := zoneReader(ctx, node, p.apex)
	adds, err := p.addressOps(ctx, node, read, isCurrent)
	if err != nil {
		return err
	}
	if len(adds) == 0 {
		_, err := proposeChange(ctx, c, node, change.Ops, change.Pre...)
		return err
	}

	existing, err := read.addresses(p.name)
	if err != nil {
		return err
	}

	status, err := proposeChange(ctx, c, node, append(change.Ops, p.replaceOps(existing, adds)...), change.Pre...)
	if status != record.OK {
		return err
	}

	if output.DryRunOf(c) == nil { // a dry run lists the differences
		for _, addr := range withoutAdded(existing, adds) {
			output.Notice(c, "removed the address %s of %s", addr, p.name)
		}
	}
	return err
}

// replaceOps returns the operations that replace the existing addresses of the name.
func (p soaPrimary) replaceOps(existing []netip.Addr, adds []record.Op) (ops []record.Op) {
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
		replace := record.ReplaceOp("", p.name, t, 0).WithFlags(record.OpKeepTTL)
		for _, add := range adds {
			if add.Type == t {
				replace.TTL = add.TTL
				replace.Data = append(replace.Data, add.Data...)
			}
		}
		if len(replace.Data) > 0 {
			ops = append(ops, replace)
		} else if slices.ContainsFunc(existing, func(addr netip.Addr) bool { return addr.Is4() == (t == record.TypeA) }) {
			ops = append(ops, record.RemoveRRsetOp("", p.name, t))
		}
	}
	return ops
}

// rrsetReader returns the records of a name and type in one zone, which may not exist yet.
type rrsetReader func(record.Name, record.Type) (record.RRset, error)

// zoneReader returns the reader of an existing zone.
func zoneReader(ctx context.Context, node *client.Client, apex record.Name) rrsetReader {
	return func(name record.Name, t record.Type) (set record.RRset, err error) {
		if !name.In(apex) {
			return set, nil
		}
		_, err = node.Records(ctx, client.Filter{Zone: apex, Name: name, Type: t}, func(r history.Record) error {
			data, err := zonefile.ParseRData(t, r.RData)
			set.TTL = r.TTL
			set.Data = append(set.Data, data)
			return err
		})
		return set, err
	}
}

// newZoneReader returns the reader of the zone that ops create.
func newZoneReader(ops []record.Op) rrsetReader {
	return func(name record.Name, t record.Type) (set record.RRset, _ error) {
		if t == record.TypeNS && name.Equal(ops[0].Name) {
			return record.RRset{Data: ops[0].Data[1:]}, nil
		}
		for _, op := range ops {
			if op.Kind == record.OpAdd && op.Type == t && op.Name.Equal(name) {
				set.Data = append(set.Data, op.Data...)
			}
		}
		return set, nil
	}
}

func (read rrsetReader) addresses(name record.Name) (list []netip.Addr, _ error) {
	for _, t := range [...]record.Type{record.TypeA, record.TypeAAAA} {
		set, err := read(name, t)
		if err != nil {
			return nil, err
		}
		for _, data := range set.Data {
			addr, _ := netip.AddrFromSlice(data)
			list = append(list, addr)
		}
	}
	return list, nil
}

// isNameServer reports whether the name is a name server of the zone.
func (p soaPrimary) isNameServer(read rrsetReader) (bool, error) {
	servers, err := read(p.apex, record.TypeNS)
	return slices.ContainsFunc(servers.Data, func(data []byte) bool { return p.name.Equal(record.Name(data)) }), err
}

// checkName returns an error if a name at or below the apex is a name server of the zone, or if the
// zone would not answer with its addresses.
func (p soaPrimary) checkName(ctx context.Context, node *client.Client, read rrsetReader) error {
	isServer, err := p.isNameServer(read)
	if err != nil {
		return err
	}
	if isServer {
		return fmt.Errorf("%s is a name server, and keeps its addresses; give only its name, or choose an unused name", p.name)
	}

	for name := p.name; !name.Equal(p.apex); name = name.Parent() {
		_, err := node.Zone(ctx, name)
		var refused *client.RequestError
		switch {
		case err == nil:
			return fmt.Errorf("%s belongs to the child zone %s; choose an unused name in %s itself", p.name, name, p.apex)
		case !errors.As(err, &refused) || refused.Status != http.StatusNotFound:
			return err
		}
		for t, owner := range map[record.Type]record.Name{record.TypeNS: name, record.TypeDNAME: name.Parent()} {
			set, err := read(owner, t)
			if err != nil {
				return err
			}
			if len(set.Data) > 0 {
				return fmt.Errorf("the %s record of %s would hide the addresses of %s; choose another name",
					zonefile.TypeString(t), owner, p.name)
			}
		}
	}
	return nil
}
