package zonecmd

import (
	"bytes"
	"context"
	"errors"
	"fmt"
	"os"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/zoneload"
	"github.com/eider-dns/eider/cluster/procedures/zonesync"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
)

func zoneSyncCommand() *cli.Command {
	return command.Client(command.Changes, "sync", "update zones to match a directory of zone files", "DIR|FILE|ZONE=FILE...",
		command.Help("It prints a plan, and applies it after you confirm. Without a terminal, applying requires --yes.\n"+
			"It manages the records of --owner, or else those without an owner. "+
			"Other records, DHCP hosts and zones without a file stay. The serial is ignored, and so are the hosts of a file.\n"+
			"A plan is refused if the records that it changes were changed in the meantime. "+
			"All zones are checked before any is changed; each then changes atomically.\n"+
			"Status 1: a failure, a conflict with records of others, or a plan that was not confirmed. "+
			"Status 3, with --check: something would change.",
			"eider zone sync zones",
			"eider zone sync --owner git --yes zones",
			"eider zone sync --owner git --check zones",
			"eider zone sync --owner git --out plan.json zones",
			"eider zone sync --plan plan.json --yes"),
		option.ConnectionFlags(
			option.CheckedFlag("owner",
				"manage only the records of the owner `NAME`, and adopt identical ones without an owner; self: your token",
				operator.ParseOwner),
			option.BoolFlag("yes", "apply the plan without asking for confirmation", "y"),
			option.BoolFlag("dry-run", "show the plan and check it like a real sync, without applying it"),
			option.BoolFlag("check", "like --dry-run, but ignore guards; status 3 if something would change"),
			option.BoolFlag("strict", "with --check: also count records without an owner in RRsets of the files, and zones without a file"),
			option.StringFlag("out", "save the plan to `FILE` without applying it"),
			option.StringFlag("plan", "use the plan saved in `FILE` instead of zone files"),
			option.OverrideFlag("override the guards of the zones"),
			option.ConfirmFlag(), option.WaitFlag(), option.LenientFlag(), option.RetryFlag(30*time.Second), option.JSONFlag()),
		parseSyncInput, syncZones)
}

// syncInput holds either zone files or a saved plan.
type syncInput struct {
	sources []zoneload.Source
	plan    *zonesync.Plan
}

// onlyShowsPlan reports whether a flag prevents applying the plan.
func onlyShowsPlan(c *cli.Context) bool {
	return c.Bool("dry-run") || c.Bool("check") || c.IsSet("out")
}

func parseSyncInput(c *cli.Context) (in syncInput, err error) {
	switch {
	case c.Bool("yes") && onlyShowsPlan(c):
		return in, cmdline.Errorf(c, "--yes cannot be combined with --dry-run, --check or --out, which apply nothing")
	case c.Bool("json") && !c.Bool("yes") && !onlyShowsPlan(c):
		return in, cmdline.Errorf(c, "--json requires --yes, --dry-run, --check or --out")
	case c.Bool("strict") && (!c.Bool("check") || c.IsSet("plan")):
		return in, cmdline.Errorf(c, "--strict requires --check and zone files")
	case !c.IsSet("plan"):
		if err := cmdline.CheckArgs(c, 1, -1, "DIR"); err != nil {
			return in, err
		}
		in.sources, err = zoneSources(c, c.Args().Slice())
		return in, err
	case c.NArg() > 0 || c.IsSet("out") || c.IsSet("lenient"):
		return in, cmdline.Errorf(c, "--plan cannot be combined with zone files, --out or --lenient")
	}
	file, err := os.Open(c.String("plan"))
	if err != nil {
		return in, err
	}
	defer file.Close()
	if in.plan, err = zonesync.ReadPlan(file); err != nil {
		return in, fmt.Errorf("%s: %w", file.Name(), err)
	}
	if c.IsSet("owner") && option.OfChange(c).Owner != in.plan.Owner {
		return in, cmdline.Errorf(c, "--owner: the plan is for the owner %q; omit the flag", in.plan.Owner)
	}
	return in, nil
}

