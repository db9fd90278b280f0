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
	"github.com/eider-dns/eider/store/util/phrase"
)

// invitation describes a user who will receive a link to set a password.
type invitation struct {
	name    string
	role    callers.Role
	baseURL string
}

func parseInvitation(c *cli.Context) (g invitation, err error) {
	if err := cmdline.CheckArgs(c, 1, 1, "the NAME of a user"); err != nil {
		return g, err
	}
	g = invitation{c.Args().First(), callers.Role(c.String("role")), c.String("url")}
	if err := checkWebURL(g.baseURL); err != nil {
		return g, cmdline.Errorf(c, "--url: %w", err)
	}
	return g, nil
}

// inviteUser returns a command.RequestFunc that creates a link to set a password, and prints it.
func inviteUser(
	do func(node *client.Client, ctx context.Context, name string, role callers.Role) (accounts.NewUser, error),
) command.RequestFunc[invitation] { //nolint:revive // as a method of Client
	return func(ctx context.Context, c *cli.Context, node *client.Client, i invitation) error {
		made, err := do(node, ctx, i.name, i.role)
		if err != nil {
			return err
		}
		made.Link = withBaseURL(made.Link, i.baseURL)
		warnBlockedPort(c, made.Link)
		if output.DryRunOf(c) != nil { // its link is useless
			return output.Changed(c, client.Changed{Index: made.Index}, nil)
		}
		if c.Bool("json") {
			return output.JSON(c, made)
		}
		output.Line(c, "%s", made.Link)
		output.Notice(c, "send this link to %s (role %s) to set a password until %s; it is not shown again",
			made.Name, made.Role, made.Until.Format(time.RFC3339))
		explainTunnel(c, node, made.Link)
		return nil
	}
}

func formatUser(u *tokens.User) string {
	state := "set"
	if !u.Password {
		state = "invited until " + u.Invited.Format(time.RFC3339)
	}
	second := "none"
	if u.Factor {
		second = "yes, " + phrase.Count(u.RecoveryCodes, "recovery code")
	}
	return fmt.Sprintf("%s\t%s\t%s\t%s\t%s", u.Name, u.Role, u.Made.Format(time.RFC3339), state, second)
}

func removeSecondFactor(
	node *client.Client, ctx context.Context, name string,
) (client.Changed, error) { //nolint:revive // as a method of Client
	return client.RouteRemoveFactor.Call(ctx, node, url.Values{"name": {name}}, client.NoBody{})
}

func setRoleCommand() *cli.Command {
	return command.Client(command.ChangesAccess, "set-role", "change a user's role", "NAME ROLE",
		command.Help("ROLE is admin, read or rules. It also applies to the user's current sessions. "+
			"The password, the second factor and the access rules remain;\n"+
			"access rules only have an effect with the role rules.", "eider user set-role alice read"),
		option.RequestFlags(), parseUserRole, setUserRole)
}

func parseUserRole(c *cli.Context) (tokens.User, error) {
	if err := cmdline.CheckArgs(c, 2, 2, "the NAME of a user with the new ROLE"); err != nil {
		return tokens.User{}, err
	}
	user := tokens.User{Name: c.Args().Get(0), Role: callers.Role(c.Args().Get(1))}
	if !tokens.IsUserRole(user.Role) {
		return user, cmdline.Errorf(c, "invalid role %q for a user; valid roles: admin, read, rules", user.Role)
	}
	return user, nil
}

func setUserRole(ctx context.Context, c *cli.Context, node *client.Client, user tokens.User) error {
	done, err := client.RouteSetRole.Call(ctx, node, url.Values{"name": {user.Name}}, client.RoleChange{Role: string(user.Role)})
	return output.Changed(c, done, err)
}
