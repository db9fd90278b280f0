package zonecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"maps"
	"net/netip"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/monitor"
	"github.com/eider-dns/eider/store/record"
)

// resolverFormat writes the configuration with which a resolver sends queries for zones to the
// nodes. The zones are formatted by escapeZoneName.
//
// Each format turns off DNSSEC validation for the zones, also for signed ones: a private zone has
// no chain of trust, and a trust anchor would break with the next key rollover.
type resolverFormat func(w io.Writer, zones []string, nodes []netip.AddrPort) error

var resolverFormats = map[string]resolverFormat{
	"unbound": writeUnbound, "dnsmasq": writeDnsmasq, "bind": writeBIND, "knot-resolver": writeKnotResolver, "pdns-recursor": writeRecursor,
}

func parseResolverFormat(name string) (resolverFormat, error) {
	format, ok := resolverFormats[name]
	if !ok {
		return nil, fmt.Errorf("format: unknown resolver %q; valid formats: %s",
			name, strings.Join(slices.Sorted(maps.Keys(resolverFormats)), ", "))
	}
	return format, nil
}

// printResolverConfig prints the configuration in the format of --format. After an error it prints
// nothing.
func printResolverConfig(ctx context.Context, c *cli.Context, node *client.Client, selection zoneSelection) error {
	format, err := parseResolverFormat(c.String("format"))
	if err != nil {
		return err
	}

	nodes, err := queryAddresses(ctx, node, (*monitor.NodeStatus).ClientAddrs,
		"an address that other hosts can reach; add one to its query_loc or public_addrs")
	if err != nil {
		return err
	}

	var zones []string
	_, err = selection.list(ctx, node, func(z client.ZoneInfo) error {
		apex, err := record.ParseName(z.Zone)
		if apex == record.Root {
			return errors.New("the root zone would replace all resolution; to omit it, add --after '.'")
		}
		zones = append(zones, escapeZoneName(apex))
		return err
	})
	if err != nil {
		return err
	}

	var text strings.Builder
	if err := format(&text, zones, nodes); err != nil {
		return err
	}
	_, err = io.WriteString(c.App.Writer, text.String())
	return err
}

// escapeZoneName returns a name in lower case without the final dot. Bytes that could be syntax in
// a configuration file are written as \DDD (RFC 1035 section 5.1).
func escapeZoneName(name record.Name) string {
	var labels []string
	for name = name.Lower(); name.Labels() > 0; name = name.Parent() {
		var label []byte
		for _, b := range []byte(name[1 : 1+name[0]]) {
			if isLowerAlphanumeric(rune(b)) || b == '-' || b == '_' {
				label = append(label, b)
			} else {
				label = fmt.Appendf(label, `\%03d`, b)
			}
		}
		labels = append(labels, string(label))
	}
	return strings.Join(labels, ".")
}

// formatEach formats the address and the port of each node, and concatenates the results.
func formatEach(format string, nodes []netip.AddrPort) (text string) {
	for _, at := range nodes {
		text += fmt.Sprintf(format, at.Addr(), at.Port())
	}
	return text
}

// writeUnbound writes stub zones, with which Unbound follows CNAME records and delegations. The
// local-zone replaces built-in empty zones; unlike nodefault, transparent also works below them.
func writeUnbound(w io.Writer, zones []string, nodes []netip.AddrPort) error {
	fmt.Fprintln(w, "server:")
	if slices.ContainsFunc(nodes, func(at netip.AddrPort) bool { return at.Addr().IsLoopback() }) {
		fmt.Fprintln(w, "  do-not-query-localhost: no")
	}
	for _, zone := range zones {
		fmt.Fprintf(w, "  local-zone: \"%[1]s.\" transparent\n  private-domain: \"%[1]s.\"\n  domain-insecure: \"%[1]s.\"\n", zone)
	}
	for _, zone := range builtInZonesBelow(zones) {
		fmt.Fprintf(w, "  local-zone: \"%s.\" transparent\n", zone)
	}
	for _, zone := range zones {
		fmt.Fprintf(w, "stub-zone:\n  name: \"%s.\"\n  stub-no-cache: yes\n%s", zone, formatEach("  stub-addr: %s@%d\n", nodes))
	}
	return nil
}

