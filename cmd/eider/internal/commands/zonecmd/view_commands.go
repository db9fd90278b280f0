package zonecmd

import (
	"context"
	"fmt"
	"net/url"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
)

func ClientView() *cli.Command {
	return command.Group("view", "manage views, which vary answers by client",
		command.Client(command.ChangesZones, "set", "define the clients of a view", "NAME PREFIX|country=DE|continent=EU|key=KEY...",
			command.Help("Clients of a view receive its specific records where a name has some. "+
				"To add such records, append the view to the owner: www@office.\n"+
				"A client belongs to the view with the longest matching prefix, or else to the view of its country or continent.\n"+
				"A query that is signed with a TSIG key of a view gets that view instead; "+
				"with key=KEY@PREFIX, only from these addresses.\n"+
				"The command replaces the previous definition.",
				"eider view set office 10.0.0.0/8 2001:db8:5::/48",
				"eider view set partner key=partner",
				"eider view set dach country=DE,AT,CH",
				"eider record set www.example.org@office A 10.0.0.10"),
			option.RequestFlags(),
			parseView, setView),
		command.Client(command.Changes, "geoip", "install a GeoIP database, or show the current one", "[FILE.mmdb]",
			command.Help("It is required for views by country or continent. The cluster copies it to all nodes; "+
				"Eider neither includes nor downloads one.\n"+
				"MaxMind, DB-IP, IPinfo and others publish such files. To update the database, install the new file.",
				"eider view geoip GeoLite2-Country.mmdb", "eider view geoip", "eider view geoip --remove"),
			option.ConnectionFlags(option.JSONFlag(), option.TimeoutFlag(uploadTimeout),
				&cli.BoolFlag{Name: "remove", Usage: "remove the database; views by country then have no clients"}),
			parseGeoIPFile, updateGeoIP),
		command.Client(command.Reads, "list", "list the views, or show one with its records", "[NAME]",
			command.Help("With NAME it shows the clients of the view and its specific records in all zones.",
				"eider view list", "eider view list office"),
			option.ConnectionFlags(option.JSONFlag()),
			cmdline.OptionalArg("[NAME]"), listViews),
		command.Client(command.ChangesZones, "remove", "remove a view", "NAME",
			command.Help("A view cannot be removed while records refer to it; `eider view list NAME` shows them.",
				"eider view remove office"),
			option.RequestFlags(),
			cmdline.OneArg("NAME"), command.DeleteFrom(client.RouteRemoveView)))
}

func parseView(c *cli.Context) (v record.ClientView, err error) {
	if err := cmdline.CheckArgs(c, 2, -1, "NAME PREFIX"); err != nil {
		return v, err
	}
	v.Name = c.Args().First()
	for _, clients := range c.Args().Slice()[1:] {
		if err := zoneconfig.AddViewClients(&v, clients); err != nil {
			return v, cmdline.Errorf(c, "%w", err)
		}
	}

	if err := zoneconfig.CheckTypedClientView(&v); err != nil {
		return v, cmdline.Errorf(c, "%w", err)
	}
	return v, nil
}

func setView(ctx context.Context, c *cli.Context, node *client.Client, v record.ClientView) error {
	if _, err := client.RouteSetView.Call(ctx, node, nil, v); err != nil {
		return err
	}
	if err := output.Outcome(c, map[string]string{"status": "OK", "view": v.Name}, "OK view=%s", v.Name); err != nil {
		return err
	}
	if v.HasLocations() {
		return warnNoGeoIP(ctx, c, node)
	}
	return nil
}

func listViews(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
	if name == "" {
		list, err := client.RouteViews.Call(ctx, node, nil, client.NoBody{})
		if err != nil {
			return err
		}
		views := make([]record.ClientView, len(list)) // --json has no counts
		for i := range list {
			views[i] = list[i].ClientView
		}
		return output.Each(c, views, func(v *record.ClientView) string { return v.Name + "\t" + zoneconfig.FormatViewClients(v) })
	}

	v, err := client.RouteView.Call(ctx, node, url.Values{"name": {name}}, client.NoBody{})
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, v)
	}

	output.Line(c, "; %s: %s", v.Name, zoneconfig.FormatViewClients(&v.ClientView))
	for _, r := range v.Records {
		output.Line(c, "%s", r)
	}
	if v.More {
		return fmt.Errorf("only the first %d records are shown", len(v.Records))
	}
	return nil
}
