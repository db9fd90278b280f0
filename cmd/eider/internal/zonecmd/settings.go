package zonecmd

import (
	"bufio"
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zoneconfig"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/connect"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/zonefile/text"
)

const zonesFromInputHelp = "With - as ZONE, it reads the first word of each line of standard input, and treats each zone on its own."

// parseZones parses the first argument: a zone, or - for those on standard input. The other parameters
// are those of cmdline.CheckArgs.
func parseZones(c *cli.Context, low, high int, what string) (zones []record.Name, err error) {
	if c.Args().First() != "-" || cmdline.CheckArgs(c, low, high, what) != nil {
		apex, err := cmdline.FirstNameArg(c, "ZONE", low, high, what)
		return []record.Name{apex}, err
	}
	lines := bufio.NewScanner(text.NewReader(c.App.Reader))
	for number := 1; lines.Scan(); number++ {
		words := strings.Fields(lines.Text())
		if len(words) == 0 || words[0][0] == '#' || words[0][0] == ';' {
			continue
		}
		apex, err := cmdline.ParseName(c, fmt.Sprintf("line %d of standard input", number), words[0])
		if err != nil {
			return nil, err
		}
		zones = append(zones, apex)
	}
	return zones, lines.Err()
}

// forEachZone repeats a request for the zones of parseZones, each with its own --timeout. It continues after a refusal.
func forEachZone(request command.RequestFunc[record.Name]) command.RequestFunc[[]record.Name] {
	return func(ctx context.Context, c *cli.Context, node *client.Client, zones []record.Name) error {
		if c.Args().First() != "-" {
			return request(ctx, c, node, zones[0])
		}
		if len(zones) == 0 {
			output.Notice(c, "standard input names no zone")
		}
		failed := 0
		for i, apex := range zones {
			one, cancel := context.WithTimeout(context.WithoutCancel(ctx), cmp.Or(c.Duration("timeout"), option.DefaultTimeout))
			err := request(one, c, node, apex)
			cancel()
			if err := cmp.Or(c.Context.Err(), err); operator.OutcomeOf(err) != operator.Failed {
				return fmt.Errorf("zone %v: %w; %s not attempted", apex, err, operator.Count(len(zones)-i-1, "further zone"))
			}
			if err != nil {
				failed++
				output.Notice(c, "zone %v: %s", apex, cmp.Or(err.Error(), "refused"))
			}
		}
		if failed > 0 {
			return fmt.Errorf("%d of %s failed", failed, operator.Count(len(zones), "zone"))
		}
		return nil
	}
}

func parseZoneSettings(c *cli.Context) ([]record.Name, error) {
	zones, err := parseZones(c, 2, -1, "ZONE or KEY=VALUE")
	if err != nil {
		return nil, err
	}
	if _, err := zoneconfig.ParseSettings(cmp.Or(append(zones, record.Root)...), c.Args().Tail()); err != nil {
		return nil, cmdline.Errorf(c, "%w", err)
	}
	return zones, nil
}

// runZoneSet runs `eider zone set`. --timeout does not limit the time to answer its question.
func runZoneSet(c *cli.Context) error {
	zones, err := parseZoneSettings(c)
	if err != nil {
		return err
	}
	if output.MayAsk(c) && c.Args().First() != "-" {
		if err := confirmMemberChange(c, zones[0]); err != nil {
			return err
		}
	}
	return command.WithNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error {
		return forEachZone(setZone)(ctx, c, node, zones)
	})
}

// confirmMemberChange asks the user if the settings take a zone from secondaries.
func confirmMemberChange(c *cli.Context, apex record.Name) error {
	ops, err := zoneconfig.ParseSettings(apex, c.Args().Tail())
	if err != nil || !slices.ContainsFunc(ops, func(op record.Op) bool { return op.Type == record.ZoneMember }) {
		return err
	}

	var effect *client.Effect
	var warnings []string
	err = connect.WithNode(c, func(ctx context.Context, node *client.Client) (err error) {
		ctx = operator.WithWarnings(ctx)
		effect, err = connect.InSandbox(ctx, node, func(sandbox *client.Client) error {
			_, err := option.OfChange(c).WrapProposer(sandbox).Propose(ctx, []record.Change{{Ops: ops}})
			return err
		})
		if effect == nil {
			return fmt.Errorf("cannot check whether secondaries lose the zone: %w; --yes skips the check", err)
		}
		warnings, _ = operator.WarningsOf(ctx).Texts()
		return err
	})
	if err != nil {
		return err
	}
	return command.ConfirmWithdrawal(c.Context, c, effect, warnings)
}

func setZone(ctx context.Context, c *cli.Context, node *client.Client, apex record.Name) error {
	ops, err := zoneconfig.ParseSettings(apex, c.Args().Tail())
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
