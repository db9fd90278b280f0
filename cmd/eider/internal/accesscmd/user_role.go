package accesscmd

import (
	"context"
	"net/url"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/tokens"
	"github.com/eider-dns/eider/cmd/eider/internal/advice"
	"github.com/eider-dns/eider/cmd/eider/internal/cmdline"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/option"
)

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
	user := tokens.User{Name: c.Args().Get(0), Role: tokens.Role(c.Args().Get(1))}
	if !tokens.IsUserRole(user.Role) {
		return user, cmdline.Errorf(c, "invalid role %q for a user; valid roles: admin, read, rules", user.Role)
	}
	return user, nil
}

func setUserRole(ctx context.Context, c *cli.Context, node *client.Client, user tokens.User) error {
	err := command.RunChange(func(
		node *client.Client, ctx context.Context, name string,
	) (client.Changed, error) { //nolint:revive // as a method of Client
		return client.RouteSetRole.Call(ctx, node, url.Values{"name": {name}}, client.RoleChange{Role: string(user.Role)})
	})(ctx, c, node, user.Name)
	if err != nil {
		return err
	}
	command.WarnForOlderNode(ctx, c, node, func(s advice.State) { advice.ChangedRole(ctx, s, user.Name, user.Role) })
	return nil
}
