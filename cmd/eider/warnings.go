package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/advice"
	"github.com/eider-dns/eider/store/record"
)

// withNodeAndWarnings is like withNode, and prints the node's warnings about the changes at the end.
func withNodeAndWarnings(c *cli.Context, do func(context.Context, *client.Client) error) error {
	return withNode(c, func(ctx context.Context, node *client.Client) error {
		ctx = operator.WithWarnings(ctx)
		defer printCollected(ctx, c)
		return do(ctx, node)
	})
}

// printCollected prints the warnings and hints about the changes that were made with ctx.
func printCollected(ctx context.Context, c *cli.Context) {
	warnings, hints := operator.WarningsOf(ctx).Texts()
	for _, text := range warnings {
		printWarning(c, "%s", text)
	}
	for _, text := range hints {
		printNotice(c, "%s", text)
	}
}

// warnForOlderNode calls warn after a change, unless the node has sent the warnings itself.
func warnForOlderNode(ctx context.Context, c *cli.Context, node *client.Client, warn func(advice.State)) {
	if !operator.WarningsOf(ctx).FromNode() {
		reading, cancel := hintContext(c)
		defer cancel()
		warn(advice.OlderNode(reading, node))
	}
}

// proposeZoneChange is proposeChange for ops that create, delete or configure zones.
func proposeZoneChange(ctx context.Context, c *cli.Context, node *client.Client, ops []record.Op) error {
	status, err := proposeChange(ctx, c, node, ops)
	if err == nil {
		warnForOlderNode(ctx, c, node, func(s advice.State) { advice.ChangedZones(ctx, s, ops, status) })
	}
	return err
}
