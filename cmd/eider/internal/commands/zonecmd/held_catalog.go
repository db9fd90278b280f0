package zonecmd

import (
	"context"
	"fmt"
	"net/url"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/suggest"
)

func isProducer(z client.ZoneDetail) bool {
	return slices.ContainsFunc(z.Settings, func(s zoneconfig.ZoneSettingInfo) bool {
		return s.Key == zoneconfig.SettingKey(record.ZoneCatalog) && s.Value == record.CatalogProducer
	})
}

// isHeldBack reports whether some or all secondaries do not get a catalog.
func isHeldBack(catalog *client.CatalogCopies) bool {
	return catalog.IsHeld || slices.ContainsFunc(catalog.Copies, func(copied client.CatalogCopy) bool { return copied.IsForeign })
}

// printHeldCatalog prints what the release of a catalog would delete.
func printHeldCatalog(c *cli.Context, apex string, catalog *client.CatalogCopies) {
	if catalog == nil || !isHeldBack(catalog) {
		return
	}

	output.Line(c, "the catalog is held back; to release it: %s", suggest.Command("eider zone refresh %v --confirm-removals", apex))
	for _, copied := range catalog.Copies {
		if catalog.IsHeld || copied.IsForeign {
			output.Line(c, "%s", copied.Advice(len(copied.Extra)))
		}
	}
}

// releaseCatalog lets a catalog of the cluster replace the copies of its secondaries.
func releaseCatalog(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	if output.DryRunOf(c) != nil {
		return fmt.Errorf("a dry run asks no secondaries; `%s` shows what they would delete",
			suggest.Command("eider zone propagation %v", apex))
	}
	found, err := client.RoutePropagation.Call(ctx, node, url.Values{"zone": {apex.String()}}, client.NoBody{})
	switch {
	case err != nil:
		return err
	case found.Catalog == nil:
		return fmt.Errorf("zone %s is not a catalog", apex)
	case !isHeldBack(found.Catalog):
		return output.Outcome(c, refreshOutcome{Status: "UNCHANGED", Zone: apex.String()}, "UNCHANGED zone=%s not held back", apex)
	}

	latest := found.Serial
	var removed []string
	for _, copied := range found.Catalog.Copies {
		removed = append(removed, copied.Extra...)
		if copied.Serial != nil && record.SerialLess(latest, *copied.Serial) {
			latest = *copied.Serial
		}
	}
	slices.Sort(removed)
	removed = slices.Compact(removed)
	serial := record.SerialIncrement.Next(latest, 0)

	soa, err := zoneReader(ctx, node, apex)(apex, record.TypeSOA)
	if err != nil {
		return err
	}
	if len(soa.Data) != 1 {
		return fmt.Errorf("zone %s has no SOA record", apex)
	}

	raise := record.ReplaceOp(apex, apex, record.TypeSOA, soa.TTL, record.WithSerial(soa.Data[0], serial))
	results, err := node.Propose(ctx, []record.Change{{
		Pre: []record.Precondition{{Kind: record.PreSerialIs, Name: apex, Serial: found.Serial}},
		Ops: append(zoneconfig.ReleaseCatalog(apex, serial), raise),
	}})
	if err != nil {
		return err
	}
	if res := results[0]; res.Status == record.Refused {
		return fmt.Errorf("refused: %s", res.Reason)
	}

	for _, copied := range found.Catalog.Copies {
		if len(copied.Extra) > 0 {
			output.Warning(c, "secondary %s deletes %s", copied.Secondary, output.ListSome(copied.Extra))
		} else if copied.Error != "" {
			output.Warning(c, "secondary %s deletes all its members that the catalog lacks", copied.Secondary)
		}
	}
	done := refreshOutcome{Status: "OK", Zone: apex.String(), Serial: serial, Removals: len(removed)}
	return output.Outcome(c, done, "OK zone=%s serial=%d removals=%d resets=0 confirmed", apex, done.Serial, done.Removals)
}