func syncZones(ctx context.Context, c *cli.Context, node *client.Client, in syncInput) (err error) {
	syncer := zonesync.Syncer{
		Node: node, Options: option.OfChange(c), Lenient: c.Bool("lenient"), RetryFor: c.Duration(option.RetryFor),
		Warn: output.WarningPrinter(c), Signing: output.SigningProgress(c),
	}
	plan := in.plan
	pending := false
	switch {
	case plan == nil:
		plan, err = syncer.Plan(ctx, in.sources)
		pending = err == nil && plan.HasChanges()
	case c.Bool("yes"):
		pending = plan.HasChanges() // Apply verifies it
	default:
		pending, err = syncer.Verify(ctx, plan)
	}
	var refusal error // the plan is still shown, but not saved
	if err == nil && pending && onlyShowsPlan(c) {
		refusal = previewPlan(ctx, c, syncer, plan, in.sources)
	}
	if err == nil && refusal == nil && c.IsSet("out") {
		err = savePlan(plan, c.String("out"))
	}
	if err == nil && !c.Bool("json") {
		err = plan.Print(c.App.Writer)
	}
	if err != nil {
		return err
	}
	var results []zonesync.Result
	switch {
	case pending && !onlyShowsPlan(c):
		if results, err = applyPlan(ctx, c, &syncer, plan); err != nil {
			return fmt.Errorf("nothing was applied: %w", err)
		}
	case !pending && plan.HasChanges():
		output.Notice(c, "the plan has already been applied")
	}
	if c.Bool("json") {
		err = plan.WriteJSON(output.Unescaped(c.App.Writer), results)
	}
	err = errors.Join(err, refusal, reportSyncResults(c, results))
	if err == nil && !onlyShowsPlan(c) {
		err = waitForSyncedZones(c, node, plan)
	}
	if n := plan.Count().Conflicts; n > 0 {
		err = errors.Join(err, fmt.Errorf("the files cannot be applied completely: the plan lists %s", phrase.Count(n, "conflict")))
	}
	if c.Bool("strict") && plan.Unresolved > 0 {
		output.Notice(c, "--strict: the notes name %s that a sync does not resolve", phrase.Count(plan.Unresolved, "difference"))
		pending = true
	}
	if err == nil && pending && c.Bool("check") {
		return exit.StatusError(exit.WouldChange)
	}
	return err
}

// previewPlan returns an error if the cluster would refuse a plan, and prints its consequences.
func previewPlan(ctx context.Context, c *cli.Context, syncer zonesync.Syncer, plan *zonesync.Plan, sources []zoneload.Source) error {
	syncer.Previewed = func(effect *client.Effect) { output.Consequences(c, effect) }
	if c.Bool(option.DryRun) {
		return syncer.DryRun(ctx, plan, sources)
	}
	return syncer.Preview(ctx, plan, sources)
}

func savePlan(plan *zonesync.Plan, path string) error {
	var text bytes.Buffer
	if err := plan.WriteJSON(&text, nil); err != nil {
		return err
	}
	return os.WriteFile(path, text.Bytes(), 0o666)
}

// applyPlan applies a plan once the user has confirmed it.
func applyPlan(ctx context.Context, c *cli.Context, syncer *zonesync.Syncer, plan *zonesync.Plan) ([]zonesync.Result, error) {
	showWarnings := func() { _ = previewPlan(ctx, c, *syncer, plan, nil) } // Apply repeats the checks
	if err := command.ConfirmPlan(ctx, c, showWarnings); err != nil {
		return nil, err
	}
	return syncer.Apply(ctx, plan)
}

// waitForSyncedZones also waits for unchanged zones, since an earlier run may have ended before the
// secondaries had them.
func waitForSyncedZones(c *cli.Context, node *client.Client, plan *zonesync.Plan) error {
	var zones []output.ZoneSerial
	for _, z := range plan.Zones {
		if len(z.Changes) > 0 {
			zones = append(zones, output.ZoneSerial{Zone: z.Apex.String()})
		}
	}
	for _, apex := range plan.Unchanged {
		zones = append(zones, output.ZoneSerial{Zone: apex.String()})
	}
	return command.WaitForSecondaries(c, node, zones...)
}

// reportSyncResults prints the result of each zone. It returns an error if a zone has failed.
func reportSyncResults(c *cli.Context, results []zonesync.Result) error {
	failed := 0
	for _, r := range results {
		if r.Status == zonesync.StatusError {
			failed++
		}
		switch {
		case c.Bool("json"):
		case r.Status == zonesync.StatusError:
			output.Notice(c, "zone sync: zone %s: %s", r.Zone, r.Reason)
		default:
			command.PrintSyncedZone(c, r)
		}
	}
	if failed > 0 {
		return fmt.Errorf("%d of %s failed; run the command again to apply what remains", failed, phrase.Count(len(results), "zone"))
	}
	return nil
}
