package main

import (
	"context"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
)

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
