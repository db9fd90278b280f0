package zonecmd

import (
	"context"
	"fmt"
	"net/netip"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/autorecords/reverse"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// newZone is a zone to create.
type newZone struct {
	apex      record.Name
	servers   []record.Name // of the NS records
	addresses []record.Op   // add the addresses of the servers
	mname     soaPrimary    // zero for the default
	rname     record.Name   // mailbox in the SOA; "" for the default
	settings  []record.Op
	networks  []netip.Prefix // get reverse zones
	reverse   []record.Op    // the setting reverse=, if it applies to those zones
}

// parseNewZones returns the zone that the command line names, or the reverse zones of its network.
func parseNewZones(c *cli.Context) (zones []newZone, err error) {
	if err := cmdline.CheckArgs(c, 1, -1, "ZONE"); err != nil {
		return nil, err
	}
	apexes, err := zoneload.ParseNewApexes(c.Args().First())
	if err != nil {
		return nil, cmdline.Errorf(c, "ZONE: %w", err)
	}
	if len(apexes) > 1 && (c.Bool("if-absent") || c.IsSet("reverse")) {
		return nil, cmdline.Errorf(c, "%s has %d reverse zones; with --if-absent or --reverse, create one at a time",
			c.Args().First(), len(apexes))
	}
	for _, apex := range apexes {
		z, err := parseNewZone(c, apex)
		if err != nil {
			return nil, err
		}
		zones = append(zones, z)
	}
	return zones, nil
}

func parseNewZone(c *cli.Context, apex record.Name) (z newZone, err error) {
	z.apex = apex
	if z.settings, err = zoneconfig.ParseSettings(z.apex, c.Args().Tail()); err != nil {
		return z, cmdline.Errorf(c, "%w", err)
	}

	if z.servers, z.addresses, err = zoneload.ParseNameServers(z.apex, c.StringSlice("ns")); err != nil {
		return z, cmdline.Errorf(c, "--ns: %w", err)
	}
	if c.IsSet("mname") {
		if z.mname, err = parseMNAME(z.apex, c.String("mname")); err != nil {
			return z, cmdline.Errorf(c, "--mname: %w", err)
		}
	}

	for _, text := range c.StringSlice("reverse") {
		network, err := zoneload.ParseReverseNetwork(text)
		if err != nil {
			return z, cmdline.Errorf(c, "--reverse: %w", err)
		}
		if !slices.Contains(z.networks, network) {
			z.networks = append(z.networks, network)
		}
	}

	// With --reverse, the setting reverse= is meant for the reverse zones.
	at := slices.IndexFunc(z.settings, func(op record.Op) bool { return op.Type == record.ZoneReverse })
	if at >= 0 && len(z.networks) > 0 {
		z.reverse = []record.Op{z.settings[at]}
		if !zonefile.IsReverse(z.apex) {
			z.settings = slices.Delete(z.settings, at, at+1)
		}
	}

	if text := c.String("rname"); text != "" {
		z.rname, err = cmdline.ParseName(c, "--rname", zonefile.MailboxName(text))
	}
	return z, err
}

// ops returns the operations that create the zone and its reverse zones.
func (z *newZone) ops(ctx context.Context, node *client.Client, t *zoneconfig.Template, flags uint8) ([]record.Op, error) {
	ops, err := t.Zone(z.apex, z.servers, z.rname, z.settings...)
	if err != nil {
		return nil, err
	}
	ops[0].Flags |= flags
	ops = append(ops, z.addresses...)
	if z.mname.name != "" {
		if ops, err = z.mname.addToNewZone(ctx, node, ops); err != nil {
			return nil, fmt.Errorf("--mname: %w", err)
		}
	}
	for _, network := range z.networks {
		for _, apex := range reverse.ZonesOf(network) {
			defaults, err := t.DefaultSettings(apex)
			if err != nil {
				return nil, err
			}
			ops = slices.Concat(ops, reverseZoneOps(apex, ops[0], z.addresses, z.reverse), defaults)
		}
	}
	return ops, nil
}

func createZones(ctx context.Context, c *cli.Context, node *client.Client, zones []newZone) error {
	list, err := client.RouteTemplates.Call(ctx, node, nil, client.NoBody{})
	if err != nil {
		return err
	}
	t, err := zoneconfig.TemplateForNewZone(list, c.String("template"))
	if err != nil {
		return err
	}

	var flags uint8
	if c.Bool("if-absent") {
		flags = record.OpIfAbsent
	}
	var ops []record.Op
	for i := range zones {
		more, err := zones[i].ops(ctx, node, &t, flags)
		if err != nil {
			return err
		}
		ops = append(ops, more...)
	}
	if err := proposeZoneChange(ctx, c, node, ops); err != nil {
		return err
	}

	if output.IsTerminal(c.App.ErrWriter) && createsManualReverseZone(ops) {
		output.Notice(c, "to let the PTR records follow your A and AAAA records, run `eider zone set ZONE reverse=auto`")
	}
	return nil
}

// createsManualReverseZone reports whether ops create a reverse zone, and leave the source of its records open.
func createsManualReverseZone(ops []record.Op) bool {
	createsReverseZone := func(op record.Op) bool { return op.Kind == record.OpZoneCreate && zonefile.IsReverse(op.Name) }
	setsSource := func(op record.Op) bool {
		return op.Kind == record.OpZoneSetting && (op.Type == record.ZoneReverse || op.Type == record.ZoneSecondary)
	}
	return slices.ContainsFunc(ops, createsReverseZone) && !slices.ContainsFunc(ops, setsSource)
}

// reverseZoneOps returns the operations that create a reverse zone. The zone has the SOA record and
// the name servers of the zone that create creates, and PTR records for those addresses of the name
// servers that belong in it. If settings contains reverse=auto, the leader adds these records
// instead.
func reverseZoneOps(apex record.Name, create record.Op, addresses, settings []record.Op) []record.Op {
	create.Name = apex
	ops := []record.Op{create}
	for _, op := range settings {
		op.Name = create.Name
		if len(op.Data) > 0 {
			return append(ops, op)
		}
	}
	for _, op := range addresses {
		addr, _ := netip.AddrFromSlice(op.Data[0])
		if owner, ok := reverse.NameIn(apex, addr); ok {
			ops = append(ops, record.AddOp("", owner, record.TypePTR, op.TTL, []byte(op.Name)))
		}
	}
	return ops
}
