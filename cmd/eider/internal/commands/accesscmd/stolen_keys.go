package accesscmd

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

func listStolenCommand() *cli.Command {
	return command.Client(command.Reads, "list-stolen", "list the keys of a stolen host that are in use", "",
		command.Help("After `eider cluster rekey --stolen` and its finish, it prints the ID of each key that the thief has, "+
			"and the command that replaces it.\n"+
			"It covers all that the secret encrypts, such as zone keys, TSIG keys and the URLs of alerts. Accepted keys are omitted.",
			"eider key list-stolen", "eider key list-stolen --json"),
		option.RequestFlags(), cmdline.NoArgs, listStolenKeys)
}

func acceptStolenCommand() *cli.Command {
	return command.Client(command.Changes, "accept-stolen", "keep stolen keys, and end the warning about them", "[ID...]",
		command.Help("The thief can still use these keys. After another theft, `eider cluster health` reports them again.",
			"eider key accept-stolen 3fa1c09b5d7e2468", "eider key accept-stolen --all"),
		option.RequestFlags(option.BoolFlag("all", "accept all stolen keys that are in use")), parseStolenKeySelection,
		command.RunChange(func(node *client.Client, ctx context.Context, which client.StolenKeySelection) (client.Changed, error) {
			return client.RouteAcceptStolenKeys.Call(ctx, node, nil, which)
		}))
}

func listStolenKeys(ctx context.Context, c *cli.Context, node *client.Client, _ struct{}) error {
	stolen, err := client.RouteStolenKeys.Call(ctx, node, nil, client.NoBody{})
	if err != nil {
		return err
	}
	if c.Bool("json") {
		return output.JSON(c, stolen)
	}

	for _, key := range stolen.Keys {
		output.Line(c, "%s  %s", key.ID, key.Label)
		output.Line(c, "  %s", key.Replacement)
	}
	return nil
}

func parseStolenKeySelection(c *cli.Context) (client.StolenKeySelection, error) {
	which := client.StolenKeySelection{IDs: c.Args().Slice(), All: c.Bool("all")}
	if which.All {
		return which, cmdline.CheckArgs(c, 0, 0, "either IDs or --all")
	}
	return which, cmdline.CheckArgs(c, 1, -1, "an ID of `eider key list-stolen`, or --all,")
}
