package zonecmd

import (
	"context"
	"fmt"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/zones/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/nameserver/transfer/catalog"
	"github.com/eider-dns/eider/nameserver/transfer/secondary"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
	"github.com/eider-dns/eider/store/util/suggest"
)

// refreshOutcome is the output of --json. The numbers are those of --confirm-removals.
type refreshOutcome struct {
	Status   string `json:"status"`
	Zone     string `json:"zone"`
	Serial   uint32 `json:"serial,omitempty"`
	Removals int    `json:"removals,omitempty"`
	Resets   int    `json:"resets,omitempty"`
}

// confirmRemovals applies the pending removals of the current version of a catalog.
func confirmRemovals(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	z, err := node.Zone(ctx, apex)
	switch {
	case err != nil:
		return err
	case z.Catalog == nil && isProducer(z):
		return releaseCatalog(ctx, c, node, apex)
	case z.Catalog == nil:
		return fmt.Errorf("%v is not a catalog consumer; to make it one: `%s`",
			apex, suggest.Command("eider zone set %v catalog=consumer", apex))
	case !z.Catalog.Held && z.Catalog.Refusal != "":
		return fmt.Errorf("no removal waits for a confirmation, but one is refused: %s", z.Catalog.Refusal)
	case !z.Catalog.Held:
		return output.Outcome(c, refreshOutcome{Status: "UNCHANGED", Zone: apex.String()}, "UNCHANGED zone=%s no pending removals", apex)
	}
	results, err := node.Propose(ctx, []record.Change{zoneconfig.ConfirmRemovals(apex, z.Catalog.Serial)})
	if err != nil {
		return err
	}
	if res := results[0]; res.Status == record.Refused {
		return fmt.Errorf("refused: %s", res.Reason)
	}
	done := refreshOutcome{Status: "OK", Zone: apex.String(), Serial: z.Catalog.Serial, Removals: z.Catalog.Remove, Resets: z.Catalog.Reset}
	return output.Outcome(c, done, "OK zone=%s serial=%d removals=%d resets=%d confirmed", apex, done.Serial, done.Removals, done.Resets)
}

// printCatalogStatus prints the state of a catalog consumer.
func printCatalogStatus(c *cli.Context, zone string, s *catalog.Status) {
	if s.Problem != "" {
		output.Message(c, "NOT APPLIED, %s unchanged: %s", phrase.Count(s.Zones, "zone"), s.Problem)
		return
	}
	output.Line(c, "catalog consumer: %s, %s created from it; pending: create %d, change %d, reset %d, remove %d",
		phrase.Count(s.Members, "member"), phrase.Count(s.Zones, "zone"), s.Create, s.Change, s.Reset, s.Remove)
	if s.Held {
		output.Message(c, "HELD: %s and %s wait for `%s`",
			phrase.Count(s.Remove, "removal"), phrase.Count(s.Reset, "reset"),
			suggest.Command("eider zone refresh --confirm-removals %v", zone))
	}
	if len(s.Removals) > 0 {
		output.Line(c, "to be removed or reset: %s", joinFirst(s.Removals, s.Remove+s.Reset))
	}
	if s.Refusal != "" {
		output.Message(c, "NOT REMOVED: %s", s.Refusal)
	}
	if s.Clashes > 0 {
		output.Line(c, "skipped, since zones of these names already exist: %s", joinFirst(s.Clash, s.Clashes))
		output.Message(c, "remove them from the catalog at its primary, or delete them here to let the catalog create them")
	}
	if n := len(s.Guarded); n > 0 {
		output.Line(c, "skipped, since they would hide a guarded record of the parent zone: %s", joinFirst(s.Guarded[:min(n, 10)], n))
	}
}

// joinFirst formats the first of n names and the number of others.
func joinFirst(names []string, n int) string {
	return strings.Join(names, " ") + phrase.AndMore(" ", n-len(names))
}

// printTransferStatus prints the state of a secondary zone.
func printTransferStatus(c *cli.Context, s *secondary.Status) {
	at := func(t time.Time) string { return t.UTC().Format(time.RFC3339) }
	switch {
	case s.Checked == 0 && s.Expired:
		output.Line(c, "never transferred: queries return SERVFAIL")
	case s.Checked == 0:
		output.Line(c, "not yet transferred from these primaries")
	case s.Expired:
		output.Line(c, "EXPIRED at %s: queries return SERVFAIL", at(time.Unix(s.Expires, 0)))
	default:
		output.Line(c, "up to date at %s from %s, expires %s", at(time.Unix(s.Checked, 0)), s.Primary, at(time.Unix(s.Expires, 0)))
	}
	if s.Serial != nil {
		output.Line(c, "serial at the primary: %d; the zone is signed here and has its own serials", *s.Serial)
	}
	for _, primary := range s.Unproved {
		output.Line(c, "%s is not authenticated: an attacker on the network could read the zone, and change it unless a key signs it; "+
			"add #NAME of its certificate, or #pin-sha256=PIN",
			primary)
	}
	switch {
	case !s.Leading:
		output.Message(c, "transferred by the leader; `eider cluster status` shows errors")
	case s.Refreshing:
		output.Line(c, "transfer in progress")
	default:
		output.Line(c, "next refresh at %s", at(s.Next))
	}
	if s.Error != "" {
		output.Message(c, "failed %s: %s", phrase.Count(s.Failures, "time"), s.Error)
	}
}

func parseRefresh(c *cli.Context) ([]record.Name, error) {
	if c.Bool("confirm-removals") && c.Bool("force") {
		return nil, cmdline.Errorf(c, "--force and --confirm-removals are mutually exclusive")
	}
	if c.Bool(option.DryRun) && !c.Bool("confirm-removals") {
		return nil, cmdline.Errorf(c, "--dry-run requires --confirm-removals; to preview a transfer, use `eider compare`")
	}
	return command.ParseZones(c, 1, 1, "ZONE")
}

func refreshZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	if c.Bool("confirm-removals") {
		return confirmRemovals(ctx, c, node, apex)
	}
	if err := node.Refresh(ctx, apex, c.Bool("force")); err != nil {
		return err
	}
	return output.Outcome(c, refreshOutcome{Status: "OK", Zone: apex.String()}, "OK zone=%s refresh started", apex)
}
