package historycmd

import (
	"cmp"
	"context"
	"fmt"
	"slices"
	"strings"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
	"github.com/eider-dns/eider/store/util/phrase"
)

func Confirm() *cli.Command {
	return command.Client(command.ChangesZones, "confirm", "keep unconfirmed changes", "[ID...]",
		command.Help("Changes made with --confirm are undone after that time unless you confirm them. "+
			"Without an ID all your unconfirmed changes are confirmed.\nUndoing a change keeps what others have changed in the meantime.",
			"eider record set www.example.com A 192.0.2.9 --confirm 10m",
			"eider confirm --list",
			"eider confirm",
			"eider confirm --undo 7f3a9c21"),
		option.ConnectionFlags(option.BoolFlag("list", "list the unconfirmed changes of all users"),
			option.BoolFlag("undo", "undo the changes now"),
			option.TimeoutFlag(option.DefaultTimeout), option.JSONFlag()),
		parseConfirmation, confirmChanges)
}

// confirmChanges confirms or undoes unconfirmed changes; without IDs all those of the user.
func confirmChanges(ctx context.Context, c *cli.Context, node *client.Client, ids []string) error {
	pending, err := node.UnconfirmedChanges(ctx)
	switch {
	case err != nil:
		return err
	case c.Bool("list") && c.Bool("json"):
		return output.JSON(c, pending)
	case c.Bool("list"):
		return output.Each(c, pending, formatUnconfirmedChange)
	}

	// Undo later changes first: they may depend on earlier ones.
	slices.SortFunc(pending, func(a, b client.UnconfirmedChange) int { return cmp.Compare(b.Index, a.Index) })
	for _, t := range pending {
		if c.NArg() == 0 && t.Mine {
			ids = append(ids, t.ID)
		}
	}
	if len(ids) == 0 {
		others := ""
		if len(pending) > 0 {
			others = fmt.Sprintf("; other users have %s, see `eider confirm --list`", phrase.Count(len(pending), "unconfirmed change"))
		}
		return fmt.Errorf("you have no unconfirmed changes%s", others)
	}

	outcome := "confirmed"
	if c.Bool("undo") {
		outcome = "undone"
	}

	var status error
	for _, id := range ids {
		done, err := node.EndUnconfirmed(ctx, id, c.Bool("undo"))
		if err != nil {
			return err
		}
		err = output.ChangeResult(c, done, fmt.Sprintf("OK index=%d %s=%s", done.Index, outcome, id))
		if err != nil {
			return err
		}

		if len(done.NotUndone) > 0 {
			status = exit.StatusError(exit.PartlyUndone)
		}
	}
	return status
}

// formatUnconfirmedChange formats an unconfirmed change.
func formatUnconfirmedChange(c *client.UnconfirmedChange) string {
	mine := ""
	if c.Mine {
		mine = " (yours)"
	}
	return fmt.Sprintf("%s until=%s in=%s index=%d by=%q%s zones=%s",
		c.ID, c.Until.Format(time.RFC3339), time.Until(c.Until).Round(time.Second), c.Index, c.By, mine, strings.Join(c.Zones, ","))
}

// parseConfirmation returns the arguments, which are IDs of unconfirmed changes. It refuses --list
// together with IDs, --undo or --dry-run.
func parseConfirmation(c *cli.Context) ([]string, error) {
	hasAction := c.NArg() > 0 || c.Bool("undo") || c.Bool(option.DryRun)
	if c.Bool("list") && hasAction {
		return nil, cmdline.Errorf(c, "--list takes neither IDs nor --undo nor --dry-run")
	}
	return c.Args().Slice(), nil
}
