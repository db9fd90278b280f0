package migratecmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/procedures/migrate/detect"
	"github.com/eider-dns/eider/cluster/procedures/migrate/plan"
	"github.com/eider-dns/eider/cluster/procedures/migrate/promotion"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// Promote returns the command `zone promote`.
func Promote() *cli.Command {
	return command.Client(command.Changes, "promote", "take over secondary zones from their primary", "[ZONE...]",
		command.Help("It lists the zones, asks, transfers them again, and compares the responses of a node and the old server. "+
			"Only zones without differences become primary. Stop changes at the old server first; this host must be able to query it.\n"+
			"Unless they are named, it skips catalogs, their members, and signed zones whose keys are not here. "+
			"It also compares the primary zones that both servers have. You can repeat the command.\n"+
			"With --old-config, it lists the zones of the old server that the cluster lacks, "+
			"and copies the accounts and disabled records of PowerDNS.\n"+
			"To accept a difference, or if the old server is dead, use `eider zone set ZONE primaries=`.\n"+
			"Status 1: a zone could not be promoted, is missing, or is primary and differs from the old server.",
			"eider zone promote --from 192.0.2.1 --old-config /etc/bind/named.conf", "eider zone promote example.com example.org"),
		option.ConnectionFlags(option.StringFlag("from", "the old server `ADDR[@PORT]`; default: the primary of the named zones"),
			option.StringFlag("old-config", "`CONFIG` of the old server, as for eider import, to find zones that were created since"),
			option.StringFlag("old-software",
				"`SERVER` software of --old-config, if it cannot be detected: "+strings.Join(detect.Names(), ", ")),
			option.StringFlag("root", "`DIR` that corresponds to / in --old-config"),
			option.StringFlag("view", "read only the view `NAME` of --old-config"),
			option.StringFlag("api-key-file", "`FILE` with the API key of PowerDNS, for --old-config"),
			option.BoolFlag("dry-run", "only compare; transfer and change nothing"), yesFlag(), option.ConsentFlag(), option.JSONFlag(),
			&cli.DurationFlag{Name: option.RetryFor, Value: 30 * time.Second, Usage: "give up if no transfer ends for `DURATION`"}),
		parsePromotion, promoteZones)
}

func parsePromotion(c *cli.Context) (opts promotion.Options, err error) {
	opts = promotion.Options{DryRun: c.Bool(option.DryRun), TransferTimeout: c.Duration(option.RetryFor), FetchKey: dial.FetchKey}
	if c.NArg() == 0 && !c.IsSet("from") {
		return opts, cmdline.Errorf(c, "ZONE or --from is missing")
	}

	for _, text := range c.Args().Slice() {
		apex, err := cmdline.ParseName(c, "ZONE", text)
		if err != nil {
			return opts, err
		}
		opts.Zones = append(opts.Zones, apex)
	}
	if opts.From, err = primaryFlag(c, "from"); err != nil {
		return opts, err
	}

	if c.IsSet("old-config") {
		read := func() (*plan.Plan, error) {
			config, err := readOldConfig(c, c.String("old-config"), c.String("old-software"))
			if err != nil {
				return nil, fmt.Errorf("--old-config: %w", err)
			}
			return config, nil
		}
		if !c.Bool("yes") {
			opts.RereadConfig = read
		}
		opts.OldConfig, err = read()
		return opts, err
	}

	for _, name := range []string{"old-software", "root", "view", "api-key-file"} {
		if c.IsSet(name) {
			return opts, cmdline.Errorf(c, "--%s requires --old-config", name)
		}
	}
	return opts, nil
}

func promoteZones(ctx context.Context, c *cli.Context, node *client.Client, opts promotion.Options) error {
	result, err := promotion.Run(ctx, node, opts, promotion.Output{
		Warnf:    output.Warner(c),
		Progress: func(step string) func(done, total int) { return progressNotices(c, step+" ") },
		Confirm:  func(zones promotion.Zones) error { return confirmPromotion(c, zones) },
	})
	if err != nil {
		return err
	}

	printPromotion(c, result)
	if c.Bool("json") {
		if err := output.Each(c, result.Zones, nil); err != nil {
			return err
		}
	}
	if len(result.Zones.With(promotion.Failed, promotion.Differs, promotion.Missing)) > 0 {
		return exit.QuietError{}
	}
	return nil
}

