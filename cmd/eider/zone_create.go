package main

import (
	"context"
	"fmt"
	"net/netip"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/diagnose"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/cluster/zoneload"
	"github.com/eider-dns/eider/nameserver/reverse"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile"
)

// parseNameServers parses the values of --ns, NAME[=ADDRESS,...]. It returns the names, and
// operations that add the addresses.
func parseNameServers(apex record.Name, list []string) (servers []record.Name, addresses []record.Op, err error) {
	for _, text := range list {
		name, after, given := strings.Cut(text, "=")
		if _, err := netip.ParseAddr(name); err == nil {
			return nil, nil, fmt.Errorf("%s is an address; expected a name, for example ns1.%s=%s",
				name, strings.TrimSuffix(apex.String(), "."), name)
		}
		if before, _, several := strings.Cut(name, ","); several {
			return nil, nil, fmt.Errorf("invalid name %q; use --ns once for each name server, first: --ns %s", name, before)
		}
		server, err := zonefile.ParseName(name)
		switch {
		case err != nil:
			return nil, nil, err
		case diagnose.LooksUnqualified(server) && !strings.HasSuffix(name, "."):
			return nil, nil, fmt.Errorf("%s is a top-level name, since names are absolute; did you mean %s?",
				server, diagnose.Qualify(server, apex))
		case given && !server.In(apex):
			return nil, nil, fmt.Errorf("%s is not in %s, so its addresses belong to another zone; omit them", name, apex)
		case slices.ContainsFunc(servers, server.Equal):
			return nil, nil, fmt.Errorf("duplicate name server %s", name)
		}
		servers = append(servers, server)
		if !given {
			continue
		}
		for _, text := range strings.Split(after, ",") {
			addr, err := netip.ParseAddr(text)
			if err != nil || addr.Zone() != "" {
				return nil, nil, fmt.Errorf("invalid address %q of %s; for example %s=192.0.2.1,2001:db8::1", text, name, name)
			}
			addresses = append(addresses, addAddressOp(server, addr))
		}
	}
	return servers, addresses, nil
}

func addAddressOp(name record.Name, addr netip.Addr) record.Op {
	t := record.TypeAAAA
	if addr.Is4() {
		t = record.TypeA
	}
	return record.Op{Kind: record.OpAdd, Owner: name, Type: t, TTL: zoneconfig.DefaultTTL, Data: [][]byte{addr.AsSlice()}}
}

// proposeChange proposes operations as one change and prints the result. With --wait it then waits
// for the secondaries.
func proposeChange(
	ctx context.Context, c *cli.Context, node *client.Client, ops []record.Op, pre ...record.Precondition,
) (record.Status, error) {
	change := record.Change{Pre: pre, Ops: ops}
	results, err := changeOptions(c).WrapProposer(node).Propose(ctx, []record.Change{change})
	if err != nil {
		return 0, err
	}
	res := &results[0]
	if res.Status == record.NotFound && ops[0].Kind == record.OpZoneSetting { // a setting to remove was not set
		res.Status = record.Unchanged
	}
	a := lineAnswer{Status: res.Status.String(), Index: res.Index, Change: res.Change, Reason: res.Reason}
	for _, z := range res.Zones {
		a.Zones = append(a.Zones, zoneSerial{z.Zone.String(), z.Serial})
	}
	if res.Status == record.NotFound && a.Reason == "" {
		a.Reason = "no such zone; `eider zone list` lists the existing zones, and with --deleted those that can be restored"
	}
	if err := printResult(c, a, formatResult(fmt.Sprintf("%s index=%d", a.Status, a.Index), a.Zones, a.Change, a.Reason)); err != nil {
		return res.Status, err
	}
	return res.Status, waitForSecondaries(c, node, changedZones(&change, a.Zones)...)
}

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
	if err := checkArgs(c, 1, -1, "ZONE"); err != nil {
		return nil, err
	}
	apexes, err := parseNewApexes(c.Args().First())
	if err != nil {
		return nil, usageErrorf(c, "ZONE: %w", err)
	}
	if len(apexes) > 1 && (c.Bool("if-absent") || c.IsSet("reverse")) {
		return nil, usageErrorf(c, "%s has %d reverse zones; with --if-absent or --reverse, create one at a time",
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

// parseNewApexes parses the name of a zone, or a network.
func parseNewApexes(text string) ([]record.Name, error) {
	address, length, hasLength := strings.Cut(text, "/")
	if _, err := netip.ParseAddr(address); err != nil || !hasLength || strings.Contains(length, ".") {
		apex, err := zoneload.ParseNewZone(text)
		return []record.Name{apex}, err
	}
	network, err := parseReverseNetwork(text)
	if err != nil {
		return nil, err
	}
	return reverse.ZonesOf(network), nil
}

func parseNewZone(c *cli.Context, apex record.Name) (z newZone, err error) {
	z.apex = apex
	if z.settings, err = zoneconfig.ParseSettings(z.apex, c.Args().Tail()); err != nil {
		return z, usageErrorf(c, "%w", err)
	}
	if z.servers, z.addresses, err = parseNameServers(z.apex, c.StringSlice("ns")); err != nil {
		return z, usageErrorf(c, "--ns: %w", err)
	}
	if c.IsSet("mname") {
		if z.mname, err = parseMNAME(z.apex, c.String("mname")); err != nil {
			return z, usageErrorf(c, "--mname: %w", err)
		}
	}
	for _, text := range c.StringSlice("reverse") {
		network, err := parseReverseNetwork(text)
		if err != nil {
			return z, usageErrorf(c, "--reverse: %w", err)
		}
		if !slices.Contains(z.networks, network) {
			z.networks = append(z.networks, network)
		}
	}
	at := slices.IndexFunc(z.settings, func(op record.Op) bool { return op.Type == record.ZoneReverse })
	if at >= 0 && len(z.networks) > 0 {
		z.reverse = []record.Op{z.settings[at]}
		if !zonefile.IsReverse(z.apex) {
			z.settings = slices.Delete(z.settings, at, at+1)
		}
	}
	if text := c.String("rname"); text != "" {
		z.rname, err = parseNameArg(c, "--rname", strings.Replace(text, "@", ".", 1))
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
			ops = append(ops, reverseZoneOps(apex, ops[0], z.addresses, z.reverse)...)
		}
	}
	return ops, nil
}

func createZones(ctx context.Context, c *cli.Context, node *client.Client, zones []newZone) error {
	var t zoneconfig.Template
	if name := c.String("template"); name != "" {
		list, err := client.Call[[]zoneconfig.Template](ctx, node, "GET", templatesRoute, nil)
		if err != nil {
			return err
		}
		if t, err = zoneconfig.TemplateNamed(list, name); err != nil {
			return err
		}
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
	if err := proposeZoneChange(ctx, c, node, zones[0].apex, ops, "already existed and will apply to it"); err != nil {
		return err
	}
	network, _ := netip.ParsePrefix(c.Args().First())
	for _, network := range append(zones[0].networks, network) {
		noteClassless(c, network)
	}
	ctx, cancel := hintContext(c)
	defer cancel()
	for i := range zones {
		created, err := node.Zone(ctx, zones[i].apex)
		if err != nil {
			return nil //nolint:nilerr // the zones were created
		}
		for _, problem := range created.Lacks {
			printNotice(c, "zone %s is not ready yet: %s", created.Zone, problem)
		}
	}
	return nil
}
