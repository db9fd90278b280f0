package accesscmd

import (
	"context"
	"errors"
	"fmt"
	"slices"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/procedures/configsync"
	"github.com/eider-dns/eider/cluster/procedures/zonesync"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// Sync returns `eider sync`.
func Sync() *cli.Command {
	return command.Local(command.Changes, "sync", "apply a file of zones, keys, views and rules", "FILE",
		command.Help("FILE is JSON with comments, and has the members owner, zones, keys, views and rules. Its paths are relative to it.\n"+
			"The command prints a plan without secrets, and applies it after you confirm. Without a terminal, applying requires --yes.\n"+
			"It removes the keys, views, rules and records of the owner that have left the file. "+
			"Zones, and all that others have added, stay.\n"+
			"An invalid file, a conflict or a refusal changes nothing. After an interruption, run the command again.\n"+
			"A secret that was rotated or removed by hand is never applied again.\n"+
			"Status 1: a failure, a conflict, or a plan that was not confirmed. Status 3, with --check: something would change.",
			"eider sync eider.json",
			"eider sync --check eider.json",
			"eider sync --yes --force=exposure eider.json"),
		option.ConnectionFlags(
			option.BoolFlag("yes", "apply the plan without asking for confirmation", "y"),
			option.BoolFlag("dry-run", "show the plan and check it like a real sync, without applying it"),
			option.BoolFlag("check", "like --dry-run, but ignore guards; status 3 if something would change"),
			option.OverrideFlag("override the guards of the zones, and create deleted zones again"),
			option.RetryFlag(30*time.Second), option.JSONFlag()),
		runSync)
}

func onlyShowsPlan(c *cli.Context) bool { return c.Bool(option.DryRun) || c.Bool("check") }

func runSync(c *cli.Context) error {
	switch err := cmdline.CheckArgs(c, 1, 1, "FILE"); {
	case err != nil:
		return err
	case c.Bool(option.Yes) && onlyShowsPlan(c):
		return cmdline.Errorf(c, "--yes cannot be combined with --dry-run or --check, which apply nothing")
	case c.Bool("json") && !c.Bool(option.Yes) && !onlyShowsPlan(c):
		return cmdline.Errorf(c, "--json requires --yes, --dry-run or --check")
	case cmdline.FileExists(c.Args().First()) && !cmdline.IsFile(c.Args().First()):
		return cmdline.Errorf(c, "%s is not a file; for a directory of zone files, use `eider zone sync`", c.Args().First())
	}

	file, err := configsync.ReadFile(c.Args().First(), newRuleParser())
	if err != nil {
		return err
	}

	err = dial.WithNode(c, func(ctx context.Context, node *client.Client) error { return syncFile(ctx, c, node, file) })
	if _, hasAllErrors := errors.AsType[configsync.InvalidError](err); file.Err() != nil && !hasAllErrors {
		return errors.Join(file.Err(), err) // no node has responded
	}
	return err
}

func syncFile(ctx context.Context, c *cli.Context, node *client.Client, file *configsync.File) error {
	syncer := configsync.Syncer{
		Node: node, Options: option.OfChange(c), RetryFor: c.Duration(option.RetryFor), IgnoresGuards: c.Bool("check"),
		Warn: output.WarningPrinter(c), Signing: output.SigningProgress(c),
	}
	plan, err := syncer.Plan(ctx, file)
	if err != nil {
		return err
	}

	if !c.Bool("json") {
		if err := plan.Print(c.App.Writer); err != nil {
			return err
		}
	}
	printWarnings(c, plan.Warnings)

	var results []zonesync.Result
	err = plan.Err()
	applies := err == nil && plan.HasChanges() && !onlyShowsPlan(c)
	if applies {
		results, err = applySync(ctx, c, &syncer, plan)
	}

	if c.Bool("json") {
		report, reportErr := plan.Report(results, applies && err == nil)
		err = errors.Join(err, reportErr, output.JSON(c, report))
	}
	if err == nil && plan.HasChanges() && c.Bool("check") {
		return exit.StatusError(exit.WouldChange)
	}
	return err
}

func printWarnings(c *cli.Context, warnings []string) {
	for i, text := range warnings {
		if !slices.Contains(warnings[:i], text) && !output.IsFileWarning(c, text) {
			output.Warning(c, "%s", text)
		}
	}
}

// applySync applies a plan once the user has confirmed it, and prints the outcome.
func applySync(ctx context.Context, c *cli.Context, syncer *configsync.Syncer, plan *configsync.Plan) ([]zonesync.Result, error) {
	if err := command.ConfirmPlan(ctx, c, nil); err != nil {
		return nil, fmt.Errorf("nothing was changed: %w", err)
	}

	ctx = operator.WithWarnings(ctx)
	results, err := syncer.Apply(ctx, plan)

	warnings, hints := operator.WarningsOf(ctx).Texts()
	printWarnings(c, slices.DeleteFunc(warnings, func(text string) bool { return slices.Contains(plan.Warnings, text) }))
	for _, text := range hints {
		output.Notice(c, "%s", text)
	}

	if c.Bool("json") {
		return results, err
	}
	for _, r := range results {
		if r.Status != zonesync.StatusError { // the error lists the others
			command.PrintSyncedZone(c, r)
		}
	}
	if err == nil {
		output.Line(c, "The plan was applied.")
	}
	return results, err
}
