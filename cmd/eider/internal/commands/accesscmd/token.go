package accesscmd

import (
	"context"
	"fmt"
	"net/url"
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/auth/accounts"
	"github.com/eider-dns/eider/cluster/auth/tokens"
	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator/callers"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/command"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/option"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// defaultTokenLifetime is long enough for automation, and limits the risk of forgotten tokens.
const defaultTokenLifetime = "90d"

// tokenRequest describes a token to create; lifetime 0 means that it does not expire.
type tokenRequest struct {
	accounts.NewToken
	lifetime time.Duration
}

// parseNewToken returns the token that the command line describes.
func parseNewToken(c *cli.Context) (t tokenRequest, err error) {
	if err := cmdline.CheckArgs(c, 1, 1, "the NAME of a token"); err != nil {
		return t, err
	}
	t.Name = c.Args().First()
	if t.Role, err = callers.ParseRole(c.String("role")); err != nil {
		return t, cmdline.Errorf(c, "--role: %w", err)
	}
	if t.lifetime, err = accounts.ParseLifetime(c.String("expires")); err != nil {
		return t, cmdline.Errorf(c, "--expires: %w", err)
	}
	wait := c.String("wait")
	if wait != "" && wait != "all" {
		return t, cmdline.Errorf(c, "--wait: invalid value %q; the only valid value is all", wait)
	}
	t.WaitAll = wait == "all"
	return t, nil
}

func createToken(ctx context.Context, c *cli.Context, node *client.Client, t tokenRequest) error {
	made, err := node.AddTokenWithOptions(ctx, t.NewToken, t.lifetime)
	if err != nil {
		return err
	}
	return printToken(c, "created", made)
}

// printToken prints a new secret. That of a dry run is useless, and is left out.
func printToken(c *cli.Context, verb string, made accounts.NewToken) error {
	if output.DryRunOf(c) != nil {
		return output.Changed(c, client.Changed{Index: made.Index}, nil)
	}
	if c.Bool("json") {
		return output.JSON(c, made)
	}
	output.Line(c, "%s", made.Token)
	until := "does not expire"
	if !made.Expires.IsZero() {
		until = "expires " + made.Expires.Format(time.RFC3339)
	}
	output.Notice(c, "%s token %s with role %s, %s; it is not shown again", verb, made.Name, made.Role, until)
	return nil
}

func formatToken(t *tokens.Token) string {
	until := "never"
	if !t.Expires.IsZero() {
		until = t.Expires.Format(time.RFC3339)
	}
	if t.Expired(time.Now()) {
		until += " (expired)"
	} else if t.PreviousExpires.After(time.Now()) {
		until += " (old secret: " + t.PreviousExpires.Format(time.RFC3339) + ")"
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s", t.Name, t.Role, t.Made.Format(time.RFC3339), until)
}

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
