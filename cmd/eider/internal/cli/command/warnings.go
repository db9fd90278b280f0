package command

import (
	"context"
	"slices"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/client"
	"github.com/eider-dns/eider/cluster/operator"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/dial"
	"github.com/eider-dns/eider/cmd/eider/internal/cli/output"
)

// WithNodeAndWarnings is like dial.WithNode, and prints the node's warnings about the changes at the end.
func WithNodeAndWarnings(c *cli.Context, do func(context.Context, *client.Client) error) error {
	return dial.WithNode(c, func(ctx context.Context, node *client.Client) error {
		ctx = operator.WithWarnings(ctx)
		defer printCollected(ctx, c)
		return do(ctx, node)
	})
}

// printCollected prints the warnings and hints about the changes that were made with ctx.
func printCollected(ctx context.Context, c *cli.Context) {
	warnings, hints := operator.WarningsOf(ctx).Texts()
	for i, text := range warnings {
		isRepeated := slices.Contains(warnings[:i], text) // a preview and its change have the same warnings
		if !isRepeated && !output.IsFileWarning(c, text) {
			output.Warning(c, "%s", text)
		}
	}
	for _, text := range hints {
		output.Notice(c, "%s", text)
	}
}
