package accesscmd

import (
	"context"
	"net/url"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/accounts"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
)

func rotateTokenCommand() *cli.Command {
	return command.Client(command.ChangesAccess, "rotate", "give a token a new secret without interrupting its program", "NAME",
		command.Help("The new secret is printed once. The old one stays valid for --keep, but not beyond its own expiration.\n"+
			"The token keeps its role, its access rules and its records. `eider token remove` ends all its secrets.",
			"eider token rotate external-dns > token.new",
			"eider token rotate acme --keep 7d --expires 365d",
			"eider token rotate acme --keep 0       # the old secret has leaked"),
		option.RequestFlags(
			&cli.StringFlag{Name: "keep", Value: accounts.DefaultKeep, Usage: "`DURATION` for which the old secret stays valid; or 0"},
			option.StringFlag("expires", "validity `DURATION` of the new secret, for example 90d; or never; default: that of the old one")),
		parseRotation, rotateToken)
}

func parseRotation(c *cli.Context) (accounts.TokenRotation, error) {
	in := accounts.TokenRotation{Keep: c.String("keep"), Life: c.String("expires")}
	if _, err := accounts.ParseKeep(in.Keep); err != nil {
		return in, cmdline.Errorf(c, "--keep: %w", err)
	}
	if _, err := accounts.ParseLifetime(in.Life); err != nil && c.IsSet("expires") {
		return in, cmdline.Errorf(c, "--expires: %w", err)
	}
	return in, cmdline.CheckArgs(c, 1, 1, "the NAME of a token")
}

func rotateToken(ctx context.Context, c *cli.Context, node *client.Client, in accounts.TokenRotation) error {
	made, err := client.RouteRotateToken.Call(ctx, node, url.Values{"name": {c.Args().First()}}, in)
	if err != nil {
		return err
	}
	if err := printToken(c, "rotated", made); err != nil || c.Bool("json") || output.DryRunOf(c) != nil {
		return err
	}
	if made.PreviousExpires.IsZero() {
		output.Notice(c, "the old secret is no longer valid")
	} else {
		output.Notice(c, "the old secret stays valid until %s", made.PreviousExpires.Format(time.RFC3339))
	}
	return nil
}
