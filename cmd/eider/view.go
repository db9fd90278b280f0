package main

import (
	"context"
	"fmt"
	"net/netip"
	"net/url"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/store/record"
)

func viewCommands() *cli.Command {
	return group("view", "manage views, which vary answers by client",
		clientCommand(kindZones, "set", "define the clients of a view", "NAME PREFIX|country=DE|continent=EU...",
			helpText("Clients of a view receive its specific records where a name has some. "+
				"To add such records, append the view to the owner: www@office.\n"+
				"A client belongs to the view with the longest matching prefix, or else to the view of its country or continent.\n"+
				"The command replaces the previous definition.",
				"eider view set office 10.0.0.0/8 2001:db8:5::/48",
				"eider view set dach country=DE,AT,CH",
				"eider record set www.example.org@office A 10.0.0.10"),
			requestFlags(),
			parseView, setView),
		clientCommand(kindChanges, "geoip", "install a GeoIP database, or show the current one", "[FILE.mmdb]",
			helpText("It is required for views by country or continent. The cluster copies it to all nodes; "+
				"Eider neither includes nor downloads one.\n"+
				"MaxMind, DB-IP, IPinfo and others publish such files. To update the database, install the new file.",
				"eider view geoip GeoLite2-Country.mmdb", "eider view geoip", "eider view geoip --remove"),
			connectionFlags(jsonFlag(), timeoutFlag(uploadTimeout),
				&cli.BoolFlag{Name: "remove", Usage: "remove the database; views by country then have no clients"}),
			parseGeoIPFile, updateGeoIP),
		clientCommand(kindReads, "list", "list the views, or show one with its records", "[NAME]",
			helpText("With NAME it shows the clients of the view and its specific records in all zones.",
				"eider view list", "eider view list office"),
			connectionFlags(jsonFlag()),
			optionalArg("[NAME]"), listViews),
		clientCommand(kindZones, "remove", "remove a view", "NAME",
			helpText("A view cannot be removed while records refer to it; `eider view list NAME` shows them.", "eider view remove office"),
			requestFlags(),
			oneArg("NAME"), deleteFrom(viewsRoute)))
}

const viewsRoute = "/eider/v1/views"

// addClients adds clients to a view: a prefix, an address, countries or continents.
func addClients(v *record.ClientView, word string) error {
	if list, ok := strings.CutPrefix(word, record.CountryWord); ok {
		v.Countries = append(v.Countries, strings.Split(list, ",")...)
		return nil
	}
	if list, ok := strings.CutPrefix(word, record.ContinentWord); ok {
		v.Continents = append(v.Continents, strings.Split(list, ",")...)
		return nil
	}
	p, err := netip.ParsePrefix(word)
	if a, errAddr := netip.ParseAddr(word); errAddr == nil {
		p, err = a.Prefix(a.BitLen())
	}
	if err != nil {
		return fmt.Errorf("invalid clients %q; for example 10.0.0.0/8, 2001:db8::/32, country=DE or continent=EU", word)
	}
	v.Prefixes = append(v.Prefixes, p)
	return nil
}

func parseView(c *cli.Context) (v record.ClientView, err error) {
	if err := checkArgs(c, 2, -1, "NAME PREFIX"); err != nil {
		return v, err
	}
	v.Name = c.Args().First()
	for _, clients := range c.Args().Slice()[1:] {
		if err := addClients(&v, clients); err != nil {
			return v, usageErrorf(c, "%w", err)
		}
	}
	return v, nil
}

func setView(ctx context.Context, c *cli.Context, node *client.Client, v record.ClientView) error {
	if _, err := client.Call[record.ClientView](ctx, node, "POST", viewsRoute, v); err != nil {
		return err
	}
	if err := printOutcome(c, map[string]string{"status": "OK", "view": v.Name}, "OK view=%s", v.Name); err != nil {
		return err
	}
	if v.HasLocations() {
		return warnNoGeoIP(ctx, c, node)
	}
	return nil
}

func listViews(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
	if name == "" {
		list, err := client.Call[[]record.ClientView](ctx, node, "GET", viewsRoute, nil)
		if err != nil {
			return err
		}
		return printEach(c, list, func(v *record.ClientView) string { return v.Name + "\t" + zoneconfig.FormatViewClients(v) })
	}
	v, err := client.Call[zoneconfig.ViewRecords](ctx, node, "GET", viewsRoute+"/"+url.PathEscape(name), nil)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return writeJSON(c, v)
	}
	printLine(c, "; %s: %s", v.Name, zoneconfig.FormatViewClients(&v.ClientView))
	for _, r := range v.Records {
		printLine(c, "%s", r)
	}
	if v.More {
		return fmt.Errorf("only the first %d records are shown", len(v.Records))
	}
	return nil
}
