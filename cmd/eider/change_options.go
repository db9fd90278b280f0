package main

import (
	"time"

	"github.com/urfave/cli/v2"

	"github.com/eider-dns/eider/cluster/operator"
)

// changeFlags adds the flags for the options of a zone change. Commands with a broader --force
// define it themselves and use confirmFlag and waitFlag.
func changeFlags(more ...cli.Flag) []cli.Flag {
	return append(more, confirmFlag(), waitFlag(), boolFlag("force", "override the guards of the zone"))
}

// changeOptions returns the options set by changeFlags.
func changeOptions(c *cli.Context) operator.ChangeOptions {
	return operator.ChangeOptions{Force: c.Bool("force"), Confirm: c.Duration("confirm")}
}

func confirmFlag() cli.Flag {
	return &cli.DurationFlag{
		Name: "confirm", DefaultText: "no undo", Usage: "undo the change unless it is confirmed within `DURATION`, for example 10m",
		Action: func(c *cli.Context, within time.Duration) error {
			if err := operator.CheckConfirm(within); err != nil { // 0s would make the change permanent
				return usageErrorf(c, "--%v", err)
			}
			return nil
		},
	}
}