func confirmPromotion(c *cli.Context, zones promotion.Zones) error {
	if n := len(zones.With(promotion.Missing)); n > 0 {
		printText(c, fmt.Sprintf("The cluster lacks %s of the old server; --dry-run lists them.", phrase.Count(n, "zone")))
	}
	printZones(c, zones.With(promotion.Ready), "Zones to promote")
	printText(c, "\nStop changes at the old server first, since later ones will not arrive here\n"+
		"(BIND: rndc freeze; Knot DNS: knotc zone-freeze).")
	if !c.IsSet("old-config") {
		printText(c, "If the old server is PowerDNS, add --old-config, which copies accounts and disabled records.")
	}
	return confirm(c, "promotion", "nothing was promoted")
}

// printPromotion lists the zones by their status, and the steps that remain.
func printPromotion(c *cli.Context, result promotion.Result) {
	zones := result.Zones
	printZones(c, zones.With(promotion.Ready), "Zones that would be promoted; nothing was changed")
	printZones(c, zones.With(promotion.Skipped), "Skipped")
	printZones(c, zones.With(promotion.Unverified), "Primary zones that may hide changes of the old server")
	printZones(c, zones.With(promotion.Failed), "NOT promoted; remove the cause, and repeat the command")
	printZones(c, zones.With(promotion.Differs),
		"Primary zones that DIFFER; unless you made the change here, copy it from the old server")
	printZones(c, zones.With(promotion.Missing), "MISSING in the cluster; repeat `eider import` with --follow, and then this command")

	unchanged := len(zones.With(promotion.Promoted, promotion.Primary))
	if unchanged+result.Promoted > 0 {
		printText(c, fmt.Sprintf("\nPromoted: %d; primary before: %d.", result.Promoted, len(zones.With(promotion.Primary))))
	}
	if unchanged > 0 {
		printText(c, fmt.Sprintf("In %s, no later change has arrived at the old server.", phrase.Count(unchanged, "zone")))
	}
	if n := len(result.Unserved); n > 0 {
		printText(c, fmt.Sprintf("\nNot compared: %s that the old server does not serve to this host, such as %s",
			phrase.Count(n, "primary zone"), result.Unserved[0]))
	}

	if !c.IsSet("old-config") {
		printText(c, "\nThis command cannot know whether the old server has got new zones since the import.\n"+
			"It has not compared the accounts and disabled records of PowerDNS either.\n"+
			"To list the differences, repeat it with --old-config CONFIG.")
	}
	if result.Promoted > 0 {
		printText(c, fmt.Sprintf("\nWhat remains:\n1. Point update clients and secondaries at the nodes.\n"+
			"2. To keep the old server as a secondary, remove its statements for these zones,\n"+
			"   and add the output of this command (or with knot, nsd):\n      %s\n"+
			"3. Change the NS records in the zones and in their parent zones.\n"+
			"To go back, make the old server the primary, with the zones as they are here.\n"+
			"Their serials have jumped ahead, so its own files are too old. Then:\n      %s",
			suggest.Command("eider connect bind --all-zones --address=%v", result.OldServer.Addr.Addr()),
			suggest.Command("eider zone set ZONE primaries=%v", result.OldServer)))
	}
}

// printZones lists zones with their reasons, if there are any zones.
func printZones(c *cli.Context, zones promotion.Zones, title string) {
	if len(zones) > 0 {
		printText(c, fmt.Sprintf("\n%s: %d", title, len(zones)))
	}
	for _, z := range zones {
		printText(c, strings.TrimSuffix("   "+z.Name+": "+z.Reason, ": "))
	}
}
