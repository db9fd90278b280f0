package accesscmd

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cmd/eider/internal/advice"
	"github.com/eider-dns/eider/cmd/eider/internal/command"
	"github.com/eider-dns/eider/cmd/eider/internal/output"
	"github.com/eider-dns/eider/nameserver/access"
	"github.com/eider-dns/eider/store/record"
)

func removeKey(ctx context.Context, c *cli.Context, node *client.Client, name record.Name) error {
	done, err := node.RemoveKey(ctx, name)
	return printRemoval(ctx, c, node, access.Client{Key: name}, done, err)
}

func removeToken(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
	done, err := node.RemoveToken(ctx, name)
	return printRemoval(ctx, c, node, access.Client{Token: name}, done, err)
}

func removeUser(ctx context.Context, c *cli.Context, node *client.Client, name string) error {
	done, err := node.RemoveUser(ctx, name)
	return printRemoval(ctx, c, node, access.Client{Person: name}, done, err)
}

func printRemoval(ctx context.Context, c *cli.Context, node *client.Client, who access.Client, done client.Changed, err error) error {
	if err := output.Changed(c, done, err); err != nil {
		return err
	}
	command.WarnForOlderNode(ctx, c, node, func(s advice.State) { advice.RemovedIdentity(ctx, s, who) })
	return nil
}
