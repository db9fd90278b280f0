package command

import (
	"context"
	"errors"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/procedures/zonesync"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// This file has what `eider sync` and `eider zone sync` share.

// ConfirmPlan returns an error unless --yes or the user confirms the printed plan. beforeQuestion may be nil.
func ConfirmPlan(ctx context.Context, c *cli.Context, beforeQuestion func()) error {
	if c.Bool(option.Yes) {
		return nil
	}
	if !output.IsTerminal(c.App.Reader) {
		return errors.New("cannot confirm the plan without a terminal; use --yes to apply it, or --dry-run to only show it")
	}

	if beforeQuestion != nil {
		beforeQuestion()
	}
	if output.PromptChoice(ctx, c, "Apply this plan? [y]es or [n]o?", "yn") != 'y' {
		return errors.New("the plan was not confirmed; in scripts, use --yes")
	}
	return nil
}

// PrintSyncedZone prints the result of a zone that has not failed.
func PrintSyncedZone(c *cli.Context, r zonesync.Result) {
	if r.Index == 0 {
		output.Line(c, "%s zone=%s serial=%d", r.Status, r.Zone, r.Serial)
		return
	}
	output.ResultLine(c, "%s index=%d zone=%s serial=%d%s%s",
		r.Status, r.Index, r.Zone, r.Serial, output.FormatChangeNumber(r.Change), output.FormatNote(r.Reason))
}