// writeDnsmasq writes servers for domains, which dnsmasq does not validate. dnsmasq expects them to
// be resolvers: from a CNAME record without the address of its target, it concludes that the target has
// none. Only no-negcache keeps it from caching that, and it applies to all domains.
func writeDnsmasq(w io.Writer, zones []string, nodes []netip.AddrPort) error {
	fmt.Fprintln(w, "# Without no-negcache, a CNAME record in these zones makes its public target unresolvable.\nno-negcache")
	for _, zone := range zones {
		if strings.Contains(zone, `\`) {
			return fmt.Errorf("dnsmasq cannot express the zone %s: its names consist of letters, digits, - and _; use another resolver",
				zone)
		}
		fmt.Fprintf(w, "rebind-domain-ok=/%s/\n%s", zone, formatEach("server=/"+zone+"/%s#%d\n", nodes))
	}
	return nil
}

// writeBIND writes the statements of a view, the only place that allows both zone and
// validate-except. A static-stub zone precedes the built-in empty zones, which a forward zone does
// not. Its addresses have no port, so other ports need forwarders.
func writeBIND(w io.Writer, zones []string, nodes []netip.AddrPort) error {
	servers := fmt.Sprintf("server-addresses {%s }; forwarders {};", formatEach(" %[1]s;", nodes))
	if slices.ContainsFunc(nodes, func(at netip.AddrPort) bool { return at.Port() != 53 }) {
		servers = fmt.Sprintf("server-addresses { %s; }; forward only; forwarders {%s };",
			nodes[0].Addr(), formatEach(" %s port %d;", nodes))
	}
	fmt.Fprintln(w, "# Include this file in a view.\nvalidate-except {")
	for _, zone := range zones {
		fmt.Fprintf(w, "  \"%s.\";\n", zone)
	}
	fmt.Fprintln(w, "};")
	for _, zone := range builtInZonesBelow(zones) {
		fmt.Fprintf(w, "disable-empty-zone \"%s.\";\n", zone)
	}
	for _, zone := range zones {
		fmt.Fprintf(w, "zone \"%s.\" { type static-stub; %s };\n", zone, servers)
	}
	return nil
}

// writeKnotResolver writes Lua for Knot Resolver 5, which does not validate the responses of STUB.
// NO_CACHE keeps cached denials of the public parent zone from hiding the zones.
func writeKnotResolver(w io.Writer, zones []string, nodes []netip.AddrPort) error {
	if len(zones) == 0 {
		return nil
	}
	fmt.Fprintln(w, "local zones = policy.todnames({")
	for _, zone := range zones {
		fmt.Fprintf(w, "  [[%s.]],\n", zone)
	}
	fmt.Fprintf(w,
		"})\npolicy.add(policy.suffix(policy.FLAGS({'NO_CACHE'}), zones))\npolicy.add(policy.suffix(policy.STUB({%s }), zones))\n",
		formatEach(" '%s@%d',", nodes))
	return nil
}

// writeRecursor writes a forward-zones-file. That file cannot contain negative trust anchors, so
// its comment has Lua code that derives them from it. The nodes are exempt from dont-query, but the
// servers of delegations are not.
func writeRecursor(w io.Writer, zones []string, nodes []netip.AddrPort) error {
	fmt.Fprint(w, "# Name this file in forward-zones-file, and add this line to the lua-config-file, with its path as FILE:\n",
		`# for line in io.lines("FILE") do local zone = line:match("^([^#=]+)=") if zone then addNTA(zone) end end`, "\n",
		"# For each delegation to a name server with a private ADDRESS, add this line to recursor.conf:\n# dont-query+=!ADDRESS\n")
	var servers []string
	for _, at := range nodes {
		servers = append(servers, at.String())
	}
	for _, zone := range slices.Concat(zones, builtInZonesBelow(zones)) {
		fmt.Fprintf(w, "%s.=%s\n", zone, strings.Join(servers, ";"))
	}
	return nil
}
