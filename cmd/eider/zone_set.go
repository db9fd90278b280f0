package main

import (
	"context"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/suggest"
)

// warnMissingKeys prints a warning for each TSIG key that settings name and the cluster lacks.
func warnMissingKeys(c *cli.Context, node *client.Client, named []record.Name) {
	ctx, cancel := hintContext(c)
	defer cancel()
	keys, err := node.Keys(ctx)
	if err != nil {
		return
	}
	for _, name := range named {
		if !slices.ContainsFunc(keys, func(k access.KeyInfo) bool { return strings.EqualFold(k.Name, name.String()) }) {
			printWarning(c, "key %s does not exist, and transfers and notifications that use it will fail; to add it: %s",
				name, suggest.Command("eider key add %v", name))
		}
	}
}

func parseZoneSettings(c *cli.Context) ([]record.Op, error) {
	apex, err := firstNameArg(c, "ZONE", 2, -1, "ZONE or KEY=VALUE")
	if err != nil {
		return nil, err
	}
	ops, err := zoneconfig.ParseSettings(apex, c.Args().Tail())
	if err != nil {
		return nil, usageErrorf(c, "%w", err)
	}
	return ops, nil
}

func setZone(ctx context.Context, c *cli.Context, node *client.Client, ops []record.Op) error {
	if _, err := proposeChange(ctx, c, node, ops); err != nil {
		return err
	}
	if named := zoneconfig.ReferencedKeys(ops); len(named) > 0 {
		warnMissingKeys(c, node, named)
		warnLimitedTargets(c, node, ops[0].Owner)
	}
	return nil
}

func showZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	z, err := node.Zone(ctx, apex)
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return writeJSON(c, z)
	}
	printLine(c, "zone=%s serial=%d index=%d", z.Zone, z.Serial, z.Index)
	width := 10 // as in earlier releases; a longer key is only listed if it is set
	for _, s := range z.Settings {
		if s.Set {
			width = max(width, len(s.Key))
		}
	}
	for _, s := range z.Settings {
		if s.Set {
			printLine(c, "* %-*s %s", width, s.Key, s.Value)
		} else if len(s.Key) <= width {
			printLine(c, "  %-*s %s", width, s.Key, s.Value)
		}
	}
	for _, problem := range z.Lacks {
		printMessage(c, "not ready yet: %s", problem)
	}
	if z.Secondary != nil {
		printTransferStatus(c, z.Secondary)
	}
	if z.Catalog != nil {
		printCatalogStatus(c, z.Catalog)
	}
	return nil
}
