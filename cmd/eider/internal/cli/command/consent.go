package command

import (
	"errors"
	"fmt"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/exit"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// addForce adds --force=HAZARD to a command that has no flag --force of its own.
func addForce(cmd *cli.Command) {
	if !slices.ContainsFunc(cmd.Flags, option.IsForceFlag) {
		cmd.Flags = append(cmd.Flags, option.ConsentFlag())
	}
}

// addConsent passes the hazards that --force names to the node. If the node refuses a change for others,
// a user at a terminal is asked once, and the command is repeated with their names. The command needs no
// code for this: the client takes the consent from the context.
func addConsent(cmd *cli.Command) {
	action := cmd.Action
	cmd.Action = func(c *cli.Context) error {
		given := operator.WithConsent(c.Context, option.AcceptedHazards(c)...)
		c.Context = operator.WithHarms(given)
		harms := operator.HarmsOf(c.Context)
		err := action(c)

		// Standard input cannot be read twice, and JSON is for programs.
		isRepeatable := !slices.Contains(c.Args().Slice(), "-") && !c.Bool("json")
		missing := harms.RefusedHazards()
		if err == nil || len(missing) == 0 || !isRepeatable || !output.MayAsk(c) {
			return err
		}

		if _, ok := errors.AsType[exit.QuietError](err); !ok {
			fmt.Fprintf(output.PromptWriter(c), "eider: %v\n", err)
		}
		question := fmt.Sprintf("Repeat the command with --force=%s? [y]es or [n]o?", operator.FormatHazards(missing))
		if output.PromptChoice(given, c, question, "yn") != 'y' {
			return exit.QuietError{}
		}

		c.Context = operator.WithConsent(given, missing...)
		return action(c)
	}
}
