package zonecmd

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/record"
)

func parseZoneSettings(c *cli.Context) ([]record.Op, error) {
	apex, err := cmdline.FirstNameArg(c, "ZONE", 2, -1, "ZONE or KEY=VALUE")
	if err != nil {
		return nil, err
	}
	ops, err := zoneconfig.ParseSettings(apex, c.Args().Tail())
	if err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	}
	return ops, nil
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
		printCatalogStatus(c, z.Catalog)
	}
	return nil
}
