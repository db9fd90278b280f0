package historycmd

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/admin"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cluster/zones/history"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/record"
	"github.com/eider-dns/eider/store/util/phrase"
)

func Undo() *cli.Command {
	return command.Local(command.ChangesZones, "undo", "reverse a change, or all changes of a period", "[CHANGE]",
		command.Help("CHANGE is the number after change= in the result of a change and in `eider changes`, not the index.\n"+
			"The undo restores records with their owners, leases and comments. That of a load leaves DHCP hosts as they are.\n"+
			"It keeps later changes. If one has modified the same records, their RRset stays as it is, and the exit status is 3.\n"+
			"On a terminal, it asks before it deletes a zone, or takes one from secondaries.\n"+
			"With --since, it lists the changes of the period, asks, and undoes them, newest first. Without a terminal, it needs --yes.\n"+
			"It leaves out automatic changes, undos and undone changes, so you can repeat it.\n"+
			"The exit status is also 3 if changes or differences remain, or if the history does not reach back far enough.",
			"eider undo 812 --dry-run",
			"eider undo 812",
			"eider undo 813 --owner git",
			`eider undo --since 30m --by "token deploy"`,
			"eider undo --since 2026-12-20T03:00Z --until 2026-12-20T04:00Z --zone example.com"),
		option.ConnectionFlags(option.RecordFlags(
			option.StringFlag("since", "undo all changes from `TIME` on: an age (90m, 24h, 7d) or a date (2026-12-20T03:00:00Z)"),
			option.StringFlag("until", "with --since: end `TIME`, in the same format"),
			option.ZoneNameFlag("with --since: only the changes in `ZONE`"),
			option.StringFlag("by", "with --since: only changes by exactly this `AUTHOR`, without the reason"),
			option.BoolFlag("yes", "undo a period, or delete zones, without asking for confirmation", "y"),
			option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag())...),
		runUndo)
}

func parseUndo(c *cli.Context) (uint64, error) {
	for _, flag := range []string{"until", "zone", "by"} {
		if c.IsSet(flag) {
			return 0, cmdline.Errorf(c, "--%s requires --since", flag)
		}
	}
	if err := cmdline.CheckArgs(c, 1, 1, "CHANGE or --since"); err != nil {
		return 0, err
	}
	number, err := admin.ParseChangeNumber(c.Args().First())
	if err != nil {
		return 0, cmdline.Errorf(c, "%v", err)
	}
	return number, nil
}

func runUndo(c *cli.Context) error {
	if c.IsSet("since") {
		return undoPeriod(c)
	}

	number, err := parseUndo(c)
	if err != nil {
		return err
	}
	if output.MayAsk(c) {
		if err := confirmUndo(c, number); err != nil {
			return err
		}
	}
	return command.WithNodeAndWarnings(c, func(ctx context.Context, node *client.Client) error { return undoChange(ctx, c, node, number) })
}

// confirmUndo asks the user if a dry run of the undo deletes zones, here or at secondaries. --timeout
// does not limit the time to answer.
func confirmUndo(c *cli.Context, number uint64) error {
	var done client.ChangeResult
	var effect *client.Effect
	var warnings []string
	err := dial.WithNode(c, func(ctx context.Context, node *client.Client) (err error) {
		ctx = operator.WithWarnings(ctx)
		effect, err = client.InSandbox(ctx, node, func(sandbox *client.Client) (err error) {
			done, err = sandbox.Undo(ctx, number, option.OfChange(c))
			return err
		})
		if effect == nil {
			return fmt.Errorf("cannot check whether the undo deletes a zone: %w; --yes skips the check", err)
		}

		warnings, _ = operator.WarningsOf(ctx).Texts()
		return err
	})
	if err != nil {
		return err
	}

	var deleted []string
	for _, e := range effect.Diff {
		if e.Deleted {
			deleted = append(deleted, e.Zone)
		}
	}
	if len(deleted) == 0 {
		return command.ConfirmWithdrawal(c.Context, c, effect, warnings)
	}

	printReversed(c, "this reverses", number, done.Reversed)
	command.PrintBeforeQuestion(c, warnings)
	question := fmt.Sprintf("Delete %s (%s)? [y]es or [n]o?", phrase.Count(len(deleted), "zone"), strings.Join(deleted, ", "))
	if output.PromptChoice(c.Context, c, question, "yn") != 'y' {
		return errors.New("nothing was changed, since the undo was not confirmed")
	}
	return nil
}

// printReversed prints the change that an undo reverses, as `eider changes` does. Without entries, as if
// the journal lacks its differences, it prints only the number.
func printReversed(c *cli.Context, verb string, number uint64, entries []history.ChangeEntry) {
	if len(entries) == 0 {
		output.Notice(c, "%s change %d", verb, number)
	}
	for _, e := range entries {
		e.Change = 0 // in the output, change= is the number of the undo
		output.Notice(c, "%s change %d: %s", verb, number, output.FormatZoneChange(e, true))
	}
}

func undoChange(ctx context.Context, c *cli.Context, node *client.Client, number uint64) error {
	done, err := node.Undo(ctx, number, option.OfChange(c))
	if err != nil {
		return err
	}
	if done.Status == record.Unchanged.String() && done.Note == "" {
		done.Note = "nothing to undo: the records of the change were already reverted or replaced, or the cluster generates them"
	}
	if done.Status == record.OK.String() && !c.Bool("json") {
		verb := "reversed"
		if output.DryRunOf(c) != nil {
			verb = "would reverse"
		}
		if len(done.NotUndone) > 0 {
			verb += " a part of"
		}
		defer printReversed(c, verb, number, done.Reversed) // the result stays the first line
	}
	return command.FinishRestoring(c, node, done)
}
