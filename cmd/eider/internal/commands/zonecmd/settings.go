package zonecmd

import (
	"cmp"
	"context"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
)

func parseZoneSettings(c *cli.Context) ([]record.Name, error) {
	zones, err := command.ParseZones(c, 2, -1, "ZONE or KEY=VALUE")
	if err != nil {
		return nil, err
	}
	if _, err := zoneconfig.ParseSettings(cmp.Or(append(zones, record.Root)...), c.Args().Tail()); err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	}
	return zones, nil
}

func runZoneSet(c *cli.Context) error {
	zones, err := parseZoneSettings(c)
	if err != nil {
		return err
	}
	return command.WithNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
		return command.ForEachZone{Request: setZone, Changes: true, IsRepeatable: isRepeatable(c)}.Run(ctx, c, node, zones)
	})
}

// isRepeatable reports whether a change that sets fixed values may be sent twice. With --confirm, only
// the first response has the ID to confirm.
func isRepeatable(c *cli.Context) bool { return !c.IsSet("confirm") }

func setZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	ops, err := zoneconfig.ParseSettings(apex, c.Args().Tail())
	if err != nil {
		return err
	}
	return proposeZoneChange(ctx, c, node, ops)
}

// EnableDNSSEC returns `eider dnssec enable`, the name that other programs have for dnssec=on.
func EnableDNSSEC() *cli.Command {
	cmd := command.Client(command.ChangesZones, "enable", "sign a zone", "ZONE",
		command.Help("It is the same as `eider zone set ZONE dnssec=on`, except that a signed zone keeps its policy.",
			"eider dnssec enable example.com"),
		option.RequestFlags(option.ChangeFlags()...), cmdline.ZoneArg, enableDNSSEC)
	cmd.Hidden = true
	return cmd
}

func enableDNSSEC(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	z, err := node.WithLevel(client.Level{Consistency: client.Linearizable}).Zone(ctx, apex)
	if err != nil {
		return err
	}
	for _, s := range z.Settings {
		if s.Key == "dnssec" && s.Set && s.Value != "off" {
			return output.Unchanged(c, "the zone already has dnssec="+s.Value)
		}
	}

	ops, err := zoneconfig.ParseSettings(apex, []string{"dnssec=on"})
	if err != nil {
		return err
	}
	return proposeZoneChange(ctx, c, node, ops)
}

func showZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	z, err := node.ZoneWithFindings(ctx, apex)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, z)
	}

	output.Line(c, "zone=%s serial=%d index=%d", z.Zone, z.Serial, z.Index)
	if z.Account != "" {
		output.Line(c, "account=%q", z.Account)
	}

	width := 10 // as in earlier releases; a longer key is only listed if it is set
	for _, s := range z.Settings {
		if s.Set {
			width = max(width, len(s.Key))
		}
	}

	for _, s := range z.Settings {
		if s.Set {
			output.Line(c, "* %-*s %s", width, s.Key, s.Value)
		} else if len(s.Key) <= width {
			output.Line(c, "  %-*s %s", width, s.Key, s.Value)
		}
	}

	for _, s := range z.Settings {
		if s.Effect != "" {
			output.Line(c, "%s", s.Effect)
		}
	}
	if !z.CompleteSince.IsZero() {
		output.Line(c, "the history of %s is complete since %s", z.Zone, z.CompleteSince.Format(time.RFC3339))
	}

	for _, problem := range z.Lacks {
		output.Message(c, "not ready yet: %s", problem)
	}
	for _, f := range z.Findings {
		if !slices.Contains(z.Lacks, f.String()) {
			output.Message(c, "%s: %s", f.Severity, f)
		}
	}
	for _, note := range z.Notes {
		output.Message(c, "note: %s", note)
	}

	if z.Secondary != nil {
		printTransferStatus(c, z.Secondary)
	}
	if z.Catalog != nil {
		printCatalogStatus(c, z.Zone, z.Catalog)
	}
	return nil
}
